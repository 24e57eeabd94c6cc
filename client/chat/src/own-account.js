// @ts-check
// Keeps the answer to `get_account`, and stores the drafts of staff accounts on the device.

import { userMemory } from "./memory.js";

/** @import { ChatClient } from "@campanile/client" */
/** @typedef {{ kind?: string, meeting_url?: string, mail_address?: string, may_change_mail_address?: boolean }} OwnAccount */

/**
 * Each part of a chat has a copy of the client, so the key is one of its functions.
 * @type {WeakMap<object, { answer?: OwnAccount, kept: ReturnType<typeof userMemory> }>}
 */
const known = new WeakMap();

/**
 * Returns what asks the service. The device remembers the kind, so that it holds from the first paint on, also without a network.
 * @param {ChatClient} client @param {{ service?: string, app?: string }} login @param {() => void} changed
 */
export function followAccount(client, { service, app = "" }, changed) {
  const kept = userMemory(client, `/${service}#${app}/account`);
  const own = known.get(client.subscribe) ?? { kept };
  known.set(client.subscribe, own);
  /** @param {any} answer */
  function take(answer) {
    if (answer.kind !== kept.get("kind")) kept.set("kind", answer.kind);
    own.answer = answer;
    changed();
  }
  return () => client.request({ type: "get_account" }).then(take, () => {});
}

/** @param {ChatClient} client @returns {OwnAccount} */
export function accountOf(client) {
  const own = known.get(client.subscribe);
  return own?.answer ?? { kind: own?.kept.get("kind") ?? undefined };
}

/** A client or a visitor, who neither makes, finds nor joins groups, and invites nobody. @param {ChatClient} client */
export const isLimited = (client) => accountOf(client).kind === "limited";

/** Colleagues may share a staff account. Through the service, one would send the other's unfinished text. @param {ChatClient} client */
const deviceDrafts = (client) => (accountOf(client).kind === "staff" ? known.get(client.subscribe)?.kept : undefined);

/** @param {ChatClient} client @param {string} id @returns {string} */
export function draftOf(client, id) {
  const kept = deviceDrafts(client);
  return kept ? (kept.get("drafts")?.[id] ?? "") : client.getConversation(id).draft;
}

/** @param {ChatClient} client @param {string} id @param {string} text */
export function setDraft(client, id, text) {
  const kept = deviceDrafts(client);
  if (kept) kept.set("drafts", { ...kept.get("drafts"), [id]: text || undefined });
  else client.setDraft(id, text);
}
