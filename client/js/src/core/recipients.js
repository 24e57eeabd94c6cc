// Decides who reads a reply. `test/recipients.json` has the cases.

/**
 * Narrows a reply to the audience of its original, which older nodes do not do.
 * @param {any} frame @param {import("../types.js").Message | undefined} original @param {string} user
 */
export function narrowed(frame, original, user) {
  const chosen = frame.only_to ?? [];
  // The node refuses an `only_to` that is no list.
  if (!original?.onlyTo || !Array.isArray(chosen)) return frame;
  const readers = [...new Set([original.from, ...original.onlyTo])].filter(
    (one) => one !== user && (!chosen.length || chosen.map(String).includes(one)),
  );
  return { ...frame, only_to: readers.length ? readers : [user] };
}
