// @ts-check
// Keeps an account's queue of messages and acts the same in all tabs. Each tab adds and discards. Only the one with the connection
// changes a message, so of two copies the one with the higher `version` is right.

/** @import { Act } from "./core/acts.js" */
/** @import { Stored } from "./core/outbox.js" */
/** @import { Effect } from "./core/store.js" */
/** @import { UploadNote } from "./core/uploads.js" */
/** @import { Kept } from "./kept.js" */
/**
 * A message that is dropped without a seq was discarded. Those that `waited` leave at the pace of a backlog.
 * @typedef {{ act: Act } | { messages: Stored[], waited?: true } | { drop: string, seq?: number } | UploadNote} QueueNote
 */

const ENDS_MOST = 1_000;

/**
 * Returns the ids of all stored messages, and the messages. Those that earlier releases left in a folder of their tab
 * move to the queue.
 * @param {Kept} kept @param {(id: string) => unknown} hasFile whether that need not be read
 */
export async function readQueue(kept, hasFile = () => false) {
  const { storage, outbox, queue } = kept;
  const ids = new Set();
  /** @type {Stored[]} */
  const messages = [];
  for (const key of await storage.keys(outbox)) {
    const [, id] = key.slice(outbox.length).split("/");
    ids.add(id);
    const stored = /** @type {Stored | undefined} */ (await storage.get(key));
    if (!stored) continue;
    if (key !== queue + id) {
      // In this order nothing is lost on the way. What is there twice is still sent once, as its id is the same.
      await storage.set(queue + id, stored);
      await storage.delete(key);
    }
    const file = stored.upload && !hasFile(id) && (await storage.get(kept.files + id));
    // Storages that keep JSON have something else in its place.
    messages.push(file instanceof Blob ? { ...stored, file } : stored);
  }
  return { ids, messages };
}

export class Tabs {
  #engine;
  #store;
  #line;
  /** The seqs of messages that have left the queue. A late copy must not bring one back. @type {Map<string, number | undefined>} */
  #ends = new Map();
  /** Messages that may have left the queue while this tab did not listen. @type {Set<string>} */
  #doubtful = new Set();
  /** The last note that waits. @type {Promise<void> | undefined} */
  #turn;
  #hasHelped = false;

  /** @param {import("./engine.js").Engine} engine @param {import("./line.js").Line} line */
  constructor(engine, line) {
    this.#engine = engine;
    this.#store = engine.store;
    this.#line = line;
  }

  /** Tells the other tabs what this one does. @param {Effect} effect @param {Promise<unknown>} [written] */
  tell(effect, written) {
    if ("save" in effect) this.#post({ messages: [effect.save] });
    // Only once it is stored, so that no tab deletes it before that.
    else if ("act" in effect) this.#post(effect, written);
    else if ("upload" in effect) this.#post(effect);
    else if ("drop" in effect && !this.#ends.has(effect.drop)) {
      this.#remember(effect.drop, effect.seq);
      this.#post(effect);
    }
  }

