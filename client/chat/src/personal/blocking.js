// @ts-check
// Blocks the other person of a private chat, and says so in place of the message field.

import { twoSteps } from "../dialogs/members.js";
import { focused, make, tell } from "../dom.js";
import { isOn } from "../features.js";
import { parts, t } from "../language.js";
import { isolated, nameOf, SYSTEM } from "../people.js";
import { refusal } from "../words.js";
import { blockedBy, blockingHint, unblockButton } from "./blocked-list.js";

/** @import { ChatClient } from "@campanile/client" */

/** This part of a private chat's details. @param {ChatClient} client @param {HTMLDialogElement} dialog @param {string} user */
export function blocking(client, dialog, user) {
  if (user === client.user || user === SYSTEM || !isOn(client, "blocking")) return [];
  /** @param {"block" | "unblock"} type */
  const change = (type) => () =>
    client.request({ type, user }).then(
      () => dialog.close(),
      (error) => tell(refusal(error)),
    );
  const button = blockedBy(client).includes(user)
    ? make("button", { className: "quiet", type: "button", onclick: change("unblock") }, t("Unblock"))
    : twoSteps(t("Block"), t("Block this person?"), change("block"));
  return [make("div", { className: "buttons" }, button, blockingHint())];
}

/** Returns what draws it. @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function makeBlockedBar(client, { at, opened, compose }) {
  const bar = make("div", { className: "buttons blocked-bar" });
  let drawn = "";
  return function draw() {
    const id = opened.id();
    const peer = (id && client.getConversation(id).peer) || "";
    const name = nameOf(client, peer);
    const shown = blockedBy(client).includes(peer) ? `${peer} ${name}` : "";
    if (shown === drawn) return;
    drawn = shown;
    if (shown) {
      const text = make("p", { role: "status" }, parts("You have blocked {name}.", { name: isolated(name) }));
      bar.replaceChildren(text, unblockButton(client, peer, name));
      return at("compose").append(bar);
    }
    const hadFocus = bar.contains(focused());
    bar.remove();
    if (hadFocus) compose.focus();
  };
}
