/** @import { Body, WireEvent } from "@campanile/client" */
/** @import { Parts } from "./answer.js" */
/** @import { Target } from "./download.js" */
/** @import { DownloadOptions } from "./files.js" */
/** @import { Idle } from "./handling.js" */
/** @import { Button } from "./question.js" */
/** @import { Restrictions } from "./restrictions.js" */
/** @import { More, Sender } from "./sender.js" */
import { streamAnswer } from "./answer.js";
import { answerId, derivedId, questionId } from "./ids.js";
import { refuseCamelCase, withEmptyRecipients, withReplyTo } from "./options.js";
import { answerTo, closeEarlierQuestions } from "./question.js";
import { refusal, restricted, restrictedBySeq, stricter } from "./restrictions.js";

const ASK_TIMEOUT_MS = 15 * 60_000;
/** The service remembers the id of a question for this long. */
const ASK_TIMEOUT_MS_MAX = 7 * 86_400_000;

/** @typedef {Extract<WireEvent, { event: "message" }>} MessageEvent */

/** A message of somebody else. */
export class Message {
  #sender;
  #idle;
  #replies = 0;
  #streams = 0;
  /** @type {Set<string>} */
  #steps = new Set();
  #stopping = new AbortController();

  /** @param {MessageEvent} event @param {Sender} sender @param {Idle} [idle] */
  constructor(event, sender, idle = (wait) => wait(new AbortController().signal)) {
    this.#idle = idle;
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
    /** Its only readers besides the author, if it is restricted. @type {string[] | undefined} */
    this.onlyTo = event.only_to?.length ? event.only_to : undefined;
    /** The app's own data, if it has some. @type {Record<string, unknown> | undefined} */
    this.metadata = event.metadata ?? undefined;
    /** All of it, as docs/reference/events.md has it. @type {MessageEvent} */
    this.event = event;
  }

  /** Aborts when the user stops a streamed answer. Pass it to the request to your model. */
  get signal() {
    return this.#stopping.signal;
  }

  /**
   * Answers in the same conversation, and in the same thread if there is one. Resolves to the answer's seq.
   * It inherits this message's readers and expiry. `only_to: []`, `expires_in_ms: 0` and `burn: false` lift them.
   * If `reply_to` names another message, it reaches only the readers of both, and has the shorter expiry.
   *
   * Its id is made of this message: if the handler runs again after a crash, no second answer is sent, unless the
   * message was edited in between. The result is `undefined` if the first one had another text.
   *
   * @param {string | Partial<Body>} content
   * @param {More} [more] A `file` to send, and further fields of `send`, such as `mentions`.
   * @returns {Promise<number | undefined>}
   */
  async reply(content, more) {
    return this.#send(this.#versionId(this.#replies++), content, await this.#restrictedByBoth(more, content));
  }

