// @ts-check
// The formats within one line. node/base/src/markup.rs has the same rules under the same names.

import { findLinks } from "./links.js";
import { ALL, findMentions } from "./mentions.js";

/** @import { Piece } from "./markup.js" */
/** @import { Person } from "./mentions.js" */
/**
 * `place`: among the pieces. `closed`: the place of the first end of `***a* b**`, which is a mark only if the second
 * one follows. `needsWord`: it begins like a path or a masked number, and so must not end like one.
 * @typedef {{ run: string, missing: string, start: number, place: number, closed?: number, needsWord: boolean }} OpenMark
 */
/** @typedef {"prose" | "dotted" | "address" | "path"} WordSoFar */

/** @type {Record<string, string[]>} */
const TAGS = { "***": ["strong", "em"], "**": ["strong"], "*": ["em"], _: ["em"], "~~": ["s"] };
const TOKEN = /([\\`*_~])\1*|./suy;
/** An address that could pass for another one gets no name: with a user, or with other letters in its host. */
const HOST = /^(?:https?:\/\/([\w.:-]+)(?:[/?#]|$)|mailto:([\w.+@-]+)$)/;
/** What follows the first asterisk of `*21*`. */
const PHONE_CODE = /^[\d#+]+\*/;
/** The visible part of a masked number, and the block of asterisks that may follow it. */
const UNMASKED = /^[\dA-Z -]+\*+([ -]\*\*+[.,]?( |$))?/;

export const isBlank = (/** @type {string} */ text) => !/\P{White_Space}/u.test(text);
const isLetter = (/** @type {string} */ sign) => /[\p{Alphabetic}\p{N}]/u.test(sign);
const hasNoSpaces = (/** @type {string} */ sign) =>
  /[\u0e00-\u109f\u1780-\u17ff\u3001-\u9fff\uac00-\ud7a3：！？]/.test(sign);
const isInWord = (/** @type {string} */ sign) => isLetter(sign) && !hasNoSpaces(sign);
/** The ends of a line count as spaces. @param {string} line @param {number} at */
const after = (line, at) => String.fromCodePoint(line.codePointAt(at) ?? 32);
/** @param {string} line @param {number} at */
const before = (line, at) => after(line, at - after(line, at - 2).length);
/** @param {string} run @param {Piece[]} pieces */
const wrap = (run, pieces) => TAGS[run].reduceRight((children, tag) => [{ tag, children }], pieces);

/** @param {string} line @param {Person[]} people @returns {Piece[]} */
export function inline(line, people, { inTable = false, inList = false } = {}) {
  const mentions = new Map(findMentions(line, people).map((mention) => [mention.start, mention]));
  const hasLink = line.includes("](");
  /** Signs stand here as text until their format ends. @type {Piece[]} */
  const pieces = [];
  /** @type {OpenMark[]} */
  let open = [];
  /** @type {{ start: number, place: number }[]} */
  let brackets = [];
  /** @type {WordSoFar} */
  let word = "prose";
  let lastContent = 0;
  let inMask = false;
  let at = 0;
  const next = () => {
    TOKEN.lastIndex = at;
    const [token] = TOKEN.exec(line) ?? [""];
    at += token.length;
    return token;
  };
  while (at < line.length) {
    const start = at;
    const run = next();
    const { length } = run;
    /** @type {Piece} */
    let piece = run;
    word = wordWith(word, line, start);
    /** @type {boolean} */
    const followsMask = inMask;
    inMask = run.startsWith("**") || (followsMask && /[\dA-Z *-]/.test(run));
    const mention = word !== "address" && mentions.get(start);
    if (mention) {
      const [person, other] = mention.people;
      const written = line.slice(start, mention.end);
      const staysAsWritten = person === ALL || other || mention.surname;
      piece = { tag: "mention", children: [staysAsWritten ? written : `@${person.name}`], mention, written };
      lastContent = start;
      at = mention.end;
    } else if (run[0] === "\\") {
      const signs = `\`${word === "path" ? "" : "*_~"}${hasLink ? "[]" : ""}${inTable ? "|" : ""}`;
      if (signs.includes(after(line, at))) {
        piece = run.slice(Math.ceil(length / 2));
        if (length % 2) {
          lastContent = at;
          piece += line[at] === "`" ? next() : line[at++];
        }
      }
    } else if (run[0] === "`") {
      const end = length <= 2 && !isInWord(before(line, start)) && codeEnd(line, at, length);
      // Manuals quote `this' and `that'.
      if (end && !(isBlank(before(line, end)) && isInWord(after(line, end + length)))) {
        piece = { tag: "code", children: [line.slice(at, end)] };
        lastContent = end;
        at = end + length;
      }
    } else if (run === "[") brackets.push({ start, place: pieces.length });
    else if (run === "]") {
      const bracket = brackets.pop();
      const href = bracket && line[at] === "(" ? linkAddress(line, at + 1) : "";
      const [, host, mailbox] = HOST.exec(href) ?? [];
      if (bracket && (host || mailbox) && !isBlank(line.slice(bracket.start + 1, start))) {
        piece = { tag: "a", href, host: host ?? mailbox, children: pieces.splice(bracket.place).slice(1) };
        open = open.filter((mark) => mark.start < bracket.start);
        brackets = [];
        word = "prose";
        lastContent = start;
        at += href.length + 2;
      }
    } else if (TAGS[run]) {
      const looksMasked = "./-,".includes(before(line, start));
      // `_jim_: hello` speaks to somebody of that name.
      const mayBeName = !inList && run === "_" && ":,".includes(after(line, at));
      const fitting = open.filter(
        (mark) => mark.start < lastContent && !(mark.needsWord && looksMasked) && !(mayBeName && !mark.start),
      );
      const ended = canClose(line, start, at, word) && close(run, fitting, pieces);
      if (ended) {
        open.length = open.indexOf(ended) + (ended.missing ? 1 : 0);
        while ((brackets.at(-1)?.start ?? 0) > ended.start) brackets.pop();
        word = "prose";
        inMask = false;
        continue;
      }
      const rest = run[0] === "*" ? line.slice(at) : "";
      const code = length === 1 && PHONE_CODE.exec(rest);
      const part = UNMASKED.exec(rest);
      const opens = canOpen(line, start, at, word) && !(part && (followsMask || part[1]));
      if (opens && code) {
        piece += code[0];
        lastContent = at;
        at += code[0].length;
      } else if (opens) {
        inMask = false;
        // One of each kind is open at most, which bounds the time and the depth.
        open = open.filter((mark) => mark.run !== run);
        open.push({ run, missing: run, start, place: pieces.length, needsWord: "./-@".includes(line[at]) });
      }
    } else if (/[\dA-Za-z\P{ASCII}]/u.test(run)) lastContent = start;
    pieces.push(piece);
  }
  return joined(pieces, true);
}

