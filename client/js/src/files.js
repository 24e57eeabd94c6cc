/** @import { Stored } from "./core/outbox.js" */
/** @import { FileContent, Message, Target } from "./types.js" */
/** @import { Way } from "./upload/upload.js" */
/** @typedef {import("./core/uploads.js").Place} Place */
/** @typedef {Extract<import("./protocol.js").Body, { kind: "image" }>} FileBody */
/** A file of a draft. Its bytes lie under its `id`, so that they are written once. @typedef {Omit<FileContent, "file"> & { id: string }} Drafted */
import { baseOf } from "./address.js";

/** An address is asked for anew so long before it ends. */
const RENEW_MS = 60_000;
const ADDRESSES_MOST = 1_000;
/** Between attempts to load the code for uploads. */
const LOAD_AGAIN_MS = 5_000;

/** Files of messages that everybody has are named by an id, those on their way by an address. @param {any} body */
const isTold = (body) => /^[^/]/.test(body?.file ?? "");

/** Brings files to the service, and knows where those of messages are. */
export class Files {
  #engine;
  /** @type {Map<string, AbortController>} */
  #uploads = new Map();
  /** The ends of all pauses. @type {Set<() => void>} */
  #pauses = new Set();
  /** @type {Map<string, { path: Promise<string>, until: number }>} */
  #addresses = new Map();
  /** Addresses of what is here, by the message's id. @type {Map<string, Map<Blob, string>>} */
  #here = new Map();
  /** The ids of the files of drafts. @type {WeakMap<Blob, string>} */
  #drafted = new WeakMap();
  /** What this tab last read or wrote of each draft, by the files' ids. Other tabs share the storage. @type {Map<string, Map<string, Blob>>} */
  #known = new Map();

  /** @param {import("./engine.js").Engine} engine */
  constructor(engine) {
    this.#engine = engine;
  }

  #ask = (/** @type {any} */ frame) => this.#engine.settled(() => this.#engine.store.request(frame));

  /** @param {Stored} stored */
  async upload(stored) {
    const { id } = stored;
    const stop = new AbortController();
    const { signal } = stop;
    this.#uploads.set(id, stop);
    /** @param {Parameters<import("./core/uploads.js").Uploads["moved"]>[1]} news */
    const tell = (news) => {
      if (!signal.aborted) this.#engine.act(() => this.#engine.store.uploads?.moved(id, news));
    };
    try {
      /** @type {Way} */
      const way = {
        ask: this.#ask,
        urls: () => this.#bases(),
        pause: (ms) => this.#pause(ms, signal),
        signal,
        tell,
        reduced: (reduced) => tell({ reduced }),
      };
      const body = stored.file
        ? await this.#send(stored, way)
        : await this.#again(/** @type {Place} */ (stored.upload?.from));
      tell({ body, upload: { done: true } });
    } catch (error) {
      tell({ error: /** @type {Error} */ (error) });
    }
    if (this.#uploads.get(id) === stop) this.#uploads.delete(id);
  }

  /** Most people see files more often than they send some. @param {Stored} stored @param {Way} way @returns {Promise<any>} */
  async #send(stored, way) {
    const code = await import("./upload/upload.js").catch(() => {
      this.#engine.loadFailed();
      return way.pause(LOAD_AGAIN_MS);
    });
    if (way.signal.aborted) return undefined;
    if (!code) return this.#send(stored, way);
    return code.upload(stored, way).catch(async (error) => {
      const { kept, store } = this.#engine;
      const waiting = store.outbox.all.get(stored.id)?.stored;
      if (error.name !== "file_unreadable" || !waiting) throw error;
      // The user may have changed or deleted the original. The storage has it as it was.
      const file = await kept.queued(() => kept.storage.get(kept.files + stored.id));
      if (!(file instanceof Blob)) throw error;
      waiting.file = file;
      return code.upload({ ...waiting }, way);
    });
  }

