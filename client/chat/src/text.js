// @ts-check
// What people write, as text nodes and elements: marks, links, mentions, big emoji.

import { make } from "./dom.js";

/** @import { Piece } from "./markup.js" */

const EMOJI =
  /^(?:(?:\p{Regional_Indicator}{2}|[0-9#*]\uFE0F?\u20E3|\p{Extended_Pictographic}(?:\uFE0F|\p{Emoji_Modifier})?(?:\u200D\p{Extended_Pictographic}(?:\uFE0F|\p{Emoji_Modifier})?)*)\s*){1,3}$/u;

/** One to three emoji and nothing else. @param {string} text */
export const isBigEmoji = (text) => text.length < 60 && EMOJI.test(text);

/** A name of a link that could pass for an address. */
const LIKE_ADDRESS = /\S[.．․][^\s\d.]|\d\.\d+\.\d+\.\d/;
/** A text that could pass for the host behind a link. */
const LIKE_HOST = /\([^\s(.]+\.\S/;

/** @param {Piece[]} pieces @returns {string} */
const wordsIn = (pieces) =>
  pieces.map((piece) => (typeof piece === "string" ? piece : wordsIn(piece.children))).join("");

/**
 * The elements of what `parse` of markup.js found. A named link goes without its host if the link before it has the same one,
 * and nothing suggests another.
 * @param {Piece[]} pieces @param {{ isMisleading: boolean, host?: string }} before @returns {any[]}
 */
export function textNodes(pieces, before = { isMisleading: LIKE_HOST.test(wordsIn(pieces)) }) {
  return pieces.flatMap((piece) => {
    if (typeof piece === "string") return piece;
    const { tag, children, href, host, start } = piece;
    if (!tag) return [];
    if (tag === "mention") return make("bdi", { className: "mention" }, children);
    const link = href && { href, target: "_blank", rel: "noopener noreferrer" };
    const isKnown = host && host === before.host && !before.isMisleading && !LIKE_ADDRESS.test(wordsIn(children));
    if (href) before.host = host;
    const inner = textNodes(children, before);
    if (host) {
      const named = make("a", { ...link, dir: "auto", title: href }, inner);
      // The host stands outside the name, so that nothing in the name turns it around.
      return isKnown ? named : [named, " ", make("small", { className: "host", dir: "ltr" }, `(${host})`)];
    }
    // A wide table scrolls, also by the keyboard.
    if (tag === "table") return make("div", { className: "table", tabIndex: 0 }, make(tag, {}, inner));
    const dir = /^(a|pre|code)$/.test(tag) ? "ltr" : undefined;
    return make(tag, { ...link, dir, start }, inner);
  });
}

/** For comparing what people type: without capitals and accents. @param {string} text */
export const fold = (text) => text.normalize("NFKD").replace(/\p{M}/gu, "").trim().toLowerCase();

/** One or two letters that stand for a name. @param {string} name */
export function initials(name) {
  const words = name.split(/[\s._-]+/).filter((word) => /[\p{L}\p{N}]/u.test(word));
  const letters = words.map((word) => [...word].find((letter) => /[\p{L}\p{N}]/u.test(letter)));
  const chosen = letters.length > 1 ? [letters[0], letters.at(-1)] : letters;
  return chosen.join("").toLocaleUpperCase() || [...name][0] || "?";
}

/** The same colour for the same id, everywhere: a number below `count`. @param {string} id */
export function toneOf(id, count = 8) {
  let hash = 0;
  for (const letter of id) hash = (hash * 31 + (letter.codePointAt(0) ?? 0)) >>> 0;
  return hash % count;
}
