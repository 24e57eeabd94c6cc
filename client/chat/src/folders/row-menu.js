// @ts-check
// The menu at a row of the list: by a right click, a long press, the menu key or Shift+F10.

import { focused, icon, make, placeAt } from "../dom.js";
import { t } from "../language.js";
import { isolated } from "../people.js";

/** Its `items` take the place of the menu. @typedef {{ drawing: string, label: string, checked?: boolean, act?: () => unknown, items?: Item[] }} Item */
/** @typedef {{ x: number, y: number }} Point */

const HOLD_MS = 550;

/** @param {Pick<import("../extras.js").Chat, "at" | "signal">} chat @param {(id: string) => Item[]} itemsOf */
export function makeRowMenu({ at, signal }, itemsOf) {
  const box = at("conversations");
  // The browser would close an automatic one when the finger that opened it is lifted.
  const menu = make("div", { id: "row-menu", popover: "manual", role: "menu", "aria-label": t("Actions") });
  at("dialog").after(menu);

  function close() {
    menu.hidePopover();
    box.focus({ preventScroll: true });
  }

  /** @param {Item} item @param {Point} point */
  function button({ drawing, label, checked, act, items }, point) {
    const onclick = () => {
      if (items) return fill(items, point);
      close();
      act?.();
    };
    const role =
      checked === undefined ? { role: "menuitem" } : { role: "menuitemcheckbox", "aria-checked": `${checked}` };
    const properties = { ...role, "aria-haspopup": items && "menu", tabIndex: -1, onclick };
    return make("button", properties, icon(drawing), isolated(label), checked && icon("sent"), items && icon("next"));
  }

  /** @param {Item[]} items @param {Point} point */
  function fill(items, point) {
    menu.replaceChildren(...items.map((item) => button(item, point)));
    menu.togglePopover(true);
    placeAt(menu, point);
    menu.firstChild.focus({ preventScroll: true });
  }

  /** Returns whether there is a menu. @param {any} row @param {Point} [point] */
  function openAt(row, point) {
    const items = row ? itemsOf(row.dataset.id) : [];
    if (!items.length) return false;
    const { left, bottom } = row.getBoundingClientRect();
    fill(items, point ?? { x: left, y: bottom });
    return true;
  }

  /** Keys are pressed in the list, which has the focus for its rows. */
  const openByKey = () => openAt(box.querySelector(".active") ?? box.querySelector("[aria-selected=true]"));
  box.addEventListener("contextmenu", (/** @type {any} */ event) => {
    if (event.target === box ? openByKey() : openAt(event.target.closest("[role=option]"), event))
      event.preventDefault();
  });
  // Browsers on a Mac make no `contextmenu` of it.
  box.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    if (event.key === "F10" && event.shiftKey && openByKey()) event.preventDefault();
  });
  onLongPress(box, openAt);
  menu.addEventListener("contextmenu", (/** @type {Event} */ event) => event.preventDefault());
  menu.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    const all = [...menu.children];
    const from = all.indexOf(focused());
    const next = { ArrowDown: (from + 1) % all.length, ArrowUp: from - 1, Home: 0, End: -1 }[event.key];
    if (next !== undefined) all.at(next).focus();
    else if (event.key === "Escape" || event.key === "Tab") close();
    else return;
    event.preventDefault();
  });
  menu.addEventListener("focusout", (/** @type {FocusEvent} */ { relatedTarget }) => {
    if (relatedTarget && !menu.contains(relatedTarget)) menu.togglePopover(false);
  });
  const dismiss = (/** @type {Event} */ event) => event.composedPath().includes(menu) || menu.togglePopover(false);
  addEventListener("pointerdown", dismiss, { capture: true, signal });
}

/** Safari on iOS has no event for it. @param {HTMLElement} box @param {(row: Element, point: Point) => boolean} act */
function onLongPress(box, act) {
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  let hasActed = false;
  // Scrolling cancels the pointer.
  for (const name of ["pointerdown", "pointerup", "pointercancel"])
    box.addEventListener(name, () => clearTimeout(timer));
  /** Lifting the finger is then no click. @param {Event} event */
  const lifted = (event) => hasActed && event.cancelable && event.preventDefault();
  box.addEventListener("pointerdown", (/** @type {any} */ { target, pointerType, isPrimary, x, y }) => {
    hasActed = false;
    if (pointerType === "mouse" || !isPrimary) return;
    const row = target.closest("[role=option]");
    // At the row itself, which may leave the list before the finger lifts.
    target.addEventListener("touchend", lifted, { once: true });
    timer = setTimeout(() => {
      hasActed = box.isConnected && act(row, { x, y });
    }, HOLD_MS);
  });
}
