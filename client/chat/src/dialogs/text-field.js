// @ts-check

import { make } from "../dom.js";
import { t } from "../language.js";

/** A text whose limit is in bytes. @param {number} most @param {Record<string, any>} properties */
export function textField(most, properties, tag = "input") {
  const field = make(tag, { autocomplete: "off", dir: "auto", ...properties });
  field.addEventListener("input", () => {
    const long = new TextEncoder().encode(field.value.trim()).length;
    field.setCustomValidity(
      long > most ? t("This text is too long: {long} bytes, and {most} are allowed.", { long, most }) : "",
    );
  });
  return field;
}
