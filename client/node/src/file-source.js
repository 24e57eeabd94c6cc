import { createWriteStream, mkdtempSync } from "node:fs";
import { open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { fileURLToPath } from "node:url";
import { ServiceError } from "./errors.js";

/**
 * A path, bytes, or a stream of bytes.
 * @typedef {string | URL | Uint8Array | Blob | AsyncIterable<Uint8Array | string>} FileSource
 */
/**
 * Something to send, which can be read at any place.
 * @typedef {object} Source
 * @property {string} name
 * @property {string} [type] If it says one itself.
 * @property {number} size
 * @property {(from: number, to: number) => Promise<Uint8Array>} read
 * @property {() => Promise<void>} close
 */

/** @param {FileSource} file @param {string} [name] @returns {Promise<Source>} */
export async function openSource(file, name) {
  if (typeof file === "string" || file instanceof URL) {
    const path = file instanceof URL ? fileURLToPath(file) : file;
    return openPath(path, name ?? basename(path));
  }
  if (file instanceof Blob) return blobSource(file, name ?? /** @type {Partial<File>} */ (file).name);
  if (file instanceof Uint8Array) {
    const read = async (/** @type {number} */ from, /** @type {number} */ to) => file.subarray(from, to);
    return { name: demand(name), size: file.length, read, close: async () => {} };
  }
  if (typeof file?.[Symbol.asyncIterator] !== "function") {
    throw new TypeError("file: expected a path, bytes, a Blob or a stream");
  }
  const { path, readableEnded } = /** @type {{ path?: unknown, readableEnded?: boolean }} */ (file);
  if (readableEnded) throw new TypeError("file: the stream was already read and would arrive empty: open it again");
  return openStream(file, demand(name ?? (typeof path === "string" ? basename(path) : undefined)));
}

/** @param {string | undefined} name */
function demand(name) {
  if (!name) throw new TypeError("name: bytes have none, so say what the file is called, such as report.pdf");
  return name;
}

/** @param {Blob} blob @param {string} [name] @returns {Source} */
function blobSource(blob, name) {
  return {
    name: demand(name),
    type: blob.type || undefined,
    size: blob.size,
    read: async (from, to) => new Uint8Array(await blob.slice(from, to).arrayBuffer()),
    close: async () => {},
  };
}

/** @param {string} path @param {string} name @returns {Promise<Source>} */
async function openPath(path, name) {
  const file = await open(path);
  try {
    const before = await file.stat();
    if (!before.isFile()) throw new TypeError(`file: ${path} is no file`);
    const { size } = before;
    return {
      name,
      size,
      async read(from, to) {
        const bytes = Buffer.allocUnsafe(to - from);
        const { bytesRead } = await file.read(bytes, 0, bytes.length, from);
        const now = await file.stat();
        if (now.size !== size || now.mtimeMs !== before.mtimeMs) throw changed(path);
        return bytes.subarray(0, bytesRead);
      },
      close: () => file.close(),
    };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** @param {string} path */
function changed(path) {
  const message = `${path} was changed while it was sent: send it again`;
  return new ServiceError({ name: "file_changed", message, effect: "none", retryable: true });
}

/**
 * The service asks first how long a file is, and after a cut for what has gone by: so a stream is on the disk meanwhile.
 *
 * @param {AsyncIterable<Uint8Array | string>} stream
 * @param {string} name
 */
async function openStream(stream, name) {
  // Nothing is waited for before somebody hears of the stream's errors.
  const directory = mkdtempSync(join(tmpdir(), "campanile-"));
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    const path = join(directory, "file");
    await pipeline(stream, createWriteStream(path, { mode: 0o600 }));
    const source = await openPath(path, name);
    return { ...source, close: () => source.close().finally(remove) };
  } catch (error) {
    await remove();
    throw error;
  }
}
