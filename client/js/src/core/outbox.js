import { serviceError } from "./link-error.js";
import { attachmentOf, shown } from "./message.js";
import { DISCARDED, isStale, NOT_FOUND, pauseAfter } from "./requests.js";

/** @import { Attachment, Message, SendResult, ServiceError } from "../types.js" */
/** @typedef {import("./list.js").Entry} Conversation */
/**
 * A message on its way, as it is stored: `tried` says when it was sent for the first time, `error` why it is not sent again,
 * `drafts` which drafts of it the service may still have. `epoch` is that of the seqs in its frame. `version` counts its changes.
 * `inherits` marks a reply whose readers only the service knows.
 * @typedef {{ id: string, user: string, conversation: string, time: number, frame: any, tried?: number,
 *   error?: import("./link-types.js").Refused, file?: Blob, upload?: import("./uploads.js").Upload,
 *   drafts?: string[], epoch?: number, version?: number, inherits?: boolean }} Stored
 */
/**
 * From `slowAt` on, texts overtake its file. `reduced` is the thumbnail of that.
 * @typedef {{ stored: Stored, view: Message, slowAt: number, progress?: number, reduced?: Blob }} Pending
 */

/**
 * The service mutes a user who sends 101 messages in 5 seconds, or 301 in 3 minutes. So a backlog leaves one by one, and only its last
 * messages at once: at most 56 and 250 in these times. A rush at its beginning would be repeated after each reload.
 */
const PACE_MS = 900;
const AT_ONCE = 50;
/** A file that the service cannot take for so long, as when its virus scanner is down, fails: it holds up the texts behind it. */
const STUCK_MS = 20_000;
/** Texts wait for an earlier file until it has had a connection for so long. */
const SLOW_MS = 10_000;

/** The message cannot leave yet. @param {Stored} stored */
const isLoading = ({ upload, error }) => upload && !upload.done && !error;

/**
 * The attachment of a message that is not in the timeline yet; with `progress` while its file is on its way.
 * @param {Stored} stored
 * @param {number} [progress]
 * @returns {Attachment | undefined}
 */
function attachmentHere({ frame, upload }, progress) {
  const attachment = attachmentOf(frame.body);
  if (!attachment || !upload) return attachment;
  const here = { ...attachment, size: upload.size, hasThumbnail: attachment.hasThumbnail || Boolean(upload.isReduced) };
  return progress === undefined ? here : { ...here, progress, paused: Boolean(upload.paused) };
}

