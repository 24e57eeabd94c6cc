// @ts-check
// Messages that a stranger did not accept. They stay in their conversation, and are sent once the request for contact is accepted.

import { userMemory } from "../memory.js";

/** @import { ChatClient } from "@campanile/client" */

/** Their ids. After the first message only a block refuses, and asking does not help then. @param {ChatClient} client @param {string} user */
export function refusedBy(client, user) {
  const { items } = client.getMessages({ user });
  if (items.some(({ seq }) => seq)) return [];
  return items.filter((item) => item.type === "message" && item.error?.name === "not_accepted").map(({ id }) => id);
}

/** @param {ChatClient} client @param {AbortSignal} signal */
export function sendWhenAccepted(client, signal) {
  // The answer may come days later. Only what was refused until then is sent, and once: it gets a new id.
  const memory = userMemory(client, "/contacts");
  /** @type {Set<string>} */
  let asked = new Set();
  /** @type {unknown[]} */
  let seen = [];

  function follow() {
    const contacts = client.getContacts();
    const now = [contacts, client.getConversations()];
    if (!(contacts.length || asked.size) || now.every((value, place) => value === seen[place])) return;
    seen = now;
    /** By the user who was asked. @type {Record<string, string[]>} */
    const before = memory.get("waiting") ?? {};
    const waiting = new Map(Object.entries(before));
    const states = new Map(contacts.map(({ user, state }) => [user, state]));
    for (const user of asked) if (!states.has(user)) waiting.delete(user);
    asked = new Set([...states.keys()].filter((user) => states.get(user) === "asked"));
    for (const user of asked)
      waiting.set(user, [...new Set([...(waiting.get(user) ?? []), ...refusedBy(client, user)])]);
    for (const [user, ids] of waiting) {
      if (states.get(user) !== "contact") continue;
      // The others belong to another tab.
      const here = client.getMessages({ user }).items.filter(({ id }) => ids.includes(id));
      for (const { id } of here) client.resend(id);
      const left = ids.filter((id) => !here.some((one) => one.id === id));
      if (left.length) waiting.set(user, left);
      else waiting.delete(user);
    }
    const after = Object.fromEntries(waiting);
    if (JSON.stringify(after) !== JSON.stringify(before)) memory.set("waiting", after);
  }
  signal.addEventListener("abort", client.subscribe(follow));
  follow();
}
