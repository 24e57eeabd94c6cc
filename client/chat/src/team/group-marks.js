// @ts-check
// Whether a group is public, and whether it has guests. The list's rows do not say it, so the service is asked for each group that
// comes onto the screen. The device keeps the answers: a later visit shows them at once, also offline, and asks for few.

import { ACCESS_EVENTS, FOLLOWED_MEMBERS_MAX, hasGuests, loadFacts } from "../group-access.js";
import { userMemory } from "../memory.js";
import { isOnline } from "../offline.js";

/** @import { ChatClient, Conversation } from "@campanile/client" */
/** @typedef {{ join?: string, findable?: boolean, dissolved?: boolean, hasGuests: boolean, members: number, head?: number, time: number }} Mark */

/** No event tells that a member has become a guest, or the reverse. Opening the group renews its mark at once. */
const FRESH_MS = 6 * 3_600_000;

/**
 * Any event after `checked` may have changed the group.
 * @param {Mark | undefined} mark @param {{ members: number, head: number }} conversation @param {number} now
 */
export const isOutdated = (mark, { members, head }, now, checked = mark?.head ?? 0) =>
  !mark ||
  head > checked ||
  now - mark.time > FRESH_MS ||
  (members !== mark.members && members <= FOLLOWED_MEMBERS_MAX);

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
  /** Up to which event each mark holds. It stops before a change of the group, and before events that were missed. @type {Map<string, number>} */
  const checked = new Map();

  /** @param {any} event */
  function follow({ conversation: id, seq, event }) {
    if (seq - 1 === (checked.get(id) ?? marks.get(id)?.head) && !ACCESS_EVENTS.test(event)) checked.set(id, seq);
  }
  signal.addEventListener("abort", client.on("event", follow, { gaps: true }));

  /** @param {string} id @param {import("../group-facts.js").Facts} facts */
  function learn(id, facts, head = client.getConversation(id).head) {
    const { join, findable, dissolved } = facts;
    const { members } = client.getConversation(id);
    marks.set(id, { join, findable, dissolved, hasGuests: hasGuests(client, facts), members, head, time: Date.now() });
    checked.set(id, head);
    memory.set(id, marks.get(id));
    changed?.();
  }

  /** One group after the other, so that nothing else is held up. */
  async function askAll() {
    for (const id of waiting) {
      if (signal.aborted || !isOnline(client)) return waiting.clear();
      checked.set(id, client.getConversation(id).head);
      const facts = await loadFacts(client, id);
      if (signal.aborted) return;
      if (facts) learn(id, facts, checked.get(id));
      else checked.delete(id);
      if (!facts && isOnline(client)) refused.add(id);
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
    of(conversation) {
      const { id, kind } = conversation;
      if (kind !== "group") return undefined;
      const mark = marks.get(id) ?? memory.get(id) ?? undefined;
      marks.set(id, mark);
      if (
        changed &&
        isOutdated(mark, conversation, Date.now(), checked.get(id)) &&
        !waiting.has(id) &&
        !refused.has(id)
      ) {
        waiting.add(id);
        if (waiting.size === 1) askAll();
      }
      return /** @type {Mark | undefined} */ (mark);
    },
  };
}
