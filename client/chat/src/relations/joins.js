// @ts-check
// Counts who waits to join the groups of which the user is an admin. The service tells of a new request, but not of its end.

import { isOnline } from "../offline.js";

/** @import { ChatClient } from "@campanile/client" */

/** Another admin may have declined meanwhile. */
const RECOUNT_MS = 60_000;
/** So many of a group are counted and listed: one request has their profiles. */
export const JOINS_MOST = 100;

/** @param {ChatClient} client @param {{ only?: string, changed: () => void, signal: AbortSignal }} options */
export function countJoins(client, { only, changed, signal }) {
  /** By conversation, without those in which nobody waits. @type {Map<string, number>} */
  const counts = new Map();
  /** The groups that were counted on this connection, with their number of members then. @type {Map<string, number>} */
  const counted = new Map();
  /** @type {Set<string>} */
  const due = new Set();
  let isAsking = false;
  /** @type {unknown} */
  let seen;

  /** @param {string} id @param {number} count */
  function take(id, count) {
    if (count === (counts.get(id) ?? 0)) return;
    if (count) counts.set(id, count);
    else counts.delete(id);
    changed();
  }

  /** One group after the other, so that an admin of many holds up nothing else. @param {Iterable<string>} ids */
  async function count(ids) {
    for (const id of ids) due.add(id);
    if (isAsking) return;
    isAsking = true;
    for (const id of due) {
      if (signal.aborted || !isOnline(client)) break;
      due.delete(id);
      /** @type {any} */
      const answer = await client
        .request({ type: "join_requests", group: id.slice(2), limit: JOINS_MOST })
        .catch((error) => error);
      if (answer.requests) take(id, answer.requests.length);
      else if (/^(forbidden|not_a_member|group_dissolved)$/.test(answer.name)) take(id, 0);
    }
    isAsking = false;
  }

  function follow() {
    const { items } = client.getConversations();
    const now = isOnline(client) && items;
    if (now === seen) return;
    seen = now;
    if (!now) return counted.clear();
    const managed = items.filter(({ id, kind, role }) => kind === "group" && role !== "member" && id === (only ?? id));
    const stale = managed
      .filter(({ id, members }) => !counted.has(id) || (counts.has(id) && counted.get(id) !== members))
      .map(({ id }) => id);
    const lost = [...counted.keys()].filter((id) => counts.has(id) && !managed.some((one) => one.id === id));
    counted.clear();
    for (const { id, members } of managed) counted.set(id, members);
    count([...stale, ...lost]);
  }

  const recount = () => count(counts.keys());
  const timer = setInterval(() => document.hidden || recount(), RECOUNT_MS);
  addEventListener("focus", recount, { signal });
  const ends = [client.subscribe(follow), client.on("joinAsked", ({ conversation }) => count([conversation]))];
  for (const end of [...ends, () => clearInterval(timer)]) signal.addEventListener("abort", end);
  follow();
  return { counts, recount };
}
