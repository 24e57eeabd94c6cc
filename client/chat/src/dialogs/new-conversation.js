// @ts-check
// The dialogs that begin a private chat, and that make a group.

import { icon, make, tell } from "../dom.js";
import { form } from "../forms.js";
import { PINS } from "../group-facts.js";
import { t } from "../language.js";
import { isLimited } from "../own-account.js";
import { isolated, marked } from "../people.js";
import { labelOf, toldApart } from "../person-row.js";
import { refusal } from "../words.js";
import { show, way } from "./dialogs.js";
import { peopleField } from "./find-people.js";
import { foundGroups } from "./findable.js";

/** @import { ChatClient, Target } from "@campanile/client" */
/** @import { Person } from "../person-row.js" */

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {(target: Target) => void} open */
export function newConversation(client, dialog, open) {
  const begin = (/** @type {Target} */ target) => {
    dialog.close();
    open(target);
  };
  const choose = (/** @type {Person} */ { user }) => begin({ user });
  const people = peopleField(client, { label: t("With whom?"), browses: true, choose });
  const ways = make(
    "div",
    { className: "ways" },
    !isLimited(client) && way(() => newGroup(client, dialog, begin), t("As a group")),
    way(() => begin({ user: client.user }), t("My notes"), make("small", {}, t("Write to yourself"))),
  );
  show(dialog, t("New conversation"), people.nodes, foundGroups(client, people.field, begin), ways);
  people.field.focus();
}

/**
 * In both kinds, every member can add colleagues and pin.
 * @param {ChatClient} client @param {string} name @param {string[]} members @param {boolean} isPublic
 */
async function createGroup(client, name, members, isPublic) {
  const id = await client.createGroup(name, members, { kind: isPublic ? "public" : "work" });
  const change = (/** @type {any} */ change) => client.request({ type: "change_group", group: id.slice(2), change });
  const rights = { send: "member", invite: "member", change_info: "admin" };
  const changes = isPublic ? [...(client.supports("findableGroups") ? [{ findable: true }] : []), { rights }] : [];
  // All are queued at once, so that a lost connection does not leave the later ones unsent.
  await Promise.all([
    // The group exists, so the form must not offer to make it again.
    ...changes.map((one) => change(one).catch((error) => tell(refusal(error)))),
    // An older service refuses it. There only admins pin.
    change({ attribute: { key: PINS, value: "member" } }).catch(() => {}),
  ]);
  return id;
}

/** @param {string} value @param {string} label @param {string} meaning */
const accessChoice = (value, label, meaning) =>
  make(
    "label",
    { className: "choice" },
    make("input", { type: "radio", name: "access", value, checked: value === "private" }),
    make("span", {}, label, " ", make("small", {}, meaning)),
  );

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {(target: Target) => void} begin */
function newGroup(client, dialog, begin) {
  /** @type {Map<string, Person>} */
  const members = new Map();
  const chosen = make("ul", { className: "chosen", "aria-label": t("Members"), hidden: true });
  const people = peopleField(client, {
    label: t("Add a member"),
    browses: true,
    isChosen: (/** @type {string} */ user) => members.has(user),
    choose: toggle,
  });

  /** @param {Person} person */
  function toggle(person) {
    if (!members.delete(person.user)) members.set(person.user, person);
    chosen.hidden = !members.size;
    chosen.replaceChildren(...toldApart([...members.values()]).map(chip));
    people.clear();
    people.draw();
  }

  /** @param {Person} person */
  function chip(person) {
    const label = t("Leave out {name}", { name: labelOf(person) });
    const properties = { className: "chip", type: "button", "aria-label": label, onclick: () => toggle(person) };
    return make(
      "li",
      {},
      make("button", properties, marked(isolated(labelOf(person)), person.standing), icon("close")),
    );
  }

  const name = make("input", { required: true, maxLength: 100, placeholder: t("Bell ringers"), dir: "auto" });
  const fields = form(
    async ({ access }) =>
      begin(await createGroup(client, name.value.trim(), [...members.keys()], access.value === "public")),
    t("Create the group"),
    make("label", {}, t("Name of the group"), name),
    make(
      "fieldset",
      { "aria-label": t("Who may join") },
      accessChoice("public", t("Public"), t("Anyone except guests can find it, join it and read everything.")),
      accessChoice("private", t("Private"), t("Only people who are added or invited can see it.")),
    ),
    people.nodes,
    chosen,
  );
  fields.className = "new-group";
  show(dialog, t("As a group"), fields);
  name.focus();
}
