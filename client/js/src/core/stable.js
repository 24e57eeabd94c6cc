/**
 * The old value if the new one says the same, so that nothing is drawn again for it.
 * @template Value
 * @param {Value | undefined} before
 * @param {Value} now
 */
export const stable = (before, now) => (before && JSON.stringify(before) === JSON.stringify(now) ? before : now);
