// @ts-check
// A text that is too long for a message, such as a pasted log, can go as a file.

import { TEXT_BYTES_MAX } from "../compose.js";
import { make, set } from "../dom.js";
import { isOn } from "../features.js";
import { t } from "../language.js";
import { replaceIn } from "./field.js";

/** A unit of a JavaScript string has at most so many bytes in UTF-8. */
const UNIT_BYTES = 3;

/** Returns what draws the offer. @param {import("@campanile/client").ChatClient} client @param {import("./writing.js").Composer} composer */
export function offerAsFile(client, { field, desk, attach }) {
  const asFile = () => new File([field.value], "text.txt", { type: "text/plain" });
  function onclick() {
    attach([asFile()]);
    replaceIn(field, { start: 0, end: field.value.length });
  }
  const button = make("button", { className: "link", type: "button", onclick }, t("Attach it as a file"));
  const offer = make("p", { className: "hint too-long", role: "status" });
  field.parentElement?.before(offer);
  return function draw() {
    const bytes = field.value.length * UNIT_BYTES > TEXT_BYTES_MAX ? asFile().size : 0;
    const fits = bytes <= (client.getFileLimit() ?? Infinity) && isOn(client, "files") && !desk().edits;
    if (bytes <= TEXT_BYTES_MAX || !fits) set(offer, "textContent", "");
    else if (!offer.firstChild) offer.append(t("This text is too long for a message."), " ", button);
  };
}
