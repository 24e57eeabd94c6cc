/** @import { Target } from "../types.js" */

/** How the id of a thread begins. The id of its conversation follows. */
export const THREAD = /^t:(\d+):/;
/** Each form of a UUID that the service reads. */
const UUID = /^(?:urn:uuid:|\{)?(\w{8})-?(\w{4})-?(\w{4})-?(\w{4})-?(\w{12})\}?$/;

/** Empty for what names nobody: a number that is too large has become another one. @param {unknown} user */
export const userId = (user) => (typeof user === "number" && !Number.isSafeInteger(user) ? "" : `${user ?? ""}`.trim());

/**
 * The id of a conversation, as the service spells it. The users of a private one stand in byte order, which is the order of strings,
 * as ids are ASCII. `test/targets.json` has the cases.
 * @param {string} user
 * @param {Target} target
 * @returns {string}
 */
export function conversationId(user, target) {
  if (typeof target === "string") {
    // The thread stands first, so that no user's name can look like one.
    return target.replace(/(^(?:t:\d+:)?([pg]):)(.*)/, (_, start, kind, rest) =>
      kind === "g" ? start + groupOf(rest) : start + rest.split(":").map(userId).sort().join(":"),
    );
  }
  if ("group" in target) return `g:${groupOf(target.group)}`;
  if ("user" in target) return conversationId(user, `p:${user}:${userId(target.user)}`);
  return conversationId(user, target.thread ? `t:${target.thread}:${target.conversation}` : `${target.conversation}`);
}

/**
 * The `to` of a message. A pair without this user stays whole, so that the service refuses it instead of delivering it to one of them.
 * @param {string} user @param {string} conversation
 */
export function recipientOf(user, conversation) {
  const peer = peerOf(user, conversation);
  if (peer === undefined) return { group: groupOf(conversation) };
  return { user: conversation === conversationId(user, { user: peer }) ? peer : conversation };
}

/**
 * Makes texts of the users in a request that are numbers. Other numbers stay, such as those in an app's own data.
 * `test/targets.json` lists the fields.
 * @param {any} fields It is changed.
 */
export function spellIds(fields) {
  for (const name in fields) {
    const value = fields[name];
    const spelled = (/** @type {unknown} */ id) => (Number.isSafeInteger(id) ? `${id}` : id);
    if (/^(users?|members|only_to|from)$/.test(name)) fields[name] = value?.map?.(spelled) ?? spelled(value);
    else if (name === "group") fields.group &&= groupOf(value);
    else if (name === "conversation") fields.conversation &&= conversationId("", value);
    else if (/^(to|of|mentions|message|more|change|permissions|forwarded)$/.test(name)) spellIds(value);
  }
  return fields;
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
  return `${group}`.replace(/^g:/, "").replace(UUID, (id) => id.replace(UUID, "$1-$2-$3-$4-$5").toLowerCase());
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
