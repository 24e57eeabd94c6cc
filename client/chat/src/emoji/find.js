// @ts-check
// Searches the emoji. Apart from shortcodes.js, which is part of the first paint.

import { emoji } from "./shortcodes.js";

/** @import { Emoji } from "./shortcodes.js" */

/** The one of that name first, then those whose names begin so, then those that have to do with it. @param {string} wanted */
export function findEmoji(wanted) {
  const rank = (/** @type {Emoji} */ { codes }) =>
    codes.includes(wanted) ? 0 : codes.some((code) => code.startsWith(wanted)) ? 1 : 2;
  const fitting = (emoji ?? []).filter(({ words }) => words.includes(` ${wanted.replaceAll("_", " ")}`));
  return fitting.sort((a, b) => rank(a) - rank(b));
}
