/** @import { IncomingMessage, RequestOptions } from "node:http" */
/** @import { Target } from "./download.js" */
/** @import { FileSource, Source } from "./file-source.js" */
/** @import { Nodes } from "./nodes.js" */
import { setTimeout as sleep } from "node:timers/promises";
import { download, fileIn } from "./download.js";
import { ServiceError } from "./errors.js";
import { fittingName, kindOf, typeOf } from "./file-names.js";
import { openSource } from "./file-source.js";
import { readAnswer, unanswered } from "./http.js";
import { PICTURE_HEAD_BYTES, pictureSize } from "./picture-size.js";
import { pauseMs } from "./repeat.js";
import { smallVersions } from "./small-versions.js";

const PIECE_BYTES = 4 << 20;
/** Many proxies refuse larger bodies than this with status 413. */
const SMALL_PIECE_BYTES = 1 << 20;
/** Nodes cut what stands still for half as long. */
const SILENCE_MS = 60_000;
/** Uploads that the service lost, one after the other. */
const LOSSES_MAX = 3;
/** How much has arrived is asked first. */
const UNKNOWN = -1;
const TUS = { "tus-resumable": "1.0.0" };
const PASSING_STATUSES = new Set([408, 409, 423, 425, 429, 460]);

/**
 * @typedef {object} UploadOptions
 * @property {string} [name] What the file is called. That of the path, if it is missing.
 * @property {FileSource | false} [thumbnail] A small JPEG, PNG or WebP to show in the file's place. If it is missing, one is made of
 *   a picture where the package `sharp` is installed. `false`: none.
 * @property {(sentBytes: number, size: number) => void} [onProgress]
 */
/** @typedef {{ onProgress?: (receivedBytes: number, size: number) => void }} DownloadOptions */
/**
 * What the body of a message says of a file.
 * @typedef {{ kind: "image" | "audio" | "video" | "file", file: string, name: string, type: string, width?: number,
 *   height?: number, thumbnail?: string, preview?: string }} Uploaded
 */

/** Brings files to the service by tus 1.0 (https://tus.io/protocols/resumable-upload) and fetches them, however often the way breaks. */
export class Files {
  #nodes;
  #giveUpAfterMs;
  #signal;
  #lastUrl = "";

  /**
   * @param {object} options
   * @param {Nodes} options.nodes
   * @param {number} options.giveUpAfterMs How long it is tried again while nothing moves.
   * @param {AbortSignal} [options.signal] Ends everything.
   */
  constructor({ nodes, giveUpAfterMs, signal }) {
    this.#nodes = nodes;
    this.#giveUpAfterMs = giveUpAfterMs;
    this.#signal = signal;
  }

  /**
   * @param {FileSource} file
   * @param {UploadOptions} options
   * @param {(size: number) => Promise<string>} begin Asks the service for a place.
   * @returns {Promise<Uploaded>}
   */
  async upload(file, { name, thumbnail, onProgress }, begin) {
    // Both at once: a stream's errors need a listener from the start.
    const opened = await Promise.allSettled([openSource(file, name), thumbnail && openSource(thumbnail, "thumbnail")]);
    const [source, own] = opened.map((one) => (one.status === "fulfilled" && one.value) || undefined);
    try {
      for (const one of opened) if (one.status === "rejected") throw one.reason;
      const body = await this.#upload(/** @type {Source} */ (source), thumbnail === undefined, begin, onProgress);
      return own ? { ...body, thumbnail: await this.#store(own, begin) } : body;
    } finally {
      await Promise.all([source?.close(), own?.close()]);
    }
  }

  /**
   * @param {Source} source
   * @param {boolean} mayReduce
   * @param {(size: number) => Promise<string>} begin
   * @param {UploadOptions["onProgress"]} onProgress
   * @returns {Promise<Uploaded>}
   */
  async #upload(source, mayReduce, begin, onProgress) {
    const name = fittingName(source.name);
    const type = source.type ?? typeOf(name);
    const kind = kindOf(type);
    const size = kind === "image" ? pictureSize(await source.read(0, Math.min(PICTURE_HEAD_BYTES, source.size))) : {};
    const { preview, thumbnail: small } = mayReduce ? await smallVersions(source, size) : {};
    const file = await this.#store(source, begin, onProgress);
    // The picture is there, so its message is sent even if there is no room for more.
    const thumbnail = small && (await this.#store(await openSource(small, "thumbnail"), begin).catch(() => undefined));
    return { kind, file, name, type, ...size, ...(preview && { preview }), ...(thumbnail && { thumbnail }) };
  }

  /**
   * Resolves to the upload's address.
   *
   * @param {Source} source
   * @param {(size: number) => Promise<string>} begin
   * @param {UploadOptions["onProgress"]} [onProgress]
   */
  async #store(source, begin, onProgress) {
    for (let losses = 0; losses < LOSSES_MAX; losses += 1) {
      const address = await begin(source.size);
      if (await this.#bring(source, address, onProgress)) return address;
    }
    throw new ServiceError({ name: "file_not_found", message: "the service lost the upload", retryable: true });
  }

  /**
   * Returns whether the address was good to the end.
   *
   * @param {Source} source
   * @param {string} path
   * @param {UploadOptions["onProgress"]} onProgress
   */
  async #bring(source, path, onProgress) {
    const patience = this.#patience();
    let pieceBytes = PIECE_BYTES;
    let arrived = 0;
    let offset = 0;
    while (offset < source.size) {
      const piece = await this.#read(source, path, offset, pieceBytes);
      try {
        offset = await this.#send(path, offset, piece);
        if (offset > arrived) patience.renew();
        arrived = offset;
      } catch (thrown) {
        const error = /** @type {ServiceError} */ (thrown);
        if (error.status === 404 || error.status === 410) return false;
        const isTooLong = error.status === 413 && pieceBytes > SMALL_PIECE_BYTES;
        if (isTooLong) pieceBytes = SMALL_PIECE_BYTES;
        else await patience.wait(error);
        offset = UNKNOWN;
        continue;
      }
      onProgress?.(offset, source.size);
    }
    return true;
  }

