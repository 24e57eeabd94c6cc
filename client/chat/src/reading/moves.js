// @ts-check
// The messages are one stop of the Tab key. Arrows lead from one to the next, and into a message's links and buttons.

import { focused } from "../dom.js";
import { direction, t } from "../language.js";

const CONTROLS = "a[href], button, input, select, textarea, [tabindex], slot";

/** Also of what the site has drawn into the row. @param {Element} row @returns {HTMLElement[]} */
const stopsIn = (row) =>
  /** @type {HTMLElement[]} */ ([...row.querySelectorAll(CONTROLS)]).flatMap((one) => {
    if (one instanceof HTMLSlotElement) return one.assignedElements({ flatten: true }).flatMap(stopsIn);
    return one.tabIndex === 0 ? one : [];
  });

/** @param {Event} event @param {HTMLElement} list */
const rowOf = (event, list) =>
  /** @type {HTMLElement[]} */ (event.composedPath()).find((node) => node.parentNode === list);

/** @param {import("./reading.js").Log} log @param {AbortSignal} signal */
export function addMoves({ scroller, list, stopAt, toNewest }, signal) {
  // Firefox would stop here, too. And a click beside a message leaves the focus in the chat.
  scroller.tabIndex = -1;
  list.setAttribute(
    "aria-description",
    t("Arrow keys lead through the messages, and sideways to their links and buttons."),
  );
  skipControls(list, signal);
  list.addEventListener("focusin", (event) => {
    const row = rowOf(event, list);
    if (row) stopAt(row);
  });
  list.addEventListener("keydown", (event) => {
    const row = rowOf(event, list);
    if (
      !row?.contains(/** @type {Node} */ (event.target)) ||
      event.altKey ||
      event.ctrlKey ||
      event.metaKey ||
      event.shiftKey
    )
      return;
    const all = [...list.querySelectorAll(":scope > .message")];
    const from = all.indexOf(row);
    const go = (/** @type {any} */ next) => {
      next?.focus({ preventScroll: true });
      next?.scrollIntoView({ block: "nearest" });
    };
    /** @type {Record<string, () => void>} */
    const moves =
      event.target === row
        ? {
            ArrowUp: () => go(all[from - 1]),
            ArrowDown: () => go(all[from + 1]),
            Home: () => go(all[0]),
            End: toNewest,
            [direction() === "rtl" ? "ArrowLeft" : "ArrowRight"]: () =>
              go(stopsIn(row).find((one) => one.checkVisibility())),
          }
        : { Escape: () => go(row) };
    if (!moves[event.key]) return;
    event.preventDefault();
    moves[event.key]();
  });
}

/** Call it before a row gets new contents. Returns what finds the button that has the focus again. @param {HTMLElement} row */
export function holdFocus(row) {
  const held = focused();
  if (held === row || !row.contains(held)) return undefined;
  const { act, reaction } = held.dataset;
  return () => {
    const buttons = /** @type {HTMLElement[]} */ ([...row.querySelectorAll("[data-act]")]);
    const same = buttons.find((one) => one.dataset.act === act && one.dataset.reaction === reaction);
    (row.contains(held) ? held : (same ?? row)).focus({ preventScroll: true });
  };
}

/** Enter, Space, a right click, a long press and the menu key open a message's menu. @param {import("./reading.js").Log} log */
export function addMenuGestures({ list, run }) {
  list.addEventListener("keydown", (event) => {
    const row = /** @type {HTMLElement} */ (event.target);
    if (row.parentNode !== list || (event.key !== "Enter" && event.key !== " ")) return;
    event.preventDefault();
    run(row, "menu", row);
  });
  list.addEventListener("contextmenu", (event) => {
    const target = /** @type {Element} */ (event.target);
    const row = target.closest(".message");
    if (!row || target.closest("a") || !getSelection()?.isCollapsed) return;
    event.preventDefault();
    run(row, "menu", row, event.clientX ? { x: event.clientX, y: event.clientY } : undefined);
  });
}

/**
 * Controls leave the Tab order only while that key is handled, so that polls, players and a site's own messages need not know of it.
 * Those of the message that the user has entered stay.
 * @param {HTMLElement} list @param {AbortSignal} signal
 */
function skipControls(list, signal) {
  /** @type {HTMLElement[]} */
  let skipped = [];
  function restore() {
    for (const control of skipped.splice(0)) control.tabIndex = 0;
  }
  /** @param {KeyboardEvent} event */
  function pressed(event) {
    restore();
    if (event.key !== "Tab") return;
    const entered = event.composedPath().slice(1);
    skipped = [...list.children].filter((row) => !entered.includes(row)).flatMap(stopsIn);
    for (const control of skipped) control.tabIndex = -1;
    setTimeout(restore);
  }
  document.addEventListener("keydown", pressed, { capture: true, signal });
}
