// Makes a model's output fit into frames and messages.

const TEXT_BYTES = 16_384;
/** A cut leaves room to close a block of code. */
const CUT_BYTES = TEXT_BYTES - "\n````".length;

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
  const block = openBlock(full);
  return { full: withCodeClosed(full), rest: block ? `${block.line}\n${rest}` : rest };
}

/** Readers show code without its closing fence as prose. @param {string} text */
export function withCodeClosed(text) {
  const block = openBlock(text);
  return block && Buffer.byteLength(text) <= CUT_BYTES ? `${text}\n${block.fence}` : text;
}

/** The block of code in which the text ends. Fences are indented in lists, and longer around other fences. @param {string} text */
function openBlock(text) {
  let block;
  for (const [, fence, language] of text.matchAll(/^[ \t]*(`{3,4})([^`\n]{0,40})$/gm)) {
    if (!block) block = { fence, line: fence + language };
    else if (fence.length >= block.fence.length && !language.trim()) block = undefined;
  }
  return block;
}
