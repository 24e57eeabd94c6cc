/** @import { Challenge, Credentials, State } from "./core/link-types.js" */
/** @import { LinkEffect, LinkOptions } from "./core/link.js" */
/** @import { AskFrame } from "./types.js" */
import { Link } from "./core/link.js";

const LONGEST_TIMER_MS = 20_000;
/** A socket that is silent for so long may be blocked. */
const SILENCE_MS = 3_000;

/**
 * What a connection tells those who use it.
 * @typedef {Exclude<LinkEffect, { open: string } | { shut: true } | { transmit: string } | { credentials: true } | { prove: Challenge } | { secret: unknown }>} News
 */

/** Gives the link its socket, clock, credentials and proofs of work. */
export class Connector {
  /** @type {WebSocket | undefined} */
  #socket;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #silence;
  /** Makes the connections once a socket has failed. @type {ReturnType<typeof import("./polling/fallback.js").withFallback> | undefined} */
  #fallback;
  #acting = false;
  #dropped = false;
  #lastTime = 0;
  /** @type {State} */
  state = { status: "connecting" };

  /**
   * @param {LinkOptions & { WebSocket: typeof WebSocket, longPolling: boolean, getCredentials: () => Promise<Credentials | undefined>, answered: (secret: import("./core/link.js").Secret) => void }} options
   * @param {(news: News) => void} tell
   */
  constructor(options, tell) {
    this.options = options;
    this.tell = tell;
    this.link = new Link(options);
  }

  start() {
    this.#input((now) => this.link.start(now));
  }

  /** @param {string} tab @param {AskFrame} frame */
  ask(tab, frame) {
    this.#input((now) => this.link.ask(tab, frame, now));
  }

  /** The connection may be gone without a word. */
  wake() {
    this.#input((now) => this.link.wake(now));
  }

  /** For a page whose own timers the browser holds back. */
  tick() {
    this.#input((now) => this.link.tick(now));
  }

  /** Ends it without a word to anybody. */
  drop() {
    this.#dropped = true;
    this.#shut();
    clearTimeout(this.#timer);
  }

  /** @param {(now: number) => void} input */
  #input(input) {
    if (this.#dropped) return;
    const now = Date.now();
    // Whoever sets a clock back would else wait so much longer.
    if (now < this.#lastTime - 1_000) this.link.wake(now);
    this.#lastTime = now;
    input(now);
    if (this.#acting) return;
    this.#acting = true;
    try {
      for (let effects = this.link.effects(); effects.length; effects = this.link.effects()) effects.forEach(this.#act);
    } finally {
      this.#acting = false;
    }
    clearTimeout(this.#timer);
    if (this.#dropped) return;
    const wakeAt = this.link.wakeAt();
    if (wakeAt === Infinity) return;
    this.#timer = setTimeout(() => this.tick(), Math.max(0, Math.min(wakeAt - Date.now(), LONGEST_TIMER_MS)));
  }

  /** @param {LinkEffect} effect */
  #act = (effect) => {
    if (this.#dropped) return;
    if ("state" in effect) this.state = effect.state;
    if ("open" in effect) this.#open(effect.open);
    else if ("shut" in effect) this.#shut();
    else if ("transmit" in effect) this.#socket?.send(effect.transmit);
    else if ("credentials" in effect) this.#getCredentials();
    else if ("prove" in effect) this.#prove(effect.prove);
    // It stays here: other tabs find it in the storage.
    else if ("secret" in effect) this.options.answered(effect.secret);
    else this.tell(effect);
  };

  #dial = (/** @type {string} */ url) => new this.options.WebSocket(url, "campanile.v1.json");

  /** @param {string} url @param {WebSocket} [unopened] A socket that the fallback takes over. */
  #open(url, unopened) {
    /** @type {WebSocket | undefined} */
    let socket;
    let isOpen = false;
    let mayBeBlocked = this.options.longPolling && !this.#fallback;
    const input = (/** @type {(now: number) => void} */ step) => this.#socket === socket && this.#input(step);
    const closed = (/** @type {number} */ code) => input((now) => this.link.closed(code, now));
    const fallBack = async () => {
      if (!mayBeBlocked || this.#socket !== socket) return;
      const code = await import("./polling/fallback.js").catch(() => {});
      const reconnect = () => this.#input((now) => this.link.reconnect(now));
      this.#fallback ??= code?.withFallback(this.#dial, () => isOpen && mayBeBlocked, reconnect);
      if (code && !isOpen) input(() => this.#open(url, socket));
    };
    try {
      socket = (this.#fallback ?? this.#dial)(url, unopened);
    } catch {
      // Such as ws:// on a page that came over https://.
      queueMicrotask(() => closed(1006));
      return;
    }
    this.#socket = socket;
    if (mayBeBlocked) this.#silence = setTimeout(fallBack, SILENCE_MS);
    socket.onopen = () => {
      isOpen = true;
      input((now) => this.link.opened(now));
    };
    socket.onmessage = ({ data }) => {
      mayBeBlocked = false;
      input((now) => this.link.received(JSON.parse(data), now));
    };
    socket.onclose = ({ code }) => fallBack().then(() => closed(code));
    socket.onerror = () => {};
  }

  #shut() {
    clearTimeout(this.#silence);
    const socket = this.#socket;
    this.#socket = undefined;
    socket?.close();
  }

  async #getCredentials() {
    try {
      const credentials = await this.options.getCredentials();
      this.#input((now) => this.link.credentials(credentials, now));
    } catch (error) {
      this.#input((now) => this.link.credentialsFailed(/** @type {Error} */ (error), now));
    }
  }

  /** @param {Challenge} challenge */
  async #prove(challenge) {
    const socket = this.#socket;
    // Hardly anybody is asked, so hardly anybody loads it.
    const { solve } = await import("./proof.js");
    const proof = await solve(challenge, () => this.#socket === socket);
    if (proof !== undefined && this.#socket === socket) this.#input((now) => this.link.proved(proof, now));
  }
}
