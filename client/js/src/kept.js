/** @import { Act } from "./core/acts.js" */
/** @import { Stored } from "./core/outbox.js" */
/** @import { KeyValueStorage } from "./types.js" */

/** What outlives the page: waiting changes, and messages on their way. */
export class Kept {
  /** Writes are done one after the other: some storages would mix them up. @type {Promise<unknown>} */
  #written = Promise.resolve();
  /** The ids of the messages in the storage. @type {Set<string>} */
  messages = new Set();
  /** Those with a file beside them. @type {Set<string>} */
  attached = new Set();
  /** The storage, once it encrypts. @type {KeyValueStorage | undefined} */
  sealed;
  #hasTriedSealing = false;
  /** The storage as it was given. */
  #clear;
  /** Each does a waiting write at once, by its key. @type {Map<string, () => unknown>} */
  waiting = new Map();
  /** All in one moment, so that a storage can write them together. */
  #writeAll = () => {
    for (const atOnce of this.waiting.values()) atOnce();
  };

  /**
   * @param {import("./storage.js").NotingStorage} storage
   * @param {string} account One user of one app of one service.
   * @param {boolean} [seals] What the user writes is to be encrypted.
   */
  constructor(storage, account, seals) {
    this.account = account;
    this.seals = seals;
    this.copies = `${account}/copy/`;
    this.storage = storage;
    this.#clear = storage;
    this.outbox = `${account}/outbox/`;
    this.queue = `${this.outbox}all/`;
    this.acts = `${account}/acts/`;
    this.secrets = `${account}/stay/`;
    this.files = `${account}/files/`;
    this.owner = `${account}/app`;
    this.consent = `${account}/consent/agreed`;
  }

  /** Without a storage that works, everything goes on without it. @template Value @param {() => Promise<Value>} access */
  queued(access, maySeal = true) {
    const done = this.#written
      .then(() => (maySeal ? this.#seal() : undefined))
      .catch(() => {})
      .then(access)
      .catch(() => undefined);
    this.#written = done;
    return done;
  }

  /** Also if only another client of this user encrypts: this one may have to send what that one leaves. */
  async #seal() {
    if (this.#hasTriedSealing || !(this.seals || (await this.storage.get(`${this.account}/sealed/key`)))) return;
    const { sealedStorage } = await import("./offline/sealed.js");
    this.#hasTriedSealing = true;
    this.sealed = await sealedStorage(this.storage, this.account);
    this.storage = this.sealed ?? this.storage;
  }

  /** Older clients kept all apps' users of one id in one place. @param {string} shared @param {string} app */
  moveFrom(shared, app) {
    this.#written = (async () => {
      const keys = await this.storage.keys(`${shared}/`);
      if (keys.includes(`${shared}/stay/${app}`)) await (await import("./moving.js")).move(this, keys, shared, app);
    })().catch(() => {});
  }

  /** Of a login that lasts: with it the user needs no password on this device. @param {string} app */
  async secret(app) {
    const secret = await this.queued(() => this.storage.get(this.secrets + app));
    return typeof secret === "string" ? secret : undefined;
  }

  dropCopy(app = "main") {
    return this.queued(() => this.storage.delete(this.copies + app));
  }

  /** The groups of device data that the user agreed to. @param {string[]} groups */
  keepAgreed(groups) {
    return this.queued(() => this.storage.set(this.consent, groups));
  }

  /**
   * A page that is left has no time to wait for earlier writes, nor to encrypt. So it writes at once what is not stored by then.
   * @param {string} key @param {unknown} [value] Without one the key is deleted. @param {boolean} [maySeal]
   */
  #write(key, value, maySeal) {
    const write = (storage = this.storage) => (value ? storage.set(key, value) : this.storage.delete(key));
    const atOnce = () => {
      this.#clear.noteNow?.(key, value);
      // An older, encrypted value would be read first.
      if (this.sealed) this.#clear.noteNow?.(key.replace(this.account, "$&/sealed"), undefined);
      write(this.#clear);
    };
    this.waiting.set(key, atOnce);
    globalThis.addEventListener?.("pagehide", this.#writeAll);
    return this.queued(() => Promise.resolve(write()).then(() => true), maySeal).finally(() => {
      if (this.waiting.get(key) === atOnce) this.waiting.delete(key);
      if (!this.waiting.size) globalThis.removeEventListener?.("pagehide", this.#writeAll);
    });
  }

  /** A file lies beside its message, so that it is written once. @param {Stored} entry */
  save({ file, ...entry }) {
    const { id } = entry;
    // The user may be leaving the page: there is no time to look for another client's key before a new message.
    const maySeal = this.seals || this.messages.has(id);
    this.#write(this.queue + id, entry, maySeal).then((isStored) => isStored || this.messages.delete(id));
    this.messages.add(id);
    if (!file || this.attached.has(id)) return;
    this.attached.add(id);
    this.queued(() => this.storage.set(this.files + id, file));
  }

  /** @param {string} id */
  drop(id) {
    this.messages.delete(id);
    this.#write(this.queue + id);
    if (this.attached.delete(id)) this.#write(this.files + id);
  }

  /** @param {Act} act */
  keepAct(act) {
    return this.#write(this.acts + act.id, !act.over && act);
  }

  /** Of all tabs. */
  allActs() {
    return this.queued(async () => {
      const acts = await Promise.all((await this.storage.keys(this.acts)).map((key) => this.storage.get(key)));
      return /** @type {Act[]} */ (acts.filter(Boolean));
    });
  }

  /** Nothing of this user stays. */
  forget() {
    return this.queued(async () => {
      for (const prefix of [
        this.copies,
        `${this.account}/sealed/`,
        this.outbox,
        this.acts,
        this.files,
        this.secrets,
        this.consent,
        this.owner,
      ]) {
        for (const key of await this.storage.keys(prefix)) await this.storage.delete(key);
      }
    });
  }
}
