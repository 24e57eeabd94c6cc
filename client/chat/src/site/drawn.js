// @ts-check
// A message that the site draws. The drawing is a child of the site's element, so the site's styles apply; slots lead it into its row.

import { make } from "../dom.js";
import { Base } from "../parts.js";

/** Returns nothing if the site does not know the message. @typedef {(signal: AbortSignal) => unknown} Draw */

let count = 0;

/** An element, because only those learn when their row comes and goes. */
class Drawn extends Base {
  /** @type {{ chat: HTMLElement, name: string, draw: Draw } | undefined} */
  source;
  /** @type {AbortController | undefined} */
  #shown;

  connectedCallback() {
    if (this.#shown || !this.source) return;
    this.#shown = new AbortController();
    const { chat, name, draw } = this.source;
    const { signal } = this.#shown;
    const drawing = draw(signal);
    if (!drawing) return;
    const add = (/** @type {Element} */ parent, /** @type {Element} */ child) => {
      parent.append(child);
      signal.addEventListener("abort", () => child.remove());
    };
    const { host } = /** @type {ShadowRoot} */ (this.getRootNode());
    const isUsualPart = host.getRootNode() === chat.shadowRoot;
    if (isUsualPart) add(host, make("slot", { name, slot: name }));
    add(isUsualPart ? chat : host, make("div", { slot: name }, drawing));
  }

  disconnectedCallback() {
    // A row that is drawn again takes it out for a moment.
    queueMicrotask(() => {
      if (this.isConnected) return;
      this.#shown?.abort();
      this.#shown = undefined;
    });
  }
}

/** @param {HTMLElement} chat @param {Draw} draw @param {Node} fallback @returns {HTMLElement} */
export function drawnBySite(chat, draw, fallback) {
  if (!customElements.get("campanile-drawn")) customElements.define("campanile-drawn", Drawn);
  const name = `message-${++count}`;
  return make("campanile-drawn", { source: { chat, name, draw } }, make("slot", { name }, fallback));
}
