// @ts-check

import { show } from "../dialogs/dialogs.js";
import { make, tell } from "../dom.js";
import { t } from "../language.js";

/** @param {string} link @returns {HTMLInputElement} */
export function linkField(link) {
  const field = make("input", { value: link, readOnly: true, dir: "ltr", "aria-label": t("Link") });
  field.onfocus = () => field.select();
  return field;
}

/** Pages without HTTPS and some frames have no clipboard: there the user copies it. @param {HTMLDialogElement} dialog @param {string} link */
export async function copyLink(dialog, link) {
  try {
    await navigator.clipboard.writeText(link);
    tell(t("Copied."));
  } catch {
    const field = linkField(link);
    show(dialog, t("Copy link"), make("p", {}, t("The browser did not let the page copy.")), field);
    field.focus();
  }
}
