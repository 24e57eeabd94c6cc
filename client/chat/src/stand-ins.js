// @ts-check
// Stand-ins for the browser APIs that jsdom lacks, so that sites can test their pages with the chat in them.
// The build of the npm package puts each export in place of the global of its name. So the page's own globals and prototypes stay as
// they are, and the files that nodes serve do not grow.

/** Under another name, so that the build replaces nothing in this file. @type {any} */
const page = globalThis;
const ignore = () => {};

/** Nothing has a size there, so nothing is ever resized or in view. */
class IdleObserver {
  observe() {}
  unobserve() {}
  disconnect() {}
}

const POPOVER = { showPopover: ignore, hidePopover: ignore, togglePopover: ignore };
const ELEMENT = {
  ...POPOVER,
  animate: ignore,
  checkVisibility: () => true,
  scrollBy: ignore,
  scrollIntoView: ignore,
  setPointerCapture: ignore,
};
/** @type {ThisType<HTMLDialogElement> & object} */
const DIALOG = {
  showModal() {
    this.open = true;
  },
  close() {
    if (!this.open) return;
    this.open = false;
    setTimeout(() => this.dispatchEvent(new page.Event("close")));
  },
};

/** @param {any} object @param {object} methods */
function addMissing(object, methods) {
  for (const [name, method] of Object.entries(methods)) object[name] ??= method;
  return object;
}

/** @param {string} tag */
function createElement(tag) {
  const element = page.document.createElement(tag);
  // Browsers take this way for each element of a long list.
  if (element.checkVisibility && element.showPopover) return element;
  if (tag === "dialog") addMissing(element, DIALOG);
  // jsdom has this method, but reports each call as an error.
  if (tag === "canvas" && !page.ImageData) element.getContext = () => ({ putImageData: ignore });
  return addMissing(element, ELEMENT);
}

/** The launcher makes a popover of the chat's own element. */
function elementClass() {
  if (!page.HTMLElement || page.HTMLElement.prototype.showPopover) return page.HTMLElement;
  class WithPopover extends page.HTMLElement {
    /** jsdom 27 recurses on `:popover-open` until the stack is full, which can end the process. @param {string} selector */
    matches(selector) {
      return selector !== ":popover-open" && super.matches(selector);
    }
  }
  addMissing(WithPopover.prototype, POPOVER);
  return WithPopover;
}

/** @param {string} query */
export const matchMedia = (query) => page.matchMedia?.(query) ?? { matches: false };
export const CSS = page.CSS?.supports ? page.CSS : { supports: () => false };
export const ResizeObserver = page.ResizeObserver ?? IdleObserver;
export const IntersectionObserver = page.IntersectionObserver ?? IdleObserver;
export const ImageData = page.ImageData ?? class {};

export function Audio() {
  const audio = new page.Audio();
  // As with a canvas, jsdom reports these calls as errors.
  return page.AudioContext ? audio : Object.assign(audio, { load: ignore, pause: ignore, play: async () => {} });
}

export function CSSStyleSheet() {
  return addMissing(new page.CSSStyleSheet(), { replaceSync: ignore });
}

export function Range() {
  return addMissing(new page.Range(), { getBoundingClientRect: () => ({ top: 0 }) });
}

const HostElement = elementClass();
/** The chat makes no sound on a page that the user has not touched. */
const userActivation = page.AudioContext ? page.navigator.userActivation : { hasBeenActive: false };
/** @param {unknown[]} command */
const execCommand = (...command) => page.document.execCommand?.(...command) ?? false;
/** @param {Blob} blob */
const createObjectURL = (blob) => page.URL.createObjectURL?.(blob) ?? "blob:";
/** @param {string} url */
const revokeObjectURL = (url) => page.URL.revokeObjectURL?.(url);

export {
  createElement as "document.createElement",
  createObjectURL as "URL.createObjectURL",
  execCommand as "document.execCommand",
  HostElement as "globalThis.HTMLElement",
  revokeObjectURL as "URL.revokeObjectURL",
  userActivation as "navigator.userActivation",
};
