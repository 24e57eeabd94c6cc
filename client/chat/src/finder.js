// Asks the service for people by name.

import { toldApart } from "./person-row.js";

/** After the last key. */
const REST_MS = 150;
const MOST = 20;
/** As many as the service gives at once. */
const MOST_BROWSED = 50;

/** What a request for people or groups asks for. Without a text it is all that the user may see, by name. */
export const searchFor = (text) => (text ? { text, limit: MOST } : { text, browse: true, limit: MOST_BROWSED });

/** The people in an answer to `find_people`. */
export function foundIn(client, { people, limited = [], apps = [], addresses = {} }) {
  const addressOf = new Map(Object.entries(addresses));
  return people.map(({ user, profile }) => ({
    user,
    name: profile?.name || user,
    avatar: profile?.avatar,
    standing: limited.includes(user) ? "limited" : apps.includes(user) ? "app" : client.getStanding(user),
    address: addressOf.get(user),
  }));
}

export async function findPeople(client, text) {
  const answer = await client.request({ type: "find_people", ...searchFor(text) });
  return toldApart(foundIn(client, answer).filter(({ user }) => user !== client.user));
}

/**
 * `found(people, text, error)` is called with what the service has for the newest text. Returns whether that is still to come.
 * With `look` it finds something else than people. `retry` repeats a search that has failed.
 * @param {any} client @param {(found: any, text: string, error?: any) => void} found
 * @param {(client: any, text: string) => Promise<any>} [look]
 */
export function makeFinder(client, found, look = findPeople) {
  let wanted = "";
  let waiting = false;
  let failed = false;
  let timer;
  const answer = (text, people, error) => {
    if (text !== wanted) return;
    waiting = false;
    failed = Boolean(error);
    found(people, text, error);
  };
  return function find(text, { retry = false } = {}) {
    if (text === wanted && !(retry && failed)) return waiting;
    failed = false;
    wanted = text;
    waiting = Boolean(text);
    clearTimeout(timer);
    if (!text) found([], "");
    else timer = setTimeout(() => ask(text), REST_MS);
    return waiting;
  };

  async function ask(text) {
    try {
      answer(text, await look(client, text));
    } catch (error) {
      answer(text, [], error);
    }
  }
}
