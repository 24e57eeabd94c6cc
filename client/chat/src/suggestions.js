// What is offered while one writes: members of the group after an @, public groups after a #, commands of bots after a /, and emoji after a colon.

import { make } from "./dom.js";
import { findEmoji } from "./emoji/find.js";
import { emoji, loadEmoji } from "./emoji/shortcodes.js";
import { makeFinder } from "./finder.js";
import { publicGroups, tagOf } from "./group-links.js";
import { counted, t } from "./language.js";
import { mayMentionAll } from "./mentioning.js";
import { WORDS_FOR_ALL } from "./mentions.js";
import { isDeactivated } from "./people.js";
import { personOf, personRow, toldApart } from "./person-row.js";
import { fold } from "./text.js";
import { replaceIn } from "./writing/field.js";
import { openFence } from "./writing/formats.js";
import { findColleagues, mayAdd } from "./writing/outsiders.js";

const MOST = 6;
const BEGUN =
  /(?<![\w.@/])[@＠][\p{L}\p{N}._-]*(?: [\p{L}\p{N}]+)?$|^\/[\p{L}\p{N}_-]*$|(?<!\S)#\p{L}[\p{L}\p{M}\p{N}_-]*$|(?<!\S):[a-z+][\w+-]+$/u;

/**
 * `opened` has the open conversation's `id()`. `members` is what members.js makes.
 * `picked(user)` hears who was meant by a name.
 */
