// @ts-check
// Which pictures stand together, and where. Each stays a message with a row of its own: only the styles put rows side by side.

import { dayOf } from "../time.js";

/** @import { Change, Message } from "@campanile/client" */

/** Pictures that are sent together are stored one after the other, as their uploads end. */
const PAUSE_MS = 120_000;
const PICTURES_MAX = 12;

/** @param {Message | Change} item @returns {item is Message} */
const isPicture = (item) =>
  item.type === "message" &&
  /image|video/.test(item.attachment?.kind ?? "") &&
  !item.forwardedFrom &&
  !item.onlyTo &&
  !item.answers &&
  !item.error;

const hasCaption = (/** @type {any} */ { body }) => Boolean(body?.text);
const hasQuote = (/** @type {Message} */ { replyTo, thread }) => Boolean(replyTo) && replyTo !== thread;

/** @param {Message} before @param {Message} next */
const belongTogether = (before, next) =>
  before.from === next.from &&
  before.thread === next.thread &&
  Math.abs(next.time - before.time) < PAUSE_MS &&
  dayOf(before.time) === dayOf(next.time) &&
  !hasCaption(before) &&
  !hasQuote(next);

/** Lines of two or three. A quote and a caption need the whole width. @param {Message[]} album */
function linesOf(album) {
  const rest = [...album];
  const lines = hasQuote(rest[0]) ? [rest.splice(0, 1)] : [];
  const last = rest.length && hasCaption(rest.at(-1)) ? [rest.splice(-1)] : [];
  while (rest.length) lines.push(rest.splice(0, rest.length % 3 ? 2 : 3));
  return [...lines, ...last];
}

/**
 * By a message's id: how many share its line, and which edges of the album it touches, such as `of-2 top start`.
 * @param {(Message | Change)[]} items @param {string} [firstUnread] the id of the message below the line "New messages"
 */
export function tilesOf(items, firstUnread) {
  /** @type {Message[][]} */
  const albums = [];
  for (const [place, item] of items.entries()) {
    if (!isPicture(item)) continue;
    const album = albums.at(-1) ?? [];
    const before = album.at(-1);
    const follows = before && before === items[place - 1] && belongTogether(before, item);
    if (follows && album.length < PICTURES_MAX && item.id !== firstUnread) album.push(item);
    else albums.push([item]);
  }
  /** @type {Map<string, string>} */
  const tiles = new Map();
  // Pictures are cropped only if that puts some side by side.
  for (const lines of albums.map(linesOf).filter((lines) => lines.some((line) => line.length > 1))) {
    for (const line of lines) {
      const shared = [`of-${line.length}`, line === lines[0] && "top", line === lines.at(-1) && "bottom"];
      for (const one of line)
        tiles.set(
          one.id,
          [...shared, one === line[0] && "start", one === line.at(-1) && "end"].filter(Boolean).join(" "),
        );
    }
  }
  return tiles;
}
