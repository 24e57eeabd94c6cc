// Making a group, and changing its name, its access and its members.

import { ask, may, part } from "../api.js";
import { dialogButton } from "../dialog.js";
import { make, setting } from "../dom.js";
import { deed, field, quoted } from "../forms.js";
import { accessOf, historyText } from "../people/find.js";
import { argumentOf, called, isApp } from "../people/label.js";
import { peoplePicker } from "../picker.js";
import { explained, t } from "../words.js";

/** A group on the screen. `at` is its path, `named` its words in a command. @typedef {{ app: string, at: string, named: string, group: any, redraw: () => Promise<void> }} ShownGroup */

/** The name of each way to join a group, and what it means. @type {Record<string, [string, string]>} */
const ACCESS = {
  listed: [t("Public"), t("Any colleague can find and join it.")],
  invite: [t("Private"), t("Only people who are added or invited can join.")],
  approval: [t("Private, with join requests"), t("People can also ask to join, and a group admin decides.")],
  open: [t("Unlisted"), t("It is not listed, but any colleague who knows its ID can join.")],
};

/** @param {string[]} ways @param {string} chosen */
const accessField = (ways, chosen) =>
  make(
    "fieldset",
    { className: "stack" },
    make("legend", null, t("Visibility")),
    ways.map((value) =>
      field(ACCESS[value][0], { type: "radio", name: "join", value, checked: value === chosen }, ACCESS[value][1]),
    ),
  );

/**
 * Creates a group as the chat page does: its members can add colleagues, and pin. The same `group` again makes no second one.
 * @param {string} app @param {{ group: string, name: string, owner?: string, members: string[] }} basics @param {boolean} isPublic
 */
export async function createGroup(app, basics, isPublic) {
  const at = `/apps/${part(app)}/groups`;
  const plain = { ...basics, kind: isPublic ? "public" : "work" };
  const rights = { send: "member", invite: "member", change_info: "admin" };
  // Members of a group without an owner could otherwise only write.
  const settings = isPublic ? { findable: true, rights } : basics.owner ? {} : { rights };
  await ask("POST", at, { ...plain, ...settings, attributes: { "@pins": "member" } });
}

/** @param {string} app */
export function newGroup(app) {
  // If an answer is lost, the next press makes no second group.
  const group = crypto.randomUUID();
  const picker = peoplePicker(app);
  const hint = t("One of the members. Without an owner, only staff can manage the group.");
  const ownerField = field(t("Owner"), { name: "owner", options: [["", t("No owner")]] }, hint);
  const owners = /** @type {HTMLSelectElement} */ (ownerField.querySelector("select"));
  picker.element.addEventListener("input", () => {
    // "No owner" stays only if it was chosen among others.
    const kept = owners.length > 1 ? owners.value : undefined;
    const colleagues = picker.people().filter((one) => one.kind !== "limited" && !isApp(one));
    const options = [...colleagues.map((one) => [called(one), one.user]), [t("No owner"), ""]];
    owners.replaceChildren(...options.map(([text, user]) => new Option(text, user, false, user === kept)));
  });
  const form = deed(
    {
      verb: t("Create group"),
      run: ({ name, owner, join }) => {
        if (join === "listed" && !picker.ids().length) throw new Error(t("Select at least one person."));
        const members = picker.ids().filter((user) => user !== owner);
        return createGroup(app, { group, name, members, ...(owner && { owner }) }, join === "listed");
      },
      // The command needs an owner.
      command: ({ name, owner, join }) =>
        !owner && picker.ids().length
          ? `POST /v1/apps/${app}/groups`
          : [
              `campanile group create --app ${app} ${quoted(name || "NAME")}`,
              ...picker.people().map((one) => `${one.user === owner ? "--owner " : ""}${argumentOf(one)}`),
              ...(owner ? [] : ["--owner USER"]),
              ...(join === "listed" ? ["--listed"] : []),
            ].join(" "),
    },
    [
      field(t("Group name"), { name: "name", required: true }),
      accessField(["listed", "invite"], "invite"),
      picker.element,
      ownerField,
    ],
    () => location.assign(`#/groups/${part(app)}/${group}`),
  );
  return picker.inDialog(t("New group"), form);
}