  /** Notes keep their order: a message must not overtake the making of its group. @param {QueueNote} note @param {Promise<unknown>} [written] */
  #post(note, written) {
    if (!written && !this.#turn) return this.#line.share(note);
    const turn = Promise.all([this.#turn, written]).then(() => {
      if (this.#turn === turn) this.#turn = undefined;
      this.#line.share(note);
    });
    this.#turn = turn;
  }

  /** @param {string} id @param {number} [seq] */
  #remember(id, seq) {
    this.#ends.set(id, seq);
    if (this.#ends.size > ENDS_MOST) this.#ends.delete(this.#ends.keys().next().value ?? "");
  }

  /** @param {() => void} action */
  #act(action) {
    if (this.#engine.tabs === this) this.#engine.act(action);
  }

  /** This tab gets the connection, or loses it. @param {boolean} isSender */
  leads(isSender) {
    this.#act(() => {
      this.#store.isSender = isSender;
      if (!isSender) this.#store.uploads?.end();
    });
  }

  /** @param {QueueNote} note */
  hear(note) {
    const { acts, outbox } = this.#store;
    this.#act(() => {
      if ("act" in note) acts.take([note.act]);
      else if ("upload" in note) this.#uploading(note);
      else if ("drop" in note) this.#ended(note.drop, note.seq);
      else {
        this.#take(note.messages, note.waited ?? !this.#store.online);
        outbox.proceed();
      }
    });
  }

  /**
   * Reads the storage, and tells the other tabs all that this one has: some of it may be in no storage yet.
   * @param {boolean} [wasAway] This tab may have missed notes.
   */
  async catchUp(wasAway) {
    const { kept } = this.#engine;
    const { acts, outbox, out } = this.#store;
    const doubtful = wasAway ? [...kept.messages] : [];
    for (const id of doubtful) this.#doubtful.add(id);
    const read = kept.queued(() => readQueue(kept, (id) => outbox.all.get(id)?.stored.file));
    const [queue, storedActs] = await Promise.all([read, kept.allActs()]);
    this.#act(() => {
      for (const id of doubtful) {
        const pending = outbox.all.get(id);
        if (!this.#doubtful.delete(id) || !pending || !queue || queue.ids.has(id)) continue;
        kept.messages.delete(id);
        outbox.remove(pending);
        out.push({ settle: id, value: { status: "unknown", id } });
      }
      // Messages and acts wait for each other, so both are here before either leaves.
      this.#take(queue?.messages ?? [], true);
      acts.take(storedActs ?? []);
      acts.next();
      outbox.proceed();
      for (const act of acts.all) this.#post({ act });
      const messages = [...outbox.all.values()].map(({ stored }) => ({ ...stored }));
      if (messages.length) this.#post({ messages, waited: true });
    });
  }

  /** @param {Stored[]} messages @param {boolean} waited */
  #take(messages, waited) {
    const { kept } = this.#engine;
    const { outbox } = this.#store;
    const waiting = messages.filter(({ id }) => !this.#ends.has(id));
    outbox.take(waiting, waited);
    for (const stored of messages) {
      const { id } = stored;
      this.#doubtful.delete(id);
      kept.messages.add(id);
      if (stored.upload) kept.attached.add(id);
      if (this.#ends.has(id)) {
        kept.drop(id);
        this.#post({ drop: id, seq: this.#ends.get(id) });
      } else this.#update(stored);
    }
  }

  /** @param {Stored} copy */
  #update(copy) {
    const { kept } = this.#engine;
    const { outbox, out } = this.#store;
    const { id, version = 0 } = copy;
    const pending = outbox.all.get(id);
    if (!pending) return;
    pending.stored.file ??= copy.file;
    if (version <= (pending.stored.version ?? 0)) return;
    pending.stored = { ...copy, file: pending.stored.file };
    // This tab's older write would replace that of the other one.
    if (kept.waiting.has(kept.queue + id)) kept.save(pending.stored);
    outbox.draw(pending);
    const { error } = pending.view;
    if (error) out.push({ settle: id, value: { status: "refused", error, id } });
  }

  /** @param {string} id @param {number} [seq] */
  #ended(id, seq) {
    const store = this.#store;
    const pending = store.outbox.all.get(id);
    this.#remember(id, seq);
    if (!pending) return;
    if (seq) store.outbox.acked(pending, seq);
    else store.outbox.discard(id, true);
  }

  /** @param {UploadNote} note */
  #uploading({ upload: id, paused, isStalled, ...shown }) {
    const { outbox, uploads, isSender } = this.#store;
    const pending = outbox.all.get(id);
    if (!pending) return;
    if (paused !== undefined) {
      if (isSender) outbox.pause(id, paused);
    } else if (!isStalled) outbox.draw(Object.assign(pending, shown));
    else if (this.#hasHelped) uploads?.showStalled(pending);
    else {
      // This page may be of a newer deployment, whose code is there.
      this.#hasHelped = true;
      this.#line.seize();
    }
  }
}
