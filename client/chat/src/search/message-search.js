// @ts-check
// The search in messages, which can also keep to those that mention certain people.

import { createSearch } from "@campanile/client";
import { fold } from "../text.js";

/** @import { ChatClient, SearchHit, SearchQuery, SearchResults } from "@campanile/client" */
/** @import { Person } from "../mentions.js" */

/**
 * The service searches texts, and a mention is written with a name, or by programs and imports with an id.
 * @param {Person[]} people @returns {string[]} At most two search texts.
 */
export function mentionTexts(people) {
  const firstNames = people.map(({ name }) => fold(name).split(/\s/)[0].replaceAll('"', ""));
  const [first] = firstNames;
  if (people.length === 1) return [...new Set([first, fold(people[0].user)])].map((word) => `"${word}"`);
  return people.length && firstNames.every((name) => name === first) ? [`"${first}"`] : [];
}

/** One list of several, the newest first. It ends where one of them may still go on. @param {SearchResults[]} all @param {string[]} users @returns {SearchResults} */
export function mentionsAmong(all, users) {
  const ends = all.map(({ hits, hasMore }) => (hasMore ? (hits.at(-1)?.message.time ?? Infinity) : 0));
  const isWanted = (/** @type {SearchHit} */ { message }) =>
    message.time >= Math.max(...ends) && message.mentions?.users.some((user) => users.includes(user));
  const wanted = all.flatMap(({ hits }) => hits.filter(isWanted));
  const hits = new Map(wanted.map((hit) => [`${hit.message.conversation} ${hit.message.seq}`, hit]));
  return {
    ...all[0],
    hits: [...hits.values()].sort((a, b) => b.message.time - a.message.time),
    loading: all.some(({ loading }) => loading),
    error: all.find(({ error }) => error)?.error,
  };
}

/** @param {ChatClient} client @param {() => void} changed @param {AbortSignal} signal */
export function makeMessageSearch(client, changed, signal) {
  const searches = [createSearch(client), createSearch(client)];
  for (const search of searches) signal.addEventListener("abort", search.subscribe(changed));
  /** @type {string[]} */
  let users = [];
  return {
    /** @param {SearchQuery} query @param {Person[]} [mentioned] */
    find(query, mentioned = []) {
      users = mentioned.map(({ user }) => user);
      const texts = users.length ? mentionTexts(mentioned).map((name) => `${name} ${query.text}`) : [query.text];
      // The service finds the user's own mentions, however they are written.
      const isOwn = users.length === 1 && users[0] === client.user;
      const queries = isOwn ? [{ ...query, mentions: true }] : texts.map((text) => ({ ...query, text }));
      for (const [place, search] of searches.entries()) search.find(queries[place] ?? {});
    },
    get() {
      const all = searches.map((search) => search.get());
      return users.length ? mentionsAmong(all, users) : all[0];
    },
    refresh() {
      for (const search of searches) search.refresh();
    },
    loadMore() {
      for (const search of searches) search.loadMore();
    },
  };
}
