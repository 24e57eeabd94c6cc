// @ts-check
// Says of a group that is offered as a destination who can read it.

import { icon, make } from "../dom.js";
import { accessOf, hasGuests, loadFacts } from "../group-access.js";
import { t } from "../language.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Facts } from "../group-facts.js" */

/** Each picker has its own, because a guest may have been added since the last one. @param {ChatClient} client */
export function makeAccessMarks(client) {
  /** @type {Map<string, Promise<Facts | undefined>>} */
  const asked = new Map();

  /** Undefined if the service cannot be asked. @param {string} id */
  async function factsOf(id) {
    if (!asked.has(id)) asked.set(id, loadFacts(client, id));
    const facts = await asked.get(id);
    if (!facts) asked.delete(id);
    return facts;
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
