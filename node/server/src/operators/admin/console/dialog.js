// @ts-check
// A button that opens a form in a dialog.

import { icon, make } from "./dom.js";
import { t } from "./words.js";

/**
 * The element fires `open` each time that its dialog opens. The dialog keeps its content while it is closed, because a
 * secret in it cannot be read again.
 * @param {string} title Of the button and of the dialog. @param {...import("./dom.js").Child} children
 */
export function dialogButton(title, ...children) {
  const close = () => dialog.close();
  const subject = make("p", { className: "subject" });
  const body = make("div", { className: "stack" }, ...children);
  /** @type {HTMLDialogElement} */
  const dialog = make(
    "dialog",
    { "aria-label": title },
    make("h2", null, title),
    subject,
    body,
    // It comes last, so that the first field gets the focus.
    make(
      "button",
      { type: "button", className: "icon close", "aria-label": t("Close"), onclick: close },
      icon("close"),
    ),
  );
  // Without fields, Cancel gets the focus, so that Enter destroys nothing.
  if (body.querySelectorAll("form").length === 1 && body.lastElementChild?.matches("form"))
    body
      .querySelector(".submit")
      ?.prepend(make("button", { type: "button", className: "plain", onclick: close }, t("Cancel")));
  function open() {
    // The dialog covers the row that it is about.
    const cell = element.closest("tr")?.cells[0];
    const name = /** @type {Element | undefined} */ ((cell?.querySelector("a") ?? cell)?.cloneNode(true));
    // As plain text, a badge would read as a part of the name.
    for (const mark of name?.querySelectorAll(".badge") ?? []) mark.textContent = `(${mark.textContent})`;
    subject.textContent = name?.textContent ?? "";
    dialog.showModal();
    element.dispatchEvent(new Event("open"));
  }
  const button = make(
    "button",
    { type: "button", className: "plain", "aria-haspopup": "dialog", onclick: open },
    title,
  );
  /** @type {HTMLElement} */
  const element = make("div", { className: "action" }, button, dialog);
  return element;
}

/** Marks the main action of a page. @param {HTMLElement} action From `dialogButton`. */
export function primary(action) {
  action.firstElementChild?.classList.replace("plain", "main");
  return action;
}

/** Gives the button a shorter text than its dialog's title. @param {string} text @param {HTMLElement} action From `dialogButton`. */
export function labelled(text, action) {
  const button = /** @type {HTMLElement} */ (action.firstElementChild);
  button.setAttribute("aria-label", `${text}: ${button.textContent}`);
  button.textContent = text;
  return action;
}
