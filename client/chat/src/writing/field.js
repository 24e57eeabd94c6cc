// @ts-check
// Changes of the field's text that the user can undo.

import { focused } from "../dom.js";

/** Chromium lays the field out again for each line that it inserts, so a long log would freeze the tab. */
const UNDOABLE_LINES = 200;

/** @param {HTMLTextAreaElement} field @returns {import("./formats.js").Selected} */
export const selectedIn = (field) => ({ text: field.value, start: field.selectionStart, end: field.selectionEnd });

/** Returns whether it did. @param {HTMLTextAreaElement} field @param {string} text */
function insertUndoably(field, text) {
  if (focused() !== field || text.split("\n").length > UNDOABLE_LINES) return false;
  // Chromium has events for each line, and each would save a draft.
  const swallow = (/** @type {Event} */ event) => event.stopImmediatePropagation();
  field.addEventListener("input", swallow, true);
  // The command is deprecated, but nothing else adds to the browser's undo history. It acts on what has the focus.
  const isDone = document.execCommand(text ? "insertText" : "delete", false, text);
  field.removeEventListener("input", swallow, true);
  return isDone;
}

/** Without `start` and `end` it replaces the selection. @param {HTMLTextAreaElement} field @param {Partial<import("./formats.js").Replacement>} replacement */
export function replaceIn(field, { text = "", start = field.selectionStart, end = field.selectionEnd, select }) {
  if (!text && start === end) return;
  field.setSelectionRange(start, end);
  if (!insertUndoably(field, text)) field.setRangeText(text, start, end, "end");
  field.dispatchEvent(new InputEvent("input"));
  if (select) field.setSelectionRange(start + select[0], start + select[1]);
}
