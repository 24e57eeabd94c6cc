// Lets one choose among people whom the service finds by name. Only people who exist are offered.

import { focused, make } from "../dom.js";
import { findPeople, makeFinder, withIds } from "../finder.js";
import { counted, t } from "../language.js";
import { face, isolated, nameOf, SYSTEM } from "../people.js";
import { refusal } from "../words.js";

const MOST = 20;

/**
 * A field, and below it the people that it finds: at first those whom one has talked with. `choose(person)` gets the one that is pressed.
 * `isChosen(user)` marks those who are chosen already. Without `atFirst` the list is empty until the user types.
 * With `browses`, colleagues follow those whom one has talked with.
 */
export function peopleField(client, { label, choose, isChosen = () => false, atFirst = true, browses = false }) {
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
    const recent = peers.slice(0, MOST).map(({ peer, avatar }) => ({ user: peer, name: nameOf(client, peer), avatar }));
    return withIds([...recent, ...colleagues.filter(({ user }) => !recent.some((one) => one.user === user))]);
  };

  function draw() {
    const rows = shown.map((person) => {
      const { user, name, avatar, about } = person;
      const marks = isChosen(user) ? { "aria-pressed": "true" } : {};
      const button = make("button", { className: "person", type: "button", ...marks, onclick: () => choose(person) });
      button.append(face(user, name, avatar), make("div", {}, isolated(name), about && make("small", {}, about)));
      return make("li", {}, button);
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
    if (field.value.trim() || !colleagues.length) return;
    const held = [...list.querySelectorAll("button")].indexOf(focused());
    shown = known();
    draw();
    list.querySelectorAll("button")[held]?.focus();
  }

  shown = known();
  draw();
  if (browses) browse();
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
