// @ts-check
// The theme and the language that were chosen on this device, for the node's own pages. A kit follows its site.

import { deviceMemory } from "../memory.js";

export const appearance = deviceMemory("appearance");

/** @param {string} theme `light`, `dark`, or empty for the device's own */
export function applyTheme(theme = appearance.get("theme") ?? "") {
  document.documentElement.style.colorScheme = theme;
  // The colour of the browser's own bars.
  for (const [place, meta] of document.querySelectorAll("meta[name=theme-color]").entries()) {
    const own = place ? "dark" : "light";
    meta.setAttribute("media", theme ? (theme === own ? "all" : "not all") : `(prefers-color-scheme: ${own})`);
  }
}
