const FIRST_MS = 2_000;
const LONGEST_MS = 16_000;
/** For a pong if there is no other address to go to. */
const PONG_MS = 5_000;
/** For a pong that no request waits for. A short stall of a node must not send all its idle clients away. */
const IDLE_PONG_MS = 4_000;
/** How long the longer waits are kept on a new connection, and after an answer that needed them. */
const NEW_MS = 10_000;
const NEEDED_MS = 60_000;

/**
 * How long a node may be silent. A slow link looks like a silent node, so the waits double from the second silence on.
 * client/js/test/patience.json has the times, which all clients share.
 */
export class Patience {
  #hasChoice;
  #silences = 0;
  #keptUntil = 0;

  /** @param {number} addresses */
  constructor(addresses) {
    this.#hasChoice = addresses > 1;
  }

  /** From a request to the ping. */
  answerMs() {
    return Math.min(FIRST_MS * 2 ** Math.max(this.#silences - 1, 0), LONGEST_MS);
  }

  /** @param {boolean} isUrgent A request waits. */
  pongMs(isUrgent) {
    if (isUrgent && this.#hasChoice) return this.answerMs();
    return Math.max(this.answerMs(), this.#hasChoice ? IDLE_PONG_MS : PONG_MS);
  }

  /** For a step of connecting, or for an idle connection until its ping. @param {number} waits @param {number} longestMs */
  stepMs(waits, longestMs) {
    return this.#hasChoice ? Math.min(waits * this.answerMs(), longestMs) : longestMs;
  }

  ranOut() {
    this.#silences += 1;
  }

  /** @param {number} now */
  connected(now) {
    this.#keptUntil = now + NEW_MS;
  }

  /** @param {number} now @param {number} pingMs How long a ping has waited for this sign of life. */
  heard(now, pingMs) {
    if (pingMs > FIRST_MS) this.#keptUntil = now + NEEDED_MS;
    if (now >= this.#keptUntil) this.#silences = 0;
  }
}
