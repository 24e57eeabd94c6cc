import { serviceError } from "./link-error.js";
import { shown } from "./message.js";
import { DISCARDED, isStale, NOT_FOUND, pauseAfter } from "./requests.js";
import { attachmentHere, isLoading } from "./uploads.js";

/** @import { Message, SendResult, ServiceError } from "../types.js" */
/** @typedef {import("./list.js").Entry} Conversation */
/**
 * A message on its way, as it is stored: `tried` says when it was sent for the first time, `error` why it is not sent again,
 * `drafts` which drafts of it the service may still have. `epoch` is that of the seqs in its frame.
 * @typedef {{ id: string, user: string, conversation: string, time: number, frame: any, tried?: number,
 *   error?: { name: string, code: number, message: string }, file?: Blob, upload?: import("./uploads.js").Upload,
 *   drafts?: string[], epoch?: number }} Stored
 */
/** @typedef {{ stored: Stored, view: Message }} Pending */

/**
 * The service mutes a user who sends 101 messages in 5 seconds, or 301 in 3 minutes. So a backlog leaves one by one, and only its last
 * messages at once: at most 56 and 250 in these times. A rush at its beginning would be repeated after each reload.
 */
const PACE_MS = 900;
const AT_ONCE = 50;
/** A file that the service cannot take for so long, as when its virus scanner is down, fails: it holds up the texts behind it. */
const STUCK_MS = 20_000;

/**
 * Messages on their way. Those of one conversation leave one after the other, in their order. But texts do not wait for files that are
 * still being loaded.
 */
