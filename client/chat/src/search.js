// @ts-check
// What the list's search finds besides conversations: people whom the service knows, and messages that are loaded.

import { make } from "./dom.js";
import { makeFinder } from "./finder.js";
import { t } from "./language.js";
import { isolatedTitle, lines, said } from "./list.js";
import { face } from "./people.js";
import { shortTime } from "./time.js";

/** @import { ChatClient, Conversation, Message } from "@campanile/client" */
/** @typedef {{ user: string, name: string, avatar?: string, about: string }} Person */

const MESSAGES_MOST = 30;

/** `answered` is called when the service has found people, or none. @param {ChatClient} client @param {{ answered: () => void, signal: AbortSignal }} options */
export function makeSearch(client, { answered, signal }) {
  /** @type {(Person & { id: string })[]} */
  let people = [];
  let isWaiting = false;
  const find = makeFinder(client, (/** @type {Person[]} */ found, /** @type {string} */ text) => {
    isWaiting = false;
    people = found.map((person) => ({ id: `person ${person.user}`, ...person }));
    // Without a text the service was not asked, and the list is being drawn.
    if (text) answered();
  });
  signal.addEventListener("abort", () => find(""));

  return {
    isWaiting: () => isWaiting,
    /** The rows of the list for a text. @param {readonly Conversation[]} conversations those that have it @param {string} wanted */
    withFound(conversations, wanted) {
      isWaiting = find(wanted.replace(/^@/, ""));
      if (!wanted) return conversations;
      const peers = new Set(conversations.map(({ peer }) => peer));
      const messages = wanted.length > 1 ? client.search(wanted).slice(0, MESSAGES_MOST) : [];
      return [
        ...conversations,
        ...people.filter(({ user }) => !peers.has(user)),
        ...messages.map((message) => ({ id: `found ${message.id}`, message })),
      ];
    },
    /** @param {Person | { message: Message }} entry @param {number} now */
    contents: (entry, now) => ("message" in entry ? foundMessage(client, entry.message, now) : foundPerson(entry)),
  };
}

const line = (/** @type {any[]} */ ...children) => make("span", { className: "line" }, ...children);

/** @param {Person} person */
function foundPerson({ user, name, avatar, about }) {
  const text = [t("Begin a private chat"), about].filter(Boolean).join(" · ");
  return [face(user, name, avatar), lines(line(isolatedTitle(name)), line(make("span", { className: "last" }, text)))];
}

/** @param {ChatClient} client @param {Message} message @param {number} now */
function foundMessage(client, message, now) {
  const { title, avatar, peer } = client.getConversation(message.conversation);
  const top = line(isolatedTitle(title), make("span", { className: "when" }, shortTime(message.time, now)));
  return [face(peer ?? message.conversation, title, avatar), lines(top, line(said(client, message)))];
}
