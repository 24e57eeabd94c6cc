import { serviceError } from "./link-error.js";

/** @typedef {any} Frame */
/** @typedef {(answer: Frame | undefined, error?: import("../types.js").ServiceError, refusal?: Frame) => void} Done */
/**
 * `epoch` is that of the seqs in the frame. `again` says that the service may have it already. One that `insists` outlives refusals that
 * pass, even if it does not outlive its connection.
 * @typedef {{ epoch?: number, again?: boolean, insists?: boolean }} Manner
 */
/** @typedef {Manner & { frame: Frame, done: Done, repeat: boolean, tries: number, at: number }} Request */

const RETRY_MS = { first: 250, most: 15_000 };
/** Refusals that pass, before a request is given up. */
const TRIES = 8;

/** What a repeated request is answered if the first one was carried out. @type {Record<string, string>} */
const DONE_BEFORE = { leave: "not_a_member", kick: "user_not_found" };

export const NOT_FOUND = { name: "event_not_found", code: 1321 };
export const DISCARDED = { name: "discarded", message: "It was taken back." };

/** @param {Frame} frame @returns {number | undefined} */
const seqIn = (frame) =>
  frame &&
  (frame.seq ||
    frame.reply_to ||
    frame.thread ||
    frame.returns_after ||
    frame.first ||
    frame.last ||
    seqIn(frame.message ?? frame.forwarded));

/**
 * After a restore from a backup, a seq may be that of another message.
 * @param {{ frame: Frame, epoch?: number }} item @param {number | undefined} current The service's epoch.
 */
export const isStale = ({ frame, epoch }, current) => (epoch ?? current) !== current && seqIn(frame);

/**
 * How long to wait after a refusal: as the service says, else a growing random time.
 * @param {Frame} refusal
 * @param {number} tries
 * @param {() => number} random
 */
export function pauseAfter({ retry_after_ms }, tries, random) {
  return retry_after_ms ?? Math.ceil(Math.min(RETRY_MS.most, RETRY_MS.first * 2 ** tries) * (0.5 + random() / 2));
}

/** Requests and their answers, over reconnects too. */
export class Requests {
  #store;
  #lastId = 0;
  /** @type {Request[]} */
  #queue = [];
  /** @type {Map<number, Request>} */
  #open = new Map();

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /**
   * `done` is called once. With `repeat` the request outlives connections and refusals that pass. An error without a refusal
   * says that the connection was lost.
   * @param {Frame} frame
   * @param {Done} [done]
   * @param {Manner} [manner]
   */
  ask(frame, done = () => {}, repeat = true, manner = {}) {
    if (!repeat && !this.#store.online) return done(undefined, serviceError({ name: "unavailable", code: 1502 }));
    this.#queue.push({ frame, done, repeat, tries: 0, at: 0, epoch: this.#store.epoch, insists: repeat, ...manner });
    this.pump();
  }

  pump() {
    const { online, limits, out, now, epoch } = this.#store;
    while (online && this.#open.size < limits.in_flight) {
      const next = this.#queue.findIndex((request) => request.at <= now);
      if (next < 0) return;
      const [request] = this.#queue.splice(next, 1);
      if (isStale(request, epoch)) {
        request.done(undefined, serviceError(NOT_FOUND), NOT_FOUND);
        continue;
      }
      this.#lastId += 1;
      this.#open.set(this.#lastId, request);
      out.push({ ask: { ...request.frame, id: this.#lastId } });
    }
  }

  /** @param {Frame} frame */
  answered(frame) {
    const request = this.#open.get(frame.re);
    if (!request) return;
    this.#open.delete(frame.re);
    this.#settle(request, frame);
    this.pump();
  }

  /**
   * @param {Request} request
   * @param {Frame} frame
   */
  #settle(request, frame) {
    if (frame.type !== "error") return request.done(frame);
    if (frame.effect === "applied" || (request.again && DONE_BEFORE[request.frame.type] === frame.name)) {
      return request.done({ type: "done", re: frame.re });
    }
    if (!request.insists || !frame.retryable || request.tries >= TRIES) {
      return request.done(undefined, serviceError(frame), frame);
    }
    // An election on busy nodes takes longer than all the pauses that the service names.
    const factor = frame.name === "unavailable" ? request.tries + 1 : 1;
    const pause_ms = factor * pauseAfter(frame, request.tries++, this.#store.random);
    request.again = true;
    request.at = this.#store.now + pause_ms;
    this.#queue.push(request);
    this.#store.after(request, pause_ms, () => this.pump());
  }

  /** The connection is lost, and with it what was on its way. */
  lost() {
    const open = [...this.#open.values()];
    this.#open.clear();
    for (const request of open) request.again = true;
    const all = [...open, ...this.#queue];
    this.#queue = all.filter((request) => request.repeat);
    const error = serviceError({ name: "outcome_unknown", code: 1503 });
    for (const { repeat, done } of all) if (!repeat) done(undefined, error);
  }

  /** Nobody will answer any more. @param {import("../types.js").ServiceError} error */
  end(error) {
    const queue = this.#queue;
    this.#queue = [];
    for (const { done } of queue) done(undefined, error);
  }
}
