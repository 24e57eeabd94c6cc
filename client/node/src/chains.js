/** @import { MessageEvent } from "./message.js" */
import { isDerivedId } from "./ids.js";

/** The next link of a chain follows long before so many other answers. */
const REMEMBERED_MAX = 50_000;

/** Counts how many answers of bots follow each other. No event says that its author is a bot, but the id of an answer does. */
export class Chains {
  /** @type {Map<string, number>} */
  #lengths = new Map();

  /** Returns the length of the chain that ends with this message. @param {MessageEvent} message */
  add({ conversation, seq, reply_to, client_msg_id }) {
    if (!reply_to || !isDerivedId(client_msg_id)) return 0;
    const length = (this.#lengths.get(`${conversation}/${reply_to}`) ?? 0) + 1;
    this.#lengths.set(`${conversation}/${seq}`, length);
    const [oldest] = this.#lengths.keys();
    if (this.#lengths.size > REMEMBERED_MAX) this.#lengths.delete(oldest);
    return length;
  }
}
