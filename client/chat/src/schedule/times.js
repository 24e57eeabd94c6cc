// @ts-check
// Times in the future, on the user's own clock. `now` comes in, so that all of this is plain arithmetic.

import { locale, t } from "../language.js";

/** @import { When } from "@campanile/client" */

export const HOUR_MS = 3_600_000;
const MORNING_HOUR = 9;

/** As a field for date and time has it. @param {number} time */
export const localText = (time) =>
  new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);

/** "Mon, Mar 3, 9:00 AM". @param {number} time @param {number} now */
export function dueText(time, now) {
  const year = new Date(time).getFullYear() === new Date(now).getFullYear() ? undefined : "numeric";
  const date = /** @type {const} */ ({ weekday: "short", day: "numeric", month: "short", year });
  return new Date(time).toLocaleString(locale, { ...date, hour: "numeric", minute: "2-digit" });
}

/** Days are counted on the calendar: one of them may have 23 hours. @param {number} now @param {number} days */
export function morningAfter(now, days, hour = MORNING_HOUR) {
  const today = new Date(now);
  return new Date(today.getFullYear(), today.getMonth(), today.getDate() + days, hour).getTime();
}

/** The start of the day, so many days after a time. @param {number} time */
export const midnight = (time, days = 0) => morningAfter(time, days, 0);

/** What one press chooses. @param {number} now @returns {{ label: string, time: number, when: When }[]} */
export function usualTimes(now) {
  const today = new Date(now);
  /** @param {string} label @param {number} days */
  function morning(label, days) {
    const time = morningAfter(now, days);
    return { label, time, when: { local: localText(time) } };
  }
  const toMonday = (8 - today.getDay()) % 7 || 7;
  return [
    { label: t("In an hour"), time: now + HOUR_MS, when: now + HOUR_MS },
    morning(t("Tomorrow morning"), 1),
    ...(toMonday > 1 ? [morning(t("Monday morning"), toMonday)] : []),
  ];
}

/** "30 minutes", "2 hours". @param {number} minutes */
export const minutesText = (minutes) =>
  minutes < 60
    ? minutes.toLocaleString(locale, { style: "unit", unit: "minute", unitDisplay: "long" })
    : durationText(minutes / 60);

/** "8 hours", "7 days". @param {number} hours */
export function durationText(hours) {
  const format = { style: /** @type {const} */ ("unit"), unit: hours < 24 ? "hour" : "day" };
  return (hours < 24 ? hours : hours / 24).toLocaleString(locale, { ...format, unitDisplay: "long" });
}
