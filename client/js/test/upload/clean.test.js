import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { clean } from "../../src/upload/clean.js";

/** Letters and numbers as bytes, one after the other. */
const bytes = (...parts) =>
  Buffer.concat(parts.map((part) => (typeof part === "string" ? Buffer.from(part, "latin1") : Buffer.from(part))));
const word = (value) => [value >> 8, value & 255];
const long = (value) => [value >>> 24, (value >> 16) & 255, ...word(value & 65_535)];
const little = (value) => long(value).reverse();

/** Exif of a camera that was turned, in either byte order. */
const exif = (orientation, order = (value) => value) => {
  const two = (value) => order(word(value));
  const four = (value) => order(long(value));
  const isLittle = two(1)[0] === 1;
  const entries = [
    [...two(0x010f), ...two(2), ...four(6), ...four(38)],
    [...two(0x0112), ...two(3), ...four(1), ...two(orientation), 0, 0],
  ];
  return bytes(isLittle ? "II" : "MM", two(42), four(8), two(2), ...entries, four(0), "SECRET");
};
const reversed = (value) => value.reverse();

/** The cleaned file's bytes, and what is known of it. Cleaned twice it is the same. */
async function cleaned(...parts) {
  const file = new Blob([bytes(...parts)], { type: "image/x" });
  const { blob, type, ...known } = await clean(file);
  assert.equal(blob.type, "image/x");
  assert.equal((await clean(blob)).blob.size, blob.size);
  return { isSame: blob === file, result: Buffer.from(await blob.arrayBuffer()), known };
}

const segment = (marker, ...content) => {
  const inside = bytes(...content);
  return bytes([0xff, marker], word(inside.length + 2), inside);
};
const jfif = segment(0xe0, "JFIF\0", [1, 1, 1, 0, 72, 0, 72, 0, 0]);
const profile = segment(0xe2, "ICC_PROFILE\0", [1, 1], "colours");
/** 80 × 60; the data has an escaped 0xff, a mark to restart, and a second scan. */
const scan = bytes(segment(0xda, [1, 1, 0, 0, 63, 0]), [7, 0xff, 0, 8, 0xff, 0xd0, 9]);
const image = bytes(
  segment(0xdb, "tables"),
  segment(0xc0, [8], word(60), word(80), [1]),
  scan,
  segment(0xc4, "more"),
  scan,
);
const end = [0xff, 0xd9];

test("a JPEG keeps its picture, colours and orientation, and nothing else", async () => {
  const extras = [
    segment(0xe1, "Exif\0\0", exif(6)),
    segment(0xe1, "http://ns.adobe.com/xap/1.0/\0 SECRET"),
    profile,
    segment(0xe2, "MPF\0 SECRET"),
    segment(0xed, "Photoshop 3.0\0 SECRET"),
    segment(0xfe, "SECRET"),
  ];
  const { result, known } = await cleaned([0xff, 0xd8], jfif, ...extras, image, end, "SECRET film behind it");
  const upright = segment(
    0xe1,
    "Exif\0\0MM",
    word(42),
    long(8),
    word(1),
    [1, 0x12, 0, 3],
    long(1),
    [0, 6, 0, 0],
    long(0),
  );
  assert.deepEqual(result, bytes([0xff, 0xd8], jfif, upright, profile, image, end));
  assert.deepEqual([known.width, known.height], [60, 80]);
});

test("a JPEG without anything to remove is the same file, and a cut one loses its notes, too", async () => {
  const plain = await cleaned([0xff, 0xd8], jfif, profile, image, end);
  assert.deepEqual([plain.isSame, plain.known.width], [true, 80]);
  const cut = await cleaned([0xff, 0xd8], segment(0xfe, "SECRET"), image);
  assert.deepEqual(cut.result, bytes([0xff, 0xd8], image));
});

test("a thumbnail inside a JPEG goes", async () => {
  const withThumbnail = segment(0xe0, "JFIF\0", [1, 1, 1, 0, 72, 0, 72, 1, 1], "RGB");
  const { result } = await cleaned([0xff, 0xd8], withThumbnail, segment(0xe0, "JFXX\0 SECRET"), image, end);
  assert.deepEqual(result, bytes([0xff, 0xd8], jfif, image, end));
});

const chunk = (name, ...content) => {
  const inside = bytes(name, ...content);
  return bytes(long(inside.length - 4), inside, long(crc32(inside)));
};

