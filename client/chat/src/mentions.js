// @ts-check
// Who is named after an @: by name, as this page writes it, or by id, as programs do.

import { isOnline } from "./offline.js";

/** @import { ChatClient } from "@campanile/client" */
/** @typedef {{ user: string, name: string }} Person */

/** Not the @ of a mail address. Japanese and Chinese keyboards write the wide one. */
const AT = /(?<![\w.@/])[@＠]/g;
/** A name ends with its word. Scripts without spaces between words go on at once. */
const WORD_GOES_ON = /^[._-]?[\p{Script=Latin}\p{Script=Cyrillic}\p{Script=Greek}\p{Script=Arabic}\p{N}]/u;

const NAMED = /(?<![\w.@/])[@＠]([\p{L}\p{N}]+(?:[._-][\p{L}\p{N}]+)*)( [\p{L}\p{N}]+)?/gu;
const FOUND = 20;
/** A message waits no longer for the search of its names. */
const WAIT_MS = 2_000;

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

/**
 * Searches with one word after each @ and with two, because the second need not belong to the name.
 * @param {ChatClient} client @param {string} group @param {string} text
 */
export async function findNamed(client, group, text) {
  const names = new Set([...text.matchAll(NAMED)].flatMap(([, first, second = ""]) => [first, first + second]));
  const found = [];
  for (const name of names) {
    /** @type {any} */
    const frame = { type: "find_people", group, text: name, limit: FOUND };
    /** @type {any} */
    const answer = await client.request(frame);
    for (const { user, profile } of answer.people) found.push({ user, name: profile?.name || user });
  }
  return found;
}

/**
 * Searches a group for the names in a text that are not in `known`. Returns undefined if no search is needed or possible.
 * A search that fails or times out has an empty result.
 * @param {ChatClient} client @param {string | undefined} id @param {string} text @param {() => Person[]} known
 * @returns {Promise<Person[]> | undefined}
 */
export function searchUnknown(client, id, text, known) {
  if (!id?.startsWith("g:") || !isOnline(client) || !client.supports("memberSearch")) return undefined;
  let rest = text;
  for (const { start } of findMentions(text, [ALL, ...known()]))
    rest = `${rest.slice(0, start)} ${rest.slice(start + 1)}`;
  if (rest.search(NAMED) < 0) return undefined;
  const search = findNamed(client, id.slice(2), rest).catch(() => []);
  return Promise.race([search, new Promise((resolve) => setTimeout(resolve, WAIT_MS, []))]);
}
