// @ts-check
// How large and how long a file is, as people say it, and its name where there is little room.

import { locale } from "../language.js";
import { plainName } from "./about.js";

const UNITS = ["byte", "kilobyte", "megabyte", "gigabyte"];
/** Letters that take the place of two. */
const WIDE = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\p{Extended_Pictographic}]/u;
/** Two lines of a file in a message. */
const NAME_WIDTH = 46;
const NAME_END_WIDTH = 16;

/** "2.4 MB". @param {number} bytes */
export function sizeText(bytes) {
  const power = Math.min(Math.floor(Math.log10(Math.max(bytes, 1)) / 3), UNITS.length - 1);
  const value = bytes / 1_000 ** power;
  /** @type {Intl.NumberFormatOptions} */
  const unit = { style: "unit", unit: UNITS[power], unitDisplay: power ? "short" : "long" };
  return new Intl.NumberFormat(locale, { ...unit, maximumFractionDigits: value < 10 ? 1 : 0 }).format(value);
}

/** "1:05" or "2:00:07". @param {number | undefined} ms */
export function lengthText(ms) {
  const seconds = Math.round((ms || 0) / 1_000);
  const hours = Math.floor(seconds / 3_600);
  const minutes = Math.floor(seconds / 60) % 60;
  const end = `${seconds % 60}`.padStart(2, "0");
  return hours ? `${hours}:${`${minutes}`.padStart(2, "0")}:${end}` : `${minutes}:${end}`;
}

/** A long name without its middle: the beginning tells what it is, the end which one and of what type. @param {string} name */
export function shortName(name) {
  const letters = lettersOf(plainName(name));
  if (within(letters, NAME_WIDTH) === letters.length) return letters.join("");
  const start = within(letters, NAME_WIDTH - NAME_END_WIDTH - 1);
  const end = within(letters.toReversed(), NAME_END_WIDTH);
  return `${letters.slice(0, start).join("")}…${letters.slice(-end).join("")}`;
}

/** How many of the letters have room. @param {string[]} letters @param {number} width */
function within(letters, width) {
  let left = width;
  for (const [place, letter] of letters.entries()) {
    left -= WIDE.test(letter) ? 2 : 1;
    if (left < 0) return place;
  }
  return letters.length;
}

/** As people count them: an accent or a family of emoji stays whole. @param {string} text */
function lettersOf(text) {
  if (!Intl.Segmenter) return [...text];
  return [...new Intl.Segmenter().segment(text)].map(({ segment }) => segment);
}
