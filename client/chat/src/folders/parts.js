// @ts-check
// The parts of the list: the main one, folders, the archive, and what is hidden. A part's key is a shelf or a folder's id.
// The part `unread` cuts across them.

/** @import { Conversation, ListFilter, Shelf, UnreadElsewhere as Counts } from "@campanile/client" */

/** @param {string} key @returns {key is Shelf} */
export const isShelf = (key) => /^(main|archive|hidden)$/.test(key);

/** @param {string} key @returns {ListFilter} */
export const filterOf = (key) =>
  isShelf(key) ? { shelf: key } : key === "unread" ? { unread: true } : { folder: key };

/** The open conversation stays among the unread ones while it is read. @param {string} key @param {Conversation} one @param {string} [open] */
export const isInPart = (key, one, open) =>
  key === "unread"
    ? one.shelf !== "hidden" && (one.unread > 0 || one.mentions > 0 || one.id === open)
    : partsOf(one).includes(key);

/** A folder has its archived conversations too, but no hidden ones. @param {Counts} conversation */
export const partsOf = ({ shelf, folders }) => (shelf === "hidden" ? [shelf] : [shelf, ...folders]);

/** @param {Counts} conversation @param {number} now */
export const isNew = ({ unread, mentions, mutedUntil }, now) => mentions > 0 || (unread > 0 && mutedUntil <= now);

/**
 * How many conversations of each part are unread and not muted. Parts without conversations are missing.
 * @param {readonly Counts[]} conversations @param {number} now
 */
export function unreadByPart(conversations, now) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const conversation of conversations) {
    for (const key of partsOf(conversation)) counts.set(key, (counts.get(key) ?? 0) + Number(isNew(conversation, now)));
  }
  return counts;
}

/**
 * The nearest other conversation below or above `from` that is unread and not muted. The list's ends are joined.
 * @param {readonly Conversation[]} conversations @param {string | undefined} from @param {1 | -1} step @param {number} now
 */
export function nextUnread(conversations, from, step, now) {
  const all = step > 0 ? conversations : conversations.toReversed();
  const after = all.slice(all.findIndex(({ id }) => id === from) + 1);
  return [...after, ...all].find((one) => one.id !== from && one.shelf !== "hidden" && isNew(one, now));
}