export class Outbox {
  #store;
  /** @type {Map<string, Pending>} */
  all = new Map();
  /** Of the newest message or change of membership. */
  lastTime = 0;
  /** Those that were written without a connection, or on an earlier page, and have not left. @type {Set<Pending>} */
  #backlog = new Set();
  /** When the next of them could leave if all had left one by one. */
  #dueAt = 0;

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
      if (!this.all.has(stored.id)) this.#store.drafts.inherited(this.#add(stored, true), stored.drafts ?? []);
    }
  }

  /** @param {Stored} stored @param {boolean} waits */
  #add(stored, waits) {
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
    if (waits && !error) this.#backlog.add(pending);
    conversation.pending.push(pending);
    this.lastTime = Math.max(this.lastTime, time);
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
    pending.view.cancellable = pending.view.status === "sending" && !pending.stored.tried;
    this.#store.said(conversation);
    this.#store.list.update(conversation);
  }

  /**
   * @param {string} conversation
   * @param {any} frame
   * @param {Pick<Stored, "file" | "upload" | "drafts" | "epoch">} [more]
   */
  send(conversation, frame, more) {
    const { user, now, makeId, out, epoch, online } = this.#store;
    // No two have the same time, so that their order outlives a restart.
    const time = Math.max(now, this.lastTime + 1);
    /** @type {Stored} */
    const stored = { id: makeId(), user, conversation, time, frame, epoch, ...more };
    this.next(this.#add(stored, !online));
    if (!stored.tried) out.push({ save: { ...stored } });
    if (more?.upload) this.#store.uploads.next();
    return stored.id;
  }

  /** The next one that may leave. @param {Conversation} conversation */
  #first({ pending }) {
    let isFileBefore = false;
    return pending.find(({ stored, view }) => {
      if (view.status !== "sending" || this.#store.acts.holds(stored)) return false;
      if (!isLoading(stored)) return !stored.upload || !isFileBefore;
      isFileBefore ||= !stored.upload?.paused;
      return false;
    });
  }

  /** Counts a message of the backlog as sent, or returns how long it has to wait. */
  #takeTurn() {
    const { now } = this.#store;
    // The clock may have been set back.
    const aheadMs = Math.min(Math.max(this.#dueAt - now, 0), AT_ONCE * PACE_MS);
    const waitMs = aheadMs - (this.#backlog.size > AT_ONCE ? 0 : (AT_ONCE - 1) * PACE_MS);
    this.#dueAt = now + aheadMs + (waitMs > 0 ? 0 : PACE_MS);
    return waitMs;
  }

  /** Sends the next message of a conversation, if none is on its way. @param {Conversation} conversation */
  next(conversation) {
    const store = this.#store;
    if (!store.online || conversation.sending || store.timers.has(conversation)) return;
    const pending = this.#first(conversation);
    if (!pending) return;
    const { stored } = pending;
    const waitMs = this.#backlog.has(pending) ? this.#takeTurn() : 0;
    if (waitMs > 0) return store.after(conversation, waitMs, () => this.next(conversation));
    this.#backlog.delete(pending);
    if (!stored.tried) {
      stored.tried = store.now;
      stored.epoch ??= store.epoch;
      store.out.push({ save: { ...stored } });
      this.show(pending, {});
    } else if (store.now - stored.tried >= store.limits.dedupe_window_ms) {
      // The service has forgotten the id by now: once more might be twice.
      return this.refuse(pending, serviceError({ name: "outcome_unknown", code: 1503 }));
    }
    conversation.sending = pending;
    const { tried } = stored;
    const frame = { type: "send", client_msg_id: stored.id, ...stored.frame };
    store.requests.ask(
      frame,
      (ack, error, refusal) => {
        if (conversation.sending !== pending) return;
        conversation.sending = undefined;
        const isStuck = stored.upload && refusal?.name === "unavailable" && store.now - tried > STUCK_MS;
        if (ack) this.#acked(conversation, pending, ack.seq);
        else if (refusal?.retryable && !isStuck) {
          conversation.tries += 1;
          const pause_ms = pauseAfter(refusal, conversation.tries, store.random);
          store.after(conversation, pause_ms, () => this.next(conversation));
        } else if (refusal && error && !store.uploads.lost(pending, error)) this.refuse(pending, error);
        // Without an answer the connection was lost: it goes out again with the next one.
      },
      false,
      { epoch: stored.epoch },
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
    this.#forget(pending);
    this.#settle({ status: "acked", conversation: conversation.id, seq, id });
    this.show(pending, { status: "sent", seq, attachment: attachmentHere(pending.stored) });
    // Until its event comes it stays where it is.
    this.held(conversation);
    this.next(conversation);
    this.#store.acts.next();
  }

  /** It is not sent, unless the user wants it once more. @param {Pending} pending @param {ServiceError} error */
  refuse(pending, error) {
    const { stored } = pending;
    const conversation = this.#store.conversation(stored.conversation);
    const { name, code, message } = error;
    conversation.tries = 0;
    this.#backlog.delete(pending);
    stored.error = { name, code, message };
    this.#store.out.push({ save: { ...stored } });
    this.#settle({ status: "refused", error, id: stored.id });
    this.show(pending, { status: "failed", error, attachment: attachmentHere(stored) });
    this.#store.acts.next();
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

  /** @param {Pending} pending */
  #forget(pending) {
    const { id } = pending.stored;
    this.#backlog.delete(pending);
    this.all.delete(id);
    this.#store.out.push({ drop: id });
  }

  /** @param {SendResult} value */
  #settle(value) {
    this.#store.out.push({ settle: value.id, value });
  }

  /** Takes away a message that failed or has not left. Returns whether it did. @param {string} id */
  discard(id) {
    const pending = this.all.get(id);
    if (!pending || (pending.stored.tried && !pending.stored.error)) return false;
    this.#forget(pending);
    if (!pending.stored.error) this.#settle({ status: "refused", error: serviceError(DISCARDED), id });
    const conversation = this.#store.conversation(pending.stored.conversation);
    conversation.pending = conversation.pending.filter((one) => one !== pending);
    this.show(pending, {});
    this.#store.acts.next();
    return true;
  }

  /** Everything goes on with a new connection. */
  up() {
    const store = this.#store;
    const stale = [...this.all.values()].filter(({ stored }) => isStale(stored, store.epoch));
    // All at once, because a refusal lets the next one leave. They stand in their conversation then, where `resend` sends them plainly.
    for (const pending of stale) {
      pending.stored.frame = { ...pending.stored.frame, reply_to: undefined, thread: undefined };
      delete pending.stored.frame.forwarded?.seq;
      this.show(pending, { status: "failed", replyTo: undefined, thread: undefined });
    }
    for (const pending of stale) this.refuse(pending, serviceError(NOT_FOUND));
    for (const { stored } of this.all.values()) this.next(store.conversation(stored.conversation));
  }

  /** A logout drops them. @param {ServiceError} error */
  end(error) {
    for (const { stored, view } of this.all.values()) {
      const { id } = stored;
      const isDropped = view.cancellable && error.name === "logged_out";
      if (!stored.error) this.#settle(isDropped ? { status: "refused", error, id } : { status: "unknown", id });
    }
  }
}
