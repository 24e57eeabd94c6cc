// Mangled photos and films.
import assert from "node:assert/strict";
import { test } from "node:test";
import { clean } from "../../src/upload/clean.js";
import { eachMangled } from "../mangled.js";
import { journeyTest } from "../node.js";

/** Letters and numbers as bytes, one after the other. */
const bytes = (...parts) =>
  Buffer.concat(parts.map((part) => (typeof part === "string" ? Buffer.from(part, "latin1") : Buffer.from(part))));
const word = (value) => [value >> 8, value & 255];
const long = (value) => [value >>> 24, (value >> 16) & 255, ...word(value & 65_535)];
/** As many copies of a part as fit into a size. */
const filled = (size, part) => Buffer.alloc(size - (size % part.length), part);

const box = (name, ...content) => bytes(long(bytes(...content).length + 8), name, ...content);
const segment = (marker, ...content) => bytes([0xff, marker], word(bytes(...content).length + 2), ...content);
const chunk = (name, ...content) => bytes(long(bytes(...content).length), name, ...content, long(0));
const piece = (name, content) => bytes(name, long(content.length).reverse(), content);
const webp = (...pieces) => bytes("RIFF", long(bytes(...pieces).length + 4).reverse(), "WEBP", ...pieces);
const png = (...chunks) => bytes("\x89PNG\r\n\x1a\n", chunk("IHDR", long(80), long(60)), ...chunks, chunk("IEND"));
const jpeg = (...segments) => bytes([0xff, 0xd8], ...segments, [0xff, 0xd9]);
const film = (...boxes) => bytes(box("ftyp", "mp41"), box("moov", ...boxes), box("mdat", "pictures and places"));
const exif = bytes("MM", word(42), long(8), word(1), word(0x0112), word(3), long(1), word(6), word(0), long(0), "here");

/** A track of measurements, with one sample of `size` bytes at each of the `places`. */
function track(size, places) {
  const sizes = box("stsz", long(0), long(size), long(places.length / 4));
  const runs = box("stsc", long(0), long(1), long(1), long(1), long(1));
  const tables = box("stbl", sizes, runs, box("stco", long(0), long(places.length / 4), places));
  return box("trak", box("mdia", box("hdlr", long(0), long(0), "meta"), box("minf", tables)));
}

/** A picture whose item 1 is Exif. `sizes` has the bytes of an offset and of a length. */
function heif(sizes, count, items) {
  const infos = box("iinf", long(0), word(1), box("infe", [2, 0, 0, 0], word(1), word(0), "Exif\0"));
  const places = box("iloc", long(0), [sizes, 0], word(count), items);
  return bytes(box("ftyp", "heic"), box("meta", long(0), infos, places), box("mdat", exif), box("mpvd", "a film"));
}

const EXAMPLES = [
  jpeg(
    segment(0xe0, "JFIF\0", [1, 1, 1, 0, 72, 0, 72, 1, 1], "RGB"),
    segment(0xe1, "Exif\0\0", exif),
    segment(0xc0, [8], word(60), word(80), [1]),
    segment(0xda, [1, 1, 0, 0, 63, 0]),
    [7, 0xff, 0, 8, 0xff, 0xd0, 9],
  ),
  png(chunk("tEXt", "here"), chunk("eXIf", exif), chunk("IDAT", "pixels")),
  webp(piece("VP8X", bytes([0x2e], Array(9).fill(0))), piece("ANMF", "pixels"), piece("EXIF", exif)),
  film(box("mvhd", Array(12).fill(0), long(600), long(900)), track(6, bytes(long(200))), box("udta", box("loci"))),
  heif(0x44, 1, bytes(word(1), word(0), word(1), long(105), long(exif.length))),
];

test("a mangled photo or film is cleaned or goes as it is, and hardly grows", async () => {
  for (const example of EXAMPLES) {
    const file = new Blob([example]);
    assert.notEqual((await clean(file)).blob, file, "each example has something to remove");
  }
  await eachMangled(EXAMPLES, async (input) => {
    const { blob, type } = await clean(new Blob([input]));
    // The orientation of a picture is written anew.
    assert.ok(blob.size <= input.length + 64);
    // Films have places that count from their beginning.
    if (type === "video/mp4") assert.equal(blob.size, input.length);
  });
});

const SIZE = 128 << 10;
/** Files that ask for the most work for their size. */
const COSTLY = {
  "a JPEG of comments": (size) => jpeg(filled(size, segment(0xfe, "a comment"))),
  "a JPEG of scans": (size) => jpeg(filled(size, bytes(segment(0xda), Array(252).fill(1)))),
  "a PNG of texts": (size) => png(filled(size, chunk("tEXt"))),
  "a WebP of notes": (size) => webp(filled(size, piece("EXIF", "here"))),
  "a film of tracks": (size) => film(filled(size, box("trak", box("free")))),
  "a film whose samples are all of it": (size) => film(track(0xffffffff, filled(size, bytes(long(0))))),
  "a picture whose Exif is all of it, many times": (size) =>
    heif(0x44, Math.floor(size / 14), filled(size, bytes(word(1), word(0), word(1), long(0), long(size)))),
  "a picture with parts that take no room": (size) =>
    heif(0, Math.floor(size / 6), filled(size, bytes(word(1), word(0), word(0xffff)))),
};

/** The time that this process has computed, which other processes do not prolong. */
async function costMs(content) {
  const file = new Blob([content]);
  const before = process.cpuUsage();
  await clean(file);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

for (const [what, build] of Object.entries(COSTLY)) {
  journeyTest(`the cost of ${what} grows in a line`, async () => {
    const memory = process.resourceUsage().maxRSS;
    // A square would take 256 times as long. One good run is proof, because collecting garbage only adds time.
    let isLinear = false;
    for (let run = 0; run < 5 && !isLinear; run += 1) {
      const allowedMs = 64 * (await costMs(build(SIZE / 16))) + 100;
      isLinear = (await costMs(build(SIZE))) < Math.min(allowedMs, 10_000);
    }
    assert.ok(isLinear);
    const takenKiB = process.resourceUsage().maxRSS - memory;
    assert.ok(takenKiB < 128 << 10, `${takenKiB} KiB`);
  });
}
