// @ts-check
// The dialogs that begin a chat with one person or several, and that make a group.

import { make, set, tell } from "../dom.js";
import { form } from "../forms.js";
import { loadFacts } from "../group-access.js";
import { PINS } from "../group-facts.js";
import { t } from "../language.js";
import { isLimited } from "../own-account.js";
import { isUnnamed, placeholderName } from "../unnamed.js";
import { refusal } from "../words.js";
import { severalField } from "./chosen.js";
import { show, way } from "./dialogs.js";
import { peopleField } from "./find-people.js";
import { foundGroups } from "./findable.js";

/** @import { ChatClient, Conversation, Target } from "@campanile/client" */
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
    !isLimited(client) && way(() => newChat(client, dialog, begin, people.field.value), t("Chat with several people")),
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
  const changes = [
    ...(isPublic ? [{ findable: true }, { rights }] : []),
    { attribute: { key: PINS, value: "member" } },
  ];
  // All are queued at once, so that a lost connection does not leave the later ones unsent.
  // The group exists, so the form must not offer to make it again.
  await Promise.all(changes.map((one) => change(one).catch((error) => tell(refusal(error)))));
  return id;
}

/**
 * Whether exactly these people and the user are the members of a closed group. Its name does not prove that.
 * @param {ChatClient} client @param {string} id @param {string[]} people
 */
async function isOnlyFor(client, id, people) {
  /** @type {Promise<any>} */
  const page = client.request({ type: "members", group: id.slice(2), limit: people.length + 1 }).catch(() => {});
  const [facts, answer] = await Promise.all([loadFacts(client, id), page]);
  const isChosen = (/** @type {{ user: string }} */ { user }) => user === client.user || people.includes(user);
  return facts?.join === "invite" && answer && !answer.more && answer.members.every(isChosen);
}

/** The same people have one chat, as two people do. @param {ChatClient} client @param {string[]} people */
async function unnamedGroup(client, people) {
  const count = people.length + 1;
  const mayFit = (/** @type {Conversation} */ { members, readOnly, others = [] }) =>
    members === count && !readOnly && others.every((user) => people.includes(user));
  for (const { id } of client.getConversations().items.filter(isUnnamed).filter(mayFit))
    if (await isOnlyFor(client, id, people)) return id;
  return createGroup(client, placeholderName(count, new Date()), people, false);
}

/** @param {ChatClient} client @param {HTMLDialogElement} dialog @param {(target: Target) => void} begin @param {string} typed */
function newChat(client, dialog, begin, typed) {
  const changed = () => set(fields.lastChild, "disabled", !people.chosen().length);
  const people = severalField(client, { label: t("With whom?"), listLabel: t("Members"), changed });
  async function start() {
    const users = people.chosen().map(({ user }) => user);
    begin(users.length > 1 ? await unnamedGroup(client, users) : { user: users[0] });
  }
  const fields = Object.assign(form(start, t("Start chat"), people.nodes), { className: "new-group" });
  changed();
  show(dialog, t("Chat with several people"), fields);
  people.field.value = typed;
  people.field.dispatchEvent(new Event("input"));
  people.field.focus();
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
  const people = severalField(client, { label: t("Add a member"), listLabel: t("Members"), changed });
  const name = make("input", { maxLength: 100, placeholder: t("Bell ringers"), dir: "auto" });
  /** @param {{ access: { value: string } }} elements */
  async function create({ access }) {
    const members = people.chosen().map(({ user }) => user);
    const isPublic = access.value === "public";
    if (name.value.trim()) return begin(await createGroup(client, name.value.trim(), members, isPublic));
    if (!isPublic && members.length > 1) return begin(await unnamedGroup(client, members));
    name.focus();
    throw { sentence: isPublic ? t("A public group needs a name.") : t("Enter a name, or add at least two people.") };
  }
  const optional = make("small", {}, t("Without a name, a private group is shown under its members' names."));
  const fields = form(
    create,
    t("Create the group"),
    make("div", { className: "group-name" }, make("label", {}, t("Name of the group"), name), optional),
    make(
      "fieldset",
      { "aria-label": t("Who may join") },
      accessChoice("public", t("Public"), t("Anyone except guests can find it, join it and read everything.")),
      accessChoice("private", t("Private"), t("Only people who are added or invited can see it.")),
    ),
    people.nodes,
  );
  /** The refusal of a missing name may no longer hold. */
  function changed() {
    fields.querySelector(".problem").textContent = "";
  }
  fields.addEventListener("input", changed);
  fields.className = "new-group";
  show(dialog, t("As a group"), fields);
  name.focus();
}
