// @ts-check
// Which keys are shortcuts, and which are typing that belongs into the field.

const TAKES_TEXT = "input:not([type=range]), textarea, select, dialog, [popover]";

export const isApple = () => /Mac|iPhone|iPad/.test(navigator.platform);

/** What is pressed with Ctrl, such as `Shift+X`. On a Mac it is Cmd: Ctrl+B and Ctrl+E move the caret there. @param {KeyboardEvent} event */
export function shortcutOf({ key, code, ctrlKey, metaKey, altKey, shiftKey, isComposing }, apple = isApple()) {
  if (!(apple ? metaKey : ctrlKey) || altKey || isComposing) return undefined;
  // Digits, and the letters of other scripts, count by their place on the keyboard.
  const byPlace = code.startsWith("Digit") || key > "~";
  return (shiftKey ? "Shift+" : "") + (byPlace ? code.replace(/^(Key|Digit)/, "") : key.toUpperCase());
}

/** The space is left to buttons and to scrolling. @param {KeyboardEvent} event */
function isTyping(event) {
  const isCommand = event.metaKey || event.ctrlKey || (event.altKey && !isApple());
  if (isCommand && !event.getModifierState("AltGraph")) return /^(Shift\+)?V$/.test(shortcutOf(event) ?? "");
  return /^(\S|Dead|Process)$/u.test(event.key);
}

/**
 * Moves the focus while the key is down, so that the browser itself types into the field.
 * @param {Pick<import("../extras.js").Chat, "at" | "isOurs" | "signal">} chat
 */
export function leadTypingToField({ at, isOurs, signal }) {
  /** @param {KeyboardEvent} event */
  function pressed(event) {
    const target = /** @type {HTMLElement} */ (event.composedPath()[0]);
    if (event.defaultPrevented || !isOurs(event) || !isTyping(event)) return;
    if (target.isContentEditable || target.closest(TAKES_TEXT) || at("chat").querySelector("dialog[open]")) return;
    const thread = at("chat").querySelector("#thread");
    const forms = thread?.contains(target) ? [thread] : [at("compose"), thread];
    const fields = forms.map((form) => form?.querySelector("textarea[name=text]"));
    fields.find((field) => field?.checkVisibility({ visibilityProperty: true }))?.focus();
  }
  document.addEventListener("keydown", pressed, { signal });
}
