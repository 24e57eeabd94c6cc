/** @import { Stored } from "../core/outbox.js" */
import { PASSING } from "../core/passing.js";
import { isUnreadable } from "./clean.js";
import { fittingName } from "./name.js";
import { prepare } from "./prepare.js";
import { capacitorFetch, requestByFetch, requestByXhr } from "./request.js";
import { bring, demand, named } from "./tus.js";

/**
 * What an upload needs of the client: `ask` for requests to the service, `urls` of the nodes, and somebody to `tell` how far it is and to
 * show a `reduced` picture meanwhile.
 * @typedef {{ ask: (frame: any) => Promise<any>, urls: () => string[], pause: (ms: number) => Promise<undefined>, signal: AbortSignal,
 *   tell: (news: any) => void, reduced: (thumbnail: Blob) => void }} Way
 */

/** Browsers tell how far a request is. Elsewhere small pieces do. */
const hasXhr = typeof XMLHttpRequest === "function" && !capacitorFetch;
const HOW = hasXhr ? { request: requestByXhr, pieceBytes: 8 << 20 } : { request: requestByFetch, pieceBytes: 1 << 20 };
const TELL_MS = 100;
/** Uploads that the service lost, one after the other. */
const LOSSES = 3;

/** How long to wait after many refusals that end by themselves. */
const BUSY_MS = 15_000;

/** Brings a message's file to the service. Returns what its body has to say of it. @param {Stored} stored @param {Way} way */
export async function upload({ file, upload: before, frame }, way) {
  try {
    if (!file) throw named("file_unreadable");
    const { blob, body, thumbnail } = await prepare(file, frame.body);
    demand(way.signal);
    if (thumbnail) way.reduced(thumbnail);
    way.tell({
      body: { ...body, name: fittingName(frame.body.name) },
      upload: { size: blob.size, isReduced: Boolean(thumbnail) },
    });
    // An earlier attempt may have begun with the same bytes.
    let address = before?.size === blob.size ? before.address : undefined;
    for (let losses = 0; losses < LOSSES; losses += 1) {
      const isNew = !address;
      address ??= await begin(blob, way);
      if (isNew) way.tell({ upload: { address } });
      // Only now: the service has said that it takes the file.
      if (thumbnail && (isNew || !frame.body.thumbnail)) {
        way.tell({ body: { thumbnail: await sendThumbnail(thumbnail, way).catch(() => undefined) } });
      }
      const progress = sparingly((bytes) => way.tell({ progress: bytes / blob.size }));
      if (await bring(blob, address, { ...way, ...HOW, offset: isNew ? 0 : -1, progress })) return { file: address };
      address = undefined;
    }
    throw named("file_not_found");
  } catch (error) {
    throw isUnreadable(error) ? named("file_unreadable") : error;
  }
}

/**
 * An address for a file. What passes is waited for, as with texts.
 * @param {Blob} blob
 * @param {Way} way
 * @returns {Promise<string>}
 */
async function begin(blob, way) {
  const answer = await way.ask({ type: "upload", size: blob.size }).catch((error) => {
    if (!PASSING.test(error.name)) throw error;
  });
  if (!answer) await way.pause(BUSY_MS);
  demand(way.signal);
  return answer?.url ?? begin(blob, way);
}

/** @param {Blob} thumbnail @param {Way} way */
async function sendThumbnail(thumbnail, way) {
  const address = await begin(thumbnail, way);
  // The message may be discarded before the thumbnail has arrived.
  way.tell({ upload: { thumbnail: address } });
  return (await bring(thumbnail, address, { ...way, ...HOW, offset: 0, progress() {} })) ? address : undefined;
}

/** @param {(bytes: number) => void} tell */
function sparingly(tell) {
  let toldAt = 0;
  return (/** @type {number} */ bytes) => {
    if (Date.now() - toldAt < TELL_MS) return;
    toldAt = Date.now();
    tell(bytes);
  };
}
