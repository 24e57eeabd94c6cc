import { baseOf } from "../address.js";

/** The close code of a connection that broke. */
export const LOST = 1006;
/** A node answers within 25 seconds. */
const REQUEST_MS = 40_000;
const CLOSE_MS = 2_000;
const SEND_FRAMES = 64;
/** A body may have 128 KiB, and a character has up to three bytes. */
const SEND_CHARACTERS = 43_000;
/** The node is dead or drained, and the load balancer may choose another one next. If it has acted, the frame's number shows that. */
const REPEATED_STATUSES = [502, 503];
const OPEN_TRIES = 3;
const TRIES = 16;
const GONE = 410;

/** A connection by long polling. Its owner sets the handlers after `open`, and then calls `listen`. */
export class PollingSocket {
  /** @type {(frame: any) => void} */
  onframe = () => {};
  /** @type {(code: number) => void} */
  onclose = () => {};
  #url;
  #key = "";
  #isClosed = false;
  #sent = 0;
  /** @type {string[]} */
  #unsent = [];
  #sending = Promise.resolve();
  /** @type {Set<AbortController>} */
  #requests = new Set();

  /** @param {string} url of the WebSocket */
  constructor(url) {
    this.#url = `${baseOf(url)}/polling/v1/`;
  }

  /** True if it is open, the node's refusal, or false if no node has answered. @returns {Promise<boolean | { close: number }>} */
  async open() {
    try {
      const answer = JSON.parse((await this.#post("open", OPEN_TRIES)).text);
      this.#key = answer.connection ?? "";
      return answer.close ? answer : Boolean(this.#key);
    } catch {
      return false;
    }
  }

  async listen() {
    // The node would notice a closed page only after 45 seconds, and hold notifications back until then.
    globalThis.addEventListener?.("pagehide", this.#lose);
    for (let received = 0; !this.#isClosed; ) {
      const answer = await this.#post("receive", TRIES, received)
        .then(({ text }) => JSON.parse(text))
        .catch(() => undefined);
      if (answer?.first !== received) return this.#lose();
      received += answer.frames.length;
      for (const frame of answer.frames) if (!this.#isClosed) this.onframe(frame);
      if (answer.close) {
        this.#key = "";
        this.#end(answer.close);
      }
    }
  }

  /** @param {string} text */
  send(text) {
    if (this.#unsent.push(text) === 1) this.#sending = this.#sending.then(() => this.#flush()).catch(this.#lose);
  }

  /** As with a WebSocket, frames that were sent before still leave. */
  async close() {
    if (this.#isClosed) return;
    this.#isClosed = true;
    globalThis.removeEventListener?.("pagehide", this.#lose);
    const timer = setTimeout(this.#abort, CLOSE_MS);
    await this.#sending;
    if (this.#key) await this.#post("close", TRIES).catch(() => {});
    clearTimeout(timer);
    this.#abort();
  }

  async #flush() {
    while (this.#unsent.length && this.#key) {
      const frames = this.#unsent.splice(0, batchLength(this.#unsent));
      const { status } = await this.#post("send", TRIES, this.#sent, frames.join("\n"));
      this.#sent += frames.length;
      // The answer to `receive` has the reason why it is gone.
      if (status !== 204 && status !== GONE) throw new Error(`status ${status}`);
    }
  }

  #abort = () => {
    this.#key = "";
    for (const request of this.#requests) request.abort();
  };

  #lose = () => this.#end(LOST);

  /** @param {number} code */
  #end(code) {
    if (this.#isClosed) return;
    this.#unsent = [];
    this.#sending = Promise.resolve();
    this.close();
    this.onclose(code);
  }

  /**
   * @param {string} step @param {number} tries @param {number} [first] @param {string} [body]
   * @returns {Promise<{ status: number, text: string }>}
   */
  async #post(step, tries, first = 0, body = "") {
    const request = new AbortController();
    const timer = setTimeout(() => request.abort(), REQUEST_MS);
    this.#requests.add(request);
    try {
      for (let tried = 1; ; tried += 1) {
        const response = await fetch(this.#url + step, {
          method: "POST",
          headers: this.#key ? { "campanile-connection": this.#key, "campanile-first": `${first}` } : {},
          body,
          signal: request.signal,
          keepalive: step === "close",
          // A redirect would take the secret and the frames elsewhere.
          redirect: "error",
          // Under a page's `no-referrer`, some browsers would hide its origin.
          referrerPolicy: "strict-origin",
        });
        const answer = { status: response.status, text: await response.text() };
        if (tried === tries || !REPEATED_STATUSES.includes(answer.status)) return answer;
      }
    } finally {
      clearTimeout(timer);
      this.#requests.delete(request);
    }
  }
}

/** How many of the first frames fit into one request. One always does. @param {string[]} frames */
function batchLength(frames) {
  let characters = 0;
  const firstLeft = frames.findIndex((frame, at) => {
    characters += frame.length + 1;
    return at === SEND_FRAMES || (at > 0 && characters > SEND_CHARACTERS);
  });
  return firstLeft < 0 ? frames.length : firstLeft;
}
