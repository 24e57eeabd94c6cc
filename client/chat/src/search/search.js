// @ts-check
// What the list's search finds besides the user's conversations: people, other groups and messages.

import { iconButton, make, onceAFrame, set } from "../dom.js";
import { makeFinder } from "../finder.js";
import { t } from "../language.js";
import { makeListLoader } from "../list-loader.js";
import { titleIn } from "../people.js";
import { addStyles } from "../styles.js";
import { previewGroup } from "../team/preview.js";
import { fold } from "../text.js";
import { titleOf } from "../title-of.js";
import { refusal } from "../words.js";
import { makeFilters } from "./filters.js";
import { findGroups } from "./groups.js";
import { nameParts } from "./marks.js";
import { makeMessageSearch } from "./message-search.js";
import { foundGroup, foundMessage, foundPerson, partNodes } from "./rows.js";
import css from "./search.css";
import { makeTyped } from "./typed.js";
import { foreignWord } from "./words.js";

/** @import { ChatClient, Conversation, SearchHit, SearchResults } from "@campanile/client" */
/** @import { Chat } from "../extras.js" */

addStyles(css);

/**
 * `answered` is called when there may be other rows.
 * @param {ChatClient} client @param {Pick<Chat, "at" | "only" | "open" | "opened" | "signal"> & { answered: () => void }} chat
 */
