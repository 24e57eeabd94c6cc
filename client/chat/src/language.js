// The translated texts of the pages. Each has an English key, and languages/ has one file for each language.

import english from "./languages/en.js";

/** A sentence with a number may have a form for each category of `Intl.PluralRules`. @typedef {Record<string, string | Record<string, string>>} Words */

/** Each is loaded only by those who read it. @type {Record<string, () => Promise<{ default: Words }>>} */
const LANGUAGES = {
  ar: () => import("./languages/ar.js"),
  de: () => import("./languages/de.js"),
  en: async () => ({ default: {} }),
  es: () => import("./languages/es.js"),
  fr: () => import("./languages/fr.js"),
  zh: () => import("./languages/zh.js"),
};

export let language = "en";
/** For numbers and days: the language with the browser's region, such as `de-CH`. */
export let locale = "en";
/** @type {Words} */
let words = {};
let numbers = new Intl.NumberFormat(locale);
let latestChoice = 0;
/** A site's own wording, in place of any language's. @type {Map<string, string>} */
export const reworded = new Map();

export const direction = () => (language === "ar" ? "rtl" : "ltr");

/** @param {string} tag */
const baseOf = (tag) => tag.toLowerCase().split("-")[0];

/** The first of the `wanted` that there is. @param {readonly string[]} wanted @param {string[]} [offered] */
export const bestLanguage = (wanted, offered = Object.keys(LANGUAGES)) =>
  wanted.map(baseOf).find((base) => offered.includes(base)) ?? "en";

/**
 * From now on the whole page speaks this language. English is better than a page that does nothing, if the file does not arrive.
 * @param {string} next @param {Words} [more] sentences of a page of its own
 */
export async function setLanguage(next, more) {
  const choice = ++latestChoice;
  const loaded = await LANGUAGES[next]().catch(() => undefined);
  if (choice !== latestChoice) return;
  language = loaded ? next : "en";
  words = { ...loaded?.default, ...more };
  locale = globalThis.navigator?.languages.find((tag) => baseOf(tag) === language) ?? language;
  numbers = new Intl.NumberFormat(locale);
}

/** @param {number} value */
export const number = (value) => numbers.format(value);

/**
 * A sentence in the reader's language, with `{name}` for each value.
 * @param {string} sentence
 * @param {Record<string, string | number>} [values]
 */
export const t = (sentence, values = {}) => parts(sentence, values).join("");

/**
 * The same as pieces, for values that are elements.
 * @param {string} sentence
 * @param {Record<string, any>} values
 * @returns {any[]}
 */
export function parts(sentence, values) {
  const forms = reworded.get(sentence) ?? words[sentence] ?? english[sentence] ?? sentence;
  const text =
    typeof forms === "string" ? forms : (forms[new Intl.PluralRules(language).select(values.count)] ?? forms.other);
  const value = (/** @type {string} */ name) =>
    typeof values[name] === "number" ? number(values[name]) : (values[name] ?? "");
  return text
    .split(/\{(\w+)\}/)
    .flatMap((piece, place) => (place % 2 ? value(piece) : piece))
    .filter((piece) => piece !== "");
}

/** "1 message", "3 messages". @param {number} count @param {string} one @param {string} several with `{count}` */
export const counted = (count, one, several) => t(count === 1 ? one : several, { count });
