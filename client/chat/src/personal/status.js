// @ts-check
// A line that users show beside their names, such as "On holiday". It is a field of the profile.

import { textField } from "../dialogs/text-field.js";
import { make, set } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";

/** @import { ChatClient } from "@campanile/client" */

const FIELD_BYTES = 512;
/** The service does not announce changes of other users' profiles. A chat is drawn at least once a minute. */
const FRESH_MS = 55_000;

/** @param {ChatClient} client @param {string} user */
export const statusOf = (client, user) => client.getProfile(user)?.fields?.status_text ?? "";

/** @param {ChatClient} client */
export function statusForm(client) {
  const field = textField(FIELD_BYTES, {
    value: statusOf(client, client.user),
    maxLength: 80,
    placeholder: t("On holiday until Monday"),
    "aria-label": t("Status"),
  });
  async function save() {
    const text = field.value.trim();
    // The other fields belong to the app.
    const { profiles } = /** @type {any} */ (await client.request({ type: "profiles", users: [client.user] }));
    const { status_text, ...others } = profiles[0]?.fields ?? {};
    await client.setProfile({ fields: text ? { ...others, status_text: text } : others }).catch((error) => {
      throw error.name === "forbidden" ? { name: "not_switched_on" } : error;
    });
    return t(text ? "Others see your status." : "You have no status now.");
  }
  return Object.assign(form(save, t("Save"), field), { className: "row" });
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