  /** @param {Source} source @param {string} path @param {number} from @param {number} length */
  async #read(source, path, from, length) {
    if (from === UNKNOWN) return undefined;
    try {
      return await source.read(from, Math.min(from + length, source.size));
    } catch (error) {
      // What has come of it is not to take the app's room for a day.
      await this.#ask(path, { method: "DELETE", headers: TUS }).catch(() => {});
      throw error;
    }
  }

  /**
   * Sends a piece, or asks without one. Resolves to how much of the file has arrived.
   *
   * @param {string} path
   * @param {number} offset
   * @param {Uint8Array} [piece]
   */
  async #send(path, offset, piece) {
    const headers = { ...TUS, "upload-offset": offset, "content-type": "application/offset+octet-stream" };
    const answer = await this.#ask(
      path,
      piece ? { method: "PATCH", headers } : { method: "HEAD", headers: TUS },
      piece,
    );
    answer.resume();
    const arrived = Number(answer.headers["upload-offset"] ?? Number.NaN);
    if (Number.isSafeInteger(arrived)) return arrived;
    const message = "the answer has no Upload-Offset: is this the address of a node?";
    throw new ServiceError({ name: "not_the_service", message }, answer.statusCode);
  }

  /**
   * @template {Target} To
   * @param {unknown} body Of the message.
   * @param {To} to
   * @param {DownloadOptions} options
   * @param {(file: string) => Promise<string>} locate Asks the service where the file is.
   */
  download(body, to, { onProgress }, locate) {
    const { file, name, size } = fileIn(body);
    const bytes = this.#bytes(() => locate(file), size);
    return download(onProgress ? counted(bytes, size, onProgress) : bytes, name, to);
  }

  /**
   * The file's bytes. `locate` is asked for its address before each request, as an address ends after some minutes.
   *
   * @param {() => Promise<string>} locate
   * @param {number} size
   */
  async *#bytes(locate, size) {
    const patience = this.#patience();
    let received = 0;
    while (received < size) {
      const path = await locate();
      try {
        const headers = { range: `bytes=${received}-` };
        const answer = await this.#ask(path, { method: "GET", headers });
        if (answer.statusCode !== 206) throw new ServiceError({ name: "not_the_service", message: "no part came" });
        for await (const bytes of answer) {
          received += bytes.length;
          patience.renew();
          yield/** @type {Buffer} */ (bytes);
        }
      } catch (thrown) {
        await patience.wait(thrown instanceof ServiceError ? thrown : unanswered(/** @type {Error} */ (thrown)));
      }
    }
  }

  /** The beginning of a good answer. @param {string} path @param {RequestOptions} options @param {Uint8Array} [content] */
  #ask(path, options, content) {
    const url = this.#nodes.current();
    const headers = { ...options.headers, ...(content && { "content-length": content.length }) };
    this.#lastUrl = url;
    return /** @type {Promise<IncomingMessage>} */ (
      new Promise((resolve, reject) => {
        const asked = this.#nodes.request(url, { ...options, path, headers, signal: this.#signal }, (answer) => {
          const status = answer.statusCode ?? 0;
          if (status < 300) return resolve(answer);
          answer
            .toArray()
            .then((parts) => refuse(status, Buffer.concat(parts)))
            .catch(reject);
        });
        asked.setTimeout(SILENCE_MS, () => asked.destroy(new Error(`nothing moved for ${SILENCE_MS} ms`)));
        asked.on("error", (error) => reject(unanswered(error)));
        asked.end(content);
      })
    );
  }

  /** Waits between attempts, until nothing has moved for too long. */
  #patience() {
    let attempt = 0;
    let end = 0;
    return {
      renew: () => {
        attempt = 0;
      },
      wait: async (/** @type {ServiceError} */ error) => {
        attempt += 1;
        if (attempt === 1) end = Date.now() + this.#giveUpAfterMs;
        const pause = pauseMs(error, attempt, Math.random());
        if (!passes(error) || this.#signal?.aborted || Date.now() + pause > end) throw error;
        this.#nodes.leave(this.#lastUrl);
        await sleep(pause, undefined, { signal: this.#signal });
      },
    };
  }
}

/** @param {AsyncIterable<Buffer>} bytes @param {number} size @param {NonNullable<DownloadOptions["onProgress"]>} onProgress */
async function* counted(bytes, size, onProgress) {
  let received = 0;
  for await (const part of bytes) {
    yield part;
    received += part.length;
    onProgress(received, size);
  }
}

/** @param {ServiceError} error */
function passes({ status, retryable }) {
  return status === undefined ? retryable : PASSING_STATUSES.has(status) || status >= 500;
}

/** Many of these answers have a status alone. @param {number} status @param {Buffer} content */
function refuse(status, content) {
  if (content.length > 0) return readAnswer(status, content);
  throw new ServiceError({ name: "file_refused", message: `the node answered with HTTP ${status}` }, status);
}
