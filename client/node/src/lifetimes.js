/** @import { MessageEvent } from "./message.js" */

const MESSAGES_MAX = 10_000;

/** After a restore from a backup, a seq alone may be that of another message. @param {Partial<MessageEvent>} event */
const keyOf = ({ conversation, seq, time_ms }) => `${conversation} ${seq} ${time_ms}`;

/** Remembers when the latest expiring messages end, which the service no longer tells after a recall. */
export class Lifetimes {
  /** @type {Map<string, Partial<MessageEvent>>} */
  #seen = new Map();

  /** @param {MessageEvent} event */
  add(event) {
    const { expires_ms, burn } = event;
    if (expires_ms || burn) this.#seen.set(keyOf(event), { expires_ms, burn });
    if (this.#seen.size > MESSAGES_MAX) this.#seen.delete(this.#seen.keys().next().value ?? "");
  }

  /**
   * The `expires_ms` and `burn` that a recall has taken from the message, if they are known.
   *
   * @param {Partial<MessageEvent>} event
   * @returns {Partial<MessageEvent> | undefined}
   */
  lostBy(event) {
    return event.recalled && !event.recalled.expired ? this.#seen.get(keyOf(event)) : undefined;
  }
}
