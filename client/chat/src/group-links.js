// @ts-check
// `#engineering` in a message is a link for the readers who are in that group or can find it. The text itself has only the name,
// so a link does not disclose a private group.

import { make } from "./dom.js";
import { searchFor } from "./finder.js";
import { isOnline } from "./offline.js";
import { isLimited } from "./own-account.js";
import { slugOf } from "./search/words.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Found } from "./dialogs/findable.js" */

/** Not a number such as #12, and not the end of a path or an entity. */
const TAG = /(?<![\p{L}\p{N}/&#])#(?=[\p{N}_-]*\p{L})[\p{L}\p{N}](?:[\p{L}\p{M}\p{N}_-]*[\p{L}\p{M}\p{N}])?/gu;
const FRESH_MS = 5 * 60_000;
/** So many different words are looked up in that time, however many a reader scrolls past. */
const LOOKUPS_MAX = 20;

/** How a text names a group. Signs that would end the word are left out. @param {string} name */
export const tagOf = (name) => `#${name.match(/[\p{L}\p{M}\p{N}_]+/gu)?.join("-") ?? ""}`;
const keyOf = (/** @type {string} */ name) => slugOf(tagOf(name));

/** The groups that everybody can find and join. @param {ChatClient} client @param {string} text @returns {Promise<{ groups: Found[], isAll: boolean }>} */
export async function publicGroups(client, text) {
  if (!client.supports("findableGroups") || isLimited(client)) return { groups: [], isAll: true };
  const search = searchFor(text.replaceAll("-", " "));
  /** @type {{ groups: Found[] }} */
  const { groups } = /** @type {any} */ (await client.request(/** @type {any} */ ({ type: "find_groups", ...search })));
  return { groups: groups.filter(({ join }) => join === "open"), isAll: groups.length < search.limit };
}

/** Returns what links the messages of a list. @param {ChatClient} client @param {{ open: (id: string) => void, visit: (group: Found) => void, signal: AbortSignal }} chat */
export function makeGroupLinks(client, { open, visit, signal }) {
  /** @type {Map<string, ReturnType<typeof publicGroups>>} */
  const asked = new Map();
  let askedAt = 0;

  /** @param {string} text */
  async function ask(text) {
    if (Date.now() - askedAt > FRESH_MS) {
      asked.clear();
      askedAt = Date.now();
    }
    if (!asked.has(text) && asked.size <= LOOKUPS_MAX && isOnline(client)) asked.set(text, publicGroups(client, text));
    return asked.get(text)?.catch(() => undefined);
  }

  /** What a link does. There is none if several groups have the name. @param {string} tag */
  async function actionOf(tag) {
    const key = keyOf(tag);
    const own = client.getConversations().items.filter(({ peer, title }) => !peer && keyOf(title) === key);
    if (own.length) return own.length === 1 && (() => open(own[0].id));
    const first = await ask("");
    const { groups = [] } = (first?.isAll ? first : await ask(key)) ?? {};
    const [group, other] = groups.filter(({ name }) => keyOf(name) === key);
    if (!group || other) return false;
    const id = `g:${group.group}`;
    const isMember = () => group.member || client.getConversations().items.some((one) => one.id === id);
    return () => (isMember() ? open(id) : visit(group));
  }

  /** @param {Text} node */
  async function link(node) {
    const tags = [...node.data.matchAll(TAG)];
    const actions = await Promise.all(tags.map(([tag]) => actionOf(tag)));
    for (const [place, { 0: tag, index }] of [...tags.entries()].reverse()) {
      const onclick = actions[place];
      if (!onclick || !node.data.startsWith(tag, index)) continue;
      const word = node.splitText(index);
      word.splitText(tag.length);
      word.replaceWith(make("button", { className: "group-link", type: "button", role: "link", onclick }, tag));
    }
  }

  /** @param {any} root */
  function linkBelow(root) {
    for (const text of root.querySelectorAll?.(".text") ?? []) {
      if (!text.textContent.includes("#")) continue;
      const nodes = document.createTreeWalker(text, NodeFilter.SHOW_TEXT);
      while (nodes.nextNode()) {
        const node = /** @type {Text} */ (nodes.currentNode);
        if (node.data.includes("#") && !node.parentElement?.closest("a, button, code, pre, .mention")) link(node);
      }
    }
  }

  const changes = new MutationObserver((records) => {
    for (const { addedNodes } of records) addedNodes.forEach(linkBelow);
  });
  /** @type {HTMLElement[]} */
  const lists = [];
  let wasReady = false;
  // Stored messages are drawn before the groups are known.
  const unsubscribe = client.subscribe(() => {
    const isReady = isOnline(client) && (wasReady || !client.getConversations().loading);
    if (isReady && !wasReady) lists.forEach(linkBelow);
    wasReady = isReady;
  });
  signal.addEventListener("abort", () => {
    unsubscribe();
    changes.disconnect();
  });
  return function watch(/** @type {HTMLElement} */ list) {
    lists.push(list);
    changes.observe(list, { childList: true, subtree: true });
    linkBelow(list);
  };
}
