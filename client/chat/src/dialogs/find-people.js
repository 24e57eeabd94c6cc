// The picker of people, whom the service finds by name, and of the user's conversations. Only people who exist are offered.

import { focused, make } from "../dom.js";
import { findPeople, makeFinder } from "../finder.js";
import { counted, t } from "../language.js";
import { SYSTEM, titleIn } from "../people.js";
import { asPerson, personOf, personRow, toldApart } from "../person-row.js";
import { fold } from "../text.js";
import { refusal } from "../words.js";

/** @import { ChatClient, Conversation, Target } from "@campanile/client" */
/** @import { Person } from "../person-row.js" */
/** Which conversations a picker offers, and what marks a group. @typedef {{ offers: (conversation: Conversation) => boolean, marksOf: (id: string) => Node }} Conversations */

const MOST = 20;
/** The marks of each group cost a request. */
const CONVERSATIONS_MOST = 12;

/** The `user` of a group is its conversation. @param {Person} person @returns {Target} */
export const targetOf = ({ user }) => (user.startsWith("g:") ? user : { user });

/** @param {ChatClient} client @param {string} text @param {Conversations["offers"]} offers @returns {Person[]} */
export function conversationsNamed(client, text, offers) {
  const wanted = fold(text).replace(/^#/, "");
  const fits = (item) => offers(item) && (!wanted || fold(`${titleIn(item)}\n${item.peer ?? ""}`).includes(wanted));
  return client
    .getConversations()
    .items.filter(fits)
    .map((item) => asPerson(client, item, titleIn(item)));
}

/** `rest` follows `first`, and knows better what its people are. */
function merged(first, rest) {
  const found = new Map(rest.map((one) => [one.user, one]));
  const others = rest.filter(({ user }) => !first.some((one) => one.user === user));
  return toldApart([...first.map((one) => found.get(one.user) ?? one), ...others]);
}

/**
 * A field, and below it the people that it finds: at first those whom one has talked with. `choose(person)` gets the one that is pressed.
 * `isChosen(user)` marks those who are chosen already. Without `atFirst` the list is empty until the user types.
 * With `browses`, colleagues follow those whom one has talked with. With `conversations` it also offers the user's groups and notes.
 * @param {ChatClient} client
 * @param {{ label: string, choose: (person: Person) => unknown, isChosen?: (user: string) => boolean, atFirst?: boolean, browses?: boolean,
 *   conversations?: Conversations }} options
 */
export function peopleField(client, options) {
  const { label, choose, isChosen = () => false, atFirst = true, browses = false, conversations } = options;
  const field = make("input", {
    type: "search",
    name: "people",
    placeholder: conversations ? t("Person or group") : t("Name or mail address"),
    autocomplete: "off",
    autocapitalize: "none",
    autocorrect: false,
    spellcheck: false,
    dir: "auto",
  });
  const list = make("ul", { className: "people choose", "aria-label": t("People") });
  const state = make("p", { className: "hint", role: "status" });
  let shown = [];
  /** Enter came before the answer did. */
  let entered = false;

  let colleagues = [];

  const own = (text) =>
    conversations ? conversationsNamed(client, text, conversations.offers).slice(0, CONVERSATIONS_MOST) : [];

  const known = () => {
    if (!atFirst) return [];
    if (conversations) return merged(own(""), colleagues);
    const peers = client.getConversations().items.filter(({ peer }) => peer && peer !== client.user && peer !== SYSTEM);
    const recent = peers.slice(0, MOST).map(({ peer }) => personOf(client, peer));
    return merged(recent, colleagues);
  };

  function draw() {
    const rows = shown.map((person) => {
      const marks = isChosen(person.user) ? { "aria-pressed": "true" } : {};
      const access = person.user.startsWith("g:") && conversations.marksOf(person.user);
      return make("li", {}, personRow(person, { ...marks, onclick: () => choose(person) }, access));
    });
    list.replaceChildren(...rows);
    list.hidden = !rows.length;
  }

  const find = makeFinder(client, (people, text, error) => {
    shown = text ? merged(own(text), people) : known();
    const nobody = conversations
      ? t("No person or group found.")
      : t("Nobody was found. People with whom you share no conversation may be found only by their complete user id.");
    const some = conversations ? "" : counted(people.length, "1 person", "{count} people");
    state.textContent = !text ? "" : shown.length ? some : error ? refusal(error) : nobody;
    state.classList.toggle("unseen", shown.length > 0);
    draw();
    if (entered) enter();
  });

  /** The only one, or the one whose id it is: no user is chosen by chance. */
  function enter() {
    const text = field.value.trim();
    const exact = shown.find(({ user }) => user.toLowerCase() === text.replace(/^@/, "").toLowerCase());
    const only = shown.length === 1 ? shown[0] : undefined;
    entered = false;
    if (text && (exact ?? only)) choose(exact ?? only);
    else list.querySelector("button")?.focus();
  }

  const look = () => find(field.value.trim().replace(/^@/, ""), { retry: true });
  field.addEventListener("input", () => {
    entered = false;
    look();
  });
  field.addEventListener("keydown", (event) => {
    if (event.isComposing || event.keyCode === 229) return;
    if (event.key === "ArrowDown") list.querySelector("button")?.focus();
    else if (event.key === "Enter") {
      entered = look();
      if (!entered) enter();
    } else return;
    event.preventDefault();
  });
  list.addEventListener("keydown", (event) => {
    const all = [...list.querySelectorAll("button")];
    const next = all.indexOf(focused()) + ({ ArrowDown: 1, ArrowUp: -1 }[event.key] ?? 0);
    if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
    event.preventDefault();
    (all[next] ?? field).focus();
  });

  /** An empty list is no error: the search by name still works. */
  async function browse() {
    colleagues = await findPeople(client, "").catch(() => []);
    renewKnown();
  }

  /** Colleagues and marks arrive later than the list. */
  function renewKnown() {
    if (field.value.trim() || JSON.stringify(known()) === JSON.stringify(shown)) return;
    const held = [...list.querySelectorAll("button")].indexOf(focused());
    shown = known();
    draw();
    list.querySelectorAll("button")[held]?.focus();
  }

  shown = known();
  client.loadProfiles(shown.flatMap(({ user }) => (user.startsWith("g:") ? [] : user)));
  draw();
  if (browses) browse();
  const unsubscribe = client.subscribe(() => (list.closest("dialog[open]") ? renewKnown() : unsubscribe()));
  return {
    field,
    nodes: [make("label", {}, label, field), state, list],
    draw,
    clear() {
      field.value = "";
      look();
      field.focus();
    },
  };
}
