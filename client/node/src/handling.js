/** @import { MessageEvent } from "./message.js" */
import { setMaxListeners } from "node:events";
import { setImmediate as afterThat, setTimeout as sleep } from "node:timers/promises";
import { Pending } from "./pending.js";

const RETRY_MS_MAX = 300_000;
/** Refusals that pass: docs/reference/errors.md. */
const PASSING_CODES = new Set([1005, 1007, 1202, 1207, 1501, 1502, 1503, 1504, 1506, 1516]);
/** Refusals that the client makes itself, without a trace. */
const LOCAL_NAMES = ["malformed_frame", "frame_too_large", "event_not_found"];

/** @typedef {<Value>(wait: (signal: AbortSignal) => Promise<Value>) => Promise<Value>} Idle */

/** Has each message handled: those of one conversation one after the other, and no conversation waits for another. */
export class Handling {
  #pending = new Pending();
  #stopping = new AbortController();
  /** @type {Set<Promise<unknown>>} */
  #running = new Set();
  /** @type {(() => void)[]} */
  #waitingForRoom = [];

  /**
   * @param {object} options
   * @param {(event: MessageEvent, idle: Idle, hasWaited: boolean) => unknown} options.handle
   * @param {(event: MessageEvent) => number} options.pauseMs How long a message waits first. It takes no room meanwhile.
   * @param {() => void} options.onDone
   * @param {number} options.attempts
   * @param {number} options.concurrency
   */
  constructor({ handle, pauseMs, onDone, attempts, concurrency }) {
    this.handle = handle;
    this.pauseMs = pauseMs;
    this.onDone = onDone;
    this.attempts = attempts;
    this.room = concurrency;
    // Each open question listens.
    setMaxListeners(0, this.#stopping.signal);
  }

  /** @param {MessageEvent} event */
  take(event) {
    if (this.#pending.add(event)) this.#work(event.conversation);
  }

  /** What a later run continues from. @param {Record<string, number>} told Up to where events have come. */
  positions(told) {
    return this.#pending.positions(told);
  }

  /** Nothing new begins. Resolves once all that runs has ended, or this time is over. @param {number} graceMs */
  async stop(graceMs) {
    this.#stopping.abort();
    const over = new AbortController();
    const grace = sleep(graceMs, undefined, { signal: over.signal }).catch(() => {});
    await Promise.race([Promise.allSettled(this.#running), grace]);
    over.abort();
    // What follows from the end of a handler has happened by then.
    await afterThat();
  }

  /** @param {string} conversation */
  async #work(conversation) {
    let hasWaited = false;
    for (let event = this.#pending.first(conversation); event; event = this.#pending.first(conversation)) {
      if (!(await this.#settle(/** @type {MessageEvent} */ (event), hasWaited))) return;
      hasWaited = true;
      this.#pending.done(conversation);
      this.onDone();
    }
  }

  /** Whether it is done with: handled, or given up. @param {MessageEvent} event @param {boolean} hasWaited */
  async #settle(event, hasWaited) {
    const { signal } = this.#stopping;
    const pauseMs = this.pauseMs(event);
    if (pauseMs > 0) await sleep(pauseMs, undefined, { signal }).catch(() => {});
    for (let attempt = 1; ; attempt += 1) {
      const failure = await this.#attempt(event, hasWaited || pauseMs > 0 || attempt > 1 || this.room <= 0);
      if (!failure) return true;
      if (signal.aborted) return false;
      const isLast = attempt === this.attempts || isRefusedForGood(failure.error);
      const what = `message ${event.seq} of ${event.conversation} is ${isLast ? "given up" : "tried again"}`;
      console.error(`Campanile: the handler failed, and ${what}:`, failure.error);
      if (isLast) return true;
      const waitMs = Math.min(1_000 * 2 ** (attempt - 1), RETRY_MS_MAX);
      await sleep(Math.max(waitMs, failure.error?.retryAfter ?? 0), undefined, { signal }).catch(() => {});
    }
  }

  /** @param {MessageEvent} event @param {boolean} hasWaited @returns {Promise<{ error: any } | undefined>} */
  async #attempt(event, hasWaited) {
    await this.#enter();
    const running = new Promise((resolve) => {
      const abandon = () => resolve({ error: undefined });
      if (this.#stopping.signal.aborted) return abandon();
      const handle = async () => this.handle(event, (wait) => this.#idle(wait, abandon), hasWaited);
      handle().then(
        () => resolve(undefined),
        (error) => resolve({ error }),
      );
    });
    this.#running.add(running);
    const failure = await running;
    this.#running.delete(running);
    this.#leave();
    return failure;
  }

  /**
   * A handler that waits for a person makes room for another. If the bot stops, it never continues: it could catch an
   * error, and its message would then count as handled.
   *
   * @template Value
   * @param {(signal: AbortSignal) => Promise<Value>} wait
   * @param {() => void} abandon
   */
  async #idle(wait, abandon) {
    const { signal } = this.#stopping;
    this.#leave();
    try {
      return await wait(signal);
    } finally {
      if (signal.aborted) await new Promise(abandon);
      // It does not queue again, because a handler with two questions would wait for itself.
      this.room -= 1;
    }
  }

  async #enter() {
    if (this.room > 0) this.room -= 1;
    else await new Promise((resolve) => this.#waitingForRoom.push(() => resolve(undefined)));
  }

  #leave() {
    const next = this.room >= 0 && this.#waitingForRoom.shift();
    if (next) next();
    else this.room += 1;
  }
}

/**
 * The client's errors have no class. Those of databases have numbers and names too, but not the service's trace.
 * @param {any} error
 */
function isRefusal(error) {
  const hasForm = Number.isInteger(error?.code) && error.code > 1_000 && error.code < 2_000;
  return hasForm && /^[a-z_]+$/.test(error.name ?? "") && ("traceId" in error || LOCAL_NAMES.includes(error.name));
}

/** @param {any} error */
export const isPassing = (error) => PASSING_CODES.has(error.code);

/** Slow mode, for example, ends soon. @param {any} error */
export function isRefusedForGood(error) {
  const endsSoon = error?.retryAfter > 0 && error.retryAfter <= RETRY_MS_MAX;
  return isRefusal(error) && !isPassing(error) && !endsSoon;
}