test("a PNG keeps its picture, animation and orientation", async () => {
  const head = bytes([0x89], "PNG\r\n\x1a\n", chunk("IHDR", long(80), long(60), [8, 2, 0, 0, 0]));
  const picture = bytes(chunk("acTL", long(2), long(0)), chunk("iCCP", "colours"), chunk("IDAT", "pixels"));
  const texts = ["tEXt", "zTXt", "iTXt", "tIME"].map((name) => chunk(name, "SECRET"));
  const { result, known } = await cleaned(
    head,
    ...texts,
    chunk("eXIf", exif(8, reversed)),
    picture,
    chunk("IEND"),
    "SECRET",
  );
  const turned = chunk("eXIf", "MM", word(42), long(8), word(1), [1, 0x12, 0, 3], long(1), [0, 8, 0, 0], long(0));
  assert.deepEqual(result, bytes(head, turned, picture, chunk("IEND")));
  assert.deepEqual(known, { isAnimated: true, width: 60, height: 80 });
  assert.ok((await cleaned(head, picture, chunk("IEND"))).isSame);
});

const piece = (name, ...content) => {
  const inside = bytes(...content);
  return bytes(name, little(inside.length), inside, inside.length % 2 ? [0] : []);
};
const riff = (...pieces) => bytes("RIFF", little(bytes(...pieces).length + 4), "WEBP", ...pieces);

test("a WebP keeps its picture and animation, and its head tells the truth", async () => {
  const features = (flags) => piece("VP8X", [flags, 0, 0, 0], little(79).slice(0, 3), little(59).slice(0, 3));
  const picture = bytes(piece("ICCP", "colours"), piece("ANMF", "pixels"));
  const notes = [piece("EXIF", exif(6)), piece("XMP ", "SECRET!")];
  const { result, known } = await cleaned(riff(features(0x2e), picture, ...notes), "SECRET");
  assert.deepEqual(result, riff(features(0x22), picture));
  assert.deepEqual(known, { isAnimated: true, width: 80, height: 60 });
  assert.ok((await cleaned(riff(features(0x20), picture))).isSame);

  const simple = await cleaned(riff(piece("VP8L", [0x2f, 79, 0xc0, 14, 0, 0, 0, 0, 0, 0])));
  assert.deepEqual([simple.isSame, simple.known.width, simple.known.height], [true, 80, 60]);
});

const box = (name, ...content) => {
  const inside = bytes(...content);
  return bytes(long(inside.length + 8), name, inside);
};

test("a film forgets its place and camera, and everything else stays where it is", async () => {
  const track = box(
    "tkhd",
    Array(40).fill(0),
    long(0),
    long(65_536),
    Array(28).fill(0),
    long(80 << 16),
    long(60 << 16),
  );
  const film = (...notes) => [
    box("ftyp", "qt  "),
    box("moov", box("mvhd", Array(12).fill(0), long(600), long(900)), box("trak", track), ...notes),
    box("mdat", "pictures"),
  ];
  const list = box("ilst", box("\xa9nam", "a song"), box("\xa9xyz", "SECRET"));
  const tags = box("meta", long(0), box("hdlr", long(0), long(0), "mdirappl"), list);
  const secrets = [
    box("udta", box("\xa9xyz", "SECRET+52.5+013.4/"), box("loci", "SECRET"), tags),
    box("meta", box("hdlr", long(0), long(0), "mdta"), "com.apple.quicktime.location SECRET"),
  ];
  const { result, known } = await cleaned(...film(...secrets));
  const before = bytes(...film(...secrets));
  assert.equal(result.length, before.length);
  assert.equal(result.indexOf("mdat"), before.indexOf("mdat"));
  assert.ok(!result.includes("SECRET") && !result.includes("xyz"));
  assert.ok(result.includes("a song"));
  assert.deepEqual(known, { duration: 1_500, width: 60, height: 80 });
  assert.ok((await cleaned(...film())).isSame);
});

