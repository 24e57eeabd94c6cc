// @ts-check
// Says of a group that is offered as a destination who can read it.

import { icon, make } from "../dom.js";
import { accessOf } from "../group-facts.js";
import { t } from "../language.js";
import { isLimited } from "../own-account.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Facts } from "../group-facts.js" */

/** Besides the user. @param {ChatClient} client @param {Facts} facts */
export const hasGuests = (client, { guests = 0 }) => guests > Number(isLimited(client));

/** Each picker has its own, because a guest may have been added since the last one. @param {ChatClient} client */
export function makeAccessMarks(client) {
  /** @type {Map<string, Promise<Facts | undefined>>} */
  const asked = new Map();

  /** Undefined if the service cannot be asked. @param {string} id */
  async function factsOf(id) {
    /** @type {any} */
    const frame = { type: "group", group: id.slice(2), ...(client.supports("memberSearch") && { outsiders: true }) };
    /** @type {() => Promise<any>} */
    const ask = () => client.request(frame).catch(() => void asked.delete(id));
    if (!asked.has(id)) asked.set(id, ask());
    return asked.get(id);
  }

  /** @param {Facts} facts */
  function marks(facts) {
    const { drawing, label } = accessOf(facts);
    const guests = hasGuests(client, facts) && make("span", { className: "standing limited" }, t("Has guests"));
    return [icon(drawing), label, " ", guests || ""];
  }

  /** @param {string} id @param {Facts} [known] Of a group that the user is not in, and so cannot ask about. */
  function marksOf(id, known) {
    const node = make("span", { className: "access-marks" }, known && marks(known));
    if (!known) factsOf(id).then((facts) => facts && node.replaceChildren(...marks(facts)));
    return node;
  }

  return { factsOf, marksOf };
}
