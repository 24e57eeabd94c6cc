// Decides who reads a reply. `test/recipients.json` has the cases.
import { DELETED_USER } from "./message.js";

/**
 * Narrows a reply to the audience of its original, which older nodes do not do.
 * @param {any} frame @param {import("../types.js").Message | undefined} original @param {string} user
 */
export function narrowed(frame, original, user) {
  const chosen = frame.only_to ?? [];
  // The node refuses a chosen list that is wider. Shortening it here would drop a recipient silently.
  if (!original?.onlyTo || chosen.length !== 0) return frame;
  const readers = [...new Set([original.from, ...original.onlyTo])].filter(
    (one) => one !== user && one !== DELETED_USER,
  );
  return { ...frame, only_to: readers.length ? readers : [user] };
}
