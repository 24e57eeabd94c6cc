/** @typedef {{ url: string, piece?: Blob | Uint8Array<ArrayBuffer>, offset: number, signal: AbortSignal, sent: (bytes: number) => void }} Piece */
/**
 * A piece for its place, or without one the question how much is there.
 * @typedef {(piece: Piece) => Promise<import("./tus.js").Answer>} Request
 */

/** So long nothing moves before a connection counts as dead. */
const SILENCE_MS = 60_000;

const { CapacitorWebFetch, CapacitorWebXMLHttpRequest } = /** @type {any} */ (globalThis);
/**
 * The plugin CapacitorHttp replaces `fetch` and `XMLHttpRequest` by versions that send no blobs. Then this is the web view's own `fetch`.
 * @type {typeof fetch | undefined}
 */
export const capacitorFetch =
  CapacitorWebXMLHttpRequest?.fullObject === globalThis.XMLHttpRequest ? undefined : CapacitorWebFetch;

/** @param {Piece} piece @returns {Record<string, string>} */
function headers({ piece, offset }) {
  const tus = { "Tus-Resumable": "1.0.0" };
  return piece ? { ...tus, "Upload-Offset": String(offset), "Content-Type": "application/offset+octet-stream" } : tus;
}

/** @param {number} status @param {(name: string) => string | null} header @returns {import("./tus.js").Answer} */
const answerOf = (status, header) => ({
  status,
  offset: Number((status && header("Upload-Offset")) || -1),
  retryAfterMs: Number(status && header("Retry-After")) * 1_000 || 0,
});

/** Tells how much has left while it does. @type {Request} */
export function requestByXhr(piece) {
  return new Promise((resolve) => {
    const request = new XMLHttpRequest();
    /** @type {ReturnType<typeof setTimeout>} */
    let timer;
    const stop = () => request.abort();
    const wait = () => {
      clearTimeout(timer);
      timer = setTimeout(stop, SILENCE_MS);
    };
    request.open(piece.piece ? "PATCH" : "HEAD", piece.url);
    for (const [name, value] of Object.entries(headers(piece))) request.setRequestHeader(name, value);
    request.upload.onprogress = ({ loaded }) => {
      wait();
      piece.sent(loaded);
    };
    request.onloadend = () => {
      clearTimeout(timer);
      piece.signal.removeEventListener("abort", stop);
      resolve(answerOf(request.status, (name) => request.getResponseHeader(name)));
    };
    piece.signal.addEventListener("abort", stop);
    wait();
    request.send(piece.piece);
  });
}

/** @type {Request} */
export async function requestByFetch(piece) {
  const stop = new AbortController();
  const end = () => stop.abort();
  const timer = setTimeout(end, SILENCE_MS);
  piece.signal.addEventListener("abort", end);
  try {
    const method = piece.piece ? "PATCH" : "HEAD";
    const send = capacitorFetch ?? fetch;
    const answer = await send(piece.url, { method, headers: headers(piece), body: piece.piece, signal: stop.signal });
    return answerOf(answer.status, (name) => answer.headers.get(name));
  } catch {
    return answerOf(0, () => null);
  } finally {
    clearTimeout(timer);
    piece.signal.removeEventListener("abort", end);
  }
}
