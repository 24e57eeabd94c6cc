// What people write, as text nodes and elements: links, `code`, mentions, big emoji.

import { make } from "./dom.js";

const FENCE = /```(?:[\w+-]*\n)?([\s\S]+?)```/g;
const PIECE = /`([^`\n]+)`|\bhttps?:\/\/[^\s<>"“”]+|(?<![\w.@/])@[\w.$!*+~^=|?-]+/gi;
const EMOJI =
  /^(?:(?:\p{Regional_Indicator}{2}|[0-9#*]\uFE0F?\u20E3|\p{Extended_Pictographic}(?:\uFE0F|\p{Emoji_Modifier})?(?:\u200D\p{Extended_Pictographic}(?:\uFE0F|\p{Emoji_Modifier})?)*)\s*){1,3}$/u;

/** One to three emoji and nothing else. */
export const isBigEmoji = (text) => text.length < 60 && EMOJI.test(text);

/** The nodes of a text. `isPerson` tells which words after an @ are users. */
export function textNodes(text, isPerson = () => false) {
  const nodes = [];
  let from = 0;
  for (const found of text.matchAll(FENCE)) {
    nodes.push(...lineNodes(text.slice(from, found.index).replace(/\n$/, ""), isPerson));
    nodes.push(make("pre", { dir: "ltr" }, make("code", {}, found[1].replace(/\n$/, ""))));
    from = found.index + found[0].length;
    if (text[from] === "\n") from++;
  }
  return [...nodes, ...lineNodes(text.slice(from), isPerson)];
}

function lineNodes(text, isPerson) {
  const nodes = [];
  let from = 0;
  const add = (start, length, node) => {
    nodes.push(text.slice(from, start), node);
    from = start + length;
  };
  for (const found of text.matchAll(PIECE)) {
    const [whole, code] = found;
    if (code) add(found.index, whole.length, make("code", { dir: "ltr" }, code));
    else if (whole.startsWith("@")) {
      const name = whole.replace(/[.!?]+$/, "");
      if (isPerson(name.slice(1))) add(found.index, name.length, make("bdi", { className: "mention" }, name));
    } else {
      const address = withoutStop(whole);
      const link = { href: address, target: "_blank", rel: "noopener noreferrer", dir: "ltr" };
      if (URL.canParse?.(address) ?? true) add(found.index, address.length, make("a", link, address));
    }
  }
  nodes.push(text.slice(from));
  return nodes.filter(Boolean);
}

/** An address without the sentence's own full stop or bracket after it. */
function withoutStop(address) {
  let end = address.length;
  for (; end > 0; end--) {
    const last = address[end - 1];
    const unopened = last === ")" && !address.slice(0, end).includes("(");
    if (!unopened && !".,;:!?'*_".includes(last)) break;
  }
  return address.slice(0, end);
}

/** One or two letters that stand for a name. */
export function initials(name) {
  const words = name.split(/[\s._-]+/).filter((word) => /[\p{L}\p{N}]/u.test(word));
  const letters = words.map((word) => [...word].find((letter) => /[\p{L}\p{N}]/u.test(letter)));
  const chosen = letters.length > 1 ? [letters[0], letters.at(-1)] : letters;
  return chosen.join("").toLocaleUpperCase() || [...name][0] || "?";
}

/** The same colour for the same id, everywhere: a number below `count`. */
export function toneOf(id, count = 8) {
  let hash = 0;
  for (const letter of id) hash = (hash * 31 + letter.codePointAt(0)) >>> 0;
  return hash % count;
}
