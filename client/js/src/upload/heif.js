// Pictures as boxes (ISO/IEC 23008-12): HEIC and AVIF. Exif and XMP are items beside the picture.
import { Blanks, boxesIn } from "./boxes.js";
import { lettersOf, viewOf } from "./reader.js";

/** @import { Cleaned, Read } from "./reader.js" */

/** Kinds of items: Exif, and XMP, which is one of those that have a MIME type. */
const EXTRA = /^(Exif|mime)$/;

/** Exif without a single entry, after its place. The same bytes do as XMP, of which nobody reads more than the first. */
const NOTHING = [0, 0, 0, 0, 77, 77, 0, 42, 0, 0, 0, 8];

/**
 * Without what cameras and programs wrote into it.
 * @param {Read} read
 * @param {number} size
 * @returns {Promise<Cleaned | undefined>}
 */
export async function cleanHeif(read, size) {
  const top = await boxesIn(read, 0, size);
  const meta = top.find(({ name }) => name === "meta");
  if (!meta) return undefined;
  const boxes = await boxesIn(read, meta.from + 4, meta.end);
  const box = (/** @type {string} */ wanted) => boxes.find(({ name }) => name === wanted);
  const [infos, places, data] = ["iinf", "iloc", "idat"].map(box);
  if (!infos || !places) return undefined;

  const extras = new Set();
  const isLongList = (await read(infos.from, 1))[0] > 0;
  for (const { from, end } of await boxesIn(read, infos.from + (isLongList ? 8 : 6), infos.end)) {
    const entry = await read(from, end - from);
    const isLong = entry[0] > 2;
    const type = lettersOf(entry.subarray(isLong ? 10 : 8).subarray(0, 4));
    if (EXTRA.test(type)) extras.add(isLong ? viewOf(entry).getUint32(4) : viewOf(entry).getUint16(4));
  }
  const blanks = new Blanks(size);
  // A short film with sound, which some phones take beside each picture.
  for (const film of top) if (film.name === "mpvd") blanks.free(film);
  for (const { item, inData, from, length } of extents(await read(places.from, places.end - places.from))) {
    if (!extras.has(item)) continue;
    const start = from + (inData ? (data?.from ?? size) : 0);
    const blank = new Uint8Array(Math.max(0, Math.min(length, size - start)));
    // Some programs refuse the picture if its Exif is none.
    if (blank.length >= NOTHING.length) blank.set(NOTHING);
    blanks.add(start, blank);
  }
  return { parts: blanks.parts(size) };
}

/** Where the items lie: in the file, or in the box `idat`. @param {Uint8Array} places `iloc` */
function* extents(places) {
  const view = viewOf(places);
  let at = 4;
  /** The next number, of so many bytes. @param {number} bytes */
  const next = (bytes) => {
    at += bytes;
    if (bytes === 8) return Number(view.getBigUint64(at - 8));
    if (bytes === 4) return view.getUint32(at - 4);
    return bytes === 2 ? view.getUint16(at - 2) : bytes && view.getUint8(at - 1);
  };
  const version = places[0];
  const sizes = next(2);
  const [offsetBytes, lengthBytes, baseBytes, indexBytes] = [12, 8, 4, 0].map((bits) => (sizes >> bits) & 15);
  const idBytes = version < 2 ? 2 : 4;
  for (let left = next(idBytes); left > 0; left -= 1) {
    const item = next(idBytes);
    const inData = version > 0 && (next(2) & 15) === 1;
    next(2);
    const base = next(baseBytes);
    const count = next(2);
    // Extents without an offset and a length are all the same.
    for (let extent = offsetBytes || lengthBytes ? count : Math.min(count, 1); extent > 0; extent -= 1) {
      if (version > 0) next(indexBytes);
      yield { item, inData, from: base + next(offsetBytes), length: next(lengthBytes) };
    }
  }
}
