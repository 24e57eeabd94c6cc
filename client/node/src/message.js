/** @import { Body, WireEvent } from "@campanile/client" */
/** @import { Target } from "./download.js" */
/** @import { DownloadOptions } from "./files.js" */
/** @import { More, Sender } from "./sender.js" */
import { derivedId } from "./ids.js";

/** @typedef {Extract<WireEvent, { event: "message" }>} MessageEvent */

/** A message of somebody else. */
export class Message {
  #sender;
  #replies = 0;

  /** @param {MessageEvent} event @param {Sender} sender */
  constructor(event, sender) {
    this.#sender = sender;
    this.conversation = event.conversation;
    this.seq = event.seq;
    this.from = event.from;
    /** In milliseconds. */
    this.time = event.time_ms;
    this.body = /** @type {Body} */ (event.body);
    /** Empty if the body has none. */
    this.text = ("text" in this.body && this.body.text) || "";
    /**
     * What the sender says of the picture or other file, if there is one. `download` fetches it.
     * @type {Extract<Body, { file: string }> | undefined}
     */
    this.file = "file" in this.body ? this.body : undefined;
    /** The seq of the thread's first message, if this one is an answer in a thread. */
    this.thread = event.thread ?? undefined;
    /**
     * The question and options, if it is a poll. Its counts are old: `Bot.getPoll` has the present ones.
     * @type {NonNullable<MessageEvent["poll"]> | undefined}
     */
    this.poll = event.poll ?? undefined;
    /** The state of the call, if a user has called the bot. @type {NonNullable<MessageEvent["call"]> | undefined} */
    this.call = event.call ?? undefined;
    /** All of it, as docs/reference/events.md has it. @type {MessageEvent} */
    this.event = event;
  }

  /**
   * Answers in the same conversation, and in the same thread if there is one. Resolves to the answer's seq.
   *
   * Its id is made of this message: if the handler runs again after a crash, no second answer is sent. The result is
   * `undefined` if the first one had another text.
   *
   * @param {string | Partial<Body>} content
   * @param {More} [more] A `file` to send, and further fields of `send`, such as `mentions`.
   * @returns {Promise<number | undefined>}
   */
  async reply(content, more) {
    const { conversation, from, seq } = this;
    const client_msg_id = derivedId(conversation, from, this.event.client_msg_id, this.#replies++);
    const to = conversation.startsWith("g:") ? { group: conversation.slice(2) } : { user: from };
    const thread = fitsThread(more) ? this.thread : undefined;
    try {
      return await this.#sender.send(to, content, { client_msg_id, reply_to: seq, thread, ...more });
    } catch (error) {
      if (/** @type {Error} */ (error).name === "id_conflict") return undefined;
      throw error;
    }
  }

  /**
   * As `reply`, but begins a thread at this message if it is in none.
   *
   * @param {string | Partial<Body>} content
   * @param {More} [more]
   */
  replyInThread(content, more) {
    const thread = fitsThread(this.event) && fitsThread(more) ? (this.thread ?? this.seq) : undefined;
    return this.reply(content, { thread, ...more });
  }

  /**
   * Fetches the file of this message.
   *
   * @template {Target} [To=undefined]
   * @param {To} [to] A path, that of a directory with a slash at its end, or a stream. Without it, the bytes are the result.
   * @param {DownloadOptions} [options]
   */
  download(to, options) {
    return this.#sender.download(this.event, /** @type {To} */ (to), options);
  }
}

/** The service refuses these messages in a thread, and as the first of one. @param {{ only_to?: unknown, burn?: unknown } | More} [message] */
function fitsThread({ only_to, burn } = {}) {
  return !burn && !(Array.isArray(only_to) && only_to.length > 0);
}
