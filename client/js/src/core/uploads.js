// This is loaded with the connection, without which no file can leave.

/** @import { ServiceError } from "../types.js" */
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

/**
 * What other tabs hear of a file beside what is stored. `paused` is a request to the tab that sends.
 * @typedef {{ upload: string, progress?: number, reduced?: Blob, isStalled?: true, paused?: boolean }} UploadNote
 */

/** Browsers have six connections to a host, and pictures to show need some. */
const AT_ONCE = 3;
/** Files that wait for an earlier one, such as a film. With their thumbnails they must be fewer than the 100 that the service keeps unsent. */
const AHEAD = 40;

/** @param {Stored} [stored] */
const isWanted = (stored) => stored?.upload && !stored.upload.done && !stored.upload.paused && !stored.error;

/** Files of messages on their way. The shell brings them to the service, some at once and the oldest first. */
export class Uploads {
  #store;
  /** Those that the shell is at. @type {Set<string>} */
  #running = new Set();

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** Stops those that nobody waits for any more, and starts others. */
  next() {
    const { outbox, out, isSender, serviceError } = this.#store;
    if (!isSender) return;
    for (const id of this.#running) if (!isWanted(outbox.all.get(id)?.stored)) this.#stop(id);
    let isBehind = false;
    let ahead = 0;
    for (const pending of outbox.all.values()) {
      const { stored } = pending;
      isBehind ||= this.#running.has(stored.id);
      if (isBehind && stored.upload?.done && !stored.error) ahead += 1;
      if (this.#running.size >= AT_ONCE || ahead >= AHEAD) return;
      if (!isWanted(stored) || this.#running.has(stored.id)) continue;
      if (stored.file || stored.upload?.from) {
        this.#running.add(stored.id);
        out.push({ files: "upload", value: { ...stored } });
      } else outbox.refuse(pending, serviceError({ name: "file_unreadable" }));
    }
  }

  /**
   * What the shell says of a file: how much has arrived, what is known now, where it goes to.
   * @param {string} id
   * @param {{ progress?: number, reduced?: Blob, body?: any, upload?: Partial<Upload>, error?: Error }} news
   */
  moved(id, { body, upload, error, ...shown }) {
    const { outbox, out, serviceError } = this.#store;
    const pending = this.#running.has(id) && outbox.all.get(id);
    if (!pending) return;
    if (error || upload?.done) this.#running.delete(id);
    if (error) outbox.refuse(pending, serviceError(error));
    else if (body || upload) this.#change(pending, upload, body);
    else {
      outbox.draw(Object.assign(pending, shown));
      out.push({ upload: id, ...shown });
    }
    this.next();
  }

  /** @param {Pending} pending @param {Partial<Upload>} [upload] @param {any} [body] */
  #change(pending, upload, body) {
    const { frame, conversation, upload: before } = pending.stored;
    const { outbox } = this.#store;
    outbox.change(pending, {
      upload: { .../** @type {Upload} */ (before), ...upload },
      frame: { ...frame, body: { ...frame.body, ...body } },
    });
    // It may leave now, or those behind it.
    outbox.next(this.#store.conversation(conversation));
  }

  /** The code for files does not load. The messages say so, and go on waiting: a new page sends them. */
  stalled() {
    for (const id of this.#running) {
      this.showStalled(this.#store.outbox.all.get(id));
      this.#store.out.push({ upload: id, isStalled: true });
    }
  }

  /** @param {Pending} [pending] */
  showStalled(pending) {
    const { outbox, serviceError } = this.#store;
    if (!pending || pending.view.error) return;
    outbox.show(pending, { error: serviceError({ name: "reload_needed" }) });
    pending.slowAt = 0;
    outbox.proceed();
  }

  /** @param {string} id */
  #stop(id) {
    this.#running.delete(id);
    this.#store.out.push({ files: "stop", value: id });
  }

  /** Whether it is brought once more, as the service no longer has it. @param {Pending} pending @param {ServiceError} error */
  lost(pending, { name }) {
    const { stored } = pending;
    if (name !== "file_not_found" || !stored.upload || stored.upload.again) return false;
    stored.tried = undefined;
    pending.progress = 0;
    this.#change(pending, { address: undefined, done: false, again: true }, { file: undefined, thumbnail: undefined });
    this.next();
    return true;
  }

  /** Until the next connection. */
  end() {
    for (const id of this.#running) this.#stop(id);
  }
}
