// @ts-check
// Which keys are shortcuts.

export const isApple = () => /Mac|iPhone|iPad/.test(navigator.platform);

/** What is pressed with Ctrl, such as `Shift+X`. On a Mac it is Cmd: Ctrl+B and Ctrl+E move the caret there. @param {KeyboardEvent} event */
export function shortcutOf({ key, code, ctrlKey, metaKey, altKey, shiftKey, isComposing }, apple = isApple()) {
  if (!(apple ? metaKey : ctrlKey) || altKey || isComposing) return undefined;
  // Digits, and the letters of other scripts, count by their place on the keyboard.
  const byPlace = code.startsWith("Digit") || key > "~";
  return (shiftKey ? "Shift+" : "") + (byPlace ? code.replace(/^(Key|Digit)/, "") : key.toUpperCase());
}
