// @ts-check
// Keeps the call's window above the page and within reach, and lets the user move it.

import { make } from "../dom.js";
import { styledRoot } from "../styles.js";

/** @param {HTMLElement} node */
function letDrag(node) {
  /** @type {{ x: number, y: number } | undefined} */
  let grip;
  /** @param {PointerEvent} event */
  function move({ clientX, clientY }) {
    if (!grip) return;
    const within = (/** @type {number} */ place, /** @type {string} */ side) =>
      `clamp(0px, ${place}px, ${side} - 100%)`;
    // These limits also hold when the window grows or the screen shrinks.
    node.style.translate = `${within(clientX - grip.x, "100vw")} ${within(clientY - grip.y, "100dvh")}`;
    node.style.inset = "0 auto auto 0";
  }
  node.onpointerdown = (event) => {
    // The viewer of photos, in which the window may stand, would take it for a swipe.
    event.stopPropagation();
    if (event.button || /** @type {Element} */ (event.target).closest("button, label, .large")) return;
    const { left, top } = node.getBoundingClientRect();
    grip = { x: event.clientX - left, y: event.clientY - top };
    node.setPointerCapture(event.pointerId);
  };
  node.onpointermove = move;
  node.onlostpointercapture = () => {
    grip = undefined;
  };
}

/**
 * Returns what puts `node` in its place. A modal dialog disables all that is outside of it, and a site may hide its chat. The user
 * must be able to answer and to hang up nevertheless.
 * @param {HTMLElement} node a popover @param {HTMLElement} element the chat @param {AbortSignal} signal
 */
export function float(node, element, signal) {
  const root = /** @type {ShadowRoot} */ (element.shadowRoot);
  // By this, writing/typing.js knows whose field gets what is typed here.
  const host = Object.assign(make("campanile-call"), { chat: element });
  styledRoot(host).append(node);
  node.classList.toggle("beside-box", element.hasAttribute("launcher"));
  letDrag(node);
  function place() {
    const modal = [document, root].flatMap((one) => [...one.querySelectorAll("dialog:modal")]).at(-1);
    const parent = modal ?? (element.getClientRects().length && !element.closest("[inert]") ? root : document.body);
    if (host.parentNode === parent) return;
    parent.append(host);
    node.showPopover();
    for (const video of node.querySelectorAll("video")) if (video.srcObject) video.play().catch(() => {});
  }
  root.addEventListener("close", place, { capture: true, signal });
  signal.addEventListener("abort", () => host.remove());
  return place;
}
