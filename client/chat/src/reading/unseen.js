// @ts-check
// Which mentions of a conversation or a thread the user has not seen. The service counts only those after the read position.

/** @import { Change, Conversation, MessageList } from "@campanile/client" */
/**
 * @typedef {object} Mentions
 * @property {number[]} unseen Their seqs, in order.
 * @property {number[]} seen Those that were on the screen or dismissed. The service may still count them.
 * @property {number} checked Up to this seq, every mention is in one of the two lists.
 * @property {number} replied A reply of the user moves the read position up to here, which says nothing of what was seen.
 */
/** @typedef {Pick<Conversation, "read" | "head" | "mentions" | "role" | "thread">} Counts */

/** @param {Counts} conversation @returns {Mentions} */
export const noMentions = ({ read }) => ({ unseen: [], seen: [], checked: read, replied: 0 });

/** Only the service knows who has a role of the app's own, so each of them counts. @param {import("./search-pages.js").Found | Change} item @param {string} user @param {Counts} conversation */
export function isMention(item, user, { role, thread }) {
  if (item.type !== "message" || !item.seq || item.seq === thread) return false;
  if (!item.mentions || !item.body || item.imported || item.from === user) return false;
  const { all, users, roles = [] } = /** @type {typeof item.mentions & { roles?: string[] }} */ (item.mentions);
  return all || users.includes(user) || roles.some((one) => one !== "admin" || role !== "member");
}

/** @param {number[]} seqs @param {number} seq */
const after = (seqs, seq) => seqs.filter((one) => one > seq);

/** How many of those that the service counts are in neither list. @param {Mentions} known @param {Counts} conversation */
export const missing = ({ unseen, seen, checked }, { read, head, mentions }) =>
  checked >= head ? 0 : Math.max(0, mentions - after([...unseen, ...seen], read).length);

/** @param {Mentions} known @param {Counts} conversation */
export const countUnseen = (known, conversation) => known.unseen.length + missing(known, conversation);

/** With these mentions, and without those that another device has read. @param {Mentions} known @param {Counts} conversation @param {number[]} [found] @returns {Mentions} */
export function withFound(known, { read, mentions }, found = []) {
  const { seen, checked, replied } = known;
  const added = found.filter((seq) => (seq > read || seq > checked) && !seen.includes(seq));
  const isUnread = (/** @type {number} */ seq) => (seq > read ? mentions > 0 : seq <= replied);
  const unseen = [...new Set([...known.unseen, ...added])].filter(isUnread).sort((a, b) => a - b);
  return { ...known, unseen, checked: checked < replied ? checked : Math.max(checked, read) };
}

/** With what the loaded messages tell. @param {Mentions} known @param {Counts} conversation @param {MessageList} messages @param {string} user @returns {Mentions} */
export function withLoaded(known, conversation, { items, hasEarlier, hasLater }, user) {
  const last = items.findLast((item) => item.seq)?.seq;
  if (!last) return withFound(known, conversation);
  const first = hasEarlier ? Number(items[0].seq) : 0;
  const found = items.filter((item) => isMention(item, user, conversation)).map((item) => Number(item.seq));
  // A mention can be recalled, or edited away.
  const unseen = known.unseen.filter((seq) => seq < first || seq > last || found.includes(seq));
  const next = withFound({ ...known, unseen }, conversation, found);
  if (first > next.checked + 1) return next;
  // The list may know of a mention before its message has arrived.
  const isAll = !hasLater && !missing(next, conversation);
  return { ...next, checked: Math.max(next.checked, isAll ? conversation.head : last) };
}

/** @param {Mentions} known @param {number[]} seqs @returns {Mentions} */
export const withSeen = (known, seqs) => ({
  ...known,
  unseen: known.unseen.filter((seq) => !seqs.includes(seq)),
  seen: [...known.seen, ...known.unseen.filter((seq) => seqs.includes(seq))],
});

/** How far the read position may move without clearing an unseen mention. @param {Mentions} known @param {Counts} conversation */
export const readLimit = ({ unseen, checked }, { read, mentions }) =>
  mentions ? Math.min(checked, (after(unseen, read)[0] ?? Infinity) - 1) : Infinity;

/** Whether there is nothing to remember. @param {Mentions} known @param {Counts} conversation */
export const isSettled = ({ unseen, checked, replied }, { mentions }) =>
  !mentions && !unseen.length && checked >= replied;
