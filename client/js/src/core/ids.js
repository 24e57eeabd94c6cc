/** @import { Target } from "../types.js" */

/**
 * The id of a conversation. The users of a private one stand in byte order, which is the order of strings, as ids are ASCII.
 * @param {string} user
 * @param {Target} target
 */
export function conversationId(user, target) {
  if (typeof target === "string") return target;
  if ("group" in target) return `g:${groupOf(target.group)}`;
  // The thread stands first, so that no user's name can look like one.
  if (!("user" in target)) return target.thread ? `t:${target.thread}:${target.conversation}` : target.conversation;
  return user <= target.user ? `p:${user}:${target.user}` : `p:${target.user}:${user}`;
}

/**
 * The other user of a private conversation, who may be the same one; none of a group.
 * @param {string} user
 * @param {string} conversation
 */
export function peerOf(user, conversation) {
  const [kind, first, second] = conversation.split(":");
  if (kind !== "p") return undefined;
  return first === user ? second : first;
}

/**
 * A group's own id, also from that of its conversation.
 * @param {string} group
 */
export function groupOf(group) {
  return group.startsWith("g:") ? group.slice(2) : group;
}

/**
 * How many of the first values in a sorted row are before a place.
 * @template Value
 * @param {Value[]} row
 * @param {(value: Value) => boolean} isBefore
 */
export function countBefore(row, isBefore) {
  let low = 0;
  let high = row.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(row[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}
