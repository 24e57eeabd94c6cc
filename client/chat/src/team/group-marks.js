// @ts-check
// Whether a group is public, and whether it has guests. The list's rows do not say it, so the service is asked for each group that
// comes onto the screen. The device keeps the answers: a later visit shows them at once, also offline, and asks for few.

import { FOLLOWED_MEMBERS_MAX, hasGuests, loadFacts } from "../group-access.js";
import { userMemory } from "../memory.js";
import { isOnline } from "../offline.js";

/** @import { ChatClient, Conversation } from "@campanile/client" */
/** @typedef {{ join?: string, findable?: boolean, hasGuests: boolean, members: number, time: number }} Mark */

/** No row tells that a group was opened or closed. Opening the group renews its mark at once. */
const FRESH_MS = 6 * 3_600_000;

/** @param {Mark | undefined} mark @param {number} members @param {number} now */
export const isOutdated = (mark, members, now) =>
  !mark || now - mark.time > FRESH_MS || (members !== mark.members && members <= FOLLOWED_MEMBERS_MAX);

/** @param {ChatClient} client @param {AbortSignal} signal */
export function makeGroupMarks(client, signal) {
  const memory = userMemory(client, "/groups");
  /** @type {Map<string, Mark | undefined>} */
  const marks = new Map();
  /** In the order in which their rows came. @type {Set<string>} */
  const waiting = new Set();
  /** They are not asked for again in this visit. @type {Set<string>} */
  const refused = new Set();
  /** Nothing is asked before the first paint is complete. @type {(() => void) | undefined} */
  let changed;

  /** @param {string} id @param {import("../group-facts.js").Facts} facts */
  function learn(id, facts) {
    const { join, findable } = facts;
    const { members } = client.getConversation(id);
    marks.set(id, { join, findable, hasGuests: hasGuests(client, facts), members, time: Date.now() });
    memory.set(id, marks.get(id));
    changed?.();
  }

  /** One group after the other, so that nothing else is held up. */
  async function askAll() {
    for (const id of waiting) {
      if (signal.aborted || !isOnline(client)) return waiting.clear();
      const facts = await loadFacts(client, id);
      if (signal.aborted) return;
      if (facts) learn(id, facts);
      else if (isOnline(client)) refused.add(id);
      waiting.delete(id);
    }
  }

  return {
    learn,
    /** @param {() => void} redraw */
    start(redraw) {
      changed = redraw;
    },
    /** The same object until it is renewed. @param {Conversation} conversation */
    of({ id, kind, members }) {
      if (kind !== "group") return undefined;
      const mark = marks.get(id) ?? memory.get(id) ?? undefined;
      marks.set(id, mark);
      if (changed && isOutdated(mark, members, Date.now()) && !waiting.has(id) && !refused.has(id)) {
        waiting.add(id);
        if (waiting.size === 1) askAll();
      }
      return /** @type {Mark | undefined} */ (mark);
    },
  };
}
