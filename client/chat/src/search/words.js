// @ts-check
// The words of a search that are filters, such as `from:ben`, `in:#finance`, `has:file`, `after:2027-01-31` and `@ana`.

import { fold } from "../text.js";

/** `written` is the whole word, and `start` its place. @typedef {{ name: string, value: string, written: string, start: number }} Word */

/** A phrase in quotation marks comes first, so that nothing in it is a filter. A name may follow after a space. */
const WORD =
  /["“„][^"“”]*["“”]?|(?<!\S)(?:(from|in|has|before|after|on):(?:(?<=from:|in:) +(?=[^\s:]+(?!\S)))?|[@＠](?=\S))(["“„][^"“”]*["“”]?|\S*)/gi;

/** Filters of other chats. */
const FOREIGN = /(?<!\S)(?:to|is|with|during|-from|-in):(?=\S)/i;

/** The first filter word that this search does not have. @param {string} text */
export const foreignWord = (text) => FOREIGN.exec(text)?.[0];

/** @param {string} text */
const padded = (text) => ` ${fold(text).replace(/^#/, "").replace(/\s+/g, " ")} `;

/** The word with those after it that continue one of the names. @param {Word} word @param {string} typed @param {string[]} names @returns {Word} */
function continued(word, typed, names) {
  const next = /^\s+[^\s:@＠"“„]+(?!\S)/.exec(typed.slice(word.start + word.written.length))?.[0];
  const value = `${word.value} ${next?.trim()}`;
  if (!next || !names.some((name) => padded(name).includes(padded(value)))) return word;
  return continued({ ...word, value, written: word.written + next }, typed, names);
}

/**
 * The filter words of a search, and the rest of its text. A mention has the name `@`.
 * @param {string} typed @param {(word: Word) => string[]} [namesFor] The names that a word without quotation marks may begin.
 * @param {(word: Word) => boolean} [isName] Tells `in: finance` from the text `log in: failed`.
 */
export function splitWords(typed, namesFor = () => [], isName = () => true) {
  /** @type {Word[]} */
  const words = [];
  for (const { 0: written, 1: name, 2: value, index: start } of typed.matchAll(WORD)) {
    if (value === undefined) continue;
    const unquoted = value.replace(/["“”„]/g, "");
    const word = { name: name?.toLowerCase() ?? "@", value: unquoted.replace(/^[@＠#]/, "").trim(), written, start };
    if (name && written[name.length + 1] === " " && !isName(word)) continue;
    words.push(word.value && unquoted === value ? continued(word, typed, namesFor(word)) : word);
  }
  const rest = words.reduceRight(
    (text, { start, written }) => text.slice(0, start) + text.slice(start + written.length),
    typed,
  );
  return { words, text: words.length ? rest.replace(/\s+/g, " ").trim() : typed };
}

/** A name as one word. @param {string} name */
export const slugOf = (name) => fold(name).replace(/^#/, "").replace(/\s+/g, "-");

/**
 * Those that a typed name fits best: by id or whole name, else by a whole word, else by the beginning of one.
 * @template {{ user: string, name: string }} One @param {string} typed @param {One[]} all @returns {One[]}
 */
export function bestFits(typed, all) {
  const wanted = slugOf(typed);
  /** @type {((one: One) => boolean)[]} */
  const rules = [
    ({ user, name }) => fold(user) === wanted || slugOf(name) === wanted,
    ({ name }) => `-${slugOf(name)}-`.includes(`-${wanted}-`),
    ({ name }) => `-${slugOf(name)}`.includes(`-${wanted}`),
  ];
  return rules.map((fits) => all.filter(fits)).find((found) => found.length) ?? [];
}

/**
 * The day so many days after a typed one, as date fields have it. Undefined if the text is no day.
 * @param {string} typed @param {number} days @param {Date} now
 */
export function dayAfter(typed, days, now) {
  const ago = ["today", "yesterday"].indexOf(typed.toLowerCase());
  const today = [now.getFullYear(), now.getMonth() + 1, now.getDate()];
  const [year, month, day] = ago < 0 ? (/^(\d{4})-(\d\d?)-(\d\d?)$/.exec(typed)?.slice(1).map(Number) ?? []) : today;
  const at = (/** @type {number} */ more) => new Date(Date.UTC(year, month - 1, day + more));
  if (!(year > 1970 && year < 9999) || at(0).getUTCMonth() !== month - 1) return undefined;
  return at(days - Math.max(ago, 0))
    .toISOString()
    .slice(0, 10);
}
