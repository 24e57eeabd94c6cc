// Groups: finding and making one, its members, its owner, and its end.

import { ask, get, may, part } from "./api.js";
import { blocksOf } from "./blocks.js";
import { badge, make, section, table } from "./dom.js";
import { deed, field, fold, quoted } from "./forms.js";
import { ACCESS, accessOf, addMembers, changeMember, groupSettings, newGroup } from "./groups/forms.js";
import { incomingHooks } from "./groups/incoming.js";
import { invitesOf } from "./groups/invites.js";
import { paged } from "./paging.js";
import { after, appChoice, apps, called, findGroups, personLink } from "./people/find.js";
import { invitationsInto } from "./people/invitations.js";
import { number, t, time } from "./words.js";

export const title = () => t("Groups");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/groups"];

/** @typedef {() => Promise<void>} Redraw */
/** @typedef {import("./groups/forms.js").ShownGroup} ShownGroup */

const state = (/** @type {any} */ group) =>
  group.dissolved
    ? badge(t("dissolved"), "warn")
    : group.mute_all
      ? badge(t("muted"), "warn")
      : badge(t("active"), "good");

/** @param {string} app @param {any[]} groups */
function list(app, groups) {
  if (!groups.length) return make("p", { className: "faint" }, t("No group was found."));
  const rows = groups.map((group) => [
    make("a", { href: may("GET", "/apps/{app}/groups/{group}") && `#/groups/${part(app)}/${group.group}` }, group.name),
    group.owner ? personLink(app, { user: group.owner, name: group.owner_name }) : t("no owner"),
    number(group.members),
    state(group),
  ]);
  return table(t("Groups"), [t("Group"), t("Owner"), t("Members"), t("State")], rows);
}

/** @param {string} [chosen] */
async function search(chosen) {
  const all = await apps();
  const app = chosen || all[0];
  const found = make("div", { "aria-live": "polite" });
  async function show(text = "") {
    const read = async (/** @type {any} */ last) => {
      const { groups, more } = await findGroups(app, text, last?.group);
      return { items: groups, more };
    };
    found.replaceChildren(await paged(read, (groups) => list(app, groups)));
  }
  const form = deed({ verb: t("Find"), run: ({ text }) => show(text) }, [
    field(t("Name or id"), { name: "text", type: "search" }),
  ]);
  form.className = "search";
  await show();
  return [
    make("h1", null, t("Groups")),
    appChoice("groups", all, app),
    may("POST", "/apps/{app}/groups") && section(t("Add a group"), newGroup(app)),
    section(t("All groups"), form, found),
  ].filter((one) => one instanceof Node);
}

/** @param {ShownGroup} shown @param {any[]} members */
function passOn({ at, named, group, redraw }, members) {
  const others = members.filter(({ user }) => user !== group.owner);
  if (!others.length) return null;
  const form = deed(
    {
      verb: t("Make this person the owner"),
      run: ({ user }) => ask("PUT", `${at}/members/${part(user)}/role`, { role: "owner" }),
      command: ({ user }) => `campanile group role ${named} ${quoted(user)} owner`,
      done: t("The group has another owner."),
    },
    [field(t("New owner"), { name: "user", options: others.map((one) => [one.user, called(one)]) })],
    redraw,
  );
  return fold(t("Give the group to another member"), form);
}

/** @param {ShownGroup} shown */
function dissolve({ at, named, group, redraw }) {
  const form = deed(
    {
      verb: t("Dissolve the group"),
      danger: true,
      run: ({ sure }) => {
        if (sure.trim() !== group.name.trim()) throw new Error(t("That is another name."));
        return ask("DELETE", at);
      },
      command: () => `campanile group dissolve ${named}`,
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
  const read = async (/** @type {any} */ last) => {
    const { members, more } = await get(`${at}/members?limit=500${after(last?.user)}`);
    return { items: /** @type {any[]} */ (members), more };
  };
  const [group, first, { invites }, held] = await Promise.all([
    get(at),
    read(undefined),
    get(`${at}/invites`),
    may("GET", "/containments") ? get("/containments") : undefined,
  ]);
  const members = first.items;
  const shown = { app, at, named: `--app ${app} ${group.group}`, group, redraw };
  const row = (/** @type {any} */ one) => [
    personLink(app, one),
    one.role === "owner" ? badge(t("owner"), "warn") : t(one.role === "admin" ? "group admin" : one.role),
    one.muted_until_ms ? t("muted until {time}", { time: time(one.muted_until_ms) }) : "",
    changeMember(shown, one),
  ];
  const memberTable = await paged(
    async (last) => (last ? read(last) : first),
    (all) => table(t("Members"), [t("Who"), t("Role"), t("State"), t("Actions")], all.map(row)),
  );
  const owner = members.find((/** @type {any} */ one) => one.user === group.owner);
  const isOpen = !group.dissolved;
  return [
    make("a", { href: `#/groups/${part(app)}` }, t("All groups")),
    make("div", { className: "title" }, make("h1", null, group.name), state(group)),
    make("p", { className: "faint" }, `${app} · ${id} · ${t("made {time}", { time: time(group.created_ms) })}`),
    section(
      t("Owner"),
      make(
        "p",
        null,
        owner ? personLink(app, owner) : group.owner ? personLink(app, { user: group.owner }) : t("no owner"),
      ),
      isOpen && may("PUT", "/apps/{app}/groups/{group}/members/{user}/role") && passOn(shown, members),
    ),
    section(
      t("Members"),
      group.directory &&
        make("p", { className: "faint" }, t("The directory {directory} sets this group's name and members.", group)),
      memberTable,
      isOpen &&
        !group.directory &&
        may("POST", "/apps/{app}/groups/{group}/members") &&
        addMembers(
          shown,
          members.map(({ user }) => user),
        ),
    ),
    isOpen && invitesOf(shown, invites),
    isOpen && (await invitationsInto(app, group.group)),
    isOpen && (await incomingHooks(shown)),
    isOpen &&
      section(
        t("Settings"),
        make("p", null, ACCESS[accessOf(group)]),
        may("PATCH", "/apps/{app}/groups/{group}") && groupSettings(shown),
      ),
    held && blocksOf(held, (about) => about.conversation === `g:${id}`, `group_quarantined/${part(app)}/${id}`, redraw),
    isOpen && may("DELETE", "/apps/{app}/groups/{group}") && section(t("End"), dissolve(shown)),
  ].filter((one) => one instanceof Node);
}

/** @param {string[]} rest @param {Redraw} redraw */
export const draw = ([app, id], redraw) => (app && id ? one(app, id, redraw) : search(app));
