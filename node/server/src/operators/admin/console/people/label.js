// @ts-check
// How the console shows a person. People read names and email addresses, so an id appears only if there is neither.

import { get, may, part } from "../api.js";
import { badge, make } from "../dom.js";
import { quoted } from "../forms.js";
import { ago, listed, t } from "../words.js";

/**
 * An answer that only mentions a person has no `active`, no `kind` and no address.
 * @typedef {object} Person
 * @property {string} user
 * @property {string} [name]
 * @property {string} [mail_address]
 * @property {boolean} [active]
 * @property {string} [kind]
 * @property {number} [last_seen_ms]
 * @property {boolean} [online]
 * @property {boolean} [never_logged_in]
 * @property {boolean} [has_password]
 * @property {string} [directory]
 * @property {boolean} [whole] In a search: the text is the whole id, name or address.
 */

/** Nodes put this id in place of a user who was erased. */
const ERASED_USER = "deleted-user";

/** @param {Person} person */
export const nameOf = ({ user, name, mail_address }) => name || mail_address || user;

/** What one types to mean this person. @param {Person} person */
export const handleOf = ({ user, mail_address }) => mail_address ?? user;

/** The person in a command of `campanile user` or `campanile group`. @param {Person} person */
export const argumentOf = (person) => quoted(handleOf(person));

/** @param {Person} person */
export const isApp = ({ kind }) => kind === "webhook" || kind === "bot";

/** @param {Person} person */
const marksOf = (person) =>
  [
    person.kind === "limited" && t("Guest"),
    isApp(person) && t("App"),
    person.active === false && t("Deactivated"),
  ].filter((mark) => mark !== false);

/** The types of accounts. @type {Record<string, string>} */
export const KINDS = {
  person: t("Member"),
  limited: t("Guest"),
  staff: t("Support agent"),
  bot: t("Bot"),
  webhook: t("Webhook"),
};

/** Apps post without logging in, so nobody waits for them. @param {Person} person */
export const hasNotArrived = (person) => Boolean(person.never_logged_in) && !isApp(person);

/** @param {Person} person */
export function lastSeen(person) {
  if (person.online) return badge(t("online"), "good");
  if (hasNotArrived(person)) return badge(t("Never logged in"), "warn");
  return person.last_seen_ms ? ago(person.last_seen_ms) : "–";
}

/** For a sentence or a menu, where there is only text. @param {Person} person */
export function called(person) {
  const details = [...(person.name && person.mail_address ? [person.mail_address] : []), ...marksOf(person)];
  return details.length ? `${nameOf(person)} (${listed(details)})` : nameOf(person);
}

/** Each search is recorded, so a page looks for a person once. @type {Map<string, Promise<Person>>} */
const accounts = new Map();
/** A long table must not start all its searches at once. @type {Promise<unknown>} */
let lastSearch = Promise.resolve();

export const forgetAccounts = () => accounts.clear();

/**
 * Completes a person by a search. A request for the account itself would count as opening it, and many of those raise an
 * incident. A person who is not found keeps what is known.
 * @param {string} app @param {Person} known
 */
export function lookUp(app, known) {
  if (known.active !== undefined || !may("GET", "/apps/{app}/users")) return Promise.resolve(known);
  const path = `/apps/${part(app)}/users?search=${part(known.user)}&limit=3`;
  let account = accounts.get(path);
  if (!account) {
    account = lastSearch
      .then(() => get(path))
      .then((/** @type {{ users: Person[] }} */ { users }) => users.find(({ user }) => user === known.user) ?? known)
      .catch(() => known);
    accounts.set(path, account);
    lastSearch = account;
  }
  return account;
}

/**
 * Draws a person, with the marks "Guest", "App" and "Deactivated". What the caller does not know is filled in later.
 * @param {string} app @param {Person} person
 * @param {{ link?: boolean, address?: boolean, marks?: boolean }} [shows] Without a link where a click would leave a form or a secret.
 */
export function personLabel(app, person, { link = true, address = true, marks: hasMarks = true } = {}) {
  if (person.user === ERASED_USER) return make("span", { className: "person" }, t("Deleted user"));
  const label = make("span", { className: "person" });
  const href = link && may("GET", "/apps/{app}/users/{user}") && `#/people/${part(app)}/${part(person.user)}`;
  const name = href ? make("a", { href }) : make("span");
  /** @param {Person} shown */
  function fill(shown) {
    name.textContent = nameOf(shown);
    const marks = (hasMarks ? marksOf(shown) : []).flatMap((mark) => [" ", badge(mark, isApp(shown) ? "" : "warn")]);
    const below = address && shown.name && shown.mail_address ? [" ", make("small", null, shown.mail_address)] : [];
    label.replaceChildren(name, ...marks, ...below);
  }
  if (person.active !== undefined) fill(person);
  else {
    fill({ ...person, name: person.name ?? "…" });
    lookUp(app, person).then(fill);
  }
  return label;
}
