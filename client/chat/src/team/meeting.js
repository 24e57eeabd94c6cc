// @ts-check
// The button that posts a link to a new room at the app's service for meetings.

import { show } from "../dialogs/dialogs.js";
import { iconButton, make, set } from "../dom.js";
import { isOn } from "../features.js";
import { parts, t } from "../language.js";
import { accountOf } from "../own-account.js";
import { isolated } from "../people.js";

/** @import { ChatClient } from "@campanile/client" */

/** The name is all that protects a room. Such services ignore case, and none minds hexadecimal digits. */
const roomName = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");

/** Returns what draws it. @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function makeMeetingButton(client, { at, opened, conversation, views }) {
  const dialog = at("dialog");

  function ask() {
    const id = opened.id();
    const link = accountOf(client).meeting_url?.replaceAll("{room}", roomName());
    if (!id || !link) return;
    const post = () => {
      dialog.close();
      client.send(id, t("Join the meeting: {link}", { link }));
      conversation.wrote();
    };
    const send = make("button", { className: "main", type: "button", onclick: post }, t("Send the link"));
    const host = isolated(new URL(link).host);
    const about = parts("The group gets a link to a new room at {host}. It admits anybody who has it.", { host });
    show(dialog, t("Start a meeting"), make("p", {}, about), send);
    send.focus();
  }

  const button = iconButton("film", t("Start a meeting"), {
    id: "meeting",
    "aria-haspopup": "dialog",
    hidden: true,
    onclick: ask,
  });
  at("about").after(button);
  return function draw() {
    // Who is not a member has no message field.
    const canWrite = opened.id()?.startsWith("g:") && !views.parts.composer.hidden;
    set(button, "hidden", !(canWrite && accountOf(client).meeting_url && isOn(client, "calls")));
  };
}
