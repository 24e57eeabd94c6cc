// @ts-check
// The clock beside the field, and the line above it that tells of the conversation's scheduled messages.

import { icon, iconButton, make, set, tell } from "../dom.js";
import { isOn } from "../features.js";
import { counted, t } from "../language.js";
import { whereIs } from "../place.js";
import { dueText } from "./times.js";
import { askWhen } from "./when.js";

/** @import { ChatClient, LaterItem, SendOptions } from "@campanile/client" */
/** @import { Schedule } from "./schedule.js" */
/** What is in the field, and for whom. `done` empties the field. @typedef {{ target: string, text: string, options: SendOptions, done: () => void }} Written */
/** @typedef {{ form: HTMLFormElement, written: () => Promise<Written | undefined> }} Field */

/** @param {ChatClient} client @param {Schedule} schedule @param {Field} field */
export function makeSendLater(client, schedule, { form, written }) {
  const { later, dialog, overview } = schedule;
  const clock = iconButton("sending", t("Send later"), { "aria-haspopup": "dialog", hidden: true, onclick: ask });
  const words = make("span");
  const about = { className: "scheduled", type: "button", hidden: true, onclick: () => overview("message") };
  const line = make("button", about, icon("sending"), words);
  /** @type {string | undefined} */
  let id;
  let canSchedule = false;

  async function ask() {
    const message = await written();
    if (!message) return;
    askWhen(client, dialog, {
      title: t("Send later"),
      button: t("Schedule"),
      fields: [make("div", { className: "quote" }, make("span", { dir: "auto" }, message.text.slice(0, 200)))],
      async take(when = 0) {
        const { time } = await later.schedule(message.target, message.text, when, message.options);
        schedule.replying(message.target, message.options.replyTo);
        dialog.close();
        message.done();
        tell(t("Scheduled for {time}.", { time: dueText(time, Date.now()) }));
      },
    });
  }

  function draw() {
    const { available, items } = later.get();
    const placeOf = (/** @type {LaterItem} */ item) => client.conversationId(whereIs(client, item.message ?? item));
    const here = items.filter((item) => item.kind === "message" && placeOf(item) === id);
    const failed = here.some(({ state }) => state === "failed");
    set(clock, "hidden", !available || !canSchedule || !isOn(client, "later"));
    set(line, "hidden", !here.length);
    line.classList.toggle("problem", failed);
    const count = counted(here.length, "1 scheduled message", "{count} scheduled messages");
    set(words, "textContent", failed ? t("A scheduled message was not sent.") : count);
  }

  form.querySelector(".field .send")?.before(clock);
  form.prepend(line);
  schedule.subscribe(draw);
  return {
    /** @param {string} place a conversation or a thread @param {boolean} hasText there is a new text, and no file */
    draw(place, hasText) {
      id = place;
      canSchedule = hasText;
      draw();
    },
  };
}