/** @param {ShownGroup} shown @param {string[]} members */
export function addMembers({ app, at, named, group, redraw }, members) {
  const picker = peoplePicker(app, members);
  const effect = historyText(group);
  const form = deed(
    {
      verb: t("Add to group"),
      run: () => {
        if (!picker.ids().length) throw new Error(t("Select at least one person."));
        return ask("POST", `${at}/members`, { users: picker.ids() });
      },
      command: () => `campanile group add ${named} ${picker.people().map(argumentOf).join(" ") || "USER"}`,
      done: t("Saved"),
    },
    [
      picker.element,
      make(
        "p",
        { className: "effects" },
        effect,
        " ",
        t("The group sees who was added, and the audit log records that you did it."),
      ),
    ],
    redraw,
  );
  return picker.inDialog(t("Add members"), form);
}

/** The owner stays until another member has the group. @param {ShownGroup} shown @param {import("../people/label.js").Person & { role: string }} member */
export function changeMember({ at, named, group, redraw }, member) {
  const { user } = member;
  if (group.dissolved || member.role === "owner" || !may("PUT", "/apps/{app}/groups/{group}/members/{user}/role"))
    return null;
  const role = member.role === "admin" ? "member" : "admin";
  const setRole = {
    verb: role === "admin" ? t("Make group admin") : t("Remove admin role"),
    run: () => ask("PUT", `${at}/members/${part(user)}/role`, { role }),
    command: () => `campanile group role ${named} ${argumentOf(member)} ${role}`,
    done: t("Saved"),
  };
  const remove = {
    verb: t("Remove from group"),
    danger: true,
    run: () => ask("DELETE", `${at}/members/${part(user)}`),
    command: () => `campanile group remove ${named} ${argumentOf(member)}`,
    done: t("Saved"),
  };
  const warning =
    group.join === "open" && make("p", null, t("The group is not private, so this person can rejoin it."));
  return dialogButton(t("Manage"), deed(setRole, [], redraw), !group.directory && deed(remove, [warning], redraw));
}

/** @type {Record<string, string>} */
const SENDERS = { member: t("All members"), admin: t("Only group admins"), owner: t("Only the owner") };

/** @param {ShownGroup} shown */
export function groupSettings({ at, named, group, redraw }) {
  const mayChange = may("PATCH", "/apps/{app}/groups/{group}");
  /**
   * @param {string} title @param {import("../dom.js").Child[]} fields @param {(value: string) => object[]} changes
   * @param {string} [verb] Of the command, if there is one.
   */
  function editor(title, fields, changes, verb) {
    /** @param {Record<string, string>} values */
    async function run(values) {
      for (const change of changes(Object.values(values)[0])) await ask("PATCH", at, { change });
    }
    /** @param {Record<string, string>} values */
    function command(values) {
      const [value = ""] = Object.values(values);
      if (verb) return `campanile group ${verb} ${named} ${quoted(value)}`;
      return `PATCH /v1${at} ${JSON.stringify({ change: changes(value)[0] })}`;
    }
    return mayChange && dialogButton(title, deed({ verb: t("Save"), run, command, done: t("Saved") }, fields, redraw));
  }
  const name = field(t("Group name"), { name: "name", required: true, value: group.name });
  const access = [
    accessField(Object.keys(ACCESS), accessOf(group)),
    make("p", { className: "effects" }, historyText(group)),
  ];
  const accessChanges = (/** @type {string} */ join) => [
    ...(join === "approval" ? [] : [{ findable: join === "listed" }]),
    { join: join === "listed" ? "open" : join },
  ];
  const histories = ["all", "since_join"].map((history) => [history, historyText({ history })]);
  const history = field(t("History"), { name: "history", options: histories, value: group.history });
  const send = field(t("Who can post"), { name: "send", options: Object.entries(SENDERS), value: group.rights.send });
  return [
    setting(
      t("Name"),
      group.name,
      !group.directory && editor(t("Rename group"), [name], (name) => [{ name }], "rename"),
    ),
    setting(
      t("Visibility"),
      explained(...ACCESS[accessOf(group)]),
      !group.directory && editor(t("Change visibility"), access, accessChanges, "access"),
    ),
    setting(
      t("History"),
      historyText(group),
      editor(t("Change history access"), [history], (history) => [{ history }]),
    ),
    setting(
      t("Who can post"),
      SENDERS[group.rights.send],
      editor(t("Change who can post"), [send], (send) => [{ rights: { ...group.rights, send } }]),
    ),
  ];
}
