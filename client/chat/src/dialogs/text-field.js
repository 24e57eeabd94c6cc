// @ts-check

import { make } from "../dom.js";
import { t } from "../language.js";

/** A line of text whose limit is in bytes. @param {number} most @param {Record<string, any>} properties */
export function textField(most, properties) {
  const field = make("input", { autocomplete: "off", dir: "auto", ...properties });
  field.addEventListener("input", () => {
    const long = new TextEncoder().encode(field.value.trim()).length;
    field.setCustomValidity(
      long > most ? t("This text is too long: {long} bytes, and {most} are allowed.", { long, most }) : "",
    );
  });
  return field;
}
