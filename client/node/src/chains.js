// Slows and ends bots that answer each other. test/chain-cases.json has the rule for both packages.

/** @import { MessageEvent } from "./message.js" */
import { isDerivedId } from "./ids.js";

/** From this answer on, a chain is long. */
const LONG = 6;
const PAUSE_STEP_MS = 100;
const PAUSE_MS_MAX = 5_000;
/** Without `chainMax`, a long chain ends here. Its branches count together, because three bots double them at each step. */
const ANSWERS_MAX = 100;
/** The next link of a chain follows long before so many other answers. */
const REMEMBERED_MAX = 50_000;

/** Counts how many answers of bots follow each other. No event says that its author is a bot, but the id of an answer does. */
export class Chains {
  /** The length of the chain that ends with each answer, and a count that all its branches share. @type {Map<string, { length: number, all: { answers: number } }>} */
  #links = new Map();
  #chainMax;

  /** @param {number} [chainMax] */
  constructor(chainMax) {
    this.#chainMax = chainMax ?? undefined;
  }

  /** Returns whether the message may still be answered. @param {MessageEvent} message */
  add({ conversation, seq, reply_to, client_msg_id }) {
    if (!reply_to || !isDerivedId(client_msg_id)) return true;
    const before = this.#links.get(`${conversation}/${reply_to}`) ?? { length: 0, all: { answers: 0 } };
    const { all } = before;
    const length = before.length + 1;
    all.answers += 1;
    this.#links.set(`${conversation}/${seq}`, { length, all });
    const [oldest] = this.#links.keys();
    if (this.#links.size > REMEMBERED_MAX) this.#links.delete(oldest);
    return this.#chainMax === undefined ? length < LONG || all.answers < ANSWERS_MAX : length < this.#chainMax;
  }

  /**
   * How long an added message still waits for its handler. The pause begins when it was sent, so those of a
   * conversation's messages do not add up.
   *
   * @param {MessageEvent} message
   * @param {number} nowMs
   */
  pauseMs({ conversation, seq, time_ms }, nowMs) {
    const length = this.#links.get(`${conversation}/${seq}`)?.length ?? 0;
    const wholeMs = Math.min((length - LONG + 1) * PAUSE_STEP_MS, PAUSE_MS_MAX);
    return Math.max(wholeMs - Math.max(nowMs - time_ms, 0), 0);
  }
}
