// @ts-check
// What a key or a button of the formatting bar does to the text in the field.

import { parse } from "../markup.js";

/** @typedef {{ text: string, start: number, end: number }} Selected */
/** `text` replaces what stands from `start` to `end`. `select` counts from `start`. @typedef {Selected & { select?: [number, number] }} Replacement */
/** @typedef {keyof typeof INLINE | keyof typeof LINES | "pre" | "a"} Format */

/** By their tags. `pair` finds a text with its marks. The second mark is for places where the first is none. */
const INLINE = {
  strong: { marks: ["**"], pair: /(?<![a-z\d])(\*\*)(\S.*?)\1(?![a-z\d*])/gi },
  em: { marks: ["_", "*"], pair: /(?<![\p{L}\p{N}_])(_|(?<!\*)\*(?!\*))([^\s_].*?)\1(?![\p{L}\p{N}_])/gu },
  s: { marks: ["~~"], pair: /(~~)(\S.*?)\1/g },
  code: { marks: ["`"], pair: /(`)([^`]+)\1/g },
};
const LINES = { ul: /^[-*•] /, ol: /^\d+\. /, blockquote: /^> / };
const LINE_MARK = /^(?:[-*•>]|\d+\.|#{1,6}) /;
/** Marks inside a word are no format, but in scripts without spaces. */
const IN_WORD = /(?![\u0e00-\u109f\u1780-\u17ff\u3001-\u9fff\uac00-\ud7a3])[\p{L}\p{M}\p{N}]/u;
/** Single marks are no format between the letters of any script. */
const LETTER = /[\p{L}\p{M}\p{N}]/u;
const FENCE = "```";

/** The backticks of a code block that this text begins and does not end, else nothing. @param {string} text */
export function openFence(text) {
  let open = "";
  for (const { 0: run, index } of text.matchAll(/(?<![\\`])`{3,4}(?!`)/g)) {
    // Backticks in the middle of a sentence may be what the sentence is about.
    const rest = text.slice(index + run.length);
    const begins = (text[index - 1] ?? "\n") === "\n" || /^[\w+-]*(\n|$)/.test(rest) || rest.includes(run);
    if (open === run) open = "";
    else if (!open && begins) open = run;
  }
  return open;
}

/** Gives the selected text a format, or takes it away if it has it. @param {Format} format @param {Selected} selected @returns {Replacement} */
export function toggled(format, selected) {
  const { text, start, end } = selected;
  if (format === "a") return link(selected);
  if (format === "ul" || format === "ol" || format === "blockquote") return lines(format, selected);
  if (format === "pre" || (format === "code" && text.slice(start, end).trim().includes("\n"))) return block(selected);
  return (
    (start === end && atCaret(INLINE[format].marks[0], text, start)) ||
    inline(format, wholeWords(selected, format === "em" ? LETTER : IN_WORD))
  );
}

/** The key, some words, and the key again. Undefined if the caret is at a word that has no mark. @param {string} mark @param {string} text @param {number} at @returns {Replacement | undefined} */
function atCaret(mark, text, at) {
  const before = text.slice(0, at);
  const end = at + mark.length;
  if (text.startsWith(mark, at) && before.includes(mark) && !IN_WORD.test(text[end] ?? "")) {
    if (before.endsWith(mark)) return { start: at - mark.length, end, text: "" };
    const start = before.trimEnd().length;
    return { start, end, text: mark + before.slice(start) };
  }
  if (IN_WORD.test(text.substring(at - 1, at + 1))) return undefined;
  return { start: at, end: at, text: mark + mark, select: [mark.length, mark.length] };
}

/** @param {Selected} selected @returns {Selected} */
function trimmed({ text, start, end }) {
  while (start < end && /\s/.test(text[start])) start++;
  while (start < end && /\s/.test(text[end - 1])) end--;
  return { text, start, end };
}

/** @param {Selected} selected @param {RegExp} inWord @returns {Selected} */
function wholeWords(selected, inWord) {
  let { text, start, end } = trimmed(selected);
  while (inWord.test(text[start - 1] ?? "")) start--;
  while (inWord.test(text[end] ?? "")) end++;
  return { text, start, end };
}

/** @param {number} start @param {number} end @param {string} text @param {number} [margin] @returns {Replacement} */
const selecting = (start, end, text, margin = 0) => ({ start, end, text, select: [margin, text.length - margin] });

/** @param {import("../markup.js").Piece[]} pieces @param {string} tag @returns {number} */
const countOf = (pieces, tag) =>
  pieces.reduce(
    (sum, one) => (typeof one === "string" ? sum : sum + +(one.tag === tag) + countOf(one.children, tag)),
    0,
  );

/** @param {keyof typeof INLINE} tag @param {Selected} selected @returns {Replacement} */
function inline(tag, { text, start, end }) {
  const { marks, pair } = INLINE[tag];
  const around = [...text.matchAll(pair)].find(({ 0: found, index }) => index <= start && index + found.length >= end);
  if (around) return selecting(around.index, around.index + around[0].length, around[2]);
  const chosen = text.slice(start, end);
  // Backticks may be a part of the code, and a block keeps them.
  if (tag === "code" && chosen.includes("`")) return block({ text, start, end });
  const bare = chosen.replace(pair, "$2");
  // A format ends with its line, and begins behind the mark of a list.
  const marked = (/** @type {string} */ mark) =>
    bare.replace(/\S(?:.*\S)?/g, (line) => {
      const lead = LINE_MARK.exec(line)?.[0] ?? "";
      return lead + mark + line.slice(lead.length) + mark;
    });
  if (marks.some((mark) => marked(mark) === chosen)) return selecting(start, end, bare);
  const shown = (/** @type {string} */ middle) => countOf(parse(text.slice(0, start) + middle + text.slice(end)), tag);
  const mark = marks.find((one) => shown(marked(one)) > shown(bare)) ?? marks[0];
  return selecting(start, end, marked(mark), marked(mark) === mark + bare + mark ? mark.length : 0);
}

/** @param {keyof typeof LINES} tag @param {Selected} selected @returns {Replacement} */
function lines(tag, selected) {
  const { text, start, end } = trimmed(selected);
  const from = text.slice(0, start).lastIndexOf("\n") + 1;
  const to = `${text}\n`.indexOf("\n", end);
  const all = text.slice(from, to).split("\n");
  const hasIt = from < to && all.every((line) => !line || LINES[tag].test(line));
  let count = 0;
  const mark = () => (hasIt ? "" : { ul: "- ", ol: `${++count}. `, blockquote: "> " }[tag]);
  const next = all.map((line) => (line || from === to ? mark() + line.replace(LINE_MARK, "") : "")).join("\n");
  return start === end ? { start: from, end: to, text: next } : selecting(from, to, next);
}

/** @param {Selected} selected @returns {Replacement} */
function block({ text, start, end }) {
  const around = [...text.matchAll(/```[\w+-]*\n(.*?)\n```/gs)].find(
    ({ 0: found, index }) => index <= start && index + found.length >= end,
  );
  if (around) return selecting(around.index, around.index + around[0].length, around[1]);
  const head = `${start && text[start - 1] !== "\n" ? "\n" : ""}${FENCE}\n`;
  const foot = `\n${FENCE}${(text[end] ?? "\n") === "\n" ? "" : "\n"}`;
  return { start, end, text: head + text.slice(start, end) + foot, select: [head.length, head.length + end - start] };
}

/** Selects what is still missing: the name, else the address. @param {Selected} selected @returns {Replacement} */
function link(selected) {
  const { text, start, end } = trimmed(selected);
  const chosen = text.slice(start, end).replaceAll("\n", " ");
  const scheme = "https://";
  if (/^(https?:\/\/\S+)?$/.test(chosen)) return { start, end, text: `[](${chosen || scheme})`, select: [1, 1] };
  const head = `[${chosen}](`;
  return { start, end, text: `${head}${scheme})`, select: [head.length, head.length + scheme.length] };
}
