// Groups: finding one, its members, its owner, and its end.

import { ask, get, may, part } from "./api.js";
import { blocksOf } from "./blocks.js";
import { badge, make, section, table } from "./dom.js";
import { deed, field, fold } from "./forms.js";
import { appField, apps, called, findGroups, personLink } from "./people/find.js";
import { number, t, time } from "./words.js";

export const title = () => t("Groups");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/groups"];

/** @typedef {() => Promise<void>} Redraw */

const state = (/** @type {any} */ group) =>
  group.dissolved
    ? badge(t("dissolved"), "warn")
    : group.mute_all
      ? badge(t("muted"), "warn")
      : badge(t("active"), "good");

/** @param {string} app @param {{ groups: any[], more: boolean }} found */
function list(app, { groups, more }) {
  if (!groups.length) return [make("p", { className: "faint" }, t("No group was found."))];
  const rows = groups.map((group) => [
    make("a", { href: may("GET", "/apps/{app}/groups/{group}") && `#/groups/${part(app)}/${group.group}` }, group.name),
    group.owner ? personLink(app, { user: group.owner, name: group.owner_name }) : t("no owner"),
    number(group.members),
    state(group),
  ]);
  return [
    table(t("Groups"), [t("Group"), t("Owner"), t("Members"), t("State")], rows),
    more && make("p", { className: "faint" }, t("There are more. Enter more of the name.")),
  ];
}

async function search() {
  const all = await apps();
  const found = make("div", { "aria-live": "polite" });
  const show = async (/** @type {string} */ app, /** @type {string} */ text) =>
    found.replaceChildren(...list(app, await findGroups(app, text)).filter((one) => one instanceof Node));
  const form = deed({ verb: t("Find"), run: ({ app, text }) => show(app, text) }, [
    make("div", { className: "side" }, appField(all), field(t("Name or id"), { name: "text", type: "search" })),
  ]);
  if (all.length) await show(all[0], "");
  return [make("h1", null, t("Groups")), section(t("Find a group"), form, found)];
}

/** @param {string} at @param {any} group @param {any[]} members @param {Redraw} redraw */
function passOn(at, group, members, redraw) {
  const others = members.filter(({ user }) => user !== group.owner);
  if (!others.length) return null;
  const form = deed(
    {
      verb: t("Make this person the owner"),
      run: ({ user }) => ask("PUT", `${at}/members/${part(user)}/role`, { role: "owner" }),
      command: ({ user }) => `PUT /v1${at}/members/${part(user)}/role {"role": "owner"}`,
      done: t("The group has another owner."),
    },
    [field(t("New owner"), { name: "user", options: others.map((one) => [one.user, called(one)]) })],
    redraw,
  );
  return fold(t("Give the group to another member"), form);
}

/** @param {string} at @param {any} group @param {Redraw} redraw */
function dissolve(at, group, redraw) {
  const form = deed(
    {
      verb: t("Dissolve the group"),
      danger: true,
      run: ({ sure }) => {
        if (sure.trim() !== group.name.trim()) throw new Error(t("That is another name."));
        return ask("DELETE", at);
      },
      command: () => `DELETE /v1${at}`,
    },
    [
      make("p", null, t("Its members cannot write in it any more. They keep what they may read.")),
      field(t("Write {name} to be sure", { name: group.name }), { name: "sure", required: true }),
    ],
    redraw,
  );
  return fold(t("Dissolve the group"), form);
}

/** @param {string} app @param {string} id @param {Redraw} redraw */
async function one(app, id, redraw) {
  const at = `/apps/${part(app)}/groups/${part(id)}`;
  const [group, { members, more }, held] = await Promise.all([
    get(at),
    get(`${at}/members?limit=500`),
    may("GET", "/containments") ? get("/containments") : undefined,
  ]);
  const rows = members.map((/** @type {any} */ one) => [
    personLink(app, one),
    one.role === "owner" ? badge(t("owner"), "warn") : t(one.role),
    one.muted_until_ms ? t("muted until {time}", { time: time(one.muted_until_ms) }) : "",
  ]);
  const owner = members.find((/** @type {any} */ one) => one.user === group.owner);
  const isOpen = !group.dissolved;
  return [
    make("a", { href: "#/groups" }, t("All groups")),
    make("div", { className: "title" }, make("h1", null, group.name), state(group)),
    make("p", { className: "faint" }, `${app} · ${id} · ${t("made {time}", { time: time(group.created_ms) })}`),
    section(
      t("Owner"),
      make(
        "p",
        null,
        owner ? personLink(app, owner) : group.owner ? personLink(app, { user: group.owner }) : t("no owner"),
      ),
      isOpen && may("PUT", "/apps/{app}/groups/{group}/members/{user}/role") && passOn(at, group, members, redraw),
    ),
    held && blocksOf(held, (about) => about.conversation === `g:${id}`, `group_quarantined/${part(app)}/${id}`, redraw),
    section(
      t("Members"),
      table(t("Members"), [t("Who"), t("Role"), t("State")], rows),
      more && make("p", { className: "faint" }, t("There are more.")),
    ),
    isOpen && may("DELETE", "/apps/{app}/groups/{group}") && section(t("End"), dissolve(at, group, redraw)),
  ].filter((one) => one instanceof Node);
}

/** @param {string[]} rest @param {Redraw} redraw */
export const draw = ([app, id], redraw) => (app && id ? one(app, id, redraw) : search());
