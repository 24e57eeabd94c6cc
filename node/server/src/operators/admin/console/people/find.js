// Finding people and groups by name or id, and how lists name them.

import { get, may, part, who } from "../api.js";
import { make } from "../dom.js";
import { field } from "../forms.js";
import { t } from "../words.js";

/** @typedef {{ user: string, name?: string, active?: boolean, kind?: string, last_seen_ms?: number, whole?: boolean }} Found */

/** The apps that this account may look into. @returns {Promise<string[]>} */
export async function apps() {
  const own = who().account?.app;
  if (own) return [own];
  /** @type {string[]} */
  const all = (await get("/apps")).map((/** @type {{ app: string }} */ one) => one.app);
  // Pages choose the first one at first.
  return all.sort((one, other) => Number(other === "main") - Number(one === "main"));
}

/** Where there is one app, there is nothing to choose. @param {string[]} all @param {string} [value] */
export const appField = (all, value = all[0]) =>
  all.length === 1
    ? make("input", { type: "hidden", name: "app", value: all[0] })
    : field(t("App"), { name: "app", options: all.map((app) => [app, app]), value });

/** Opens a page for another app. @param {string} page @param {string[]} all @param {string} app */
export function appChoice(page, all, app) {
  const onchange = (/** @type {{ target: HTMLSelectElement }} */ { target }) =>
    location.assign(`#/${page}/${part(target.value)}`);
  return all.length > 1 && make("div", { className: "row", onchange }, appField(all, app));
}

/** The part of a query that continues a list. @param {string} [id] */
export const after = (id) => (id ? `&after=${part(id)}` : "");

/**
 * Without a text, these are the users behind `last`.
 * @param {string} app @param {string} text @param {number} [limit] @param {string} [last]
 * @returns {Promise<{ users: Found[], more: boolean }>}
 */
export const findPeople = (app, text, limit = 25, last) =>
  get(`/apps/${part(app)}/users?search=${part(text.trim())}&limit=${limit}${after(last)}`);

/** @param {string} app @param {string} text @param {string} [last] @returns {Promise<{ groups: any[], more: boolean }>} */
export const findGroups = (app, text, last) =>
  get(`/apps/${part(app)}/groups?search=${part(text.trim())}&limit=50${after(last)}`);

/** Name and id, in a sentence. @param {Found} one */
export const called = ({ user, name }) => (name ? `${name} (${user})` : user);

/** The same text, but for capital letters. @param {string | undefined} one @param {string} other */
export const isSame = (one, other) => one?.localeCompare(other, undefined, { sensitivity: "accent" }) === 0;

/**
 * The one person who is meant by a whole id, name or mail address. Users whose names only begin so are not meant: the error names them.
 * @param {string} app @param {string} text
 */
export async function onePerson(app, text) {
  const wanted = text.trim();
  const { users } = await findPeople(app, wanted, 10);
  const exact = users.find(({ user }) => isSame(user, wanted));
  if (exact) return exact;
  const whole = users.filter((one) => one.whole);
  if (whole.length === 1) return whole[0];
  if (!users.length) throw new Error(t("No user was found: {name}", { name: wanted }));
  throw new Error(t("Whom do you mean? Enter the id: {people}", { people: users.map(called).join(", ") }));
}

/** Name and id, with a link to the person's page. @param {string} app @param {Found} one */
export const personLink = (app, { user, name }) =>
  make(
    "a",
    { href: may("GET", "/apps/{app}/users/{user}") && `#/people/${part(app)}/${part(user)}` },
    name ?? user,
    name && make("small", null, ` ${user}`),
  );

/** @param {string} app @param {string} group @param {string} [name] */
export const groupLink = (app, group, name) =>
  make(
    "a",
    { href: may("GET", "/apps/{app}/groups/{group}") && `#/groups/${part(app)}/${group}` },
    name || `${group.slice(0, 13)}…`,
  );

/** Whatever lets somebody into a group says this. @param {{ history: string }} group */
export const historyText = ({ history }) =>
  history === "all" ? t("New members can read all earlier messages.") : t("New members can read messages from now on.");
