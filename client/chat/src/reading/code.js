// @ts-check
// A block of code gets a button that copies it, and colours if it names its language.

import { iconButton, make, tell } from "../dom.js";
import { t } from "../language.js";

/** @type {typeof import("./colours.js") | undefined} */
let colours;
const loadColours = async () => (colours ??= await import("./colours.js").catch(() => undefined));

/** A page without HTTPS has no clipboard. @param {string} text */
export async function copyText(text) {
  try {
    await navigator.clipboard.writeText(text);
    tell(t("Copied."));
  } catch {
    tell(t("The browser did not let the page copy."));
  }
}

/** @param {HTMLElement} pre */
export async function finishCode(pre) {
  const code = pre.querySelector("code");
  const label = pre.querySelector("small");
  const block = make("div", { className: "code-block", dir: "ltr" });
  // Long lines scroll, also by the keyboard.
  pre.tabIndex = 0;
  pre.replaceWith(block);
  // The word behind the fence is the first line of the code, unless it is known as a language.
  let text = pre.textContent ?? "";
  block.append(pre, iconButton("copy", t("Copy the code"), { onclick: () => copyText(text) }));
  if (!label || !code) return;
  const word = label.textContent.trim();
  const loaded = await loadColours();
  if (!loaded?.isLanguage(word)) return code.prepend(...label.childNodes);
  text = code.textContent;
  const pieces = loaded.coloured(text, word);
  code.replaceChildren(...pieces.map(({ text, kind }) => (kind ? make("span", { "data-token": kind }, text) : text)));
}
