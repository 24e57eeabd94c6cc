// @ts-check
// Who is named after an @: by name or first name, as people write it, or by id, as programs do. Capitals and accents do not matter.

/** @typedef {{ user: string, name: string }} Person */
/**
 * `people` are all whom the words fit equally well. `surname` follows a first name, with its space, and is none of theirs.
 * @typedef {{ start: number, end: number, people: Person[], isFirstName: boolean, surname: string }} Mention
 */

/** Not the @ of an email address or in a path. Japanese and Chinese keyboards write the wide one. */
export const AT = /[@＠](?<![\d@\p{Script=Latin}]_*.|(?:^|\s)[^\s@＠]*\/.)(?=\S)/gu;
/** A name ends with its word. Scripts without spaces between words go on at once. */
const WORD_GOES_ON = /^[._-]?[\p{Script=Latin}\p{Script=Cyrillic}\p{Script=Greek}\p{Script=Arabic}\p{N}]/u;
const SURNAME = /^ (?!I(?!\p{L}))\p{Lu}\p{L}*/u;

/** Stands for all members. @type {Person} */
export const ALL = { user: "all", name: "all" };
export const WORDS_FOR_ALL = ["all", "channel", "here", "everyone"];

/** Unlike `fold`, it keeps spaces, and the marks that are vowels in Thai or Hindi. @param {string} text */
const plain = (text) =>
  text
    .normalize("NFD")
    .replace(/[\u0300-\u036f]/g, "")
    .toLowerCase();

/**
 * The longest name wins, and an id before a first name. A name of one word wins over nobody, since anybody can take it.
 * @param {string} text @param {Person[]} people @returns {Mention[]}
 */
export function findMentions(text, people) {
  return [...text.matchAll(AT)].flatMap(({ index: start }) => {
    let end = 0;
    /** @type {{ person: Person, isFirstName: boolean }[]} */
    let fits = [];
    for (const person of people) {
      const first = person.name.split(" ")[0];
      const words = person === ALL ? WORDS_FOR_ALL : [person.name, person.user, first];
      for (const word of words) {
        const to = start + 1 + word.length;
        if (to < end || to > text.length || plain(text.slice(start + 1, to)) !== plain(word)) continue;
        if (WORD_GOES_ON.test(text.slice(to, to + 3))) continue;
        if (to > end) fits = [];
        end = to;
        fits.push({ person, isFirstName: person !== ALL && word === first && word !== person.user });
      }
    }
    if (!end) return [];
    const written = plain(text.slice(start + 1, end));
    const exact = fits.filter(({ isFirstName }) => !isFirstName);
    const isShared = !exact.length || fits.some(({ person }) => person !== ALL && plain(person.name) === written);
    const found = [...new Set((isShared ? fits : exact).map(({ person }) => person))];
    // Many ids are first names, too.
    const mayGoOn =
      /\p{Ll}/u.test(written) && found.every((one) => one !== ALL && plain(one.name.split(" ")[0]) === written);
    const surname = (mayGoOn && SURNAME.exec(text.slice(end))?.[0]) || "";
    return { start, end, people: found, isFirstName: !exact.length, surname };
  });
}
