// Boxes of films and newer pictures (ISO/IEC 14496-12, QuickTime): they have a length and a name, and may hold others.
import { lettersOf, viewOf } from "./reader.js";

/** @import { Part, Read } from "./reader.js" */
/** `from` is where its content begins. @typedef {{ name: string, at: number, from: number, end: number }} Box */

/** What is long is overwritten with this again and again. */
const ZEROS = new Uint8Array(64 << 10);

/** The boxes between two places. @param {Read} read @param {number} at @param {number} end */
export async function boxesIn(read, at, end) {
  /** @type {Box[]} */
  const found = [];
  while (at + 8 <= end) {
    const head = await read(at, 16);
    if (head.length < 8) break;
    const view = viewOf(head);
    const short = view.getUint32(0);
    const isLong = short === 1 && head.length === 16;
    const length = isLong ? Number(view.getBigUint64(8)) : short || end - at;
    if (length < 8) break;
    const next = Math.min(at + length, end);
    found.push({ name: lettersOf(head.subarray(4, 8)), at, from: at + (isLong ? 16 : 8), end: next });
    at = next;
  }
  return found;
}

/** Places in such files are counted from their beginning. So nothing is taken out: it is overwritten. */
export class Blanks {
  /** @type {{ at: number, bytes: Uint8Array<ArrayBuffer> }[]} */
  #all = [];
  #left;

  /** @param {number} size Of the file. */
  constructor(size) {
    // Parts hardly overlap, unless the file is damaged: then they can be all of it, thousands of times.
    this.#left = 2 * size;
  }

  /** @param {number} at @param {Uint8Array<ArrayBuffer>} bytes */
  add(at, bytes) {
    this.#left -= bytes.length;
    if (this.#left < 0) throw new RangeError("The parts of the file overlap.");
    if (bytes.length) this.#all.push({ at, bytes });
  }

  /** Overwrites a part, however long it is. @param {number} from @param {number} end */
  clear(from, end) {
    for (let at = from; at < end; at += ZEROS.length) this.add(at, ZEROS.subarray(0, end - at));
  }

  /** Players pass over a box of this name. @param {Box} box */
  free({ at, from, end }) {
    this.add(at + 4, new TextEncoder().encode("free"));
    this.clear(from, end);
  }

  /** The whole file with them. @param {number} end */
  parts(end) {
    /** @type {Part[]} */
    const parts = [];
    let done = 0;
    for (const { at, bytes } of this.#all.sort((a, b) => a.at - b.at)) {
      if (at < done) continue;
      parts.push([done, at], bytes);
      done = at + bytes.length;
    }
    return [...parts, /** @type {Part} */ ([done, end])];
  }
}
