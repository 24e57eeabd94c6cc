// @ts-check
// Asks when something is to happen.

import { show } from "../dialogs/dialogs.js";
import { make } from "../dom.js";
import { answerLine, run } from "../forms.js";
import { t } from "../language.js";
import { refusal } from "../words.js";
import { dueText, HOUR_MS, localText, usualTimes } from "./times.js";

/** @import { ChatClient, When } from "@campanile/client" */

/** A little less than the service allows. */
const AHEAD_MS = 730 * 24 * HOUR_MS;
/** The service takes 512 bytes. */
const NOTE_LETTERS = 170;

/** @param {string} value */
export const noteField = (value) => make("input", { value, maxLength: NOTE_LETTERS, dir: "auto", autocomplete: "off" });

/** A request would wait for the connection unseen, and happen when the user no longer expects it. @param {ChatClient} client @param {() => Promise<unknown>} act */
export async function whileOnline(client, act) {
  if (client.getConnection().status !== "online") throw { sentence: t("There is no connection.") };
  await act().catch((error) => {
    if (error.name === "too_late") throw { sentence: t("It was already sent or removed.") };
    throw { sentence: error.sentence ?? refusal(error) };
  });
}

/**
 * `take` gets no time if the user has left `time` as it was: then the item keeps its zone. The `fields` stand above the times.
 * @param {ChatClient} client @param {HTMLDialogElement} dialog
 * @param {{ title: string, button: string, fields: Node[], time?: number, take: (when?: When) => Promise<unknown> }} options
 */
export function askWhen(client, dialog, { title, button, fields, time, take }) {
  const opened = client.getServiceTime();
  const line = answerLine();
  const submit = make("button", { className: "main" }, button);
  const field = make("input", {
    type: "datetime-local",
    required: true,
    max: localText(opened + AHEAD_MS),
    value: localText(time ?? opened + 2 * HOUR_MS).replace(/\d\d$/, (minutes) => (time ? minutes : "00")),
  });
  const before = time && field.value;
  /** Each press would make another item. @param {When | undefined} when @param {number} due */
  const choose = (when, due) =>
    run(submit, line, () => {
      if (when && due <= client.getServiceTime()) throw { sentence: t("Choose a time in the future.") };
      return whileOnline(client, () => take(when));
    });
  const usual = usualTimes(opened).map(({ label, time: due, when }) => {
    const onclick = () => fields.every(isValid) && choose(when, due);
    const about = make("small", {}, dueText(due, opened));
    return make("button", { type: "button", onclick }, make("span", {}, label), about);
  });
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone?.replaceAll("_", " ");
  const form = make(
    "form",
    { className: "when-form" },
    fields,
    make("div", { className: "ways" }, usual),
    make("label", {}, t("Date and time"), field, zone && make("small", {}, t("Time zone: {zone}", { zone }))),
    line.nodes,
    submit,
  );
  form.addEventListener("submit", (/** @type {Event} */ event) => {
    event.preventDefault();
    choose(field.value === before ? undefined : { local: field.value }, new Date(field.value).getTime());
  });
  show(dialog, title, form);
  (form.querySelector("textarea") ?? usual[0]).focus();
}

/** @param {any} node */
const isValid = (node) => node.control?.reportValidity() ?? true;
