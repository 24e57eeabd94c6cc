// Making a group, and changing its name, its access and its members.

import { ask, may, part } from "../api.js";
import { make } from "../dom.js";
import { deed, field, fold, quoted } from "../forms.js";
import { historyText } from "../people/find.js";
import { peoplePicker } from "../picker.js";
import { t } from "../words.js";

/** A group on the screen. `at` is its path, `named` its words in a command. @typedef {{ app: string, at: string, named: string, group: any, redraw: () => Promise<void> }} ShownGroup */

/** @type {Record<string, string>} */
export const ACCESS = {
  invite: t("By invitation only"),
  approval: t("By invitation, or with an admin's approval"),
  open: t("Open to every user who knows its id"),
  listed: t("Open, and listed for all colleagues"),
};

/** @param {{ join: string, findable?: boolean }} group */
export const accessOf = ({ join, findable }) => (join === "open" && findable ? "listed" : join);

/** @param {string} app */
export function newGroup(app) {
  // If an answer is lost, the next press makes no second group.
  const group = crypto.randomUUID();
  const people = peoplePicker(app);
  const ownerField = field(t("Owner"), { name: "owner", options: [] }, t("One of the people whom you chose"));
  const owners = /** @type {HTMLSelectElement} */ (ownerField.querySelector("select"));
  people.element.addEventListener("input", () => {
    const options = people.chosen().map(({ id, label }) => new Option(label, id, false, id === owners.value));
    owners.replaceChildren(...options);
  });
  const others = (/** @type {string} */ owner) => people.ids().filter((user) => user !== owner);
  const form = deed(
    {
      verb: t("Make the group"),
      run: async ({ name, owner, join }) => {
        if (!owner) throw new Error(t("Choose at least one person."));
        await ask("POST", `/apps/${part(app)}/groups`, {
          group,
          name,
          owner,
          members: others(owner),
          kind: join === "invite" ? "work" : "public",
        });
        if (join === "listed") await ask("PATCH", `/apps/${part(app)}/groups/${group}`, { change: { findable: true } });
      },
      command: ({ name, owner = "USER", join }) =>
        `campanile group create --app ${app} ${quoted(name || "NAME")} --owner ${[owner, ...others(owner)].map(quoted).join(" ")}${join === "invite" ? "" : ` --${join}`}`,
    },
    [
      field(t("Name of the group"), { name: "name", required: true }),
      people.element,
      make(
        "div",
        { className: "side" },
        ownerField,
        field(t("Who may join"), {
          name: "join",
          options: [
            ["invite", ACCESS.invite],
            ["listed", ACCESS.listed],
            ["open", ACCESS.open],
          ],
        }),
      ),
    ],
    () => location.assign(`#/groups/${part(app)}/${group}`),
  );
  return people.folded(t("New group"), form);
}

/** @param {ShownGroup} shown @param {string[]} members */
export function addMembers({ app, at, named, group, redraw }, members) {
  const people = peoplePicker(app, members);
  const effect = historyText(group);
  const form = deed(
    {
      verb: t("Add to the group"),
      run: () => {
        if (!people.ids().length) throw new Error(t("Choose at least one person."));
        return ask("POST", `${at}/members`, { users: people.ids() });
      },
      command: () => `campanile group add ${named} ${people.ids().map(quoted).join(" ") || "USER"}`,
      done: t("Saved"),
    },
    [
      people.element,
      make("p", { className: "effects" }, effect, " ", t("The group sees who was added, and the audit log names you.")),
    ],
    redraw,
  );
  return people.folded(t("Add members"), form);
}

/** The owner stays until another member has the group. @param {ShownGroup} shown @param {{ user: string, role: string }} member */
export function changeMember({ at, named, group, redraw }, member) {
  const { user } = member;
  if (group.dissolved || member.role === "owner" || !may("PUT", "/apps/{app}/groups/{group}/members/{user}/role"))
    return null;
  const role = member.role === "admin" ? "member" : "admin";
  const setRole = {
    verb: role === "admin" ? t("Make an admin") : t("Make an ordinary member"),
    run: () => ask("PUT", `${at}/members/${part(user)}/role`, { role }),
    command: () => `campanile group role ${named} ${quoted(user)} ${role}`,
    done: t("Saved"),
  };
  const remove = {
    verb: t("Remove from the group"),
    danger: true,
    run: () => ask("DELETE", `${at}/members/${part(user)}`),
    command: () => `campanile group remove ${named} ${quoted(user)}`,
    done: t("Saved"),
  };
  const warning = group.join === "open" && make("p", null, t("The group is open, so this person can join again."));
  return fold(t("Change or remove"), deed(setRole, [], redraw), !group.directory && deed(remove, [warning], redraw));
}

/** @param {ShownGroup} shown */
export function groupSettings({ at, named, group, redraw }) {
  /** @param {string} title @param {string} verb Of the command. @param {HTMLElement} input */
  function setting(title, verb, input) {
    /** @param {Record<string, string>} change */
    async function run(change) {
      const findable = change.join === "listed";
      if (findable || change.join === "open") await ask("PATCH", at, { change: { findable } });
      await ask("PATCH", at, { change: findable ? { join: "open" } : change });
    }
    const command = (/** @type {object} */ change) =>
      `campanile group ${verb} ${named} ${quoted(Object.values(change)[0])}`;
    return fold(title, deed({ verb: t("Save"), run, command, done: t("Saved") }, [input], redraw));
  }
  return [
    !group.directory &&
      setting(
        t("Rename the group"),
        "rename",
        field(t("Name of the group"), { name: "name", required: true, value: group.name }),
      ),
    setting(
      t("Change who may join"),
      "access",
      field(
        t("Who may join"),
        { name: "join", options: Object.entries(ACCESS), value: accessOf(group) },
        historyText(group),
      ),
    ),
  ];
}
