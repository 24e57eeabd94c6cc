import { serviceError } from "./link-error.js";
import { shown } from "./message.js";
import { pauseAfter } from "./requests.js";
import { attachmentHere, isLoading } from "./uploads.js";

/** @import { Message, SendResult, ServiceError } from "../types.js" */
/** @typedef {import("./list.js").Entry} Conversation */
/**
 * A message on its way, as it is stored: `tried` says when it was sent for the first time, `error` why it is not sent again,
 * `drafts` which drafts of it the service may still have.
 * @typedef {{ id: string, user: string, conversation: string, time: number, frame: any, tried?: number,
 *   error?: { name: string, code: number, message: string }, file?: Blob, upload?: import("./uploads.js").Upload,
 *   drafts?: string[] }} Stored
 */
/** @typedef {{ stored: Stored, view: Message }} Pending */

/**
 * Messages on their way. Those of one conversation leave one after the other, in their order. But texts do not wait for files that are
 * still being loaded.
 */
export class Outbox {
  #store;
  /** @type {Map<string, Pending>} */
  all = new Map();
  #lastTime = 0;

  /**
   * @param {import("./store.js").Store} store
   * @param {Stored[]} entries
   */
  constructor(store, entries) {
    this.#store = store;
    this.adopt(entries);
  }

  /** @param {Stored[]} entries */
  adopt(entries) {
    for (const stored of [...entries].sort((a, b) => a.time - b.time)) {
      if (!this.all.has(stored.id)) this.#store.drafts.inherited(this.#add(stored), stored.drafts ?? []);
    }
  }

  /** @param {Stored} stored */
  #add(stored) {
    const { id, user, time, frame, error } = stored;
    const conversation = this.#store.conversation(stored.conversation);
    const event = {
      ...frame,
      event: "message",
      conversation: conversation.id,
      time_ms: time,
      from: user,
      client_msg_id: id,
    };
    const pending = { stored, view: /** @type {Message} */ (shown(event, user)) };
    this.all.set(id, pending);
    conversation.pending.push(pending);
    this.#lastTime = Math.max(this.#lastTime, time);
    const attachment = attachmentHere(stored, error ? undefined : Number(!isLoading(stored)));
    if (error) this.show(pending, { attachment, status: "failed", error: serviceError(error) });
    else this.show(pending, { attachment, status: "sending" });
    const activeAt = Math.max(conversation.view.activeAt, time);
    if (this.#store.threads.belongs(frame)) this.#store.list.update(conversation, { activeAt }, true);
    return conversation;
  }

  /** @param {Pending} pending @param {Partial<Message>} changes */
  show(pending, changes) {
    const conversation = this.#store.conversation(pending.stored.conversation);
    pending.view = { ...pending.view, ...changes };
    this.#store.said(conversation);
    this.#store.list.update(conversation);
  }

