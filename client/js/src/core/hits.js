// What a search asks of the service, and what an app sees of the answers.
import { shown } from "./message.js";

/** @import { ChatClient, Message, SearchHit, SearchQuery } from "../types.js" */
/** @typedef {NonNullable<ReturnType<typeof searchFrame>>} SearchFrame */

/** As the service has it: docs/reference/limits.md. */
const TEXT_BYTES = 256;

/** A longer text is cut: its last word then counts as the beginning of one. @param {string} text */
function fitting(text) {
  let bytes = 0;
  // Half of a surrogate pair is no JSON for the service.
  const letters = [...text.slice(0, TEXT_BYTES)].filter((letter) => !/^[\ud800-\udfff]$/.test(letter));
  return letters
    .filter((letter) => {
      bytes += new TextEncoder().encode(letter).length;
      return bytes <= TEXT_BYTES;
    })
    .join("");
}

/** Undefined if there is nothing to search for. @param {Pick<ChatClient, "getConversation">} client @param {SearchQuery} query */
export function searchFrame(client, { text = "", target, from, since, before, files, mentions }) {
  const milliseconds = (/** @type {number | undefined} */ time) => time && Math.max(0, Math.round(time));
  const place = target ? client.getConversation(target) : undefined;
  const conditions = {
    text: fitting(text.trim()),
    conversation: place?.conversation ?? place?.id,
    from: from || undefined,
    since_ms: milliseconds(since) || undefined,
    before_ms: milliseconds(before),
    files: files || undefined,
    mentions: mentions || undefined,
  };
  const isEmpty = Object.values(conditions).every((value) => value === undefined || value === "");
  return isEmpty ? undefined : { type: "search", ...conditions };
}

/** @param {string} text @param {number[][]} marks `[start, end]`, in order @returns {SearchHit["parts"]} */
function partsOf(text, marks) {
  const edges = [0, ...marks.flat(), text.length];
  const parts = edges.slice(1).map((end, place) => ({ text: text.slice(edges[place], end), marked: place % 2 === 1 }));
  return parts.filter((part) => part.text);
}

/** @param {any} found as `search_results` has it @param {string} user @returns {SearchHit} */
export function hitOf({ message: event, marks }, user) {
  const message = /** @type {Message} */ (shown(event, user));
  const path = marks.text ? "text" : Object.keys(marks)[0];
  const text = path?.split(".").reduce((value, name) => value?.[name], event.body) ?? message.text;
  return { message, parts: partsOf(text, marks[path] ?? []), expiresAt: event.expires_ms };
}

/** @param {Pick<ChatClient, "user" | "getMessage">} client @param {Message} message */
function isForUser({ user, getMessage }, { conversation, from, mentions, replyTo }) {
  const isReply = replyTo && getMessage(conversation, replyTo)?.from === user;
  return from !== user && (mentions?.all || mentions?.users.includes(user) || isReply);
}

/** Among the messages that are loaded, the whole text is searched as it is typed. @param {Pick<ChatClient, "search" | "user" | "getMessage">} client @param {SearchFrame} frame @returns {SearchHit[]} */
export function loadedHits(client, { text, conversation, from, since_ms = 0, before_ms = Infinity, files, mentions }) {
  const pattern = new RegExp(text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&"), "giu");
  return client
    .search(text, conversation)
    .filter(({ seq, body, time }) => seq && body && time >= since_ms && time < before_ms)
    .filter((message) => (!from || message.from === from) && (!files || message.attachment))
    .filter((message) => !mentions || isForUser(client, message))
    .map((message) => {
      const found = text ? [...message.text.matchAll(pattern)] : [];
      const marks = found.map(({ index, 0: { length } }) => [index, index + length]);
      return { message, parts: partsOf(message.text, marks) };
    });
}
