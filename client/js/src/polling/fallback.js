// Chooses between a WebSocket and long polling. It is loaded when a socket has failed or stayed silent.
import { LOST, PollingSocket } from "./socket.js";

const HEAD_START_MS = 3_000;
const PROBE_MS = 10_000;
/** The first pauses are short, because a socket also fails if its node or the network comes back a moment too late. */
const FIRST_PAUSES_MS = [1_000, 30_000];
const PAUSE_MS = 600_000;

/** @typedef {(url: string) => WebSocket} Dial */
/**
 * What a connection leaves to the next one.
 * @typedef {object} Memory
 * @property {number} headStartMs How long a socket has before long polling is tried too.
 * @property {() => boolean} wasMute The socket opened, but no frame came: some proxies pass the handshake alone.
 */

/**
 * Returns what makes a client's connections from now on. It can take over a socket that has had its head start.
 * @param {Dial} dial @param {Memory["wasMute"]} wasMute
 * @param {() => void} reconnect Closes the connection and makes the next one at once.
 */
export function withFallback(dial, wasMute, reconnect) {
  const memory = { headStartMs: HEAD_START_MS, wasMute };
  return (/** @type {string} */ url, /** @type {WebSocket | undefined} */ unopened) =>
    /** @type {WebSocket} */ (/** @type {unknown} */ (new FallbackSocket(url, unopened, dial, memory, reconnect)));
}

/** Has as much of a WebSocket's interface as the connector uses. */
class FallbackSocket {
  onopen = () => {};
  /** @type {(event: { data: string }) => void} */
  onmessage = () => {};
  /** @type {(event: { code: number }) => void} */
  onclose = () => {};
  #dial;
  #socket;
  #polling;
  #memory;
  #reconnect;
  /** @type {WebSocket | PollingSocket | undefined} */
  #chosen;
  #isClosed = false;
  #hasResumed = false;
  #socketWorks = false;
  /** The ids of requests without an answer. @type {Set<number>} */
  #unanswered = new Set();
  /** @type {Set<ReturnType<typeof setTimeout>>} */
  #timers = new Set();

  /**
   * @param {string} url @param {WebSocket | undefined} unopened @param {Dial} dial @param {Memory} memory
   * @param {() => void} reconnect
   */
  constructor(url, unopened, dial, memory, reconnect) {
    this.#reconnect = reconnect;
    this.#dial = () => dial(url);
    this.#socket = unopened ?? (memory.wasMute() ? undefined : dial(url));
    this.#polling = new PollingSocket(url);
    this.#memory = memory;
    this.#choose(unopened ? 0 : memory.headStartMs);
    memory.headStartMs = Math.min(memory.headStartMs, HEAD_START_MS);
  }

  /** @param {string} text */
  send(text) {
    if (this.#chosen === this.#polling) this.#unanswered.add(JSON.parse(text).id);
    this.#chosen?.send(text);
  }

  close() {
    // If long polling has failed too, the socket gets its turn again.
    if (!this.#chosen) this.#memory.wasMute = () => false;
    this.#isClosed = true;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#socket?.close();
    this.#polling.close();
  }

  /** Long polling is chosen only if a node answers by it before the socket opens. @param {number} headStartMs */
  async #choose(headStartMs) {
    const socket = this.#socket;
    const socketFailed = new Promise((resolve) => {
      if (!socket || socket.readyState > 1) return resolve(undefined);
      socket.onerror = () => {};
      socket.onclose = resolve;
      socket.onopen = () => this.#useSocket(socket);
    });
    await Promise.race([socketFailed, this.#pause(headStartMs)]);
    if (this.#chosen || this.#isClosed) return;
    const opened = await this.#polling.open();
    if (!opened) await socketFailed;
    if (this.#chosen || this.#isClosed) return this.#polling.close();
    if (opened === true) return this.#usePolling();
    if (opened) this.onmessage({ data: JSON.stringify({ type: "error", ...opened }) });
    this.#end(opened ? opened.close : LOST);
  }

  /** @param {WebSocket} socket */
  #useSocket(socket) {
    let isMute = true;
    this.#chosen = socket;
    this.#memory.headStartMs = HEAD_START_MS;
    this.#memory.wasMute = () => isMute;
    socket.onmessage = (event) => {
      isMute = false;
      this.onmessage(event);
    };
    socket.onclose = ({ code }) => this.#end(code);
    this.onopen();
  }

  #usePolling() {
    this.#chosen = this.#polling;
    this.#memory.headStartMs = 0;
    this.#socket?.close();
    this.#polling.onclose = (code) => this.#end(code);
    this.#polling.onframe = (frame) => {
      this.#unanswered.delete(frame.re);
      this.#hasResumed ||= frame.type === "resumed";
      this.onmessage({ data: JSON.stringify(frame) });
      this.#leavePolling();
    };
    this.#polling.listen();
    this.#probeSockets();
    this.onopen();
  }

  async #probeSockets() {
    for (let round = 0; !this.#socketWorks; round += 1) {
      await this.#pause(FIRST_PAUSES_MS[round] ?? PAUSE_MS);
      const socket = this.#dial();
      this.#socket = socket;
      this.#socketWorks = await new Promise((resolve) => {
        this.#pause(PROBE_MS).then(() => resolve(false));
        socket.onerror = () => {};
        socket.onclose = () => resolve(false);
        // The node answers that a login is needed, which shows that frames pass both ways.
        socket.onopen = () => socket.send('{"id":1,"type":"ping"}');
        socket.onmessage = ({ data }) => resolve(JSON.parse(data).re === 1);
      });
      socket.close();
    }
    this.#memory.wasMute = () => false;
    this.#leavePolling();
  }

  /** It waits until no request would be cut. A login with a second factor could not even be repeated. */
  #leavePolling() {
    if (this.#isClosed || !this.#socketWorks || !this.#hasResumed || this.#unanswered.size) return;
    // Otherwise a slow socket would lose again, and the client would go back and forth.
    this.#memory.headStartMs = PROBE_MS;
    this.#reconnect();
  }

  /** @param {number} code */
  #end(code) {
    if (this.#isClosed) return;
    this.close();
    this.onclose({ code });
  }

  /** It never ends if the connection ends first. @param {number} ms */
  #pause(ms) {
    return new Promise((resolve) => {
      if (this.#isClosed) return;
      const timer = setTimeout(() => resolve(this.#timers.delete(timer)), ms);
      this.#timers.add(timer);
    });
  }
}
