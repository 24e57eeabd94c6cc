// @ts-check
// Changes of the field's text that the user can undo.

import { focused } from "../dom.js";

/** @param {HTMLTextAreaElement} field @returns {import("./formats.js").Selected} */
export const selectedIn = (field) => ({ text: field.value, start: field.selectionStart, end: field.selectionEnd });

/** Without `start` and `end` it replaces the selection. @param {HTMLTextAreaElement} field @param {Partial<import("./formats.js").Replacement>} replacement */
export function replaceIn(field, { text = "", start = field.selectionStart, end = field.selectionEnd, select }) {
  if (!text && start === end) return;
  field.setSelectionRange(start, end);
  // The command is deprecated, but nothing else adds to the browser's undo history. It acts on what has the focus.
  if (focused() !== field || !document.execCommand(text ? "insertText" : "delete", false, text)) {
    field.setRangeText(text, start, end, "end");
    field.dispatchEvent(new InputEvent("input"));
  }
  if (select) field.setSelectionRange(start + select[0], start + select[1]);
}
