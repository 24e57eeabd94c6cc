// @ts-check
// One style sheet for all elements. It is made by script, which a Content-Security-Policy without 'unsafe-inline' allows.

import base from "./base.css";
import conversation from "./conversation.css";
import frame from "./style.css";

let text = base + frame + conversation;
/** @type {CSSStyleSheet | undefined} */
let sheet;

/** For code that is loaded later. @param {string} css */
export function addStyles(css) {
  text += css;
  sheet?.replaceSync(text);
}

/** @param {HTMLElement} host */
export function styledRoot(host) {
  if (!sheet) {
    sheet = new CSSStyleSheet();
    sheet.replaceSync(text);
  }
  const root = host.attachShadow({ mode: "open" });
  root.adoptedStyleSheets = [sheet];
  return root;
}
