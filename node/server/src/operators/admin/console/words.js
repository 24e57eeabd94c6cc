// What the console says, in the reader's language. English sentences are the keys of the others.

import { chinese } from "./chinese.js";
import { english } from "./english.js";

const KEPT = "campanile-console-language";

/** @type {"en" | "zh"} */
export const language = (() => {
  const chosen = localStorage.getItem(KEPT) ?? navigator.language;
  return chosen.toLowerCase().startsWith("zh") ? "zh" : "en";
})();

/** @param {"en" | "zh"} next */
export function choose(next) {
  localStorage.setItem(KEPT, next);
  location.reload();
}

/**
 * `text` in the reader's language. `{name}` stands for a value.
 * @param {string} text
 * @param {Record<string, string | number>} [values]
 */
export function t(text, values = {}) {
  const known = language === "zh" ? chinese : english;
  // The title of an incident may be what an officer wrote, with any word and with braces.
  const words = Object.hasOwn(known, text) ? known[text] : text;
  return words.replace(/\{(\w+)\}/g, (place, name) => (Object.hasOwn(values, name) ? `${values[name] ?? ""}` : place));
}

/** Something and what explains it, with the colon of the reader's language. @param {...(string | false | undefined)} parts */
export const explained = (...parts) => parts.filter(Boolean).join(language === "zh" ? "：" : ": ");

/** @param {string[]} items */
export const listed = (items) => items.join(language === "zh" ? "、" : ", ");

const languages = new Intl.DisplayNames(language, { type: "language" });
/** `English` for `en`. @param {string} code */
export const languageName = (code) => languages.of(code) ?? code;

const numbers = new Intl.NumberFormat(language);
/** @param {number} value */
export const number = (value) => numbers.format(value);

/**
 * @param {number} count @param {string} one @param {string} many Both with `{n}`.
 * @param {Record<string, string | number>} [values]
 */
export const counted = (count, one, many, values) => t(count === 1 ? one : many, { n: number(count), ...values });

const UNITS = /** @type {const} */ ([
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1_000],
]);

/** `3 hours`. @param {number} ms */
export function span(ms) {
  const [unit, size] = UNITS.find(([, size]) => ms >= size) ?? ["second", 1_000];
  const format = new Intl.NumberFormat(language, { style: "unit", unit, unitDisplay: "long" });
  return format.format(Math.floor(ms / size));
}

const times = new Intl.DateTimeFormat(language, { dateStyle: "medium", timeStyle: "medium" });
/** @param {number} ms */
export const time = (ms) => times.format(ms);

/** @param {number} ms */
export function ago(ms) {
  const passed = Date.now() - ms;
  return passed < 1_000 ? t("just now") : t("{span} ago", { span: span(passed) });
}

/** @param {number} bytes */
export function size(bytes) {
  const units = ["byte", "kilobyte", "megabyte", "gigabyte", "terabyte"];
  const step = Math.min(units.length - 1, Math.floor(Math.log(Math.max(bytes, 1)) / Math.log(1_000)));
  const options = { style: "unit", unit: units[step], unitDisplay: step ? "short" : "long", maximumFractionDigits: 1 };
  return new Intl.NumberFormat(language, /** @type {Intl.NumberFormatOptions} */ (options)).format(
    bytes / 1_000 ** step,
  );
}
