// @ts-check
// The formats of a text, by the rules of docs/build/formatting.md. The result is a tree, never HTML.
// The service reads texts in the same way (node/base/src/markup.rs): both pass ../test/markup-cases.json.

import { codeEnd, inline, isBlank } from "./inline.js";

/** @import { Mention, Person } from "./mentions.js" */
/**
 * A named link has a `host`. A `gap` is not drawn: it is what a plain text has in place of the layout.
 * @typedef {string | { tag: string, children: Piece[], href?: string, host?: string, start?: number, gap?: string,
 *   mention?: Mention, written?: string }} Piece
 */

/** A line of a crontab, `* 23 * * *`, is no item of a list. */
const BLOCK = /^(?:[-•]|\*(?!.* \* )|([1-9]\d{0,2})\.|(>)|(#{1,6})) (?=\P{White_Space})/u;
const ESCAPED_BLOCK = /^(?:\\+(?:[->•]|#{1,6})|\d+\\+[.)]) \P{White_Space}/u;

/** @param {string} gap @returns {Piece} */
const gap = (gap) => ({ tag: "", gap, children: [] });
/** @param {Piece[][]} groups @param {Piece} between */
const join = (groups, between) => groups.flatMap((group, place) => (place ? [between, ...group] : group));

/** @param {string} text @param {Person[]} [people] who is mentioned @returns {Piece[]} */
export function parse(text, people = []) {
  /** @type {Piece[][]} */
  const groups = [];
  let from = 0;
  for (const { 0: run, index } of text.matchAll(/`{3,}/g)) {
    const start = index + run.length;
    const end = index >= from && run.length <= 4 && text[index - 1] !== "\\" && codeEnd(text, start, run.length);
    if (!end) continue;
    if (index > from) groups.push(blocks(text.slice(from, index).replace(/\n$/, ""), people));
    groups.push([codeBlock(text.slice(start, end))]);
    from = end + run.length;
    if (text[from] === "\n") from++;
  }
  if (from < text.length || text.endsWith("\n")) groups.push(blocks(text.slice(from), people));
  return join(groups, gap("\n"));
}

/** A word behind the fence may name a language, or be the first line of the code. So it is shown. @param {string} text @returns {Piece} */
function codeBlock(text) {
  const [, name, code] = /^(?:([\w+-]+\n)|\n)?(.*)/s.exec(text.replace(/\n$/, "")) ?? [];
  const label = name ? [{ tag: "small", children: [name] }] : [];
  return { tag: "pre", children: [...label, { tag: "code", children: [code] }] };
}

/** @param {string} text @param {Person[]} people @returns {Piece[]} */
function blocks(text, people) {
  /** @type {{ tag: string, start?: number, lines: Piece[][] }[]} */
  const runs = [];
  const lines = text.split("\n");
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at];
    const last = runs.at(-1);
    if (isTableRule(lines[at + 1]) && cells(lines[at + 1]).length === cells(line).length) {
      const rows = [row("th", lines[at++], people)];
      while (cells(lines[at + 1]).length) rows.push(row("td", lines[++at], people));
      runs.push({ tag: "table", lines: rows });
    } else if (last?.tag === "blockquote" && /^> ?$/.test(line)) last.lines.push([]);
    else {
      const [mark = "", digits, quote, heading] = BLOCK.exec(line) ?? [];
      const tag = mark && (quote ? "blockquote" : heading ? "b" : digits ? "ol" : "ul");
      const isEscaped = ESCAPED_BLOCK.test(line) || isTableRule(line.replace(/^\\+/, ""));
      const inList = /^[ou]l$/.test(tag);
      const children = inline(isEscaped ? line.replace("\\", "") : line.slice(mark.length), people, { inList });
      const pieces = inList ? [gap(mark), { tag: "li", children }] : children;
      // A list shows the numbers that were written.
      const goesOn = last?.tag === tag && (!digits || Number(digits) === (last.start ?? 0) + last.lines.length);
      if (goesOn) last.lines.push(pieces);
      else runs.push({ tag, start: digits ? Number(digits) : undefined, lines: [pieces] });
    }
  }
  const groups = runs.map(({ tag, start, lines }) => {
    const children = join(lines, /^(ol|ul|table)$/.test(tag) ? gap("\n") : "\n");
    return tag ? [{ tag, start, children }] : children;
  });
  return join(groups, gap("\n"));
}

/** @param {string} tag @param {string} line @param {Person[]} people @returns {Piece[]} */
function row(tag, line, people) {
  const groups = cells(line).map((cell) => [{ tag, children: inline(cell, people, { inTable: true }) }]);
  return [{ tag: "tr", children: join(groups, gap(" | ")) }];
}

/** The cells of `| a | b |`. Other lines have none. */
function cells(line = "") {
  if (line[0] !== "|") return [];
  const parts = line.split(/(?<!\\)\|/).slice(1);
  if (!isBlank(parts.pop() ?? "")) return [];
  return parts.map((cell) => /\P{White_Space}(.*\P{White_Space})?/su.exec(cell)?.[0] ?? "");
}

const isTableRule = (line = "") => cells(line).length > 0 && cells(line).every((cell) => /^:*-+:*$/.test(cell));

/** What a reader sees, as a plain text. @param {Piece[]} pieces @returns {string} */
export const plain = (pieces) =>
  pieces
    .map((piece) => {
      if (typeof piece === "string") return piece;
      return piece.gap ?? plain(piece.children) + (piece.host ? ` (${piece.host})` : "");
    })
    .join("");