  /**
   * Shows an answer while it is written, and then sends it as `reply` does. A long one becomes several messages, and an
   * empty one none. If the user stops it, the text so far is sent.
   *
   * @param {Parts} parts
   * @param {Record<string, unknown>} [more] Further fields of `send`. With `only_to`, `burn` or `thread`, no parts are shown.
   * @returns {Promise<{ text: string, stopped: boolean, seq: number | undefined }>} `seq` is that of the last message.
   */
  async stream(parts, more = {}) {
    if (!(Symbol.asyncIterator in Object(parts) || Symbol.iterator in Object(parts)))
      throw new TypeError("stream: expected an iterable of strings, such as the result of an async generator");
    refuseCamelCase(more);
    const count = this.#streams++;
    more = withEmptyRecipients(await this.#restrictedByBoth(more));
    return streamAnswer(parts, {
      client: this.#sender.client,
      to: this.#to,
      cause: this.event,
      stopping: this.#stopping,
      isShown: !more.only_to && fitsThread(more) && (more.thread ?? this.thread) === this.thread,
      idOf: (index) => answerId(this.#versionId("stream", count, index), this.seq),
      fields: this.#fields(more),
    });
  }

  /**
   * Asks with buttons, and resolves to the id of the first one that the user presses. The result is `undefined` after the
   * timeout, a stop or the question's expiry, if this message is edited or recalled, and if the user of a private
   * chat has written something else since.
   *
   * @param {string} step Names the question among those of this handler, which finds it again after a restart.
   * @param {string} text
   * @param {Button[]} buttons
   * @param {{ user?: string | number, timeoutMs?: number } & Restrictions} [options] By default, the author of this message has 15 minutes.
   * @returns {Promise<string | undefined>}
   */
  async ask(step, text, buttons, { user = this.from, timeoutMs = ASK_TIMEOUT_MS, ...rest } = {}) {
    if (!Array.isArray(buttons) || !buttons.length || !buttons.every((button) => button?.id && button.text))
      throw new TypeError("ask: expected a step, a text and buttons, each with an id and a text");
    if (!(timeoutMs > 0 && timeoutMs <= ASK_TIMEOUT_MS_MAX)) throw new RangeError("timeoutMs: expected 1 ms to 7 days");
    refuseCamelCase(rest);
    user = `${user}`;
    const { only_to, expires_in_ms, burn } = rest;
    if (burn) throw refusal("invalid_field", "ask: buttons that burn end before the press");
    const more = this.#restricted({ only_to, expires_in_ms, burn }, text, false);
    if (Array.isArray(more.only_to) && more.only_to.length > 0) more.only_to = [...new Set([...more.only_to, user])];
    // One press would approve both.
    if (this.#steps.has(step)) throw new TypeError(`ask: the step "${step}" was already asked; give each its own name`);
    this.#steps.add(step);
    if (this.#stopping.signal.aborted) return undefined;
    const { client, awaited } = this.#sender;
    const cause = this.event;
    const content = [user, text, ...buttons.flatMap((button) => [button.id, button.text])];
    // An approval is for the message as it was then. The step's id stays, by which the earlier question is closed.
    if (cause.edited_seq) content.push(String(cause.edited_seq));
    const id = questionId(this.#id("ask", step), content, this.seq);
    awaited.set(id, cause);
    try {
      await closeEarlierQuestions(this.#sender, cause, id);
      const seq = await this.#send(id, { kind: "buttons", text, buttons }, more);
      if (!seq) return undefined;
      const question = { cause, asker: client.user, seq, buttons, user, timeoutMs };
      return await this.#idle((signal) => answerTo(client, question, signal));
    } finally {
      awaited.delete(id);
    }
  }

  /** @param {More} [more] @param {string | Partial<Body>} [content] @param {boolean} [mayBurn] */
  #restricted(more, content, mayBurn) {
    // A message that a test has built may have a sender without a client.
    return restricted(this.event, this.#sender.client?.user, withReplyTo(more), content, mayBurn);
  }

  /** Also inherits from another message that `reply_to` names. @param {More} [more] @param {string | Partial<Body>} [content] */
  async #restrictedByBoth(more, content) {
    const own = this.#restricted(more, content);
    const { client, lifetimes } = this.#sender;
    if (!client || !own.reply_to || Number(own.reply_to) === this.seq) return own;
    const other = await restrictedBySeq(client, this.#to, more, content, { lifetimes, thread: this.thread });
    return stricter(own, other, more?.only_to);
  }

  get #to() {
    return this.conversation.startsWith("g:") ? { group: this.conversation.slice(2) } : { user: this.from };
  }

  /** @param {(string | number)[]} parts */
  #id(...parts) {
    return derivedId(this.conversation, this.from, this.event.client_msg_id, ...parts);
  }

  /** An answer to an edited message is no duplicate of one to its earlier text. @param {(string | number)[]} parts */
  #versionId(...parts) {
    const { edited_seq } = this.event;
    return this.#id(...parts, ...(edited_seq ? [edited_seq] : []));
  }

  /** @param {More} [more] */
  #fields(more) {
    return { reply_to: this.seq, thread: fitsThread(more) ? this.thread : undefined, ...more };
  }

  /** @param {string} client_msg_id @param {string | Partial<Body>} content @param {More} [more] */
  async #send(client_msg_id, content, more) {
    try {
      return await this.#sender.send(this.#to, content, { client_msg_id, ...this.#fields(more) });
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
  async replyInThread(content, more) {
    const id = this.#versionId(this.#replies++);
    more = await this.#restrictedByBoth(more, content);
    const thread = fitsThread(this.event) && fitsThread(more) ? (this.thread ?? this.seq) : undefined;
    return this.#send(id, content, { thread, ...more });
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