export function makeSearch(client, { at, only, open, opened, answered, signal }) {
  const field = at("search");
  const drawSoon = onceAFrame(() => signal.aborted || answered());
  const beginAnew = () => field.dispatchEvent(new InputEvent("input"));
  const messages = makeMessageSearch(client, drawSoon, signal);
  const readTyped = makeTyped(client, drawSoon, signal);
  const problem = make("p", { id: "search-problem", className: "problem", role: "alert" });
  const people = makeNames(client, drawSoon, signal);
  const groups = makeNames(client, drawSoon, signal, findGroups);
  const filters = makeFilters(client, { dialog: at("dialog"), changed: beginAnew, erase, end });
  const status = makeStatus(messages.loadMore);
  /** The user's groups are found, and hits get their titles, only in the part of the list that is loaded. */
  const loadList = makeListLoader(client);
  /** A row is drawn again if its entry is another object. @type {WeakMap<SearchHit, object>} */
  const entries = new WeakMap();
  let isWaiting = false;

  function end() {
    field.value = "";
    filters.clear();
    field.focus();
  }

  /** @param {import("./words.js").Word[]} words */
  function erase(words) {
    if (!words.length) return;
    let text = field.value.trim();
    for (const { start, written } of words.toReversed())
      text = text.slice(0, start) + text.slice(start + written.length).trimStart();
    field.value = text.trim();
  }

  function searchHere() {
    const id = opened.id();
    // A narrow chat shows the list or a conversation.
    if (!field.offsetWidth) open(undefined);
    filters.narrowTo(id);
    field.focus();
    field.select();
  }

  /** @param {SearchHit} hit */
  function entryOf(hit) {
    const { message } = hit;
    if (!entries.has(hit)) entries.set(hit, { id: `found ${message.conversation} ${message.seq}`, message, hit });
    return entries.get(hit);
  }

  const here = iconButton("search", t("Search in this conversation"), { onclick: searchHere, hidden: true });
  at("details").before(here);
  field.parentNode.after(filters.node, problem);
  at("none").role = "status";
  at("none").after(status.node);
  field.addEventListener("keydown", (/** @type {KeyboardEvent} */ { key }) => key === "Escape" && filters.clear());
  // The same text may find something else by now: no event tells that an author was erased.
  for (const name of ["focus", "input"]) field.addEventListener(name, messages.refresh);

  return {
    /** The first row is not known yet. */
    isWaiting: () => isWaiting,
    isFiltered: filters.isSet,
    /** The rows of the list for a text. @param {readonly Conversation[]} conversations those that have it @param {string} wanted */
    withFound(conversations, wanted) {
      const typed = readTyped(wanted);
      filters.draw(typed.filters);
      // Filters are about messages.
      const isFiltered = filters.isSet() || typed.words.some(({ name }) => name !== "@");
      const name = isFiltered ? "" : wanted.replace(/^[@#]/, "");
      const isAsking = [people.find(name), groups.find(name), typed.isWaiting].includes(true);
      if (typed.problem || typed.isWaiting) messages.find({});
      else messages.find({ text: typed.text, ...filters.query() }, typed.mentioned);
      const results = messages.get();
      // Such a word may also be part of a message, so it is searched first.
      const foreign = !results.loading && !results.hits.length && foreignWord(typed.text);
      const hint = foreign
        ? t("“{word}” is not a filter. Use from:, in:, has:file, before:, after: or on:.", { word: foreign })
        : "";
      set(problem, "textContent", typed.problem ?? hint);
      const isSearch = Boolean(wanted) || filters.isSet();
      // A site may leave the list out.
      set(here, "hidden", Boolean(only) || !field.isConnected);
      set(filters.node, "hidden", !isSearch);
      status.draw(results);
      const tagged = (/** @type {Conversation} */ one) => !one.peer && fold(titleIn(one)).includes(fold(name));
      const listed = wanted.startsWith("#") ? client.getConversations().items.filter(tagged) : conversations;
      const own = isFiltered ? [] : listed;
      const isOther = (/** @type {any} */ { user, group }) =>
        !own.some(({ id, peer }) => (user ? peer === user : id === `g:${group}`));
      const named = isSearch ? [...own, ...[...people.found(), ...groups.found()].filter(isOther)] : own;
      isWaiting = isAsking || (results.loading && !named.length);
      if (!isSearch) return conversations;
      loadList();
      return [...named, ...results.hits.map(entryOf)];
    },
    reachedEnd() {
      // After a refusal it is the user who asks again.
      if (!messages.get().error) messages.loadMore();
    },
    /** What a row shows besides its entry. @param {any} entry */
    drawn: ({ message }) => (message ? titleOf(client, message.conversation) : field.value),
    /** @param {any} entry @param {number} now */
    contents: (entry, now) =>
      entry.hit
        ? foundMessage(client, entry.hit, now, filters.query().files)
        : entry.group
          ? foundGroup(entry)
          : foundPerson(entry),
    /** Marks what was typed in the name of a row. @param {HTMLElement} row @param {any} entry */
    mark(row, { hit }) {
      const name = !hit && field.value && row.querySelector(".name");
      if (name) name.replaceChildren(...partNodes(nameParts(name.textContent, field.value)));
    },
    /** @param {import("./groups.js").Group} group */
    chooseGroup: (group) => previewGroup(client, group),
  };
}

/** People, or with `look` something else that has a name. @param {ChatClient} client @param {() => void} changed @param {AbortSignal} signal @param {typeof findGroups} [look] */
function makeNames(client, changed, signal, look) {
  /** @type {object[]} */
  let found = [];
  const answered = (/** @type {any[]} */ all) => {
    found = all.map((one) => ({ id: one.group ? `group ${one.group}` : `person ${one.user}`, ...one }));
    changed();
  };
  const find = makeFinder(client, answered, look);
  signal.addEventListener("abort", () => find(""));
  return {
    /** Returns whether the answer is still to come. @param {string} text @returns {boolean} */
    find: (text) => find(client.getConnection().status === "online" ? text : ""),
    found: () => found,
  };
}

/** The line below the rows. @param {() => void} again */
function makeStatus(again) {
  const words = make("span", { role: "status" });
  const button = make("button", { className: "link", type: "button", onclick: again }, t("Try again"));
  const node = make("p", { id: "searched", className: "hint" }, words, button);
  /** @param {SearchResults} results */
  function sentence({ hits, loading, onlyLoaded, partial, error }) {
    if (error) return refusal(error);
    if (onlyLoaded) return t("Only messages that are loaded on this page are searched.");
    if (loading && hits.length) return t("Searching…");
    return partial ? t("Some of your older conversations were not searched.") : "";
  }
  return {
    node,
    /** @param {SearchResults} results */
    draw(results) {
      set(words, "textContent", sentence(results));
      set(button, "hidden", !results.error);
    },
  };
}
