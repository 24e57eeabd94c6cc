// @ts-check
// The button beside the field that makes a poll, and its form.

import { show } from "../dialogs/dialogs.js";
import { textField } from "../dialogs/text-field.js";
import { iconButton, make, set, tell } from "../dom.js";
import { isOn } from "../features.js";
import { form } from "../forms.js";
import { locale, t } from "../language.js";

/** @import { Body, ChatClient } from "@campanile/client" */

/** As the service has them: docs/reference/limits.md. */
const QUESTION_BYTES_MAX = 1_024;
const OPTION_BYTES_MAX = 256;
const OPTIONS_MAX = 20;

const HOUR_MS = 3_600_000;
const LIVES = [
  { count: 1, unit: "hour", ms: HOUR_MS },
  { count: 4, unit: "hour", ms: 4 * HOUR_MS },
  { count: 1, unit: "day", ms: 24 * HOUR_MS },
  { count: 3, unit: "day", ms: 72 * HOUR_MS },
  { count: 1, unit: "week", ms: 168 * HOUR_MS },
];

/** @param {ChatClient} client @param {Pick<import("../extras.js").Chat, "at" | "opened" | "conversation" | "signal">} chat @param {ReturnType<typeof import("../members.js").makeMembers>} members */
export function offerPolls(client, { at, opened, conversation, signal }, members) {
  const dialog = at("dialog");
  const button = iconButton("poll", t("New poll"), { id: "new-poll", "aria-haspopup": "dialog" });
  button.onclick = () => {
    const id = opened.id();
    if (!id) return;
    const fields = pollForm(async (body) => {
      dialog.close();
      const named = members.mentionedIn(fields.elements.question.value);
      if (named?.search) await named.search;
      client.send(id, body, { mentions: named?.mentions });
      if (named?.notice) tell(named.notice);
      conversation.wrote();
    });
    show(dialog, t("New poll"), fields);
    fields.elements.question.focus();
  };
  at("compose").elements.text.after(button);
  const draw = () => set(button, "hidden", !client.supports("polls") || !isOn(client, "polls"));
  signal.addEventListener("abort", client.subscribe(draw));
  draw();
}

/** @param {(body: Body) => void} send */
function pollForm(send) {
  const question = textField(QUESTION_BYTES_MAX, { name: "question", required: true });
  const options = make("div", { className: "poll-options", role: "group", "aria-label": t("Options") });
  const addOption = () => {
    const label = t("Option {number}", { number: options.children.length + 1 });
    options.append(textField(OPTION_BYTES_MAX, { placeholder: label, "aria-label": label }));
  };
  addOption();
  addOption();
  // There is always an empty field for one more. Empty ones are left out.
  options.addEventListener("input", () => {
    if (options.lastChild.value && options.children.length < OPTIONS_MAX) addOption();
  });
  const box = (/** @type {string} */ name, /** @type {string} */ label) =>
    make("label", { className: "choice" }, make("input", { type: "checkbox", name }), label);
  const lives = LIVES.map(({ count, unit, ms }) =>
    make("option", { value: ms }, count.toLocaleString(locale, { style: "unit", unit, unitDisplay: "long" })),
  );
  const life = make("select", { name: "life" }, make("option", { value: "" }, t("Until it is closed")), lives);

  /** @param {any} elements */
  function submit({ multiple, secret, once }) {
    const texts = [...options.children].map((field) => field.value.trim()).filter(Boolean);
    if (!question.value.trim() || new Set(texts).size < Math.max(2, texts.length))
      throw { sentence: t("A poll needs a question and at least two options, all different.") };
    const rules = { multiple: multiple.checked, secret: secret.checked, vote_once: once.checked };
    const end = life.value && { ends_in_ms: Number(life.value) };
    send({ kind: "poll", question: question.value.trim(), options: texts, ...rules, ...end });
  }

  const element = form(
    submit,
    t("Send the poll"),
    make("label", {}, t("Question"), question),
    options,
    box("multiple", t("Several answers")),
    box("secret", t("Anonymous poll")),
    box("once", t("Votes cannot be changed")),
    make("label", {}, t("Duration"), life),
  );
  // Enter goes on to the next option, and sends only from an empty one.
  element.addEventListener("keydown", (/** @type {any} */ event) => {
    const fields = [question, ...options.children];
    const place = fields.indexOf(event.target);
    if (event.key !== "Enter" || place < 0) return;
    const isComposing = event.isComposing || event.keyCode === 229;
    if (!isComposing && !event.target.value) return;
    event.preventDefault();
    if (!isComposing) (fields[place + 1] ?? element.elements.multiple).focus();
  });
  return element;
}