test("a film forgets what its camera measured while it was taken", async () => {
  const track = (kind, places, sizes, ...each) =>
    box(
      "trak",
      box(
        "mdia",
        box("hdlr", long(0), long(0), kind),
        box(
          "minf",
          box(
            "stbl",
            box("stsz", long(0), long(each.length ? 0 : sizes), long(each.length || 3), ...each.map(long)),
            // Two samples in the first chunk, one in the next.
            box("stsc", long(0), long(2), long(1), long(2), long(1), long(2), long(1), long(1)),
            box("stco", long(0), long(2), ...places.map(long)),
          ),
        ),
      ),
    );
  const film = (at) => [
    box("ftyp", "mp41"),
    box("moov", track("vide", [at, at + 40], 6), track("meta", [at + 12, at + 46], 0, 10, 18, 8)),
    box("mdat", "a film with ", "SECRET+52.5+013.4/ and more.", "people", "SECRET+5"),
  ];
  const before = bytes(...film(0));
  const { result } = await cleaned(...film(before.indexOf("a film")));
  assert.equal(result.length, before.length);
  assert.ok(result.includes("a film with \0") && result.includes("\0people\0"));
  assert.ok(!result.includes("SECRET") && !result.includes("013.4"));
});

test("an HEIC picture loses its Exif in place", async () => {
  const entry = (id, type) => box("infe", [2, 0, 0, 0], word(id), word(0), type, "\0");
  const build = (at) => {
    const items = box("iinf", long(0), word(2), entry(1, "hvc1"), entry(2, "Exif"));
    const places = [1, 2].map((id) => [...word(id), ...word(0), ...word(1), ...long(at + 20 * (id - 1)), ...long(20)]);
    const meta = box("meta", long(0), items, box("iloc", long(0), [0x44, 0], word(2), ...places));
    const film = box("mpvd", "a SECRET film");
    return [box("ftyp", "heic"), meta, box("mdat", "pixels of a picture.", "\0\0\0\0Exif with SECRET."), film];
  };
  const before = bytes(...build(0));
  const at = before.indexOf("pixels");
  const { result } = await cleaned(...build(at));
  assert.ok(result.includes("pixels of a picture."));
  assert.ok(!result.includes("SECRET"));
  assert.equal(result.length, before.length);
});

test("what is damaged or nothing of these goes as it is", async () => {
  for (const odd of [
    "",
    "a text",
    "GIF89aP\0<\0",
    "\xff\xd8\xff",
    "RIFF....WEBPVP8X",
    "\x89PNG\r\n\x1a\n....",
    "\0\0\0\x08ftypheic",
  ]) {
    const { isSame } = await cleaned(odd);
    assert.ok(isSame, JSON.stringify(odd));
  }
  assert.deepEqual((await cleaned("GIF89aP\0<\0")).known, { width: 80, height: 60, isAnimated: true });
});

/** A blob as React Native has it: it can be cut, and only a FileReader reads it. */
class PhoneBlob {
  constructor(parts, { type = "" } = {}) {
    if (parts.some((part) => ArrayBuffer.isView(part)))
      throw new Error("Creating blobs from 'ArrayBufferView' is not supported");
    this.data = Buffer.concat(parts.map((part) => part.data));
    this.type = type;
  }

  static of(data, type) {
    return Object.assign(Object.create(PhoneBlob.prototype), { data, type });
  }

  get size() {
    return this.data.length;
  }

  slice(from, to) {
    return PhoneBlob.of(this.data.subarray(from, to), this.type);
  }
}

class PhoneReader {
  readAsDataURL({ data }) {
    this.result = `data:application/octet-stream;base64,${data.toString("base64")}`;
    setImmediate(() => (data.length ? this.onload() : this.onerror()));
  }
}

test("on a phone a photo is cleaned as well, and one that cannot be read is refused", async (context) => {
  const { Blob } = globalThis;
  Object.assign(globalThis, { Blob: PhoneBlob, FileReader: PhoneReader });
  context.after(() => Object.assign(globalThis, { Blob, FileReader: undefined }));
  const photo = bytes([0xff, 0xd8], segment(0xe1, "Exif\0\0", exif(6)), image, end);
  const { blob, width, height } = await clean(PhoneBlob.of(photo, "image/jpeg"));
  assert.deepEqual([width, height, blob.type], [60, 80, "image/jpeg"]);
  const all = Buffer.from(await blob.bytes(0, blob.size));
  assert.equal(all.length, blob.size);
  assert.ok(!all.includes("SECRET") && all.includes(image));
  const middle = await blob.bytes(7, 60);
  assert.deepEqual(Buffer.from(middle), all.subarray(7, 60));
  await assert.rejects(clean(PhoneBlob.of(Buffer.alloc(0), "image/jpeg")), { name: "NotReadableError" });
});
