// Groups: finding and making one, its members, its owner, and its end.

import { ask, get, may, part } from "./api.js";
import { blocksOf } from "./blocks.js";
import { badge, make, section, table } from "./dom.js";
import { deed, field, fold } from "./forms.js";
import { ACCESS, addMembers, changeMember, groupSettings, newGroup } from "./groups/forms.js";
import { incomingHooks } from "./groups/incoming.js";
import { invitesOf } from "./groups/invites.js";
import { paged } from "./paging.js";
import { accessBadge, accessOf, after, appChoice, apps, findGroups, groupLink, memberCounter } from "./people/find.js";
import { invitationsInto } from "./people/invitations.js";
import { argumentOf, called, isApp, nameOf, personLabel } from "./people/label.js";
import { counted, explained, language, listed, t, time } from "./words.js";

export const title = () => t("Groups");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/groups"];

/** @typedef {() => Promise<void>} Redraw */
/** @typedef {import("./groups/forms.js").ShownGroup} ShownGroup */

const state = (/** @type {any} */ group) =>
  group.dissolved ? badge(t("archived"), "warn") : group.mute_all ? badge(t("muted"), "warn") : null;

/** @param {string} app @param {any[]} groups @param {(group: any) => string} count */
function list(app, groups, count) {
  if (!groups.length) return make("p", { className: "faint" }, t("No groups found."));
  const rows = groups.map((group) => [
    make("span", null, groupLink(app, group.group, group.name), " ", accessBadge(group)),
    group.owner ? personLabel(app, { user: group.owner, name: group.owner_name }, { address: false }) : t("No owner"),
    count(group),
    state(group),
  ]);
  return table(t("Groups"), [t("Group"), t("Owner"), t("Members"), t("Status")], rows);
}

/** @param {string} [chosen] */
async function search(chosen) {
  const all = await apps();
  const app = chosen || all[0];
  const count = await memberCounter(app);
  const found = make("div", { "aria-live": "polite" });
  async function show(text = "") {
    const read = async (/** @type {any[]} */ before) => {
      const { groups, more } = await findGroups(app, text, before.at(-1)?.group);
      return { items: groups, more };
    };
    found.replaceChildren(await paged(read, (groups) => list(app, groups, count)));
  }
  const form = deed({ verb: t("Search"), run: ({ text }) => show(text) }, [
    field(t("Group name"), { name: "text", type: "search" }),
  ]);
  form.className = "search";
  await show();
  return [
    make("h1", null, t("Groups")),
    appChoice("groups", all, app),
    may("POST", "/apps/{app}/groups") && make("section", null, newGroup(app)),
    section(t("All groups"), form, found),
  ].filter((one) => one instanceof Node);
}

/** Apps come last. @param {any} one @param {any} other */
const byName = (one, other) =>
  Number(isApp(one)) - Number(isApp(other)) || nameOf(one).localeCompare(nameOf(other), language);

/** @param {ShownGroup} shown @param {any[]} members */
function passOn({ at, named, group, redraw }, members) {
  const others = members
    .filter((one) => one.user !== group.owner && one.active !== false && one.kind !== "webhook")
    .sort(byName);
  if (!others.length) return null;
  const form = deed(
    {
      verb: t("Make owner"),
      run: ({ user }) => ask("PUT", `${at}/members/${part(user)}/role`, { role: "owner" }),
      command: ({ user }) =>
        `campanile group role ${named} ${argumentOf(others.find((one) => one.user === user))} owner`,
      done: t("Ownership transferred"),
    },
    [field(t("New owner"), { name: "user", options: others.map((one) => [one.user, called(one)]) })],
    redraw,
  );
  return fold(t("Transfer ownership"), form);
}

/** @param {ShownGroup} shown */
function dissolve({ at, named, group, redraw }) {
  const form = deed(
    {
      verb: t("Archive group permanently"),
      danger: true,
      run: ({ sure }) => {
        if (sure.trim() !== group.name.trim()) throw new Error(t("What you typed does not match."));
        return ask("DELETE", at);
      },
      command: () => `campanile group dissolve ${named}`,
    },
    [
      make("p", null, t("Members can still read the group, but nobody can post in it. This cannot be undone.")),
      field(t("Type “{name}” to confirm", { name: group.name }), { name: "sure", required: true }),
    ],
    redraw,
  );
  return fold(t("Archive group permanently"), form);
}

/** @param {string} app @param {string} id @param {Redraw} redraw */
async function one(app, id, redraw) {
  const at = `/apps/${part(app)}/groups/${part(id)}`;
  const read = async (/** @type {any[]} */ before) => {
    const { members, more } = await get(`${at}/members?limit=500${after(before.at(-1)?.user)}`);
    return { items: /** @type {any[]} */ (members), more };
  };
  const [group, first, { invites }, held] = await Promise.all([
    get(at),
    read([]),
    get(`${at}/invites`),
    may("GET", "/containments") ? get("/containments") : undefined,
  ]);
  const members = first.items;
  const shown = { app, at, named: `--app ${app} ${group.group}`, group, redraw };
  const row = (/** @type {any} */ one) => [
    personLabel(app, one),
    one.role === "owner" ? badge(t("owner"), "warn") : t(one.role === "admin" ? "group admin" : one.role),
    one.muted_until_ms ? t("muted until {time}", { time: time(one.muted_until_ms) }) : "",
    changeMember(shown, one),
  ];
  const memberTable = await paged(
    async (before) => (before.length ? read(before) : first),
    (all) => table(t("Members"), [t("Name"), t("Role"), t("Status"), t("Actions")], [...all].sort(byName).map(row)),
  );
  const owner = members.find((/** @type {any} */ one) => one.user === group.owner);
  const counts = [
    counted(group.members - group.apps, "{n} member", "{n} members"),
    ...(group.apps ? [counted(group.apps, "{n} app", "{n} apps")] : []),
  ];
  const created = t("created {time}", { time: time(group.created_ms) });
  const facts = [listed(counts), created, explained(t("App"), app), explained(t("ID"), id)];
  const isOpen = !group.dissolved;
  return [
    make("a", { href: `#/groups/${part(app)}` }, t("All groups")),
    make("div", { className: "title" }, make("h1", null, group.name), accessBadge(group), state(group)),
    make("p", { className: "faint" }, facts.join(" · ")),
    section(
      t("Owner"),
      make(
        "p",
        null,
        owner ? personLabel(app, owner) : group.owner ? personLabel(app, { user: group.owner }) : t("No owner"),
      ),
      isOpen && may("PUT", "/apps/{app}/groups/{group}/members/{user}/role") && passOn(shown, members),
    ),
    section(
      t("Members"),
      group.directory &&
        make(
          "p",
          { className: "faint" },
          t("This group's name and members are synced from the directory {directory}.", group),
        ),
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
        make("p", null, explained(...ACCESS[accessOf(group)])),
        may("PATCH", "/apps/{app}/groups/{group}") && groupSettings(shown),
      ),
    held && blocksOf(held, (about) => about.conversation === `g:${id}`, `group_quarantined/${part(app)}/${id}`, redraw),
    isOpen && may("DELETE", "/apps/{app}/groups/{group}") && section(t("Archive"), dissolve(shown)),
  ].filter((one) => one instanceof Node);
}

/** @param {string[]} rest @param {Redraw} redraw */
export const draw = ([app, id], redraw) => (app && id ? one(app, id, redraw) : search(app));
