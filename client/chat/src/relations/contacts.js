// @ts-check
// Contacts: the buttons that ask, answer and remove, and the lists that have them.

import { twoSteps } from "../dialogs/members.js";
import { focused, make, tell } from "../dom.js";
import { t } from "../language.js";
import { isDeactivated, nameOf, SYSTEM } from "../people.js";
import { personOf, personRow, withHandle } from "../person-row.js";
import { blockedBy } from "../personal/blocked-list.js";
import { DELETED_USER, refusal } from "../words.js";

/** @import { ChatClient, Contact, RequestFrame } from "@campanile/client" */

/** A block ends no request, but hides it. @param {ChatClient} client */
export const contactsOf = (client) =>
  client.getContacts().filter(({ user, state }) => state !== "asking" || !blockedBy(client).includes(user));

/** @param {ChatClient} client @param {string} user */
export const contactWith = (client, user) => contactsOf(client).find((one) => one.user === user);

/** @param {ChatClient} client @param {string} user */
export const canAsk = (client, user) =>
  !isDeactivated(client, user) && ![client.user, SYSTEM, DELETED_USER, ...blockedBy(client)].includes(user);

/** The next steps with this person. @param {ChatClient} client @param {string} user @returns {HTMLElement[]} */
export function contactButtons(client, user) {
  /** @param {RequestFrame} frame */
  const send = (frame) => () => client.request(frame).catch((error) => tell(refusal(error)));
  /** @param {string} label @param {RequestFrame} frame */
  function button(label, frame) {
    const named = `${label}: ${nameOf(client, user)}`;
    return make("button", { className: "quiet", type: "button", "aria-label": named, onclick: send(frame) }, label);
  }
  switch (contactWith(client, user)?.state) {
    case "asking":
      return [
        button(t("Accept"), { type: "answer_contact", user, accept: true }),
        button(t("Decline"), { type: "answer_contact", user, accept: false }),
      ];
    case "asked":
      return [button(t("Withdraw the request"), { type: "remove_contact", user })];
    case "contact":
      return [twoSteps(t("Remove the contact"), t("Remove for both of you?"), send({ type: "remove_contact", user }))];
    default:
      return canAsk(client, user) ? [button(t("Ask for contact"), { type: "ask_contact", user })] : [];
  }
}

/**
 * Fills a part of a dialog anew whenever `read` gives other values, for as long as it is shown.
 * @param {ChatClient} client @param {HTMLElement} node @param {() => unknown} read @param {() => any[]} contents
 */
export function following(client, node, read, contents) {
  let drawn = "";
  function draw() {
    if (JSON.stringify(read()) === drawn) return;
    drawn = JSON.stringify(read());
    if (node.contains(focused())) node.focus();
    node.replaceChildren(...contents());
  }
  node.tabIndex = -1;
  draw();
  const unsubscribe = client.subscribe(() => (node.closest("dialog[open], #panel") ? draw() : unsubscribe()));
  return node;
}

/** The part of a dialog about one person. @param {ChatClient} client @param {string} user */
export const contactChoice = (client, user) =>
  following(
    client,
    make("div", { className: "buttons contact-choice" }),
    () => [contactWith(client, user)?.state, canAsk(client, user)],
    () => contactButtons(client, user),
  );

/** @param {ChatClient} client @param {Contact} contact */
function row(client, { user, state, text }) {
  const buttons = make("span", { className: "buttons" }, contactButtons(client, user));
  return personRow(withHandle(personOf(client, user)), { tag: "li", note: state === "asking" && text }, buttons);
}

/** @param {ChatClient} client @param {(contact: Contact) => boolean} isShown @param {string} none what an empty list says */
export function contactList(client, isShown, none) {
  const shown = () => contactsOf(client).filter(isShown);
  function rows() {
    const all = shown().sort((a, b) => nameOf(client, a.user).localeCompare(nameOf(client, b.user)));
    client.loadProfiles(all.map(({ user }) => user));
    return all.length ? all.map((one) => row(client, one)) : [make("li", { className: "hint" }, none)];
  }
  const read = () => shown().map((one) => [one, personOf(client, one.user)]);
  return following(client, make("ul", { className: "contacts" }), read, rows);
}

/** With the requests in both directions. @param {ChatClient} client */
export const allContacts = (client) => contactList(client, () => true, t("You have no contacts."));
