// What the first paint knows of files: what they are called, and how large their pictures are drawn.

import { t } from "../language.js";

/** Marks that turn the writing direction: with them "exe.gpj" looks like "jpg.exe" the other way round. */
const TURNS = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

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

export const plainName = (name) => name?.replace(TURNS, "").trim() || t("File");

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
