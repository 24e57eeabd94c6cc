// @ts-check
// Which part of a found text is shown, and what is marked in a name.

import { parse, plain } from "../markup.js";
import { fold } from "../text.js";

/** @typedef {import("@campanile/client").SearchHit["parts"]} Parts */

/** Letters before the first mark, and of the whole: a row has two short lines. */
const LEAD = 14;
const MOST = 160;
/** The signs that turn the writing direction. */
const SIGNS = /[\u202a-\u202e\u2066-\u2069]/g;

/** One line that begins shortly before the first mark. @param {Parts} parts @returns {Parts} */
export function excerpt(parts) {
  let room = MOST;
  return shownParts(parts)
    .map(({ text, marked }, place, { length }) => {
      const line = text.replace(SIGNS, "").replace(/\s+/g, " ");
      const letters = [...(place || marked || length === 1 ? line : endOf(line))].slice(0, room);
      room -= letters.length;
      return { text: letters.join(""), marked };
    })
    .filter(({ text }) => text);
}

/** The parts of the text as its message shows it. @param {Parts} parts @returns {Parts} */
function shownParts(parts) {
  const written = parts.map(({ text }) => text).join("");
  let rest = plain(parse(written));
  if (rest === written) return parts;
  const shown = [];
  for (const { text, marked } of parts) {
    // A match may reach across the end of a format.
    const found = marked && [text, text.replace(/[*~`\\]/g, "")].find((form) => rest.includes(form));
    if (!found) continue;
    const start = rest.indexOf(found);
    shown.push({ text: rest.slice(0, start), marked: false }, { text: found, marked: true });
    rest = rest.slice(start + found.length);
  }
  return [...shown, { text: rest, marked: false }];
}

/** It begins with a whole word, if the language has spaces. @param {string} line */
function endOf(line) {
  const letters = [...line];
  if (letters.length <= LEAD) return line;
  const end = letters.slice(-LEAD - 1).join("");
  return `…${end.replace(/^\S* /, "")}`;
}

/** Marks where each typed word first stands in the name, whatever its capitals and accents. @param {string} name @param {string} typed @returns {Parts} */
export function nameParts(name, typed) {
  const letters = name.match(/.\p{M}*/gsu) ?? [];
  const folded = letters.map((letter) => fold(letter) || " ");
  const whole = folded.join("");
  /** For each place in `whole`, the letter that it comes from. */
  const owners = folded.flatMap((text, place) => Array(text.length).fill(place));
  const marked = new Set();
  for (const word of fold(typed).split(/[\s"@]+/)) {
    const asBeginning = ` ${whole}`.indexOf(` ${word}`);
    const start = asBeginning < 0 ? whole.indexOf(word) : asBeginning;
    if (start >= 0) for (const owner of owners.slice(start, start + word.length)) marked.add(owner);
  }
  /** @type {Parts} */
  const parts = [];
  for (const [place, text] of letters.entries()) {
    const last = parts.at(-1);
    if (last?.marked === marked.has(place)) last.text += text;
    else parts.push({ text, marked: marked.has(place) });
  }
  return parts;
}
