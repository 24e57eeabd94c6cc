// @ts-check
// What the team layout gets after its first paint: the side panel, the actions at a message, and the description in the head.

import { make, onceAFrame, set } from "../dom.js";
import { factsOf } from "../group-facts.js";
import { addStyles } from "../styles.js";
import { makePanel } from "./panel.js";
import { offerQuickActions } from "./quick-actions.js";
import css from "./tools.css";

/** @import { ChatClient, Message } from "@campanile/client" */
/**
 * @typedef {object} More
 * @property {ReturnType<typeof import("../threads/threads.js").makeThreads>} threads
 * @property {any} detailTools What details.js takes.
 * @property {(() => void)[]} drawers They are called whenever the chat is drawn.
 * @property {(message: Message, source: Element) => any[]} replies Of the message's menu.
 */
/** @typedef {import("../extras.js").Chat & More} Chat */

addStyles(css);

/** @param {ChatClient} client @param {Chat} chat */
export function makeTools(client, chat) {
  const { at, opened, drawers, redraw, signal } = chat;
  if (signal.aborted) return undefined;
  const { marks } = /** @type {import("./layout.js").TeamClient} */ (client).layout;
  const panel = makePanel(client, chat);
  const description = make("bdi", { id: "topic" });
  at("state").parentNode.append(description);
  /** @type {WeakSet<object>} */
  const learnt = new WeakSet();

  function drawFacts() {
    const id = opened.id() ?? "";
    const facts = factsOf(client, id);
    set(description, "textContent", facts.announcement?.slice(0, 300) ?? "");
    if (!facts.join || learnt.has(facts)) return;
    learnt.add(facts);
    marks.learn(id, facts);
  }

  offerQuickActions(client, chat);
  marks.start(onceAFrame(redraw));
  drawers.push(drawFacts, panel.draw);
  redraw();
  return { showDetails: panel.toggle };
}
