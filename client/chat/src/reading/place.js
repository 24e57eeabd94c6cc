// @ts-check
// Texts wrap anew when the width changes, so the reader's place is a message, and no number of pixels.

import { focused } from "../dom.js";
import { isAtEnd, onScreen } from "../scrolling.js";

/**
 * Returns what notes the place, and first goes back to it if the width has changed. Call it before anything follows from what is on the screen.
 * @param {import("./reading.js").Log} log @param {AbortSignal} signal
 */
export function keepingPlace({ scroller, list }, signal) {
  let width = 0;
  /** `below`: how far the row begins below the upper edge. @type {{ row: HTMLElement, below: number, height: number, isEnd: boolean } | undefined} */
  let place;

  function goBack() {
    if (!place?.row.isConnected) return;
    const { row, below, height, isEnd } = place;
    // Of a row that is cut off, the same share stays hidden.
    const top = row.offsetTop - (below < 0 ? (below * row.offsetHeight) / height : below);
    scroller.scrollTop = isEnd ? scroller.scrollHeight : top;
  }

  function keep() {
    const before = width;
    width = scroller.offsetWidth;
    if (!width) return;
    if (width !== before) goBack();
    const { first, seen } = onScreen(scroller, list);
    // Who opens a thread is looking at its first message.
    const row = seen.find((/** @type {HTMLElement} */ one) => one.contains(focused())) ?? first;
    const isEnd = isAtEnd(scroller) && !list.querySelector(".note.later");
    place = row && { row, below: row.offsetTop - scroller.scrollTop, height: row.offsetHeight || 1, isEnd };
  }

  // Before the conversation's own listener: a list that gets shorter scrolls by itself.
  scroller.addEventListener("scroll", keep, { capture: true, passive: true });
  list.addEventListener("focusin", keep);
  const resized = new ResizeObserver(keep);
  resized.observe(scroller);
  signal.addEventListener("abort", () => resized.disconnect());
  return keep;
}
