// @ts-check
// Who is named after an @: by name or first name, as people write it, or by id, as programs do. Capitals do not matter.

/** @typedef {{ user: string, name: string }} Person */
/** `people` are all whom the words fit equally well. @typedef {{ start: number, end: number, people: Person[], isFirstName: boolean }} Mention */

/** Not the @ of an email address. Japanese and Chinese keyboards write the wide one. */
export const AT = /(?<![\w.@/\p{Script=Latin}])[@＠](?=\S)/gu;
/** A name ends with its word. Scripts without spaces between words go on at once. */
const WORD_GOES_ON = /^[._-]?[\p{Script=Latin}\p{Script=Cyrillic}\p{Script=Greek}\p{Script=Arabic}\p{N}]/u;

/** Stands for all members. @type {Person} */
export const ALL = { user: "all", name: "all" };
export const WORDS_FOR_ALL = ["all", "channel", "here", "everyone"];

/** The longest name wins, and a whole name or an id before a first name. @param {string} text @param {Person[]} people @returns {Mention[]} */
export function findMentions(text, people) {
  return [...text.matchAll(AT)].flatMap(({ index: start }) => {
    /** @type {Mention | undefined} */
    let best;
    let bestRank = 0;
    for (const person of people) {
      const words = person === ALL ? WORDS_FOR_ALL : [person.name, person.user, person.name.split(" ")[0]];
      for (const [place, word] of words.entries()) {
        const end = start + 1 + word.length;
        const isFirstName = person !== ALL && place === 2;
        const rank = 2 * word.length - Number(isFirstName);
        if (rank < bestRank || text.slice(start + 1, end).toLowerCase() !== word.toLowerCase()) continue;
        if (WORD_GOES_ON.test(text.slice(end, end + 3))) continue;
        if (rank > bestRank) best = { start, end, people: [], isFirstName };
        bestRank = rank;
        best?.people.push(person);
      }
    }
    return best ?? [];
  });
}
