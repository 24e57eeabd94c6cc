// @ts-check
// A person in a list or a dialog: face, name and mark, and what tells namesakes apart.

import { make } from "./dom.js";
import { face, isolated, marked, nameOf } from "./people.js";
import { fold } from "./text.js";

/** @import { ChatClient, Standing } from "@campanile/client" */
/**
 * `handle` is shown below the name.
 * @typedef {{ user: string, name: string, avatar?: string, standing?: Standing, address?: string, handle?: string }} Person
 */

/** What the client knows of a user. @param {ChatClient} client @param {string} user @returns {Person} */
export const personOf = (client, user) => ({
  user,
  name: nameOf(client, user),
  avatar: client.getProfile(user)?.avatar,
  standing: client.getStanding(user),
  address: client.getMailAddress(user),
});

/**
 * Anybody can take the name and picture of another user, but not the email address or the id.
 * @template {Person} One @param {One} person @returns {One}
 */
export const withHandle = (person) => ({
  ...person,
  handle: person.address ?? (person.name === person.user ? "" : person.user),
});

/** Namesakes get their handles. Everybody else is shown by name alone. @template {Person} One @param {One[]} people */
export function toldApart(people) {
  const names = people.map(({ name }) => fold(name));
  const isAlone = (/** @type {string} */ name) => names.indexOf(name) === names.lastIndexOf(name);
  return people.map((person, place) => (isAlone(names[place]) ? person : withHandle(person)));
}

/** For the label of a button. @param {Person} person */
export const labelOf = ({ name, handle }) => (handle ? `${name} (${handle})` : name);

/** @param {Person} person @param {string | Node | false} [note] A further line. */
export const personLines = ({ name, standing, handle }, note) =>
  make(
    "div",
    {},
    marked(isolated(name), standing),
    handle && make("small", {}, handle),
    note && make("small", { dir: "auto" }, note),
  );

/**
 * With an `onclick` among the properties it is a button.
 * @param {Person} person @param {{ note?: string | Node | false, tag?: string, [property: string]: unknown }} [options]
 * @param {...any} after Buttons at its end.
 */
export const personRow = (person, { note, tag = "div", ...properties } = {}, ...after) =>
  make(
    properties.onclick ? "button" : tag,
    { className: "person", type: properties.onclick && "button", ...properties },
    face(person.user, person.name, person.avatar),
    personLines(person, note),
    ...after,
  );

/** A private chat or a group, in the same shape. A group has no handle. @param {ChatClient} client @param {{ id: string, peer?: string, avatar?: string }} conversation @param {string} name @returns {Person} */
export const asPerson = (client, { id, peer, avatar }, name) => ({
  ...(peer ? personOf(client, peer) : { user: id, address: "" }),
  name,
  avatar,
});
