import { readFileSync } from "node:fs";

/**
 * The class that connects a bot: Node's own, or that of the package `ws` before Node 22 and for certificates of one's own.
 *
 * @param {string} [caFile]
 * @returns {Promise<unknown>}
 */
export async function webSocketClass(caFile) {
  if (globalThis.WebSocket && caFile === undefined) return globalThis.WebSocket;
  const ws = await loadWs(caFile === undefined ? "before version 22" : "with caFile");
  if (caFile === undefined) return ws.WebSocket;
  const ca = readFileSync(caFile);
  return class extends ws.WebSocket {
    /** @param {string} url @param {string} protocol */
    constructor(url, protocol) {
      super(url, protocol, { ca });
    }
  };
}

/** @param {string} when Node needs the package, for the error. */
async function loadWs(when) {
  // Bundlers take an import in `try` as optional. With `.catch()`, Next.js fails to build where the package is missing.
  try {
    // @ts-expect-error It has no types of its own.
    return await import("ws");
  } catch (error) {
    throw new Error(`Node ${when} needs the package ws for bots: npm install ws`, { cause: error });
  }
}
