// Asks the service for people by name.

import { fold } from "./text.js";

/** After the last key. */
const REST_MS = 150;
const MOST = 20;
/** As many as the service gives at once. */
const MOST_BROWSED = 50;

/** Two people of one name are told apart by their ids. Everybody else is shown by name alone. */
export function withIds(people) {
  const names = people.map(({ name }) => fold(name));
  return people.map((person, place) => {
    const isAlone = names.indexOf(names[place]) === names.lastIndexOf(names[place]);
    return { ...person, about: isAlone ? "" : person.user };
  });
}

/** What a request for people or groups asks for. Without a text it is all that the user may see, by name. */
export const searchFor = (text) => (text ? { text, limit: MOST } : { text, browse: true, limit: MOST_BROWSED });

export async function findPeople(client, text) {
  const { people } = await client.request({ type: "find_people", ...searchFor(text) });
  const others = people.filter(({ user }) => user !== client.user);
  return withIds(others.map(({ user, profile }) => ({ user, name: profile?.name || user, avatar: profile?.avatar })));
}

/**
 * `found(people, text, error)` is called with what the service has for the newest text. Returns whether that is still to come.
 * With `look` it finds something else than people. `retry` repeats a search that has failed.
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