/** Messages on their way. All tabs have them, and one sends them: those of a conversation one after the other, in their order. */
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
    this.take(entries, true);
  }

  /** Adds those of another page or tab that are not here yet. @param {Stored[]} entries @param {boolean} waited */
  take(entries, waited) {
    for (const stored of [...entries].sort((a, b) => a.time - b.time)) {
      if (this.all.has(stored.id)) continue;
      const conversation = this.#add(stored, waited);
      // With a connection, its own tab has emptied the draft.
      if (waited) this.#store.drafts.inherited(conversation, stored.drafts ?? []);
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
    const pending = { stored, view: /** @type {Message} */ (shown(event, user)), slowAt: this.#store.now + SLOW_MS };
    this.all.set(id, pending);
    if (waits && !error) this.#backlog.add(pending);
    conversation.pending.push(pending);
    conversation.pending.sort((a, b) => a.stored.time - b.stored.time);
    this.lastTime = Math.max(this.lastTime, time);
    this.draw(pending);
    const activeAt = Math.max(conversation.view.activeAt, time);
    if (this.#store.threads.belongs(frame)) this.#store.list.update(conversation, { activeAt }, true);
    return conversation;
  }

  /** Shows what is stored of it. @param {Pending} pending */
  draw(pending) {
    const { stored, progress = 0 } = pending;
    const { frame, error } = stored;
    this.show(pending, {
      body: frame.body,
      replyTo: frame.reply_to,
      thread: frame.thread,
      attachment: attachmentHere(stored, error ? undefined : isLoading(stored) ? progress : 1),
      status: error ? "failed" : "sending",
      error: error && serviceError(error),
    });
  }

  /** Only the tab that sends changes a message. @param {Pending} pending @param {Partial<Stored>} changes */
  change(pending, changes) {
    const { stored } = pending;
    Object.assign(stored, changes, { version: (stored.version ?? 0) + 1 });
    this.#store.out.push({ save: { ...stored } });
    this.draw(pending);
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
   * @param {Pick<Stored, "file" | "upload" | "drafts" | "epoch" | "inherits">} [more]
   */
  send(conversation, frame, more) {
    const { user, now, makeId, out, epoch, online } = this.#store;
    // No two have the same time, so that their order outlives a restart.
    const time = Math.max(now, this.lastTime + 1);
    /** @type {Stored} */
    const stored = { id: makeId(), user, conversation, time, frame, epoch, ...more };
    this.next(this.#add(stored, !online));
    if (!stored.tried) out.push({ save: { ...stored } });
    if (more?.upload) this.#store.uploads?.next();
    return stored.id;
  }

  /** The next one that may leave. @param {Conversation} conversation */
  #first(conversation) {
    const store = this.#store;
    let isFileBefore = false;
    for (const pending of conversation.pending) {
      const { stored, view, slowAt } = pending;
      if (view.status !== "sending" || store.acts.holds(stored) || stored.upload?.paused) continue;
      if (!isLoading(stored) && !(stored.upload && isFileBefore)) return pending;
      if (isLoading(stored) && slowAt > store.now) {
        return void store.after(pending, slowAt - store.now, () => this.next(conversation));
      }
      isFileBefore = true;
    }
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
    if (!store.online || !store.isSender || conversation.sending || store.timers.has(conversation)) return;
    const pending = this.#first(conversation);
    if (!pending) return;
    const { stored } = pending;
    const waitMs = this.#backlog.has(pending) ? this.#takeTurn() : 0;
    if (waitMs > 0) return store.after(conversation, waitMs, () => this.next(conversation));
    this.#backlog.delete(pending);
    const { tried = store.now, epoch = store.epoch } = stored;
    if (!stored.tried) this.change(pending, { tried, epoch });
    else if (store.now - tried >= store.limits.dedupe_window_ms) {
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
        const isStuck = stored.upload && refusal?.name === "unavailable" && store.now - tried > STUCK_MS;
        if (ack) this.acked(pending, ack.seq);
        else if (refusal?.retryable && !isStuck) {
          conversation.tries += 1;
          const pause_ms = pauseAfter(refusal, conversation.tries, store.random);
          store.after(conversation, pause_ms, () => this.next(conversation));
        } else if (refusal && error && !store.uploads?.lost(pending, error)) this.refuse(pending, error);
        // Without an answer the connection was lost: it goes out again with the next one.
      },
      false,
      { epoch },
    );
  }

  /** @param {Pending} pending @param {number} seq */
  acked(pending, seq) {
    const { id } = pending.stored;
    const conversation = this.#forget(pending);
    conversation.tries = 0;
    this.#store.out.push({ drop: id, seq });
    this.#settle({ status: "acked", conversation: conversation.id, seq, id });
    this.show(pending, { status: "sent", seq, error: undefined, attachment: attachmentHere(pending.stored) });
    // Until its event comes it stays where it is.
    this.held(conversation);
    this.next(conversation);
    this.#store.acts.next();
  }

  /** It is not sent, unless the user wants it once more. @param {Pending} pending @param {ServiceError} error */
  refuse(pending, error) {
    const conversation = this.#store.conversation(pending.stored.conversation);
    const { name, code, cause = error.message, retryAfter, traceId } = error;
    conversation.tries = 0;
    this.#backlog.delete(pending);
    this.change(pending, { error: { name, code, message: `${cause}`, retry_after_ms: retryAfter, trace_id: traceId } });
    this.#settle({ status: "refused", error, id: pending.stored.id });
    this.#store.acts.next();
    this.next(conversation);
  }

  /** An event is here, perhaps before its ack. @param {any} event */
  seen({ from, client_msg_id, seq }) {
    const pending = this.all.get(client_msg_id);
    if (pending && from === this.#store.user) this.acked(pending, seq);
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
    const conversation = this.#store.conversation(pending.stored.conversation);
    if (conversation.sending === pending) conversation.sending = undefined;
    this.#backlog.delete(pending);
    this.all.delete(pending.stored.id);
    return conversation;
  }

  /** @param {SendResult} value */
  #settle(value) {
    this.#store.out.push({ settle: value.id, value });
  }

  /** Takes it from this tab. @param {Pending} pending */
  remove(pending) {
    const conversation = this.#forget(pending);
    conversation.pending = conversation.pending.filter((one) => one !== pending);
    this.show(pending, {});
    return conversation;
  }

  /** The tab that sends tells only a moment later. @param {Pending} pending */
  #mayHaveLeft(pending) {
    const store = this.#store;
    const { tried, conversation } = pending.stored;
    const isDue = store.online && !store.isSender && !this.#backlog.has(pending);
    return tried || (isDue && this.#first(store.conversation(conversation)) === pending);
  }

  /** Takes away a message that failed or has not left. Returns whether it did. @param {string} id @param {boolean} [isDone] by another tab */
  discard(id, isDone) {
    const store = this.#store;
    const pending = this.all.get(id);
    if (!pending || !(isDone || pending.stored.error || !this.#mayHaveLeft(pending))) return false;
    store.out.push({ drop: id });
    if (!pending.stored.error) this.#settle({ status: "refused", error: serviceError(DISCARDED), id });
    this.next(this.remove(pending));
    store.acts.next();
    store.uploads?.next();
    return true;
  }

  /** @param {string} id @param {boolean} paused */
  pause(id, paused) {
    const pending = this.all.get(id);
    if (!pending?.stored.upload || !isLoading(pending.stored)) return;
    pending.stored.upload = { ...pending.stored.upload, paused };
    if (this.#store.isSender) this.change(pending, {});
    else this.#store.out.push({ upload: id, paused });
    this.draw(pending);
    this.proceed();
  }

  /** Everything goes on with a new connection. */
  up() {
    for (const pending of this.all.values()) pending.slowAt = this.#store.now + SLOW_MS;
    this.proceed();
  }

  /** Starts all that may leave. */
  proceed() {
    const store = this.#store;
    store.uploads?.next();
    if (!store.online || !store.isSender) return;
    store.connected?.refuseStale(store, isStale, serviceError(NOT_FOUND));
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
