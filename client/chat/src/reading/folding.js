// @ts-check
// A long text shows its beginning, until the user asks for more or is led to it.

import { make } from "../dom.js";
import { t } from "../language.js";
import { parse, plain } from "../markup.js";
import { nameParts } from "../search/marks.js";

/** Twice of what a folded text shows, so that the button is always worth a press. */
const LINES_MAX = 24;
/** Of the widest bubble. Lines are counted, not measured: measuring would lay out each row by itself. */
const LINE_LETTERS = 80;

/** @param {string} text */
const linesIn = (text) =>
  text
    .replace(/[\u3000-\ud7a3]/g, "..")
    .split("\n")
    .reduce((sum, line) => sum + (Math.ceil(line.length / LINE_LETTERS) || 1), 0);

/** The addresses of named links take no room. @param {string} text */
export const isLong = (text) => linesIn(text) > LINES_MAX && linesIn(plain(parse(text))) > LINES_MAX;

/** Where the longest of the typed words first stands in a text. @param {Element} text @param {string} typed */
export function rangeOf(text, typed) {
  for (const word of typed.split(/\s+/).sort((a, b) => b.length - a.length)) {
    const nodes = document.createTreeWalker(text, NodeFilter.SHOW_TEXT);
    while (word && nodes.nextNode()) {
      const parts = nameParts(nodes.currentNode.nodeValue ?? "", word);
      const place = parts.findIndex(({ marked }) => marked);
      if (place < 0) continue;
      const start = place && parts[0].text.length;
      const range = new Range();
      range.setStart(nodes.currentNode, start);
      range.setEnd(nodes.currentNode, start + parts[place].text.length);
      return range;
    }
  }
  return undefined;
}

/** `resized` is called when a text has been opened or folded. @param {() => void} resized */
export function makeFolding(resized) {
  /** The ids of messages. @type {Set<string>} */
  const unfolded = new Set();

  /** @param {HTMLElement} row @param {boolean} isOpen */
  function draw(row, isOpen) {
    const button = row.querySelector(".fold");
    if (!button) return;
    unfolded[isOpen ? "add" : "delete"](row.dataset.id ?? "");
    button.previousElementSibling?.classList.toggle("folded", !isOpen);
    button.textContent = t(isOpen ? "Show less" : "Show more");
    button.ariaExpanded = `${isOpen}`;
  }

  return {
    clear: () => unfolded.clear(),
    unfold: (/** @type {HTMLElement} */ row) => draw(row, true),
    /** @param {HTMLElement} row @param {import("@campanile/client").Message} message */
    add(row, { id, text: written }) {
      // Somebody who reads a text as it grows does not want it to close.
      if (row.matches(".growing")) return void unfolded.add(id);
      const text = row.querySelector(".line > .text");
      if (!text || !isLong(written)) return;
      function onclick() {
        draw(row, !unfolded.has(id));
        if (!unfolded.has(id)) row.scrollIntoView({ block: "nearest" });
        resized();
      }
      text.after(make("button", { className: "link fold", type: "button", onclick }));
      // The browser scrolls to a hidden link that gets the focus, and to what its own search finds.
      text.addEventListener("scroll", () => {
        const { scrollTop } = text;
        if (!scrollTop) return;
        draw(row, true);
        row.closest("#scroller")?.scrollBy(0, scrollTop);
        resized();
      });
      draw(row, unfolded.has(id));
    },
  };
}
