import { basename } from "node:path";

/** What browsers show by themselves: the service gives them these as they are, and all others to save. */
const SHOWN = {
  "image/avif": "avif",
  "image/bmp": "bmp",
  "image/gif": "gif",
  "image/jpeg": "jpg jpeg jpe jfif",
  "image/png": "png",
  "image/webp": "webp",
  "audio/aac": "aac",
  "audio/flac": "flac",
  "audio/mp4": "m4a",
  "audio/mpeg": "mp3",
  "audio/ogg": "ogg oga opus",
  "audio/wav": "wav",
  "audio/webm": "weba",
  "video/mp4": "mp4 m4v",
  "video/ogg": "ogv",
  "video/quicktime": "mov qt",
  "video/webm": "webm",
  "video/x-matroska": "mkv",
};
const OTHERS = {
  "application/epub+zip": "epub",
  "application/gzip": "gz tgz",
  "application/json": "json",
  "application/msword": "doc",
  "application/pdf": "pdf",
  "application/rtf": "rtf",
  "application/vnd.ms-excel": "xls",
  "application/vnd.ms-powerpoint": "ppt",
  "application/vnd.oasis.opendocument.presentation": "odp",
  "application/vnd.oasis.opendocument.spreadsheet": "ods",
  "application/vnd.oasis.opendocument.text": "odt",
  "application/vnd.openxmlformats-officedocument.presentationml.presentation": "pptx",
  "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet": "xlsx",
  "application/vnd.openxmlformats-officedocument.wordprocessingml.document": "docx",
  "application/xml": "xml",
  "application/zip": "zip",
  "image/heic": "heic",
  "image/heif": "heif",
  "image/svg+xml": "svg",
  "image/tiff": "tif tiff",
  "text/calendar": "ics",
  "text/csv": "csv",
  "text/html": "html htm",
  "text/markdown": "md",
  "text/plain": "txt log",
  "text/vcard": "vcf",
};
const TYPES = new Map(
  Object.entries({ ...SHOWN, ...OTHERS }).flatMap(([type, endings]) => endings.split(" ").map((one) => [one, type])),
);

/** What the service takes. */
const NAME_BYTES = 255;

/** The MIME type, by how the name ends. @param {string} name */
export function typeOf(name) {
  const ending = /\.([^.]*)$/.exec(name)?.[1].toLowerCase() ?? "";
  return TYPES.get(ending) ?? "application/octet-stream";
}

/** @param {string} type @returns {"image" | "audio" | "video" | "file"} */
export function kindOf(type) {
  const [named] = type.toLowerCase().split(";");
  return named in SHOWN ? /** @type {any} */ (named.split("/")[0]) : "file";
}

/** One visible line that the service takes. A long name loses its middle: its end says what kind of file it is. @param {string} name */
export function fittingName(name) {
  const line = name.replace(/\p{Cc}/gu, " ").trim() || "file";
  if (Buffer.byteLength(line) <= NAME_BYTES) return line;
  const [ending = ""] = line.match(/\.\w{1,10}$/) ?? [];
  const letters = [...line].slice(0, NAME_BYTES);
  const shorter = () => `${letters.join("")}…${ending}`;
  while (Buffer.byteLength(shorter()) > NAME_BYTES) letters.pop();
  return shorter();
}

/** The name that somebody gave a file, as one that stays in its directory and is good on any system. @param {string} name */
export function safeName(name) {
  const last = basename(name.replaceAll("\\", "/"));
  // Characters that Windows refuses or nobody sees, such as those that turn the direction of a text.
  const plain = last.replace(/[\p{Cc}\p{Cf}<>:"|?*]/gu, "_").replace(/^[.\s]+|[.\s]+$/g, "");
  const isDevice = /^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i.test(plain);
  return fittingName(isDevice ? `_${plain}` : plain);
}
