// @ts-check
// Draws the icons of the installed page. They are committed: run this only after changing the drawing.

import { join } from "node:path";
import sharp from "sharp";
import { NODE_PAGE } from "./bundle.js";

const BELL = '<path d="M16 5.5c-4 0-6 3-6 7v5l-2 4h16l-2-4v-5c0-4-2-7-6-7zM13 23.5a3 3 0 0 0 6 0z" fill="#fff"/>';
const ground = (/** @type {number} */ radius) => `<rect width="32" height="32" rx="${radius}" fill="#964519"/>`;

/** Android and iOS cut their own shapes out of the square ones. Android's status bar shows the outline of `badge`. */
const ICONS = /** @type {const} */ ([
  ["192", 192, ground(7)],
  ["512", 512, ground(7)],
  ["maskable", 512, ground(0)],
  ["apple", 180, ground(0)],
  ["badge", 96, ""],
]);

for (const [name, size, behind] of ICONS) {
  const svg = `<svg width="${size}" height="${size}" viewBox="0 0 32 32">${behind}${BELL}</svg>`;
  await sharp(Buffer.from(svg))
    .png({ palette: true })
    .toFile(join(NODE_PAGE, `icons/${name}.png`));
}
