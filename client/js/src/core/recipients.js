// Decides who reads a reply. `test/recipients.json` has the cases.
import { DELETED_USER } from "./message.js";

/**
 * The `only_to` of a reply by `user`, if its original is restricted. It has no erased reader, whom the node would refuse,
 * and is never empty.
 * @param {Pick<import("../types.js").Message, "from" | "onlyTo"> | undefined} original @param {string} user
 */
export function replyReaders(original, user) {
  if (!original?.onlyTo) return undefined;
  const readers = [...new Set([original.from, ...original.onlyTo])].filter(
    (one) => one !== user && one !== DELETED_USER,
  );
  return readers.length ? readers : [user];
}

/**
 * Narrows a reply to the audience of its original, so that it shows its readers at once and keeps them after a restore.
 * @param {any} frame @param {import("../types.js").Message | undefined} original @param {string} user
 */
export function narrowed(frame, original, user) {
  const chosen = frame.only_to ?? [];
  const only_to = replyReaders(original, user);
  // The node refuses a chosen list that is wider. Shortening it here would drop a recipient silently.
  return only_to && chosen.length === 0 ? { ...frame, only_to } : frame;
}
