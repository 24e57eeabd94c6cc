// The service may lose signals, so each seat numbers its items and repeats them until they are acknowledged. Pure.

/** @typedef {{ type: string } & Record<string, any>} SignalItem */
/** Whether a time has come. If not, the core is woken then. @typedef {(at: number) => boolean} IsDue */

const REPEAT_MS = 1_000;
/** Candidates come in bursts. With this pause they share a signal. */
const PAUSE_MS = 100;
/** The service takes 16 KiB. */
const BODY_CHARACTERS = 15_000;
/** A seat that leaves so many items unacknowledged cannot cause more by its own. */
const BACKLOG = 500;

export class Signals {
  /** @type {SignalItem[]} */
  #unacknowledged = [];
  #numbered = 0;
  #received = 0;
  #hasNews = false;
  #sentAt = -Infinity;

  /** @param {SignalItem} item */
  send(item) {
    this.#numbered += 1;
    this.#unacknowledged.push({ n: this.#numbered, ...item });
    this.#hasNews = true;
  }

  /** The items that are new, in order. @param {any} body It is the other user's, so it may be anything. @returns {SignalItem[]} */
  receive(body) {
    if (typeof body?.ack !== "number" || !Array.isArray(body.items)) return [];
    this.#unacknowledged = this.#unacknowledged.filter(({ n }) => n > body.ack);
    if (this.#unacknowledged.length > BACKLOG) return [];
    const fresh = [];
    for (const item of body.items) {
      this.#hasNews = true;
      if (item?.n !== this.#received + 1) continue;
      this.#received += 1;
      fresh.push(item);
    }
    return fresh;
  }

  /** The body to send now, if there is one. @param {number} now @param {IsDue} isDue */
  next(now, isDue) {
    if (!this.#hasNews && !this.#unacknowledged.length) return undefined;
    if (!isDue(this.#sentAt + (this.#hasNews ? PAUSE_MS : REPEAT_MS))) return undefined;
    this.#hasNews = false;
    this.#sentAt = now;
    let characters = 0;
    const items = this.#unacknowledged.filter((item, place) => {
      characters += JSON.stringify(item).length + 1;
      return place === 0 || characters <= BODY_CHARACTERS;
    });
    return { ack: this.#received, items };
  }
}
