/** @import { Source } from "./file-source.js" */
import { previewOf } from "@campanile/client/thumbhash";
import { Slots } from "./slots.js";

// The sizes are those of the web client, so that all pictures of a conversation look alike.
const THUMBNAIL_PX = 480;
const PREVIEW_PX = 100;
/** Files below this need no smaller one beside them. */
const SMALL_BYTES = 50_000;
/** The picture is in memory meanwhile, and so are its pixels. */
const BYTES_MAX = 32 << 20;
const PIXELS_MAX = 50_000_000;
const slots = new Slots(4);

/** @type {Promise<any> | undefined} */
let library;

/**
 * A picture's blurred preview, and a thumbnail where that saves something. Nothing without the package `sharp`, or if it cannot read
 * the picture: the message is sent all the same.
 *
 * @param {Source} source
 * @param {{ width?: number, height?: number }} size Known of JPEG, PNG, GIF and WebP. No other format reaches the library.
 * @returns {Promise<{ preview?: string, thumbnail?: Uint8Array }>}
 */
export async function smallVersions(source, { width = 0, height = 0 }) {
  if (!width || width * height > PIXELS_MAX || source.size > BYTES_MAX) return {};
  library ??= loadSharp();
  const sharp = await library;
  if (!sharp) return {};
  return slots.run(async () => reduce(sharp, await source.read(0, source.size)).catch(() => ({})));
}

async function loadSharp() {
  try {
    const loaded = await import("sharp");
    return loaded.default;
  } catch {
    return undefined;
  }
}

/** @param {any} sharp @param {Uint8Array} bytes */
async function reduce(sharp, bytes) {
  const within = (/** @type {number} */ px) => ({ width: px, height: px, fit: "inside", withoutEnlargement: true });
  const picture = sharp(bytes, { limitInputPixels: PIXELS_MAX });
  const { pages = 1 } = await picture.metadata();
  // `rotate` turns it as its camera says. The result has none of the camera's metadata.
  const small = await picture.rotate().resize(within(THUMBNAIL_PX)).webp({ quality: 80 }).toBuffer();
  const tiny = sharp(small).resize(within(PREVIEW_PX)).ensureAlpha();
  const { data, info } = await tiny.raw().toBuffer({ resolveWithObject: true });
  // One that moves is shown itself.
  const isStill = pages === 1 && !isAnimatedPng(bytes);
  const saves = bytes.length > SMALL_BYTES && small.length < bytes.length / 2;
  const preview = previewOf({ width: info.width, height: info.height, data });
  return { preview, thumbnail: isStill && saves ? small : undefined };
}

/** The library sees its first frame alone. @param {Uint8Array} bytes */
function isAnimatedPng({ buffer, byteOffset, length }) {
  const png = Buffer.from(buffer, byteOffset, length);
  return png.toString("latin1", 1, 4) === "PNG" && png.subarray(0, png.indexOf("IDAT")).includes("acTL");
}
