/** @import { Uploaded } from "./files.js" */
import { RECIPIENTS, refuseIgnored } from "./options.js";

/**
 * The body of a message: a text, or the file with what is said of it.
 *
 * @param {string | object} content
 * @param {Uploaded} [uploaded]
 * @returns {any}
 */
export function withFile(content, uploaded) {
  if (typeof content === "string") return { kind: "text", ...uploaded, text: content };
  refuseIgnored(content, RECIPIENTS);
  if ("file" in content && !("kind" in content) && !uploaded) {
    throw new TypeError("file: it belongs to the options: send(to, text, { file })");
  }
  return { ...uploaded, ...content };
}
