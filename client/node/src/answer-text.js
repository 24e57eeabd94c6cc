// Makes a model's output fit into frames and messages.

const TEXT_BYTES = 16_384;
const FENCE = "```";
/** A cut leaves room to close a block of code. */
const CUT_BYTES = TEXT_BYTES - `\n${FENCE}`.length;

/** The service refuses control characters other than newline and tab. @param {string} text */
export const withoutControls = (text) => text.replace(/[^\P{Cc}\n\t]/gu, "");

/** The service refuses a message without a visible character. @param {string} text */
export const isBlank = (text) => !/[^\s\p{Default_Ignorable_Code_Point}\u2800]/u.test(text);

/** The whole characters that fit into so many bytes of UTF-8. @param {string} text @param {number} bytes */
export const prefix = (text, bytes) => text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read);

/**
 * Takes one message off a text that is too long for one: at a paragraph, a line or a word if there is one.
 *
 * @param {string} text
 * @returns {{ full: string, rest: string } | undefined}
 */
export function overflow(text) {
  if (Buffer.byteLength(text) <= TEXT_BYTES) return undefined;
  const most = prefix(text, CUT_BYTES);
  const gap = ["\n\n", "\n", " "].find((one) => most.lastIndexOf(one) > most.length / 2) ?? "";
  const full = most.slice(0, most.lastIndexOf(gap));
  const rest = text.slice(full.length + gap.length);
  const fences = full.match(/^```[^`\n]{0,40}$/gm) ?? [];
  return fences.length % 2 ? { full: `${full}\n${FENCE}`, rest: `${fences.at(-1)}\n${rest}` } : { full, rest };
}
