/** @import { News } from "./connector.js" */
/** @import { Refused, State } from "./core/link-types.js" */
/** @import { ClientOptions, Connection } from "./types.js" */

import { serviceError } from "./core/link-error.js";
import { Store } from "./core/store.js";
import { Kept } from "./kept.js";
import { browserStorage, memoryStorage } from "./storage.js";
import { makeId } from "./uuid.js";

/** In a burst of changes the app is told once a frame of the screen. */
const FRAME_MS = 16;
/** Between attempts to load code. */
const LOAD_AGAIN_MS = 5_000;
/** After so many of them with a connection, the code is probably gone with a new deployment of the app. */
const LOAD_FAILURES = 3;
/** After each of these the connection may be back, or gone without a word. */
const WAKING = ["online", "offline", "pageshow"];
const LONGEST_TIMER_MS = 2 ** 31 - 1;
const CLOSED = { name: "closed", message: "The chat was closed." };
const LOGGED_OUT = { name: "logged_out", code: 4507, message: "You logged out." };
/** The device is no longer the user's. */
const DISOWNED = /^(device_logged_out|account_erasing|user_erased)$/;

/** The temporary places in which open clients of this page have written. @type {Set<string>} */
const writing = new Set();

const loadDial = () => import("./dial.js").catch(() => undefined);
// At once: by the time of `connect`, the network or this deployment of the app may be gone.
if (globalThis.document) loadDial();

