// The picker of people, whom the service finds by name. Only people who exist are offered.

import { focused, make } from "../dom.js";
import { findPeople, makeFinder } from "../finder.js";
import { counted, t } from "../language.js";
import { SYSTEM } from "../people.js";
import { personOf, personRow, toldApart } from "../person-row.js";
import { refusal } from "../words.js";

const MOST = 20;

/**
 * A field, and below it the people that it finds: at first those whom one has talked with. `choose(person)` gets the one that is pressed.
 * `isChosen(user)` marks those who are chosen already. Without `atFirst` the list is empty until the user types.
 * With `browses`, colleagues follow those whom one has talked with.
 */
export function peopleField(client, { label, choose, isChosen = (_) => false, atFirst = true, browses = false }) {
  const field = make("input", {
    type: "search",
    name: "people",
    placeholder: t("Name or mail address"),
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

  const known = () => {
    if (!atFirst) return [];
    const peers = client.getConversations().items.filter(({ peer }) => peer && peer !== client.user && peer !== SYSTEM);
    const found = new Map(colleagues.map((one) => [one.user, one]));
    const recent = peers.slice(0, MOST).map(({ peer }) => found.get(peer) ?? personOf(client, peer));
    return toldApart([...recent, ...colleagues.filter(({ user }) => !recent.some((one) => one.user === user))]);
  };

  function draw() {
    const rows = shown.map((person) => {
      const marks = isChosen(person.user) ? { "aria-pressed": "true" } : {};
      return make("li", {}, personRow(person, { ...marks, onclick: () => choose(person) }));
    });
    list.replaceChildren(...rows);
    list.hidden = !rows.length;
  }

  const find = makeFinder(client, (people, text, error) => {
    shown = text ? people : known();
    const none = error
      ? refusal(error)
      : t("Nobody was found. People with whom you share no conversation may be found only by their complete user id.");
    state.textContent = !text ? "" : people.length ? counted(people.length, "1 person", "{count} people") : none;
    state.classList.toggle("unseen", people.length > 0);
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
  client.loadProfiles(shown.map(({ user }) => user));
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
