// @ts-check
// The way back from a jump into another conversation, such as to a search hit. The conversation itself keeps its place.

import { icon, make, set } from "../dom.js";
import { t } from "../language.js";
import { titleOf } from "../title-of.js";

/** @import { ChatClient } from "@campanile/client" */

const STEPS_MAX = 20;

/** @param {ChatClient} client @param {Pick<import("../extras.js").Chat, "at" | "open" | "opened">} chat */
export function makeTrail(client, { at, open, opened }) {
  /** The latest is the last. @type {{ conversation: string, thread?: number, to: string }[]} */
  let steps = [];
  const label = make("span");
  const button = make("button", { id: "came-from", type: "button", hidden: true, onclick }, icon("answer"), label);
  at("about").after(button);

  function onclick() {
    const earlier = steps.slice(0, -1);
    const { conversation, thread } = steps[earlier.length];
    open(thread ? { conversation, thread } : conversation);
    steps = earlier;
    draw();
  }

  function draw() {
    const step = steps.at(-1);
    const isOffered =
      step && step.to === opened.id() && client.getConversations().items.some(({ id }) => id === step.conversation);
    set(button, "hidden", !isOffered);
    if (isOffered) set(label, "textContent", t("Back to “{title}”", { title: titleOf(client, step.conversation) }));
  }

  return {
    draw,
    /** Call it before the user goes to a conversation, with the `seq` if that is a jump. @param {string | undefined} to @param {number} [seq] */
    leave(to, seq) {
      const conversation = opened.id();
      if (to === conversation) return;
      const step = seq && conversation && to && { conversation, thread: opened.thread(), to };
      steps = step ? [...steps, step].slice(-STEPS_MAX) : [];
    },
  };
}
