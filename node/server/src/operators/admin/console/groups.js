// Groups: finding and making one, its members, its owner, and its end.

import { ask, get, may, part } from "./api.js";
import { blocksOf } from "./blocks.js";
import { dialogButton, primary } from "./dialog.js";
import { badge, header, make, section, setting, table } from "./dom.js";
import { deed, field } from "./forms.js";
import { archiveActions, deletesAll, deletionBadge } from "./groups/archive.js";
import { addMembers, changeMember, groupSettings, newGroup } from "./groups/forms.js";
import { incomingHooks } from "./groups/incoming.js";
import { invitesOf } from "./groups/invites.js";
import { paged } from "./paging.js";
import {
  accessBadge,
  after,
  appChoice,
  apps,
  groupLink,
  memberCounter,
  readGroups,
  roleOf,
  sortGroups,
} from "./people/find.js";
import { invitationsInto } from "./people/invitations.js";
import { argumentOf, called, isApp, nameOf, personLabel } from "./people/label.js";
import { readRetention, retentionSetting } from "./retention.js";
import { counted, explained, language, listed, t, time } from "./words.js";

export const title = () => t("Groups");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/groups"];

/** @typedef {() => Promise<void>} Redraw */
/** @typedef {import("./groups/forms.js").ShownGroup} ShownGroup */

/** Only some roles may know the restrictions. @returns {Promise<any[]> | undefined} */
const readRestrictions = () => (may("GET", "/containments") ? get("/containments") : undefined);

/** @param {string} app @param {any} group @param {any[]} [held] */
function state(app, group, held = []) {
  if (group.dissolved) return badge(t("archived"), "warn");
  const quarantines = held.flatMap(({ what }) => what.group_quarantined ?? []);
  if (quarantines.some((one) => one.app === app && one.conversation === `g:${group.group}`))
    return badge(t("group_quarantined"), "bad");
  return group.mute_all ? badge(t("muted"), "warn") : null;
}

/** Only its retention tells a deleted group from an archived one. @param {string} app @param {any} group @param {any[]} [held] */
function listedState(app, group, held) {
  const shown = state(app, group, held) ?? badge(t("active"));
  if (group.dissolved)
    readRetention(app, group.group).then(
      (retention) => retention && deletesAll(retention) && shown.replaceWith(deletionBadge(retention)),
      // "Archived" is true of both.
      () => {},
    );
  return shown;
}

/** @param {string} app @param {any[]} groups @param {(group: any) => string} count @param {any[]} [held] */
function list(app, groups, count, held) {
  if (!groups.length) return make("p", { className: "faint" }, t("No groups found."));
  const rows = sortGroups(groups).map((group) => [
    groupLink(app, group.group, group.name),
    accessBadge(group),
    group.owner ? personLabel(app, { user: group.owner, name: group.owner_name }, { address: false }) : t("No owner"),
    count(group),
    listedState(app, group, held),
  ]);
  return table(t("Groups"), [t("Group"), t("Visibility"), t("Owner"), t("Members"), t("Status")], rows);
}

/** @param {string} [chosen] */
async function search(chosen) {
  const all = await apps();
  const app = chosen || all[0];
  const [count, held] = await Promise.all([memberCounter(app), readRestrictions()]);
  const found = make("div", { "aria-live": "polite" });
  async function show(text = "") {
    const read = async (/** @type {any[]} */ before) => {
      const { groups, more } = await readGroups(app, text, before.at(-1)?.group);
      return { items: groups, more };
    };
    found.replaceChildren(await paged(read, (groups) => list(app, groups, count, held)));
  }
  const form = deed({ verb: t("Search"), plain: true, run: ({ text }) => show(text) }, [
    field(t("Group name"), { name: "text", type: "search" }),
  ]);
  form.className = "search";
  await show();
  return [
    header(title(), {
      actions: [appChoice("groups", all, app), may("POST", "/apps/{app}/groups") && primary(newGroup(app))],
    }),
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
  return dialogButton(t("Transfer ownership"), form);
}

/** @param {string} app @param {string} id @param {Redraw} redraw */
async function one(app, id, redraw) {
  const at = `/apps/${part(app)}/groups/${part(id)}`;
  const read = async (/** @type {any[]} */ before) => {
    const { members, more } = await get(`${at}/members?limit=500${after(before.at(-1)?.user)}`);
    return { items: /** @type {any[]} */ (members), more };
  };
  const [group, first, { invites }, held, retention] = await Promise.all([
    get(at),
    read([]),
    get(`${at}/invites`),
    readRestrictions(),
    readRetention(app, id),
  ]);
  const members = first.items;
  const shown = { app, at, named: `--app ${app} ${group.group}`, group, redraw };
  const row = (/** @type {any} */ one) => [
    personLabel(app, one),
    roleOf(one),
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
  const mayAdd = isOpen && !group.directory && may("POST", "/apps/{app}/groups/{group}/members");
  const mayPassOn = isOpen && may("PUT", "/apps/{app}/groups/{group}/members/{user}/role");
  const synced = t("This group's name and members are synced from the directory {directory}.", group);
  const isDeleted = !isOpen && deletesAll(retention);
  return [
    header(group.name, {
      back: [`#/groups/${part(app)}`, t("All groups")],
      badges: [accessBadge(group), retention && isDeleted ? deletionBadge(retention) : state(app, group, held)],
      about: facts.join(" · "),
      actions: [
        ...archiveActions(shown, retention),
        mayAdd &&
          primary(
            addMembers(
              shown,
              members.map(({ user }) => user),
            ),
          ),
      ],
    }),
    section(
      t("Settings"),
      setting(
        t("Owner"),
        group.owner ? personLabel(app, owner ?? { user: group.owner }, { address: false }) : t("No owner"),
        mayPassOn && passOn(shown, members),
      ),
      isOpen && groupSettings(shown),
      retention && !isDeleted && retentionSetting(retention, group.name, redraw),
    ),
    section(t("Members"), group.directory && make("p", { className: "faint" }, synced), memberTable),
    isOpen && invitesOf(shown, invites),
    isOpen && (await invitationsInto(app, group.group)),
    isOpen && (await incomingHooks(shown)),
    held && blocksOf(held, (about) => about.conversation === `g:${id}`, `group_quarantined/${part(app)}/${id}`, redraw),
  ].filter((one) => one instanceof Node);
}

/** @param {string[]} rest @param {Redraw} redraw */
export const draw = ([app, id], redraw) => (app && id ? one(app, id, redraw) : search(app));