  /** Among the files of messages, which are encrypted, and which a logout deletes. @param {Target} target */
  #draftKey(target) {
    const { kept, store } = this.#engine;
    return `${kept.files}draft/${store.conversationId(target)}/`;
  }

  /** @param {Target} target @param {FileContent[]} contents */
  async setDraft(target, contents) {
    const { kept, store, isForgotten } = this.#engine;
    if (isForgotten) return;
    const key = this.#draftKey(target);
    const place = this.#engine.store.conversationId(target);
    await kept.queued(async () => {
      const known = this.#known.get(place);
      const stored = /** @type {Drafted[]} */ ((await kept.storage.get(key)) ?? []);
      const own = new Map();
      /** @type {Drafted[]} */
      const list = [];
      for (const { file, ...about } of contents) {
        const id = this.#drafted.get(file) ?? store.makeId();
        this.#drafted.set(file, id);
        own.set(id, file);
        if (!stored.some((one) => one.id === id)) {
          // Another tab has sent it, or taken it out.
          if (known?.has(id)) continue;
          await kept.storage.set(key + id, file);
        }
        list.push({ ...about, name: about.name ?? /** @type {File} */ (file).name, id });
      }
      list.unshift(...stored.filter(({ id }) => !own.has(id) && !known?.has(id)));
      await (list.length ? kept.storage.set(key, list) : kept.storage.delete(key));
      this.#known.set(place, own);
      for (const id of known?.keys() ?? []) if (!own.has(id)) await kept.storage.delete(key + id);
    });
  }

  /** @param {Target} target */
  async loadDraft(target) {
    await this.#engine.findAccount();
    const { kept } = this.#engine;
    const key = this.#draftKey(target);
    const place = this.#engine.store.conversationId(target);
    /** @type {FileContent[]} */
    const contents = [];
    await kept.queued(async () => {
      const known = new Map();
      for (const { id, ...about } of /** @type {Drafted[]} */ ((await kept.storage.get(key)) ?? [])) {
        const file = this.#known.get(place)?.get(id) ?? (await kept.storage.get(key + id));
        // Storages that keep JSON have something else in its place.
        if (!(file instanceof Blob)) continue;
        this.#drafted.set(file, id);
        known.set(id, file);
        contents.push({ ...about, file });
      }
      this.#known.set(place, known);
    });
    return contents;
  }

  /** The body of a message with another caption. @param {Message} message @param {string} text @returns {Promise<any>} */
  async caption({ conversation, seq = 0, body }, text) {
    const { size, ...same } = /** @type {FileBody} */ (body);
    return { ...same, ...(await this.#again({ conversation, seq, ...same })), text: text.trim() ? text : undefined };
  }

  /** Files that are there already can be in another body, too. @param {Place} from */
  async #again(from) {
    const { file, thumbnail } = from;
    return { file: await this.#address(from, file), thumbnail: thumbnail && (await this.#address(from, thumbnail)) };
  }

  /** Of all nodes, the one that answers now first. */
  #bases() {
    const { url, options } = this.#engine;
    return [...new Set([url, ...[options.url].flat()])].map(baseOf);
  }

  /** @param {number} ms @param {AbortSignal} signal @returns {Promise<undefined>} */
  #pause(ms, signal) {
    return new Promise((resolve) => {
      const end = () => {
        clearTimeout(timer);
        this.#pauses.delete(end);
        signal.removeEventListener("abort", end);
        resolve(undefined);
      };
      const timer = setTimeout(end, ms);
      this.#pauses.add(end);
      signal.addEventListener("abort", end);
    });
  }

  /** The service ends addresses when logins are revoked, as a new password does. */
  renew() {
    this.#addresses.clear();
  }

  /** The service can be reached again, with a new login. */
  wake() {
    this.renew();
    for (const end of this.#pauses) end();
  }

  /** @param {string} id */
  stop(id) {
    this.#uploads.get(id)?.abort();
    this.#uploads.delete(id);
  }

  end() {
    for (const id of [...this.#uploads.keys()]) this.stop(id);
    for (const id of [...this.#here.keys()]) this.dropped(id);
    this.#addresses.clear();
    this.#known.clear();
  }

  /** Nobody needs what was sent so far; the service would find that out in time. @param {string} path */
  abandon(path) {
    fetch(this.#bases()[0] + path, { method: "DELETE", headers: { "Tus-Resumable": "1.0.0" } }).catch(() => {});
  }

  /** The message has left or is gone. What still shows the file has a moment to change its address. @param {string} id */
  dropped(id) {
    const forget = () => {
      for (const url of this.#here.get(id)?.values() ?? []) URL.revokeObjectURL(url);
      this.#here.delete(id);
    };
    if (!this.#here.has(id)) return;
    const timer = setTimeout(forget, RENEW_MS);
    // Node would wait for it.
    /** @type {any} */ (timer).unref?.();
  }

  /** @param {Message} message @param {{ thumbnail?: boolean, download?: boolean }} [which] */
  async url(message, { thumbnail, download } = {}) {
    const { store } = this.#engine;
    const { conversation, id } = message;
    const { pending } = store.conversation(conversation);
    const { stored, reduced } = pending.find((one) => one.stored.id === id) ?? {};
    const { file: here, upload } = stored ?? {};
    const { seq, body } = this.#newest(message);
    // What the service has told everybody may be among what is on its way for a moment more.
    if (here && !isTold(body)) return this.#local(id, (thumbnail && reduced) || here);
    const place = upload?.from ?? { conversation, seq, ...body };
    const file = (thumbnail && place.thumbnail) || place.file;
    if (!file) throw Object.assign(new Error("This message has no file."), { name: "file_not_found" });
    // The node that answers may be another one than that which was asked.
    const path = await this.#address(place, file);
    return this.#bases()[0] + path + (download ? "?download" : "");
  }

  /**
   * The app may have an older object, of the time when the message was on its way: its file has no id.
   * @param {Message} message
   * @returns {any}
   */
  #newest(message) {
    const { conversation, id, body } = message;
    if (isTold(body)) return message;
    const { store } = this.#engine;
    return (
      store.getMessages(store.threads.areApart ? message : conversation).items.find((item) => item.id === id) ?? message
    );
  }

  /** @param {string} id @param {Blob} file */
  #local(id, file) {
    const urls = this.#here.get(id) ?? new Map();
    const url = urls.get(file) ?? URL.createObjectURL(file);
    this.#here.set(id, urls.set(file, url));
    // Its event may not have come yet.
    if (!this.#engine.store.outbox.all.has(id)) this.dropped(id);
    return url;
  }

  /** Where the service has a message's file: asked once while that is good. @param {Place} message @param {string} file */
  #address({ conversation, seq }, file) {
    const key = `${conversation} ${seq} ${file}`;
    const known = this.#addresses.get(key);
    if (known && known.until - RENEW_MS > this.#engine.serviceTime()) return known.path;
    const answer = this.#ask({ type: "download", conversation, seq, file });
    const address = { path: answer.then(({ url }) => url), until: Infinity };
    this.#addresses.set(key, address);
    answer.then(
      ({ until_ms }) => {
        address.until = until_ms;
      },
      () => this.#addresses.delete(key),
    );
    if (this.#addresses.size > ADDRESSES_MOST) this.#addresses.delete(this.#addresses.keys().next().value ?? "");
    return address.path;
  }
}
