// @ts-check
// Who is named after an @: by name, as this page writes it, or by id, as programs do.

/** @typedef {{ user: string, name: string }} Person */

/** Not the @ of a mail address. Japanese and Chinese keyboards write the wide one. */
const AT = /(?<![\w.@/])[@＠]/g;
/** A name ends with its word. Scripts without spaces between words go on at once. */
const WORD_GOES_ON = /^[._-]?[\p{Script=Latin}\p{Script=Cyrillic}\p{Script=Greek}\p{Script=Arabic}\p{N}]/u;

/** Stands for all members. @type {Person} */
export const ALL = { user: "all", name: "all" };

/**
 * The longest name wins, and of equal ones the first.
 * @param {string} text @param {Person[]} people
 * @returns {{ start: number, end: number, person: Person }[]}
 */
export function findMentions(text, people) {
  return [...text.matchAll(AT)].flatMap(({ index: start }) => {
    let best;
    for (const person of people) {
      for (const word of [person.name, person.user]) {
        const end = start + 1 + word.length;
        if (end <= (best?.end ?? 0) || !text.startsWith(word, start + 1)) continue;
        if (!WORD_GOES_ON.test(text.slice(end, end + 3))) best = { start, end, person };
      }
    }
    return best ?? [];
  });
}
