// What a file is called, how large and how long it is, as people say it; and how large its picture is drawn.

import { locale, t } from "../language.js";

const UNITS = ["byte", "kilobyte", "megabyte", "gigabyte"];
/** Marks that turn the writing direction: with them "exe.gpj" looks like "jpg.exe" the other way round. */
const TURNS = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;
/** Letters that take the place of two. */
const WIDE = /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\p{Extended_Pictographic}]/u;
/** Two lines of a file in a message. */
const NAME_WIDTH = 46;
const NAME_END_WIDTH = 16;

/** In the conversation. */
const WIDEST_PX = 320;
const HIGHEST_PX = 400;
const SHORTEST_PX = 72;

export const isFile = (body) => ["image", "video", "audio", "file"].includes(body?.kind);
export const isVoice = ({ kind, name }) => kind === "audio" && /^voice[ _-]message/i.test(name);

/** "Photo", or the name of a file that one knows by its name. */
export function fileLabel(body) {
  if (body.kind === "image") return t("Photo");
  if (body.kind === "video") return t("Video");
  return isVoice(body) ? t("Voice message") : plainName(body.name);
}

/** "2.4 MB". */
export function sizeText(bytes) {
  const power = Math.min(Math.floor(Math.log10(Math.max(bytes, 1)) / 3), UNITS.length - 1);
  const value = bytes / 1_000 ** power;
  const unit = { style: "unit", unit: UNITS[power], unitDisplay: power ? "short" : "long" };
  return new Intl.NumberFormat(locale, { ...unit, maximumFractionDigits: value < 10 ? 1 : 0 }).format(value);
}

/** "1:05" or "2:00:07". */
export function lengthText(ms) {
  const seconds = Math.round((ms || 0) / 1_000);
  const [hours, minutes] = [Math.floor(seconds / 3_600), Math.floor(seconds / 60) % 60];
  const end = `${seconds % 60}`.padStart(2, "0");
  return hours ? `${hours}:${`${minutes}`.padStart(2, "0")}:${end}` : `${minutes}:${end}`;
}

export const plainName = (name) => name?.replace(TURNS, "").trim() || t("File");

/** A long name without its middle: the beginning tells what it is, the end which one and of what type. */
export function shortName(name) {
  const letters = lettersOf(plainName(name));
  if (within(letters, NAME_WIDTH) === letters.length) return letters.join("");
  const start = within(letters, NAME_WIDTH - NAME_END_WIDTH - 1);
  const end = within(letters.toReversed(), NAME_END_WIDTH);
  return `${letters.slice(0, start).join("")}…${letters.slice(-end).join("")}`;
}

/** How many of the letters have room. */
function within(letters, width) {
  let left = width;
  for (const [place, letter] of letters.entries()) {
    left -= WIDE.test(letter) ? 2 : 1;
    if (left < 0) return place;
  }
  return letters.length;
}

/** As people count them: an accent or a family of emoji stays whole. */
function lettersOf(text) {
  if (!Intl.Segmenter) return [...text];
  return [...new Intl.Segmenter().segment(text)].map(({ segment }) => segment);
}

/** How large a picture is drawn, known before it is there: so nothing moves when it comes. `guess` has about its shape. */
export function frameOf({ width, height }, guess = { width: 4, height: 3 }) {
  const isKnown = width && height;
  const shape = isKnown ? { width, height } : guess;
  const scale = Math.min(isKnown ? 1 : Infinity, WIDEST_PX / shape.width, HIGHEST_PX / shape.height);
  const side = (length) => Math.max(SHORTEST_PX, Math.round(length * scale));
  return { width: side(shape.width), height: side(shape.height) };
}

/** Whether a paste or a drop is for its files. A word processor offers a picture of its text besides the text itself. */
export const bringsFiles = (types) =>
  types.includes("Files") && !(types.includes("text/plain") && types.includes("text/html"));
