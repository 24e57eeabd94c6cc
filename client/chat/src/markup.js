// @ts-check
// The marks of a text, as Markdown has them: bold, italic, struck out, code, lists and quotations. The result is a tree, never HTML.

import { findLinks } from "./links.js";
import { findMentions } from "./mentions.js";

/** @import { Person } from "./mentions.js" */
/** @typedef {string | { tag: string, children: Piece[], href?: string, start?: number }} Piece */

const FENCE = /```(?:[\w+-]*\n)?([\s\S]+?)```/g;
const CODE = /`([^`\n]+)`/g;
/** A lone `*` or `_` inside a word is none: 2*3*4, snake_case. The length is limited, so no text takes long. */
const MARK =
  /(\*{2,3}|~~)(?![\s*~])(.{0,600}?[^\s~])\1(?!\*)|(?<![\p{L}\p{N}*_\\])([*_])(?![\s*_])(.{0,600}?[^\s*_])\3(?![\p{L}\p{N}*_])/gu;
/** @type {Record<string, string[]>} */
const TAGS = { "***": ["strong", "em"], "**": ["strong"], "*": ["em"], _: ["em"], "~~": ["s"] };
const BLOCK = /^(?:[-*•]|(\d{1,3})[.)]|(>)) (?=\S)/;

/** @param {string} text @param {Person[]} [people] who is mentioned @returns {Piece[]} */
export function parse(text, people = []) {
  /** @type {Piece[]} */
  const pieces = [];
  let from = 0;
  for (const found of text.matchAll(FENCE)) {
    pieces.push(...blocks(text.slice(from, found.index).replace(/\n$/, ""), people));
    pieces.push({ tag: "pre", children: [{ tag: "code", children: [found[1].replace(/\n$/, "")] }] });
    from = found.index + found[0].length;
    if (text[from] === "\n") from++;
  }
  return [...pieces, ...blocks(text.slice(from), people)];
}

/** @param {string} text @param {Person[]} people @returns {Piece[]} */
function blocks(text, people) {
  /** @type {{ tag: string, start?: number, lines: string[] }[]} */
  const runs = [];
  for (const line of text.split("\n")) {
    const [mark = "", digits, quote] = BLOCK.exec(line) ?? [];
    const tag = mark && (quote ? "blockquote" : digits ? "ol" : "ul");
    const last = runs.at(-1);
    // A list shows the numbers that were written.
    const goesOn = last?.tag === tag && (!digits || Number(digits) === (last.start ?? 0) + last.lines.length);
    if (goesOn) last.lines.push(line.slice(mark.length));
    else runs.push({ tag, start: digits ? Number(digits) : undefined, lines: [line.slice(mark.length)] });
  }
  return runs.flatMap(
    /** @returns {Piece[]} */ ({ tag, start, lines }) => {
      if (!tag) return inline(lines.join("\n"), people);
      if (tag === "blockquote") return [{ tag, children: inline(lines.join("\n"), people) }];
      return [{ tag, start, children: lines.map((line) => ({ tag: "li", children: inline(line, people) })) }];
    },
  );
}

/** Code, links and names are taken as they are: marks count only around them. @param {string} text @param {Person[]} people */
function inline(text, people) {
  /** @type {{ start: number, end: number, piece: Piece }[]} */
  const wholes = [];
  let masked = text;
  const take = (/** @type {number} */ start, /** @type {number} */ end, /** @type {Piece} */ piece) => {
    if (masked.slice(start, end) !== text.slice(start, end)) return;
    wholes.push({ start, end, piece });
    masked = masked.slice(0, start) + "\uFFFC".repeat(end - start) + masked.slice(end);
  };
  for (const found of text.matchAll(CODE))
    take(found.index, found.index + found[0].length, { tag: "code", children: [found[1]] });
  for (const { start, end, href } of findLinks(text))
    take(start, end, { tag: "a", href, children: [text.slice(start, end)] });
  for (const { start, end, person } of findMentions(text, people))
    take(start, end, { tag: "mention", children: [`@${person.name}`] });
  wholes.sort((a, b) => a.start - b.start);

  const unmarked = (/** @type {number} */ first, /** @type {number} */ last) => {
    /** @type {Piece[]} */
    const pieces = [];
    let from = first;
    for (const { start, end, piece } of wholes.filter(({ start }) => start >= first && start < last)) {
      pieces.push(text.slice(from, start), piece);
      from = end;
    }
    return [...pieces, text.slice(from, last)].filter(Boolean);
  };
  /** @returns {Piece[]} */
  const marked = (/** @type {number} */ first, /** @type {number} */ last) => {
    const pieces = [];
    let from = first;
    for (const found of masked.slice(first, last).matchAll(MARK)) {
      const mark = found[1] ?? found[3];
      const start = first + found.index;
      const end = start + found[0].length;
      const inner = marked(start + mark.length, end - mark.length);
      pieces.push(...unmarked(from, start), ...TAGS[mark].reduceRight((children, tag) => [{ tag, children }], inner));
      from = end;
    }
    return [...pieces, ...unmarked(from, last)];
  };
  return marked(0, text.length);
}

/** Without the marks, for one line in a list. @param {Piece[]} pieces @returns {string} */
export const plain = (pieces) =>
  pieces
    .map((piece) => {
      if (typeof piece === "string") return piece;
      return /^(li|pre|blockquote)$/.test(piece.tag) ? ` ${plain(piece.children)} ` : plain(piece.children);
    })
    .join("");
