// @ts-check
// The field grows with its text. From the second line on, the text has the whole width and the buttons stand below it.

/** Returns what fits the field to its text. @param {HTMLTextAreaElement} field */
export function makeFit(field) {
  const box = /** @type {HTMLElement} */ (field.parentElement);
  let fitted = "";

  function grow() {
    if (CSS.supports("field-sizing", "content")) return;
    field.style.height = "auto";
    field.style.height = `${field.scrollHeight + 2}px`;
  }

  function hasSeveralLines() {
    const { paddingTop, paddingBottom, fontSize } = getComputedStyle(field);
    const [above, below, letter] = [paddingTop, paddingBottom, fontSize].map(Number.parseFloat);
    return field.scrollHeight - above - below > 2.2 * letter;
  }

  /** @param {string} id The open conversation. */
  return function fit(id) {
    const { value } = field;
    const now = `${id} ${value}`;
    if (now === fitted && CSS.supports("field-sizing", "content")) return;
    // A text that fits into one line of the whole width would otherwise switch back and forth.
    if (!value || !fitted.startsWith(`${id} `)) box.classList.remove("tall");
    grow();
    if (value && !box.classList.contains("tall") && (value.includes("\n") || hasSeveralLines())) {
      box.classList.add("tall");
      grow();
    }
    // A hidden field cannot be measured yet.
    fitted = !value || field.offsetWidth ? now : "";
  };
}
