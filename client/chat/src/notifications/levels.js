// @ts-check
// Which messages of a conversation notify. The service stores the choice as the end of a mute.

/** A mute lets mentions through. This one lasts until the year 2100. */
export const MENTIONS_MS = 4_102_444_800_000;
/** The service pushes nothing for exactly this value. */
export const NOTHING_MS = 9_007_199_254_740_990;

/** @param {number} mutedUntil @param {boolean} isMentioned @param {number} now */
export const notifies = (mutedUntil, isMentioned, now) =>
  mutedUntil !== NOTHING_MS && (isMentioned || mutedUntil <= now);
