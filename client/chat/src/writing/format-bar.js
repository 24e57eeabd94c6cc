// @ts-check
// The buttons and the keys that format the field's text.

import { focused, iconButton, make, set } from "../dom.js";
import { direction, t } from "../language.js";
import { replaceIn, selectedIn } from "./field.js";
import { toggled } from "./formats.js";
import { isApple, shortcutOf } from "./keys.js";

/** @import { Format } from "./formats.js" */

/** @returns {{ format: Format, label: string, keys?: string, path: string }[]} */
export const tools = () => [
  { format: "strong", label: t("Bold"), keys: "B", path: "M7 12h6.5a3.5 3.5 0 0 1 0 7H7V5h5.5a3.5 3.5 0 0 1 0 7" },
  { format: "em", label: t("Italic"), keys: "I", path: "M10 5h8M6 19h8M14 5l-4 14" },
  {
    format: "s",
    label: t("Strikethrough"),
    keys: "Shift+X",
    path: "M4 12h16M16.5 7C15 3.5 7 4.5 7.5 8.5M7.5 17c1.5 3.5 9.5 2.5 9-1.5",
  },
  { format: "a", label: t("Named link"), keys: "K", path: "M10 8H7a4 4 0 0 0 0 8h3M14 8h3a4 4 0 0 1 0 8h-3M9 12h6" },
  { format: "ul", label: t("Bulleted list"), keys: "Shift+8", path: "M9 6h11M9 12h11M9 18h11M4 6h.5M4 12h.5M4 18h.5" },
  {
    format: "ol",
    label: t("Numbered list"),
    keys: "Shift+7",
    path: "M11 7h9M11 17h9M4 5.5L6 4v6M4 15c1-2 4-1 3 1l-3 4h3.5",
  },
  { format: "blockquote", label: t("Quotation"), keys: "Shift+9", path: "M5 5v14M10 9h10M10 15h7" },
  { format: "code", label: t("Inline code"), keys: "E", path: "M9 7l-5 5 5 5M15 7l5 5-5 5" },
  { format: "pre", label: t("Code block"), path: "M3.5 4.5h17v15h-17zM10 9.5L7.5 12l2.5 2.5M14 9.5l2.5 2.5-2.5 2.5" },
];
const LETTERS = "M2.5 18l5-12 5 12M4.5 14h6M21 12v6M18 12a3 3 0 1 0 .01 0";

/** @param {string} path @param {string} label @param {Record<string, unknown>} properties */
function button(path, label, properties) {
  // The field keeps the focus, and a phone its keyboard.
  const node = iconButton("edit", label, { ...properties, onmousedown: () => false });
  node.querySelector("path").setAttribute("d", path);
  return node;
}

/** The bar stays by its button, and floats above the field while text is selected. Returns what draws it. @param {HTMLTextAreaElement} field */
export function makeFormatBar(field) {
  /** @param {Format} format */
  function apply(format) {
    field.focus();
    replaceIn(field, toggled(format, selectedIn(field)));
  }

  const buttons = tools().map(({ format, label, keys, path }, place) =>
    button(path, label, {
      title: keys ? `${label} (${isApple() ? "⌘" : "Ctrl"}+${keys})` : label,
      "aria-keyshortcuts": keys && `${isApple() ? "Meta" : "Control"}+${keys}`,
      tabIndex: place ? -1 : 0,
      onclick: () => apply(format),
    }),
  );
  const bar = make("div", { className: "formats", role: "toolbar", "aria-label": t("Formatting") }, buttons);
  const opener = button(LETTERS, t("Formatting"), { id: "formatting" });
  opener.onclick = () => {
    bar.classList.toggle("staying");
    draw();
  };

  function draw() {
    const stays = bar.classList.contains("staying");
    set(opener, "ariaExpanded", `${stays}`);
    set(bar, "hidden", !stays && field.selectionStart === field.selectionEnd);
  }

  bar.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    const from = buttons.indexOf(focused());
    const ahead = direction() === "rtl" ? -1 : 1;
    const next = { ArrowRight: from + ahead, ArrowLeft: from - ahead, Home: 0, End: -1 }[event.key];
    if (next === undefined && event.key !== "Escape") return;
    event.preventDefault();
    (next === undefined ? field : buttons.at(next % buttons.length)).focus();
  });
  field.addEventListener("keydown", (event) => {
    const pressed = shortcutOf(event);
    const format = pressed && tools().find(({ keys }) => keys === pressed)?.format;
    // Without a selection, the link's keys are those of the search.
    if (!format || (format === "a" && field.selectionStart === field.selectionEnd)) return;
    event.preventDefault();
    event.stopPropagation();
    apply(format);
  });
  field.parentElement?.before(bar);
  field.after(opener);
  draw();
  return draw;
}
