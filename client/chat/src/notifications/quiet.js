// @ts-check
// Quiet hours. The user means the device's clock, and the service knows only UTC.

/** Minutes since midnight. If `to` is less than `from`, they include midnight. @typedef {{ from: number, to: number }} Hours */

const DAY_MINUTES = 24 * 60;
/** A page that stays closed for this long misses no notification when the clocks change. */
const AHEAD_MS = 7 * 86_400_000;

const inDay = (/** @type {number} */ minutes) => ((minutes % DAY_MINUTES) + DAY_MINUTES) % DAY_MINUTES;

/** @param {Hours | undefined} hours @param {Date} now */
export const isQuiet = (hours, now) =>
  hours ? inDay(now.getHours() * 60 + now.getMinutes() - hours.from) < inDay(hours.to - hours.from) : false;

/**
 * The hours for the service. Shortly before summer time begins or ends, these are the minutes that are quiet both before and after.
 * The service worker silences what arrives in the rest.
 * @param {Hours | undefined} hours @param {Date} now @returns {Hours | undefined}
 */
export function inUtc(hours, now) {
  if (!hours) return undefined;
  const offsets = [now, new Date(now.getTime() + AHEAD_MS)].map((day) => day.getTimezoneOffset());
  const least = Math.min(...offsets);
  const most = Math.max(...offsets);
  if (inDay(hours.to - hours.from) <= most - least) return undefined;
  return { from: inDay(hours.from + most), to: inDay(hours.to + least) };
}
