import { serviceError } from "./link-error.js";
import { attachmentOf } from "./message.js";

/** @import { Attachment, ServiceError } from "../types.js" */
/** @typedef {import("./outbox.js").Pending} Pending */
/** @typedef {import("./outbox.js").Stored} Stored */
/**
 * Where the service has a file: only with the message can it be had.
 * @typedef {{ conversation: string, seq: number, file: string, thumbnail?: string | null }} Place
 */
/**
 * What is known of a message's file until its message is sent. `from` is another message that has it, `address` is where it goes to or
 * lies, `isReduced` says that there is a thumbnail, `thumbnail` is its address, and `again` that the file was lost once.
 * @typedef {{ size: number, address?: string, thumbnail?: string, paused?: boolean, done?: boolean, isReduced?: boolean, again?: boolean, from?: Place }} Upload
 */

/** Browsers have six connections to a host, and pictures to show need some. */
const AT_ONCE = 3;
/** Files that wait for an earlier one, such as a film. With their thumbnails they must be fewer than the 100 that the service keeps unsent. */
const AHEAD = 40;

/** The message cannot leave yet. @param {Stored} stored */
export const isLoading = ({ upload, error }) => Boolean(upload && !upload.done && !error);

/**
 * The attachment of a message that is not in the timeline yet; with `progress` while its file is on its way.
 * @param {Stored} stored
 * @param {number} [progress]
 * @returns {Attachment | undefined}
 */
export function attachmentHere({ frame, upload }, progress) {
  const attachment = attachmentOf(frame.body);
  if (!attachment || !upload) return attachment;
  const here = { ...attachment, size: upload.size, hasThumbnail: attachment.hasThumbnail || Boolean(upload.isReduced) };
  return progress === undefined ? here : { ...here, progress, paused: Boolean(upload.paused) };
}

/** Files of messages on their way. The shell brings them to the service, some at once and the oldest first. */
export class Uploads {
  #store;
  /** Those that the shell is at. @type {Set<string>} */
  #running = new Set();

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  next() {
    const { outbox, out } = this.#store;
    let isBehind = false;
    let ahead = 0;
    for (const pending of outbox.all.values()) {
      const { stored } = pending;
      isBehind ||= this.#running.has(stored.id);
      if (isBehind && stored.upload?.done && !stored.error) ahead += 1;
      if (this.#running.size >= AT_ONCE || ahead >= AHEAD) return;
      if (!isLoading(stored) || stored.upload?.paused || this.#running.has(stored.id)) continue;
      if (stored.file || stored.upload?.from) {
        this.#running.add(stored.id);
        out.push({ files: "upload", value: { ...stored } });
      } else outbox.refuse(pending, serviceError({ name: "file_unreadable" }));
    }
  }

  /**
   * What the shell says of a file: how much has arrived, what is known now, where it goes to.
   * @param {string} id
   * @param {{ progress?: number, body?: any, upload?: Partial<Upload>, error?: Error }} news
   */
  moved(id, { progress, body, upload, error }) {
    const { outbox } = this.#store;
    const pending = this.#running.has(id) && outbox.all.get(id);
    if (!pending) return;
    if (error || upload?.done) this.#running.delete(id);
    if (error) outbox.refuse(pending, serviceError(error));
    else this.#change(pending, upload, body, progress);
    this.next();
  }

  /** @param {Pending} pending @param {Partial<Upload>} [upload] @param {any} [body] @param {number} [progress] */
  #change(pending, upload, body, progress = pending.view.attachment?.progress ?? 0) {
    const { stored } = pending;
    const { outbox, out } = this.#store;
    if (upload) stored.upload = { .../** @type {Upload} */ (stored.upload), ...upload };
    if (body) stored.frame = { ...stored.frame, body: { ...stored.frame.body, ...body } };
    if (upload || body) out.push({ save: { ...stored } });
    const attachment = attachmentHere(stored, stored.upload?.done ? 1 : progress);
    outbox.show(pending, { body: stored.frame.body, attachment, error: undefined });
    // It may leave now, or those behind it.
    if (upload) outbox.next(this.#store.conversation(stored.conversation));
  }

  /** The code for files does not load. The messages say so, and go on waiting: a new page sends them. */
  stalled() {
    const { outbox } = this.#store;
    for (const id of this.#running) {
      const pending = outbox.all.get(id);
      if (pending && !pending.view.error) outbox.show(pending, { error: serviceError({ name: "reload_needed" }) });
    }
  }

  /** @param {string} id @param {boolean} paused */
  pause(id, paused) {
    const pending = this.#store.outbox.all.get(id);
    if (!pending || !isLoading(pending.stored)) return;
    if (paused) this.#stop(id);
    this.#change(pending, { paused });
    this.next();
  }

  /** @param {string} id */
  #stop(id) {
    if (this.#running.delete(id)) this.#store.out.push({ files: "stop", value: id });
  }

  /** Nobody wants the message any more. @param {Stored} stored */
  dropped({ id, conversation, upload }) {
    const { out, outbox } = this.#store;
    if (!upload) return;
    this.#stop(id);
    for (const address of [upload.address, upload.thumbnail]) {
      if (address) out.push({ files: "abandon", value: address });
    }
    outbox.next(this.#store.conversation(conversation));
    this.next();
  }

  /** Whether it is brought once more, as the service no longer has it. @param {Pending} pending @param {ServiceError} error */
  lost(pending, { name }) {
    const { stored } = pending;
    if (name !== "file_not_found" || !stored.upload || stored.upload.again) return false;
    stored.tried = undefined;
    const nothing = { file: undefined, thumbnail: undefined };
    this.#change(pending, { address: undefined, done: false, again: true }, nothing, 0);
    this.next();
    return true;
  }

  /** Until the next connection. */
  end() {
    for (const id of this.#running) this.#stop(id);
  }
}