/** Ends the format that `run` belongs to, and returns its mark. @param {string} run @param {OpenMark[]} open @param {Piece[]} pieces */
function close(run, open, pieces) {
  const find = (/** @type {string} */ missing) => open.filter((mark) => mark.missing === missing).at(-1);
  const [whole, one, two, three] = [run, "*", "**", "***"].map(find);
  const ended = whole ? [whole] : run === "***" && one && two ? [one, two].sort((a, b) => b.start - a.start) : [];
  for (const mark of ended) {
    const rest = pieces.splice(mark.closed ?? mark.place).slice(1);
    const first = mark.closed ? wrap(mark.run.slice(mark.missing.length), pieces.splice(mark.place).slice(1)) : [];
    pieces.push(...wrap(mark.missing, first.concat(rest)));
    mark.missing = "";
  }
  if (ended.length || !three || run[0] !== "*") return ended.at(-1);
  three.missing = three.run.slice(run.length);
  three.closed = pieces.push(run) - 1;
  return three;
}

/** @param {string} line @param {number} start @param {number} end @param {WordSoFar} word */
function canOpen(line, start, end, word) {
  const outer = before(line, start);
  const inner = after(line, end);
  const isNamed = outer === inner && `"'*`.includes(inner);
  if (word === "address" || word === "path" || isNamed || isBlank(inner) || ",;)]}，。、；）".includes(inner))
    return false;
  if (end - start > 1) return !")]@".includes(outer) && (!isInWord(outer) || hasNoSpaces(inner));
  return (outer < "\x80" ? " \t([*_~".includes(outer) : !isLetter(outer)) && !"./".includes(inner);
}

/** @param {string} line @param {number} start @param {number} end @param {WordSoFar} word */
function canClose(line, start, end, word) {
  const inner = before(line, start);
  const outer = after(line, end);
  if (isBlank(inner) || "([{".includes(inner) || outer === "@") return false;
  if (end - start > 1) return !isInWord(outer) || hasNoSpaces(inner);
  const goesOn = isLetter(".-?#".includes(outer) ? after(line, end + 1) : outer);
  const isPattern = inner === "/" ? word !== "address" : inner === "\\" && word === "path";
  return !(goesOn || isPattern || "/=&%".includes(outer));
}

/** No format begins in an address or in a path of Windows. @param {WordSoFar} word @param {string} line @param {number} at @returns {WordSoFar} */
function wordWith(word, line, at) {
  const sign = after(line, at);
  const last = line.substring(at - 2, at);
  if (word === "prose" && sign === ".") return "dotted";
  if (word === "dotted" && "/?#".includes(sign) && /[a-z\d]$/i.test(last)) return "address";
  if (word !== "path" && sign === "/" && last === ":/") return "address";
  if ("\\*_~".includes(sign) && (last.endsWith("¯") || (/[a-z]:/i.test(last) && !isLetter(before(line, at - 2)))))
    return "path";
  return /[!-~]/.test(sign) || isLetter(sign) ? word : "prose";
}

/** The start of the next run of exactly `length` backticks, or 0. @param {string} text @param {number} from @param {number} length */
export function codeEnd(text, from, length) {
  const runs = /`+/g;
  runs.lastIndex = from;
  for (const { 0: run, index } of text.matchAll(runs))
    if (run.length === length) return isBlank(text.slice(from, index)) ? 0 : index;
  return 0;
}

/** What stands before the bracket that ends a named link. @param {string} line @param {number} from */
function linkAddress(line, from) {
  // It stops where the next link begins, so nothing is read twice.
  for (let at = from, depth = 0; !isBlank(after(line, at)) && !line.startsWith("](", at); at++) {
    if (line[at] === "(") depth++;
    else if (line[at] === ")" && depth-- === 0) return line.slice(from, at);
  }
  return "";
}

/** Joins texts, and finds their links. The marks are gone by now, so none is taken for a part of a link. @param {Piece[]} pieces @param {boolean} linking @returns {Piece[]} */
function joined(pieces, linking) {
  /** @type {Piece[]} */
  const result = [];
  let text = "";
  for (const piece of [...pieces, undefined]) {
    if (typeof piece === "string") {
      text += piece;
      continue;
    }
    let from = 0;
    for (const { start, end, href } of linking ? findLinks(text) : []) {
      result.push(text.slice(from, start), { tag: "a", href, children: [text.slice(start, end)] });
      from = end;
    }
    result.push(text.slice(from));
    text = "";
    if (piece)
      result.push({ ...piece, children: joined(piece.children, linking && /^(strong|em|s)$/.test(piece.tag)) });
  }
  return result.filter(Boolean);
}
