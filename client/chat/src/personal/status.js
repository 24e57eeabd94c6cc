// @ts-check
// A line that users show beside their names, such as "On holiday". It is a field of the profile.

import { textField } from "../dialogs/text-field.js";
import { make, set } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { dueText, minutesText, morningAfter } from "../schedule/times.js";
import { changeFields, serviceTime } from "./profile-fields.js";

/** @import { ChatClient } from "@campanile/client" */

const FIELD_BYTES = 512;
/** The service does not announce changes of other users' profiles. A chat is drawn at least once a minute. */
const FRESH_MS = 55_000;

/** 0 if it has no end. @param {ChatClient} client @param {string} user */
const endOf = (client, user) => Number(client.getProfile(user)?.fields?.status_until_ms) || 0;

/** Nothing deletes a status at its end, so each reader hides it. @param {ChatClient} client @param {string} user */
export function statusOf(client, user) {
  const end = endOf(client, user);
  return end && end <= serviceTime(client) ? "" : (client.getProfile(user)?.fields?.status_text ?? "");
}

/** The first one is chosen. @param {ChatClient} client @returns {{ label: string, end: (now: number) => number }[]} */
function endChoices(client) {
  const current = statusOf(client, client.user) && endOf(client, client.user);
  return [
    ...(current ? [{ label: dueText(current, serviceTime(client)), end: () => current }] : []),
    { label: t("Never"), end: () => 0 },
    ...[30, 60, 240].map((minutes) => ({
      label: minutesText(minutes),
      end: (/** @type {number} */ now) => now + minutes * 60_000,
    })),
    { label: t("End of today"), end: (now) => morningAfter(now, 1, 0) },
    { label: t("End of this week"), end: (now) => morningAfter(now, (8 - new Date(now).getDay()) % 7 || 7, 0) },
  ];
}

/** @param {ChatClient} client */
export function statusForm(client) {
  const field = textField(FIELD_BYTES, {
    value: statusOf(client, client.user),
    maxLength: 80,
    placeholder: t("On holiday until Monday"),
    "aria-label": t("Status"),
  });
  const choices = endChoices(client);
  const options = choices.map(({ label }) => make("option", {}, label));
  const ends = make("select", {}, options);
  /** @returns {Promise<string>} */
  async function save() {
    const text = field.value.trim();
    const chosen = ends.selectedIndex;
    const end = text && choices[chosen].end(serviceTime(client));
    await changeFields(client, { status_text: text, status_until_ms: end ? `${Math.round(end)}` : "" });
    // The form takes no second submission while it waits.
    if (chosen !== ends.selectedIndex) return save();
    return t(text ? "Others see your status." : "You have no status now.");
  }
  const endField = make("label", { className: "status-end" }, t("Clear after"), ends);
  const fields = Object.assign(form(save, t("Save"), field, endField), { className: "row" });
  ends.onchange = () => field.value.trim() && fields.requestSubmit();
  return fields;
}

/** The other person's status above a private chat. Returns what draws it. @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function makeStatusLine(client, { at, opened }) {
  const line = make("bdi", { id: "status-text" });
  at("state").after(line);
  let asked = { peer: "", time: 0 };
  return function draw() {
    const id = opened.id();
    const peer = (id && client.getConversation(id).peer) || "";
    set(line, "textContent", peer === client.user ? "" : statusOf(client, peer));
    if (document.hidden || (peer === asked.peer && Date.now() - asked.time < FRESH_MS)) return;
    asked = { peer, time: Date.now() };
    if (peer) client.loadProfiles([peer], { fresh: true });
  };
}
