// @ts-check
// Turns the filter words of a search into filters, or says why one cannot be applied.

import { conversationsNamed, targetOf } from "../dialogs/find-people.js";
import { findPeople, makeFinder } from "../finder.js";
import { t } from "../language.js";
import { isOnline } from "../offline.js";
import { labelOf, personOf, toldApart } from "../person-row.js";
import { refusal } from "../words.js";
import { betweenDays, fromPerson, inConversation, withFiles } from "./filters.js";
import { mentionTexts } from "./message-search.js";
import { bestFits, dayAfter, splitWords } from "./words.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Person } from "../person-row.js" */
/** @import { Filter } from "./filters.js" */
/** @import { Word } from "./words.js" */
/**
 * `text` is what remains to search for. Nothing is searched while there is a `problem`, or a name `isWaiting` for the service.
 * @typedef {{ text: string, words: Word[], filters: Record<string, Filter>, mentioned: Person[], problem?: string,
 *   isWaiting?: boolean }} Typed
 */

const NAMES_SHOWN = 4;
/** @type {{ [name: string]: string }} */
const CHIPS = { from: "person", in: "conversation", has: "files", before: "time", after: "time", on: "time" };

/** @param {string} name @param {Person[]} fits @param {string} none */
function whyNotOne(name, fits, none) {
  if (fits.length < 2) return fits.length ? undefined : none;
  const names = toldApart(fits).slice(0, NAMES_SHOWN).map(labelOf).join(t(", "));
  return t("“{name}” has several matches: {names}. Type the full name in quotation marks.", { name, names });
}

/** `before:` and `after:` leave out the day that they name. @param {Word[]} words @param {Date} now @returns {Filter | string} */
function daysOf(words, now) {
  let [first, last] = ["", ""];
  for (const { name, value } of words) {
    const day = dayAfter(value, { before: -1, after: 1 }[name] ?? 0, now);
    if (!day) return t("“{text}” is not a date. Write it like 2027-01-31.", { text: value });
    if (name !== "before" && day > first) first = day;
    if (name !== "after" && (!last || day < last)) last = day;
  }
  return last && first > last ? t("No day lies between these dates.") : betweenDays(first, last);
}

/** Returns what reads a text. `answered` is called when it may read otherwise. @param {ChatClient} client @param {() => void} answered @param {AbortSignal} signal */
export function makeTyped(client, answered, signal) {
  /** Whom the service has found for the names in the text. @type {Person[]} */
  let found = [];
  /** @type {unknown} */
  let failure;
  const findAll = async (/** @type {ChatClient} */ _, /** @type {string} */ names) =>
    (await Promise.all(names.split("\n").map((name) => findPeople(client, name)))).flat();
  const take = (/** @type {Person[]} */ people, /** @type {string} */ names, /** @type {unknown} */ error) => {
    found = people;
    failure = error;
    if (names) answered();
  };
  const find = makeFinder(client, take, findAll);
  signal.addEventListener("abort", () => find(""));

  /** The service does not find deactivated people, whose messages remain. */
  function knownPeople() {
    const own = personOf(client, client.user);
    const peers = client.getConversations().items.flatMap(({ peer }) => (peer ? personOf(client, peer) : []));
    const all = new Map([own, ...peers, ...found].map((person) => [person.user, person]));
    return [...all.values()];
  }

  /** @param {string} name */
  const peopleNamed = (name) =>
    name.toLowerCase() === "me" ? [personOf(client, client.user)] : bestFits(name, knownPeople());

  /** @param {Word} word */
  function conversationsFor({ written }) {
    const sign = /^in: *["“„]?([@＠#]?)/i.exec(written)?.[1];
    return conversationsNamed(client, "", ({ peer }) => !sign || (sign === "#") === !peer);
  }

  /** @param {Word} word */
  function namesFor(word) {
    const all = word.name === "in" ? conversationsFor(word) : word.name === "from" ? knownPeople() : [];
    return all.map(({ name }) => name);
  }

  /** @param {Word} word */
  const fitsOf = (word) =>
    word.name === "from" ? peopleNamed(word.value) : bestFits(word.value, conversationsFor(word));

  /** A text says why there is none. @param {Word[]} words Those for one chip. @returns {Filter | string} */
  function filterOf(words) {
    const [word, other] = words;
    const { name, value } = word;
    if (CHIPS[name] === "time") return daysOf(words, new Date());
    if (other) return t("A search can have only one “{word}”.", { word: `${name}:` });
    if (name === "has") return /^files?$/i.test(value) ? withFiles() : t("The only filter with “has:” is “has:file”.");
    const fits = fitsOf(word);
    if (name === "from") {
      const none = failure ? refusal(failure) : t("No person named “{name}” was found.", { name: value });
      return whyNotOne(value, fits, none) ?? fromPerson(client, fits[0]);
    }
    const none = t("You have no conversation named “{name}”.", { name: value });
    return whyNotOne(value, fits, none) ?? inConversation(client, client.conversationId(targetOf(fits[0])));
  }

  /** @param {string} typed @returns {Typed} */
  return function read(typed) {
    // The service is asked for a name's first word. Its answer decides which words follow.
    const names = splitWords(typed).words.filter(
      ({ name, value }) => /^(from|@)$/.test(name) && !/^(me)?$/i.test(value),
    );
    const isWaiting = find(isOnline(client) ? names.map(({ value }) => value).join("\n") : "");
    const split = splitWords(typed, namesFor, (word) => fitsOf(word).length > 0);
    // A word without a value is still being typed.
    const words = split.words.filter(({ value }) => value);
    /** @type {Typed} */
    const result = { text: split.text, words, filters: {}, mentioned: [], isWaiting };
    if (isWaiting) return result;
    for (const chip of new Set(words.flatMap(({ name }) => CHIPS[name] ?? []))) {
      const own = words.filter(({ name }) => CHIPS[name] === chip);
      const filter = filterOf(own);
      if (typeof filter === "string") result.problem ??= filter;
      else result.filters[chip] = { ...filter, words: own };
    }
    for (const { name, value } of words) {
      if (name !== "@") continue;
      const fits = result.mentioned.length ? [] : peopleNamed(value);
      // Namesakes are searched together, and the surname that follows tells them apart.
      if (mentionTexts(fits).length) result.mentioned = fits;
      else if (fits.length) result.problem ??= whyNotOne(value, fits, "");
      // Such as @channel: it is searched as a whole word.
      else result.text = `"${value}" ${result.text}`.trim();
    }
    return result;
  };
}
