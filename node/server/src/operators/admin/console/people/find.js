// Finding apps, people and groups.

import { get, may, part, who } from "../api.js";
import { badge, make } from "../dom.js";
import { field } from "../forms.js";
import { language, listed, number, t } from "../words.js";
import { handleOf, nameOf } from "./label.js";

/** @typedef {import("./label.js").Person} Person */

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
  return all.length > 1 && make("div", { className: "choice", onchange }, appField(all, app));
}

/** The part of a query that continues a list. @param {string} [id] */
export const after = (id) => (id ? `&after=${part(id)}` : "");

/**
 * Without a text, these are the users by name that follow `before`. A very large app has them in the order of their ids,
 * and continues behind the last one.
 * @param {string} app @param {string} text @param {number} [limit] @param {Person[]} [before]
 * @returns {Promise<{ users: Person[], more: boolean }>}
 */
export function findPeople(app, text, limit = 25, before = []) {
  const wanted = text.trim()
    ? `search=${part(text.trim())}`
    : `order=name&skip=${before.length}${after(before.at(-1)?.user)}`;
  return get(`/apps/${part(app)}/users?${wanted}&limit=${limit}`);
}

/** @param {string} app @param {string} text @param {string} [last] @returns {Promise<{ groups: any[], more: boolean }>} */
export const findGroups = (app, text, last) =>
  get(`/apps/${part(app)}/groups?search=${part(text.trim())}&limit=50${after(last)}`);

/** The chat stores this name for a direct message among several people. */
const UNNAMED = /^Group of \d+( since \d{4}-\d\d-\d\d)?$/;

/** @param {{ name?: string }} group */
export const isDirect = ({ name = "" }) => UNNAMED.test(name);

/** Direct messages come last. @param {any[]} groups */
export const sortGroups = (groups) =>
  [...groups].sort(
    (one, other) =>
      Number(isDirect(one)) - Number(isDirect(other)) ||
      one.name.localeCompare(other.name, language, { numeric: true }),
  );

/** Staff who read very many rows in an hour raise an incident. */
const GROUP_PAGES_MAX = 4;

/**
 * Nodes neither sort nor filter groups, so this reads several pages.
 * @param {string} app @param {string} text @param {string} [last] @param {(groups: any[]) => boolean} [isEnough]
 */
export async function readGroups(app, text, last, isEnough = () => false) {
  /** @type {any[]} */
  const groups = [];
  let more = true;
  for (let count = 0; more && count < GROUP_PAGES_MAX && !isEnough(groups); count++) {
    const page = await findGroups(app, text, groups.at(-1)?.group ?? last);
    groups.push(...page.groups);
    more = page.more;
  }
  return { groups, more };
}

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
  if (!users.length) throw new Error(t("No person found: {name}", { name: wanted }));
  const people = listed(users.map((one) => (one.name ? `${nameOf(one)} (${handleOf(one)})` : handleOf(one))));
  throw new Error(t("Who do you mean? Enter the email or user ID: {people}", { people }));
}

/** @param {string} app @param {string} group @param {string} [name] */
export const groupLink = (app, group, name) =>
  make(
    "a",
    { href: may("GET", "/apps/{app}/groups/{group}") && `#/groups/${part(app)}/${group}` },
    name || `${group.slice(0, 13)}…`,
  );

/** Whatever lets somebody into a group says this. @param {{ history: string }} group */
export const historyText = ({ history }) =>
  history === "all"
    ? t("New members can read the full message history.")
    : t("New members can read messages from now on.");

/** Who can join a group, as `campanile group access` names it. @param {{ join: string, findable?: boolean }} group */
export const accessOf = ({ join, findable }) => (join === "open" && findable ? "listed" : join);

/** Tells a private group from a public one. @param {{ name?: string, join: string, findable?: boolean }} group */
export function accessBadge(group) {
  if (group.join !== "open") return badge(isDirect(group) ? t("Direct message") : t("Private"), "private");
  return group.findable ? badge(t("Public"), "public") : badge(t("Unlisted"), "public");
}

/** A member's role in a group. @param {{ role: string }} member */
export function roleOf({ role }) {
  if (role === "member") return t("Member");
  return role === "owner" ? badge(t("owner"), "warn") : badge(t(role === "admin" ? "group admin" : role));
}

/**
 * Returns a function that counts a group's members without its webhooks. Lists of groups count those too.
 * @param {string} app @returns {Promise<(group: { group: string, members: number }) => string>}
 */
export async function memberCounter(app) {
  /** @type {{ api_keys: { posts_to?: string }[] }} */
  const { api_keys } = await get(`/apps/${part(app)}`);
  return ({ group, members }) => number(Math.max(0, members - api_keys.filter((key) => key.posts_to === group).length));
}