/** It names what is stored, so it stays as `URL` has it. Older versions of React Native have no `host`. @param {string} url */
function hostOf(url) {
  try {
    return new URL(url).host;
  } catch {
    return url.split(/[/?#]/)[2];
  }
}

/** Carries out what the store wants: on the connection, in the storage and towards the app. */
export class Engine {
  /** @type {Connection} */
  connection = { status: "connecting" };
  /** @type {Set<() => void>} */
  listeners = new Set();
  /** @type {Map<string, Set<(value: any) => void>>} */
  handlers = new Map();
  /** Those that the app waits for. @type {Map<string, { resolve: (value: any) => void, reject: (error: Error) => void }>} */
  #promises = new Map();
  /** What leads to the service. @type {import("./line.js").Line | undefined} */
  #line;
  /** It comes and goes with the line. @type {import("./tabs.js").Tabs | undefined} */
  tabs;
  /** From `connect` to the end. It settles when the line's code has come, or has failed to. @type {Promise<void> | undefined} */
  #dialing;
  /** It comes with the first line. @type {import("./credentials.js").Login | undefined} */
  login;
  /** The same. @type {import("./account.js").AccountFinder | undefined} */
  finder;
  /** @type {ReturnType<import("./types.js").ChatClient["getAccount"]>} */
  account;
  #service;
  #storage;
  #acting = false;
  #telling = false;
  #toldVersion = 0;
  #toldAt = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** When this tab last resumed, by the service's clock. @type {number | undefined} */
  since;
  /** What browsers subscribe to notifications with, if the app has any. @type {string | undefined} */
  pushKey;
  /** The address of the node that this client is connected to. */
  url;
  /** What is needed for files comes with the first one. @type {Promise<import("./files.js").Files> | undefined} */
  #files;
  #loadFailures = 0;
  /** Ends the care for the offline copy. @type {AbortController | undefined} */
  #keeping;
  /** Apps reload when they hear of the end, so they hear of it after this. @type {Promise<unknown> | undefined} */
  #wiping;
  /** Until the next `connect` nothing is stored: views that close after a logout still hand in their drafts. */
  isForgotten = false;

  /** @param {ClientOptions & { user: string }} options */
  constructor(options) {
    this.options = options;
    this.since = options.since;
    this.url = [options.url].flat()[0];
    const { storage, user } = options;
    this.#storage =
      storage || (storage === false || !globalThis.indexedDB ? memoryStorage() : browserStorage(indexedDB));
    this.host = hostOf(this.url);
    const path = this.url.match(/\/\/[^/]+(.*?)\/v1\/connect/)?.[1] ?? "";
    this.#service = this.host + path;
    this.shortName = `campanile/${this.host}${encodeURIComponent(path)}/${user}`;
    this.kept = this.#firstPlace();
    this.store = this.#newStore();
  }

  /** places.js explains the names. */
  #firstPlace() {
    const { getToken, app, user, offline } = this.options;
    const { shortName } = this;
    this.account = getToken ? undefined : { service: this.#service, app: app || "main", user };
    if (getToken) return this.keptAt(`${shortName}:?${encodeURIComponent(app ?? "")}?${makeId()}`, offline);
    if (!app || app === "main") return this.keptAt(shortName, offline);
    const kept = this.keptAt(`${shortName}:${app}`, offline);
    kept.moveFrom(shortName, app);
    return kept;
  }

  /** @param {string} name @param {boolean} [seals] */
  keptAt(name, seals) {
    return new Kept(this.#storage, name, seals);
  }

  /** @param {string} name */
  isWriting(name) {
    return writing.has(name);
  }

  /** The app is known. @param {Kept} kept @param {string} app */
  enter(kept, app) {
    writing.delete(this.kept.account);
    this.kept = kept;
    this.account ??= { service: this.#service, app, user: this.options.user };
    this.act(() => this.store.version++);
    this.tabs?.catchUp();
    if (this.#line) this.#keepCopy();
  }

  /** @param {boolean} [toLogOut] */
  async findAccount(toLogOut) {
    await (await loadDial())?.finderOf(this).find(toLogOut);
  }

  #newStore() {
    const { user, positions, epoch, threads } = this.options;
    return new Store({ user, makeId, random: Math.random, positions, epoch, threads });
  }

  connect() {
    if (this.#dialing) return this.#line?.wake();
    if (!(this.options.WebSocket ?? globalThis.WebSocket))
      throw new TypeError("WebSocket is missing: pass that of the package ws");
    if (this.isForgotten && this.options.getToken) {
      // The next token may be of another app.
      this.finder = this.login = undefined;
      this.kept = this.#firstPlace();
    }
    this.isForgotten = false;
    this.dial();
    this.#news({ state: { status: "connecting" } });
    for (const name of WAKING) globalThis.addEventListener?.(name, this.#wake);
    globalThis.document?.addEventListener("visibilitychange", this.#wake);
  }

  async #keepCopy() {
    if (!this.options.offline || !this.account || this.#keeping?.signal.aborted === false) return;
    this.#keeping = new AbortController();
    const { signal } = this.#keeping;
    const code = await import("./offline/keeper.js").catch(() => undefined);
    if (!signal.aborted) code?.keepCopy(this, signal);
  }

  /** Also replaces the line of a temporary place. */
  dial() {
    this.#line?.drop();
    this.#line = undefined;
    const dialing = loadDial().then(async (code) => {
      if (!this.options.getToken) await code?.finderOf(this).find();
      if (dialing !== this.#dialing) return;
      if (code) this.#keepCopy();
      this.#line = code?.dial(this, (news) => this.#news(news));
      if (this.#line) return this.#line.start();
      this.#news({ state: { status: "recovering", reason: "the client's code did not load" } });
      setTimeout(() => dialing === this.#dialing && this.dial(), LOAD_AGAIN_MS);
    });
    this.#dialing = dialing;
  }

  close() {
    writing.delete(this.kept.account);
    if (!this.#dialing) return;
    this.act(() => this.store.tellCalls());
    this.#hangUp()?.drop();
    this.#news({ down: CLOSED });
    this.#news({ state: { status: "closed", reason: "closed by the app" } });
  }

  /** For all tabs. */
  async logout() {
    this.act(() => this.store.tellCalls());
    const answer = this.settled(() => this.store.request({ type: "logout" })).catch(() => undefined);
    await this.findAccount(true);
    const logouts = await (await loadDial())?.logouts;
    const finish = await logouts?.owe(this, answer);
    // Other tabs hear of it by the line.
    if (this.#dialing && !this.#line) await this.#dialing;
    if (this.#line) this.#line.end(LOGGED_OUT);
    else {
      this.close();
      this.#forget();
    }
    await this.kept.forget();
    await logouts?.spread(this, LOGGED_OUT);
    await finish?.();
  }

  /** Does something with the store, and what follows from it. @template Value @param {() => Value} action */
  act(action) {
    this.store.now = Date.now();
    const value = action();
    this.#carryOut();
    return value;
  }

  /** An action with a result to come. @param {() => string} action @returns {Promise<any>} */
  settled(action) {
    return new Promise((resolve, reject) => {
      this.act(() => this.#promises.set(action(), { resolve, reject }));
    });
  }

  /** If there are any. @param {"wake" | "renew" | "end" | "dropped" | "upload" | "stop" | "abandon"} what @param {any} [value] */
  #tellFiles(what, value) {
    this.#files?.then((files) => files[what](value));
  }

  renewAddresses() {
    this.#tellFiles("renew");
  }

  files() {
    this.#files ??= this.#loadFiles();
    return this.#files;
  }

  /** Without a network it comes later. @returns {Promise<import("./files.js").Files>} */
  async #loadFiles() {
    try {
      const { Files } = await import("./files.js");
      return new Files(this);
    } catch {
      this.loadFailed();
      await new Promise((resolve) => setTimeout(resolve, LOAD_AGAIN_MS));
      return this.#loadFiles();
    }
  }

  /** Code for files did not come. */
  loadFailed() {
    this.#loadFailures = this.store.online ? this.#loadFailures + 1 : 0;
    if (this.#loadFailures >= LOAD_FAILURES) this.act(() => this.store.uploads?.stalled());
  }

  /** Without a network it comes later. The store's timer makes one attempt at a time, and none after the end. */
  async #loadExtras() {
    const code = await import("./core/extras.js").catch(() => undefined);
    this.act(() => (code ? code.extend(this) : this.store.after("extras", LOAD_AGAIN_MS, () => this.#loadExtras())));
  }

  async #loadThreads() {
    const code = await import("./core/thread-views.js").catch(() => undefined);
    if (code) this.act(() => this.store.threads.loaded(code.ThreadViews));
  }

  serviceTime() {
    return Date.now() + this.store.clockOffsetMs;
  }

  /** @param {News} news */
  #news(news) {
    this.act(() => {
      const { copy } = this.store;
      if ("down" in news) copy?.flush();
      if ("frame" in news) copy?.frame(news.frame);
      if ("up" in news) {
        const { app, epoch } = news.up;
        copy?.up({ app, epoch, clockOffsetMs: news.clockOffsetMs }, news.resumed.conversations);
        this.since = news.up.time_ms;
        this.store.clockOffsetMs = news.clockOffsetMs;
        this.url = news.url;
        this.pushKey = news.up.push_key ?? undefined;
        this.login?.online();
        this.store.up(news.up, news.resumed);
        this.#tellFiles("wake");
      } else if ("down" in news) this.store.down(news.down && serviceError(news.down));
      else if ("frame" in news) this.store.frame(news.frame);
      else if ("answer" in news) this.store.frame(news.answer);
      else {
        this.connection = connectionOf(news.state);
        this.store.version += 1;
        this.#loadExtras();
      }
    });
    if ("state" in news && news.state.status === "closed") this.#ended(news.state.refusal);
  }

  /** @param {Refused | undefined} refusal */
  #ended(refusal) {
    this.#hangUp()?.retire();
    if (!refusal) return;
    const { name, message } = refusal;
    const { offline, app } = this.options;
    if (name !== LOGGED_OUT.name && name !== "password_needed") console.error(`Campanile: ${message}`);
    if (name === "wrong_app") return this.#clear();
    // Neither takes the user's access away.
    if (name === "connected_again" || name === "token_expired") return;
    this.act(() => this.store.copy?.clear());
    const isForgotten = name === LOGGED_OUT.name || (offline && DISOWNED.test(name));
    const wiped = isForgotten ? this.#forget() : this.kept.dropCopy(app);
    if (this.finder?.isConfirmed) this.finder.places.release();
    if (offline || isForgotten) this.#wiping = wiped;
  }

  /** Nothing more comes from outside. */
  #hangUp() {
    const line = this.#line;
    this.#line = undefined;
    this.tabs = undefined;
    this.#dialing = undefined;
    this.#keeping?.abort();
    clearTimeout(this.#timer);
    for (const name of WAKING) globalThis.removeEventListener?.(name, this.#wake);
    globalThis.document?.removeEventListener("visibilitychange", this.#wake);
    return line;
  }

  /** Nothing of the user stays, here and in the storage. */
  #forget() {
    this.#clear();
    return this.kept.forget();
  }

  /** Nothing of the user stays in memory. */
  #clear() {
    const { version } = this.store;
    this.isForgotten = true;
    this.#tellFiles("end");
    this.store = this.#newStore();
    this.store.version = version + 1;
    this.#carryOut();
  }

  #wake = () => {
    if (globalThis.document?.visibilityState !== "hidden") this.#line?.wake();
  };

  #carryOut() {
    if (this.#acting) return;
    this.#acting = true;
    try {
      for (let effects = this.store.effects(); effects.length; effects = this.store.effects()) {
        for (const effect of effects) this.#do(effect);
      }
    } finally {
      this.#acting = false;
    }
    this.#planTick();
    this.#planTelling();
  }

  /** @param {import("./core/store.js").Effect} effect */
  #do(effect) {
    if (this.isForgotten && ("save" in effect || "act" in effect)) return;
    if (!this.account && ("save" in effect || "act" in effect)) writing.add(this.kept.account);
    const written = "act" in effect ? this.kept.keepAct(effect.act) : undefined;
    this.tabs?.tell(effect, written);
    if ("ask" in effect) this.#line?.ask(effect.ask);
    else if ("save" in effect) this.kept.save(effect.save);
    else if ("drop" in effect) {
      this.kept.drop(effect.drop);
      this.#tellFiles("dropped", effect.drop);
    } else if ("files" in effect) {
      this.files();
      this.#tellFiles(effect.files, effect.value);
    } else if ("threads" in effect) this.#loadThreads();
    else if ("emit" in effect) for (const handler of this.handlers.get(effect.emit) ?? []) call(handler, effect.value);
    else if ("settle" in effect) {
      const promise = this.#promises.get(effect.settle);
      this.#promises.delete(effect.settle);
      if (effect.error) promise?.reject(effect.error);
      else promise?.resolve(effect.value);
    }
  }

  #planTick() {
    clearTimeout(this.#timer);
    const wakeAt = this.store.wakeAt();
    if (!this.#dialing || wakeAt === Infinity) return;
    const waitMs = Math.min(Math.max(wakeAt - Date.now(), 0), LONGEST_TIMER_MS);
    this.#timer = setTimeout(() => this.act(() => this.store.tick()), waitMs);
  }

  #planTelling() {
    if (this.#telling || this.store.version === this.#toldVersion) return;
    this.#telling = true;
    const waitMs = this.#toldAt + FRAME_MS - Date.now();
    if (waitMs > 0 && waitMs <= FRAME_MS) setTimeout(this.#tell, waitMs);
    else queueMicrotask(this.#tell);
  }

  #tell = async () => {
    if (this.#wiping) await this.#wiping;
    this.#telling = false;
    this.#toldAt = Date.now();
    this.#toldVersion = this.store.version;
    for (const listener of [...this.listeners]) call(listener);
  };
}

/** A mistake of the app's own goes to its console, not into the chat. @param {(value: any) => void} listener @param {unknown} [value] */
async function call(listener, value) {
  listener(value);
}

/** @param {State} state @returns {Connection} */
function connectionOf(state) {
  if (state.status !== "closed") return state;
  const { refusal, ...closed } = state;
  return refusal ? { ...closed, error: serviceError(refusal) } : closed;
}