  /**
   * @param {string} conversation
   * @param {any} frame
   * @param {Pick<Stored, "file" | "upload" | "drafts">} [more]
   */
  send(conversation, frame, more) {
    const { user, now, makeId, out } = this.#store;
    // No two have the same time, so that their order outlives a restart.
    const time = Math.max(now, this.#lastTime + 1);
    /** @type {Stored} */
    const stored = { id: makeId(), user, conversation, time, frame, ...more };
    this.next(this.#add(stored));
    if (!stored.tried) out.push({ save: { ...stored } });
    if (more?.upload) this.#store.uploads.next();
    return stored.id;
  }

  /** The next one that may leave. @param {Conversation} conversation */
  #first({ pending }) {
    let isFileBefore = false;
    return pending.find(({ stored, view }) => {
      if (view.status !== "sending") return false;
      if (!isLoading(stored)) return !stored.upload || !isFileBefore;
      isFileBefore ||= !stored.upload?.paused;
      return false;
    });
  }

  /** Sends the next message of a conversation, if none is on its way. @param {Conversation} conversation */
  next(conversation) {
    const store = this.#store;
    if (!store.online || conversation.sending || store.timers.has(conversation)) return;
    const pending = this.#first(conversation);
    if (!pending) return;
    const { stored } = pending;
    if (!stored.tried) {
      stored.tried = store.now;
      store.out.push({ save: { ...stored } });
    } else if (store.now - stored.tried >= store.limits.dedupe_window_ms) {
      // The service has forgotten the id by now: once more might be twice.
      return this.refuse(pending, serviceError({ name: "outcome_unknown", code: 1503 }));
    }
    conversation.sending = pending;
    const frame = { type: "send", client_msg_id: stored.id, ...stored.frame };
    store.requests.ask(
      frame,
      (ack, error, refusal) => {
        if (conversation.sending !== pending) return;
        conversation.sending = undefined;
        if (ack) this.#acked(conversation, pending, ack.seq);
        else if (refusal?.retryable) {
          conversation.tries += 1;
          const pause_ms = pauseAfter(refusal, conversation.tries, store.random);
          store.after(conversation, pause_ms, () => this.next(conversation));
        } else if (refusal && error && !store.uploads.lost(pending, error)) this.refuse(pending, error);
        // Without an answer the connection was lost: it goes out again with the next one.
      },
      false,
    );
  }

  /**
   * @param {Conversation} conversation
   * @param {Pending} pending
   * @param {number} seq
   */
  #acked(conversation, pending, seq) {
    const { id } = pending.stored;
    conversation.tries = 0;
    this.#forget(id);
    this.#settle({ status: "acked", conversation: conversation.id, seq, id });
    this.show(pending, { status: "sent", seq, attachment: attachmentHere(pending.stored) });
    // Until its event comes it stays where it is.
    this.held(conversation);
    this.next(conversation);
  }

  /** It is not sent, unless the user wants it once more. @param {Pending} pending @param {ServiceError} error */
  refuse(pending, error) {
    const { stored } = pending;
    const conversation = this.#store.conversation(stored.conversation);
    const { name, code, message } = error;
    conversation.tries = 0;
    stored.error = { name, code, message };
    this.#store.out.push({ save: { ...stored } });
    this.#settle({ status: "refused", error, id: stored.id });
    this.show(pending, { status: "failed", error, attachment: attachmentHere(stored) });
    this.next(conversation);
  }

  /** An event of the conversation is here, perhaps before its ack. @param {Conversation} conversation @param {any} event */
  seen(conversation, { from, client_msg_id, seq }) {
    const pending = this.all.get(client_msg_id);
    if (!pending || from !== this.#store.user) return;
    if (conversation.sending === pending) conversation.sending = undefined;
    this.#acked(conversation, pending, seq);
  }

  /** The timeline has what came up to there. @param {Conversation} conversation */
  held(conversation) {
    const { pending, held = 0 } = conversation;
    conversation.pending = pending.filter(({ view }) => !view.seq || view.seq > held);
    if (conversation.pending.length === pending.length) return;
    this.#store.said(conversation);
    this.#store.list.update(conversation);
  }

  /** @param {string} id */
  #forget(id) {
    this.all.delete(id);
    this.#store.out.push({ drop: id });
  }

  /** @param {SendResult} value */
  #settle(value) {
    this.#store.out.push({ settle: value.id, value });
  }

  /** Takes away a message that failed, or whose file is on its way. @param {string} id */
  discard(id) {
    const pending = this.all.get(id);
    if (!pending || !(pending.stored.error || isLoading(pending.stored))) return undefined;
    this.#forget(id);
    const conversation = this.#store.conversation(pending.stored.conversation);
    conversation.pending = conversation.pending.filter((one) => one !== pending);
    this.show(pending, {});
    return pending.stored;
  }

  /** Everything goes on with a new connection. */
  up() {
    for (const { stored } of this.all.values()) this.next(this.#store.conversation(stored.conversation));
  }

  end() {
    for (const { stored } of this.all.values()) if (!stored.error) this.#settle({ status: "unknown", id: stored.id });
  }
}
