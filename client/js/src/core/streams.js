// Puts the parts of a streamed message together: docs/build/typing.md.

/** `text` is shown. `pass` has come since the last start at offset 0. @typedef {{ text: string, pass: string, bytes: number }} Progress */

/**
 * Undefined if a part before this one was missed.
 * @param {Progress | undefined} before
 * @param {{ offset: number, text: string }} part
 * @returns {Progress | undefined}
 */
export function withPart(before, { offset, text }) {
  if (offset && offset !== before?.bytes) return undefined;
  const pass = (offset ? before?.pass : "") + text;
  const bytes = offset + new TextEncoder().encode(text).length;
  // Writers repeat their text for late readers. It must not shrink for the others meanwhile.
  return { text: before?.text.startsWith(pass) ? before.text : pass, pass, bytes };
}

/** The seq of the message that a stream answers, if its id names one. @param {string} id */
export const answeredSeq = (id) => Number(`0x${id.match(/-8\w{3}-a000-(0000\w{8})$/)?.[1]}`) || undefined;
