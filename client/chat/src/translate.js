// @ts-check
// Translates what stands in the HTML of the node's own pages.

import { direction, language, t } from "./language.js";
import english from "./languages/en.js";

const ATTRIBUTES = ["aria-label", "placeholder", "title"];

/** The HTML has the English wording in place of the key, so that it is right before any script runs. @param {string} text */
export const keyOf = (text) => Object.keys(english).find((key) => english[key] === text) ?? text;

/** @param {HTMLElement | DocumentFragment} root */
export function translate(root) {
  document.documentElement.lang = language;
  document.documentElement.dir = direction();
  const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const node = /** @type {Text} */ (texts.currentNode);
    const text = node.data.trim();
    const translated = t(keyOf(text));
    if (translated !== text) node.data = node.data.replace(text, translated);
  }
  for (const name of ATTRIBUTES) {
    for (const element of root.querySelectorAll(`[${name}]`)) {
      element.setAttribute(name, t(keyOf(element.getAttribute(name) ?? "")));
    }
  }
}
