/** @import { AskFrame } from "../types.js" */

/** Requests whose answers can have hundreds of kilobytes. */
const PAGES = /history|conversations|search|pins/;
/** A slow mobile link, of 128 kbit/s, and the longest time that a frame is granted on it. */
const BYTES_PER_MS = 16;
const TRANSIT_MS = 4_000;

/**
 * The requests of all tabs on their way through one connection: in order, numbered anew, no more at once than the service takes.
 */
export class Requests {
  /** @type {{ tab: string, frame: AskFrame }[]} */
  #waiting = [];
  /** By the id on the connection. @type {Map<number, { tab: string, frame: AskFrame }>} */
  #inFlight = new Map();
  #nextId = 1;
  /** Pings and new tokens go past this row. */
  limit = 60;

  /** An id that no other request on this connection has. */
  takeId() {
    return this.#nextId++;
  }

  /** @param {string} tab @param {AskFrame} frame */
  push(tab, frame) {
    this.#waiting.push({ tab, frame });
  }

  /** The next one that may be sent now. @returns {AskFrame | undefined} */
  next() {
    if (this.#inFlight.size >= this.limit) return undefined;
    const request = this.#waiting.shift();
    if (!request) return undefined;
    const id = this.takeId();
    this.#inFlight.set(id, request);
    return { ...request.frame, id };
  }

  isWaiting() {
    return this.#inFlight.size > 0;
  }

  /** How long a large frame may hold up a pong. A WebSocket shows nothing of a frame before it is whole. */
  transitMs() {
    const times = [...this.#inFlight.values()].map(({ frame }) =>
      PAGES.test(frame.type) ? TRANSIT_MS : Math.floor(JSON.stringify(frame).length / BYTES_PER_MS),
    );
    return Math.min(Math.max(0, ...times), TRANSIT_MS);
  }

  /** Whose request this was, with its id there. @param {number} re */
  answered(re) {
    const request = this.#inFlight.get(re);
    this.#inFlight.delete(re);
    return request;
  }

  /** The connection is gone. Whoever asked asks again on the next one. */
  clear() {
    this.#waiting = [];
    this.#inFlight.clear();
  }
}
