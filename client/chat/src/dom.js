// Elements. What users wrote goes in as text, never as markup.

import { icon } from "./icons.js";

export { icon };

/** @param {string} id @returns {any} */
export const at = (id) => document.getElementById(id);

/**
 * An element with properties (or attributes) and children. Children that are missing are left out.
 * @param {string} tag @param {Record<string, any>} [properties] @param {...any} children
 * @returns {any}
 */
export function make(tag, properties, ...children) {
  const element = /** @type {any} */ (document.createElement(tag));
  for (const [name, value] of Object.entries(properties ?? {})) {
    if (value === undefined) continue;
    if (name in element) element[name] = value;
    else if (value !== false) element.setAttribute(name, value);
  }
  element.append(...children.flat().filter((child) => child || child === 0));
  return element;
}

/** A button that is a drawing alone. @param {string} drawing @param {string} label @param {Record<string, any>} [properties] */
export const iconButton = (drawing, label, properties) =>
  make(
    "button",
    { className: "icon", type: "button", title: label, "aria-label": label, ...properties },
    icon(drawing),
  );

/** The element that has the focus. The document itself only names the outermost custom element. @returns {any} */
export function focused() {
  let element = document.activeElement;
  while (element?.shadowRoot?.activeElement) element = element.shadowRoot.activeElement;
  return element;
}

const EDGE_PX = 8;

/** Puts an open menu below a point, or above it if there is no room. @param {HTMLElement} menu @param {{ x: number, y: number }} point */
export function placeAt(menu, { x, y }) {
  const { width, height } = menu.getBoundingClientRect();
  menu.style.left = `${Math.max(EDGE_PX, Math.min(x, innerWidth - width - EDGE_PX))}px`;
  menu.style.top = `${Math.max(EDGE_PX, y + height + EDGE_PX > innerHeight ? y - height : y)}px`;
}

/** Sets a property only if it changes, so that nothing is drawn, selected or read aloud again. @param {any} element @param {string} name @param {any} value */
export function set(element, name, value) {
  if (element[name] !== value) element[name] = value;
}

/** Calls `act` once in the next frame, however often it is asked; soon also while the page is hidden. @param {() => void} act */
export function onceAFrame(act) {
  let waiting = false;
  return () => {
    if (waiting) return;
    waiting = true;
    const run = () => {
      waiting = false;
      act();
    };
    if (document.hidden) setTimeout(run, 0);
    else requestAnimationFrame(run);
  };
}

/** Of the chat that the user touched last: a page may have several. @type {any} */
let latestToast;
/** @param {HTMLElement} toast */
export function tellIn(toast) {
  latestToast = toast;
}

/** @type {WeakMap<HTMLElement, ReturnType<typeof setTimeout>>} */
const timers = new WeakMap();
/** A sentence at the edge of the screen, for a while. @param {string} sentence */
export function tell(sentence) {
  const toast = latestToast;
  if (!toast?.isConnected) return;
  // Anew, so that it stands before a dialog that was opened later.
  toast.hidePopover();
  toast.textContent = sentence;
  toast.showPopover();
  clearTimeout(timers.get(toast));
  timers.set(
    toast,
    setTimeout(() => toast.isConnected && toast.hidePopover(), 7_000),
  );
}