export function makeSuggestions(client, { field, box, opened, members, picked, signal }) {
  /** {text: what is put into the field, nodes: what is shown, user} */
  let found = [];
  let chosen = 0;
  /** The user is writing a name, and further people or groups may arrive. */
  let isNaming = false;
  /** What the service has found: public groups, and colleagues who may not be members. */
  let groups = [];
  let colleagues = [];
  const findGroups = makeFinder(
    client,
    (answer) => {
      groups = answer.groups ?? [];
      refresh();
    },
    publicGroups,
  );
  const findOutsiders = makeFinder(
    client,
    (people) => {
      colleagues = people;
      refresh();
    },
    findColleagues,
  );

  const begun = () => field.value.slice(0, field.selectionStart).match(BEGUN)?.[0] ?? "";

  const fits = ({ user, name }, wanted) => ` ${fold(name)} ${fold(user)}`.includes(` ${wanted}`);

  /** They have no `user`, because a text cannot mention them yet. */
  const outsiders = (wanted) =>
    colleagues
      .filter((person) => fits(person, wanted) && !members.all().includes(person.user))
      .map((person) => ({
        text: `@${person.name}`,
        nodes: [...personRow(person, { note: t("Not in this group") }).children],
      }));

  /** Only if all members are known is it certain that a colleague is none. */
  function wantsOutsiders(wanted) {
    const { id, conversation = id } = client.getConversation(opened.id());
    const isWhole = members.all().length >= client.getConversation(conversation).members;
    return wanted.length > 1 && mayAdd(client, conversation) && isWhole && !people(wanted).length;
  }

  /** A private group's name would tell all readers of it. */
  const groupsNamed = (wanted) =>
    groups
      .filter(({ name }) => fold(tagOf(name)).replace("#", "-").includes(`-${wanted}`))
      .map(({ group, name, avatar, members: count }) => {
        const note = `${t("Public")} · ${counted(count, "1 member", "{count} members")}`;
        const row = personRow({ user: `g:${group}`, name, avatar }, { note });
        row.firstChild.textContent = "#";
        return { text: tagOf(name), nodes: [...row.children] };
      });

  function people(wanted) {
    const others = members.all().filter((user) => user !== client.user && !isDeactivated(client, user));
    const fitting = others.map((user) => personOf(client, user)).filter((person) => fits(person, wanted));
    const rows = toldApart(fitting.slice(0, MOST)).map((person) => ({
      user: person.user,
      text: `@${person.name}`,
      nodes: [...personRow(person).children],
    }));
    const word = WORDS_FOR_ALL.find((one) => one.startsWith(wanted));
    if (!others.length || !word || !mayMentionAll(client, opened.id())) return rows;
    const all = personRow({ user: "all", name: t("Everybody") }, { note: `@${word}` });
    all.firstChild.textContent = "@";
    return [...rows.slice(0, MOST - 1), { text: `@${word}`, nodes: [...all.children] }];
  }

  /** Of the bots here: docs/build/bots.md. */
  function commands() {
    const users = [client.getConversation(opened.id()).peer, ...members.all()];
    const fields = users.flatMap((user) => Object.entries(client.getProfile(user)?.fields ?? {}));
    return fields.filter(([name]) => name.startsWith("/"));
  }

  function find() {
    const word = fold(begun());
    // In code, `@name` and `:name` are meant as they are, and Enter is a new line.
    if (openFence(field.value.slice(0, field.selectionStart))) return [];
    if (word.startsWith("@")) return [...people(word.slice(1)), ...outsiders(word.slice(1))];
    if (word.startsWith("#")) return groupsNamed(word.slice(1));
    if (word.startsWith("/")) {
      const fitting = commands().filter(([name]) => fold(name).startsWith(word));
      return fitting.map(([text, about]) => ({ text, nodes: [make("b", {}, text), make("small", {}, about)] }));
    }
    if (!word) return [];
    if (!emoji) loadEmoji().then(() => emoji && field.matches(":focus") && update());
    const fitting = findEmoji(word.slice(1)).slice(0, MOST);
    return fitting.map(({ sign, codes }) => ({
      text: sign,
      nodes: [make("span", { className: "sign" }, sign), make("span", { dir: "ltr" }, `:${codes[0]}:`)],
    }));
  }

  function draw() {
    box.hidden = !found.length;
    const rows = found.map(({ nodes }, index) =>
      make(
        "div",
        { id: `suggestion-${index}`, role: "option", "aria-selected": `${index === chosen}`, className: "person" },
        nodes,
      ),
    );
    box.replaceChildren(...rows);
    if (found.length) field.setAttribute("aria-activedescendant", `suggestion-${chosen}`);
    else field.removeAttribute("aria-activedescendant");
  }

  function update() {
    const word = fold(begun());
    isNaming = false;
    findGroups(word.startsWith("#") ? word.slice(1) : "");
    findOutsiders(word.startsWith("@") && wantsOutsiders(word.slice(1)) ? word.slice(1) : "");
    found = find().slice(0, MOST);
    chosen = 0;
    draw();
    isNaming = /^[@#]/.test(word);
    if (word.startsWith("@")) members.search(begun().slice(1), refresh);
  }

  /** The chosen row stays chosen, so that Enter takes the one that the user saw. */
  function refresh() {
    if (!isNaming) return;
    const next = find().slice(0, MOST);
    const words = (rows) => String(rows.flatMap(({ nodes }) => nodes.map((node) => node.textContent)));
    if (words(next) === words(found)) return;
    const before = found[chosen];
    chosen = Math.max(
      0,
      next.findIndex(({ user }) => before && user === before.user),
    );
    found = next;
    draw();
  }
  signal.addEventListener("abort", client.subscribe(refresh));

  function take({ text, user }) {
    const end = field.selectionStart;
    const start = end - begun().length;
    replaceIn(field, { text: `${text} `, start, end });
    if (user) picked(user);
  }

  field.addEventListener("input", update);
  field.addEventListener("blur", () => {
    isNaming = false;
    found = [];
    draw();
  });
  function pressed(event) {
    if (event.key === "Escape") isNaming = false;
    if (!found.length || event.isComposing || event.keyCode === 229) return;
    const step = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key];
    if (step) chosen = (chosen + step) % found.length;
    else if (event.key === "Escape") found = [];
    else if (event.key === "Tab" || (event.key === "Enter" && !event.shiftKey)) take(found[chosen]);
    else return;
    event.preventDefault();
    event.stopImmediatePropagation();
    draw();
  }
  // Before the field's other listeners: Enter chooses here before it sends.
  field.addEventListener("keydown", pressed, { capture: true });
  // Before the field loses the focus.
  box.addEventListener("pointerdown", (event) => {
    event.preventDefault();
    const row = event.target.closest("[role=option]");
    if (row) take(found[[...box.children].indexOf(row)]);
  });
  // The user may have been quicker than this code.
  if (field.matches(":focus")) update();
}
