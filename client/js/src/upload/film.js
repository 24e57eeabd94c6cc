import { Blanks, boxesIn } from "./boxes.js";
import { lettersOf, viewOf } from "./reader.js";

/** @import { Box } from "./boxes.js" */
/** @import { Cleaned, Read } from "./reader.js" */

/** Chapters and titles. */
const KEPT = /^(chpl|name|titl)$/;

/** Tracks that people see, hear or read. Others have what the camera measured, such as its place, several times a second. */
const SHOWN = /^(vide|auxv|pict|soun|text|sbtl|subt|clcp|tmcd)$/;

/** Without the place, the camera and the like. @param {Read} read @param {number} size @returns {Promise<Cleaned | undefined>} */
export async function cleanFilm(read, size) {
  const blanks = new Blanks(size);
  const top = await boxesIn(read, 0, size);
  const film = top.find(({ name }) => name === "moov");
  if (!film) return undefined;
  /** @type {Omit<Cleaned, "parts">} */
  const known = {};
  /** @param {Box[]} boxes */
  const walk = async (boxes) => {
    for (const box of boxes) {
      const { name, from, end } = box;
      if (name === "trak") {
        const inner = await boxesIn(read, from, end);
        await cleanTrack(read, inner, size, blanks);
        await walk(inner);
      }
      if (name === "meta" || name === "uuid") blanks.free(box);
      else if (name === "udta") await cleanNotes(read, box, blanks);
      else if (name === "mvhd") known.duration = durationOf(await read(from, 32));
      else if (name === "tkhd") Object.assign(known, sizeOf(await read(from, end - from)));
    }
  };
  await walk(await boxesIn(read, film.from, film.end));
  for (const box of top) if (box.name === "uuid" || box.name === "meta") blanks.free(box);
  return { parts: blanks.parts(size), ...known };
}

/**
 * Overwrites what a track says, unless it is shown.
 * @param {Read} read
 * @param {Box[]} track
 * @param {number} size
 * @param {Blanks} blanks
 */
async function cleanTrack(read, track, size, blanks) {
  const inside = async (/** @type {Box | undefined} */ box) => (box ? await boxesIn(read, box.from, box.end) : []);
  const named = (/** @type {Box[]} */ boxes, /** @type {string} */ wanted) => boxes.find(({ name }) => name === wanted);
  const media = await inside(named(track, "mdia"));
  const kind = named(media, "hdlr");
  if (!kind || SHOWN.test(lettersOf(await read(kind.from + 8, 4)))) return;
  const tables = await inside(named(await inside(named(media, "minf")), "stbl"));
  const table = async (/** @type {string} */ name) => {
    const box = named(tables, name);
    return box && viewOf(await read(box.from, box.end - box.from));
  };
  const [sizes, runs, short, long] = [
    await table("stsz"),
    await table("stsc"),
    await table("stco"),
    await table("co64"),
  ];
  const places = short ?? long;
  if (!sizes || !runs || !places) return;
  let sample = 0;
  let run = 0;
  for (let chunk = 0; chunk < places.getUint32(4); chunk += 1) {
    // Each run of chunks has as many samples in every chunk.
    while (run + 1 < runs.getUint32(4) && runs.getUint32(8 + 12 * (run + 1)) <= chunk + 1) run += 1;
    const samples = runs.getUint32(12 + 12 * run);
    const from = short ? short.getUint32(8 + 4 * chunk) : Number(places.getBigUint64(8 + 8 * chunk));
    let length = samples * sizes.getUint32(4);
    if (!length) {
      for (const end = Math.min(sample + samples, sizes.getUint32(8)); sample < end; sample += 1)
        length += sizes.getUint32(12 + 4 * sample);
    }
    blanks.clear(from, Math.min(from + length, size));
  }
}

/** Notes of the camera's maker; and tags of songs, which stay. @param {Read} read @param {Box} notes @param {Blanks} blanks */
async function cleanNotes(read, { from, end }, blanks) {
  for (const box of await boxesIn(read, from, end)) {
    const isTags = box.name === "meta" && lettersOf(await read(box.from, 40)).includes("mdir");
    if (!isTags && !KEPT.test(box.name)) blanks.free(box);
    const list = isTags && (await boxesIn(read, box.from + 4, box.end)).find(({ name }) => name === "ilst");
    // Some programs write the location among the tags.
    for (const tag of list ? await boxesIn(read, list.from, list.end) : [])
      if (tag.name === "\xa9xyz") blanks.free(tag);
  }
}

/** @param {Uint8Array} header `mvhd` */
function durationOf(header) {
  const view = viewOf(header);
  const isLong = header[0] === 1;
  const perSecond = view.getUint32(isLong ? 20 : 12);
  const length = isLong ? Number(view.getBigUint64(24)) : view.getUint32(16);
  return perSecond && length ? Math.round((length * 1_000) / perSecond) : undefined;
}

/** @param {Uint8Array} header `tkhd`: at its end are a matrix and the size, in 65,536ths. */
function sizeOf(header) {
  const view = viewOf(header);
  const [width, height] = [8, 4].map((back) => view.getUint32(header.length - back) >>> 16);
  if (!width || !height) return undefined;
  // A film that was held upright is turned.
  const isTurned = view.getUint32(header.length - 44) === 0;
  return isTurned ? { width: height, height: width } : { width, height };
}
