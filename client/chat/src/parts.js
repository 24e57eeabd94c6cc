// @ts-check
// <campanile-list> and the others. Each is a place where its chat shows one of its views.

import { styledRoot } from "./styles.js";

/** @import { PartName } from "./views.js" */

/** Servers that render pages import this, too, and have no elements. */
export const Base = globalThis.HTMLElement ?? Object;

/** @type {PartName[]} */
export const PART_NAMES = ["list", "header", "conversation", "composer"];

/** Those in the document. @type {Set<Part>} */
const connected = new Set();
/** The views that each chat has now. @type {WeakMap<Element, Record<PartName, HTMLElement> | undefined>} */
const viewsOf = new WeakMap();

export class Part extends Base {
  root = styledRoot(this);
  /** @type {Element | null | undefined} */
  #chat;

  /** The one that the attribute `chat` names by its id, else the one around it. */
  findChat() {
    const root = /** @type {ShadowRoot} */ (this.getRootNode());
    const id = this.getAttribute("chat");
    const found = id ? root.getElementById(id) : (this.closest("campanile-chat") ?? root.host);
    // A chat that has left the page still has to take its view back.
    this.#chat = found ?? this.#chat;
    return this.#chat;
  }

  connectedCallback() {
    connected.add(this);
    // Its chat may come into the document right after it.
    queueMicrotask(() => this.isConnected && place(this.findChat()));
  }

  disconnectedCallback() {
    connected.delete(this);
    queueMicrotask(() => place(this.#chat));
  }
}

/** @param {Element} chat @param {Record<PartName, HTMLElement> | undefined} views */
export function setViews(chat, views) {
  viewsOf.set(chat, views);
  place(chat);
}

/** A part of the site's own goes before the usual one. @param {Element | null | undefined} chat */
function place(chat) {
  if (!chat) return;
  const views = viewsOf.get(chat);
  const own = [...connected].filter((part) => part.findChat() === chat);
  for (const name of PART_NAMES) {
    const candidates = own.filter((part) => part.localName === `campanile-${name}`);
    const chosen = candidates.find((part) => part.getRootNode() !== chat.shadowRoot) ?? candidates[0];
    for (const part of candidates) {
      const view = part === chosen ? views?.[name] : undefined;
      if (!view) part.root.replaceChildren();
      else if (part.root.firstChild !== view) part.root.replaceChildren(view);
    }
    const isElsewhere = Boolean(chosen) && !chat.contains(chosen) && chosen.getRootNode() !== chat.shadowRoot;
    if (name === "list") chat.shadowRoot?.firstElementChild?.classList.toggle("no-list", isElsewhere);
  }
}
