/** @import { AskFrame } from "../types.js" */

/** @param {{ type: string }} frame */
export const isPreview = ({ type }) => type === "link_preview";

/**
 * The requests of all tabs on their way through one connection: in order, numbered anew, no more at once than the service takes.
 */
export class Requests {
  /** @type {{ tab: string, frame: AskFrame }[]} */
  #waiting = [];
  /** By the id on the connection. @type {Map<number, { tab: string, id: number }>} */
  #inFlight = new Map();
  #nextId = 1;
  /** Pings and new tokens go past this row. */
  limit = 60;
  /**
   * Whether the node knows `link_preview`. An older one refuses it without saying which request it means, and ends the connection
   * after a few. So the first one goes alone. @type {boolean | undefined}
   */
  hasPreviews;
  /** The id of that first one, while it has no answer. */
  probe = 0;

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
    const place = this.#waiting.findIndex(({ frame }) => !this.probe || !isPreview(frame));
    if (place < 0) return undefined;
    const [request] = this.#waiting.splice(place, 1);
    const id = this.takeId();
    if (this.hasPreviews === undefined && isPreview(request.frame)) this.probe = id;
    this.#inFlight.set(id, { tab: request.tab, id: request.frame.id });
    return { ...request.frame, id };
  }

  /** Whose request this was, and its id there. @param {number} re */
  answered(re) {
    const request = this.#inFlight.get(re);
    this.#inFlight.delete(re);
    if (re === this.probe) {
      this.probe = 0;
      this.hasPreviews ??= true;
    }
    return request;
  }

  /** The connection is gone. Whoever asked asks again on the next one. */
  clear() {
    this.#waiting = [];
    this.#inFlight.clear();
    this.probe = 0;
    this.hasPreviews = undefined;
  }
}
