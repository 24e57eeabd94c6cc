// @ts-check
// Loads the details of a group that the conversation list lacks: its privacy, guests, apps and permissions.

import { icon, make, set } from "./dom.js";
import { isOn } from "./features.js";
import { ACCESS_EVENTS, accessOf, FOLLOWED_MEMBERS_MAX, hasGuests, loadFacts } from "./group-access.js";
import { userMemory } from "./memory.js";
import { isOnline } from "./offline.js";

/** @import { ChatClient } from "@campanile/client" */
/**
 * Of the answer to `group`.
 * @typedef {{ join?: string, findable?: boolean, dissolved?: boolean, history?: string, guests?: number, apps?: number, rights?: Record<string, string>, announcement?: string,
 *   attributes?: Record<string, string>, permissions?: Record<string, { may: string[], users: string[] }> }} Facts
 */

/** @type {{ [role: string]: number }} */
export const RANKS = { owner: 2, admin: 1, member: 0 };
/** If this attribute is `member`, every member may pin. */
export const PINS = "@pins";

/** By a function of the client, because each part of a chat has a copy of it. @type {WeakMap<object, Map<string, Facts>>} */
const known = new WeakMap();

/** Of a group that was open in this chat. @param {ChatClient} client @param {string} id @returns {Facts} */
export const factsOf = (client, id) => known.get(client.subscribe)?.get(id) ?? {};

/** @param {ChatClient} client @param {string} id */
export const appsIn = (client, id) => factsOf(client, id).apps ?? 0;

/** @param {ChatClient} client @param {string} id @param {string} right */
export function allows(client, id, right, { rights, attributes, permissions = {} } = factsOf(client, id)) {
  const lowestToPin = attributes?.[PINS] === "member" ? "member" : "admin";
  const lowest = right === "pin" ? lowestToPin : (rights?.[right] ?? "");
  return (
    RANKS[client.getConversation(id).role] >= RANKS[lowest] ||
    Object.values(permissions).some(({ may, users }) => may.includes(right) && users.includes(client.user))
  );
}

/** @param {ChatClient} client @param {string} id */
export const mayPin = (client, id) => client.getConversation(id).kind === "private" || allows(client, id, "pin");

/** Follows the open group. @param {ChatClient} client @param {import("./extras.js").Chat} chat @param {() => string[]} members Those that are known. */
export function makeGroupFacts(client, { at, opened, redraw }, members) {
  const all = known.get(client.subscribe) ?? new Map();
  known.set(client.subscribe, all);
  /** The warning of guests also holds after a start without a network. */
  const memory = userMemory(client, "/guests");
  const sign = make("span", { id: "access", hidden: true });
  at("about").append(sign);
  let asked = "";

  /** @param {string} id */
  async function ask(id) {
    const facts = await loadFacts(client, id);
    if (!facts) return;
    all.set(id, facts);
    const hasOthers = hasGuests(client, facts);
    if (hasOthers !== Boolean(memory.get(id))) memory.set(id, hasOthers);
    redraw();
  }

  /** @param {string} id */
  function follow(id) {
    const { items, loading } = client.getMessages(id);
    if (loading) return;
    const count = client.getConversation(id).members;
    const isFollowed = count <= FOLLOWED_MEMBERS_MAX;
    const change = items.findLast(
      (item) => item.type === "change" && (isFollowed || ACCESS_EVENTS.test(item.event.event)),
    );
    const now = `${id} ${isFollowed && count} ${change?.seq}`;
    if (now !== asked) ask(id);
    asked = now;
  }

  return {
    draw() {
      const id = opened.id() ?? "";
      if (id.startsWith("g:") && isOnline(client)) follow(id);
      else asked = "";
      const facts = factsOf(client, id);
      const { drawing, label } = accessOf(facts);
      set(sign, "hidden", !facts.join || !isOn(client, "details"));
      if (sign.textContent !== label) sign.replaceChildren(icon(drawing), make("span", {}, label));
    },
    /** Besides the user. A large group is not read again at each join, so its known members count too. */
    hasGuests: () =>
      Boolean(memory.get(opened.id() ?? "")) ||
      members().some((user) => user !== client.user && client.getStanding(user) === "limited"),
  };
}
