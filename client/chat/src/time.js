// Times as people say them. `now` comes in, so that all of this is plain arithmetic.

import { locale, t } from "./language.js";

const DAY_MS = 86_400_000;
/** A format is costly to make, and the language may change. @param {Intl.DateTimeFormatOptions} options */
function named(options) {
  /** @type {Record<string, Intl.DateTimeFormat>} */
  const formats = {};
  return {
    /** @param {number} time */
    format(time) {
      formats[locale] ??= new Intl.DateTimeFormat(locale, options);
      return formats[locale].format(time);
    },
  };
}
const clockFormat = named({ hour: "numeric", minute: "2-digit" });
const weekdayFormat = named({ weekday: "long" });
const shortWeekdayFormat = named({ weekday: "short" });
const dayFormat = named({ weekday: "long", day: "numeric", month: "long" });
const yearFormat = named({ day: "numeric", month: "long", year: "numeric" });
const dateFormat = named({ day: "2-digit", month: "2-digit", year: "2-digit" });
const fullFormat = named({ dateStyle: "full", timeStyle: "short" });

/** @param {number} time */
export const clock = (time) => clockFormat.format(time);
/** @param {number} time */
export const inFull = (time) => fullFormat.format(time);
/** "January 1, 2024". @param {number} time */
export const dateOf = (time) => yearFormat.format(time);

/** The local day of a time: equal for two times of one day. @param {number} time */
export function dayOf(time) {
  const date = new Date(time);
  return Math.round(new Date(date.getFullYear(), date.getMonth(), date.getDate(), 12).getTime() / DAY_MS);
}

/** "Today", "Monday", "Monday, March 3": the line above a day's messages. @param {number} time @param {number} now */
export function dayName(time, now) {
  const days = dayOf(now) - dayOf(time);
  if (days === 0) return t("Today");
  if (days === 1) return t("Yesterday");
  if (days > 1 && days < 7) return weekdayFormat.format(time);
  return (days > 300 ? yearFormat : dayFormat).format(time);
}

/** The time in the list of conversations: short. @param {number} time @param {number} now */
export function shortTime(time, now) {
  const days = dayOf(now) - dayOf(time);
  if (days <= 0) return clock(time);
  if (days === 1) return t("Yesterday");
  return days < 7 ? shortWeekdayFormat.format(time) : dateFormat.format(time);
}
