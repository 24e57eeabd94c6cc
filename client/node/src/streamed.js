// A backend's message that readers see while it is written. The server API takes the whole text so far in each request.

/** @import { Parts } from "./answer.js" */
import { setTimeout as sleep } from "node:timers/promises";
import { isBlank, overflow, withoutControls } from "./answer-text.js";
import { derivedId } from "./ids.js";

/** Nodes deliver no more often than this. */
const SHOW_EVERY_MS = 100;
/** The service stores no parts, so late readers wait for the next repetition. */
const REPEAT_EVERY_MS = 2_000;

/**
 * @typedef {object} Requests
 * @property {(id: string, text: string) => Promise<unknown>} show
 * @property {(id: string, text: string) => Promise<{ seq: number }>} send
 * @property {(id: string) => Promise<unknown>} withdraw Tells the readers that no message follows.
 */

/** @param {Parts} parts @param {string} firstId @param {Requests} requests */
export async function streamMessage(parts, firstId, requests) {
  let draft = new Draft(firstId, requests);
  let count = 1;
  let text = "";
  /** @type {number | undefined} */
  let seq;
  try {
    for await (const part of parts) {
      if (part === null || part === undefined) continue;
      if (typeof part !== "string") throw new TypeError("stream: expected strings; yield the text of each chunk");
      text += part;
      let rest = draft.text + withoutControls(part);
      for (let cut = overflow(rest); cut; cut = overflow(rest)) {
        seq = (await draft.send(cut.full)) ?? seq;
        draft = new Draft(derivedId(firstId, count++), requests);
        rest = cut.rest;
      }
      draft.text = rest;
    }
    return { text, seq: (await draft.send(draft.text)) ?? seq };
  } catch (error) {
    await draft.withdraw();
    throw error;
  }
}

/** One message. Its `text` goes to the readers in the background, so a slow request never slows the source. */
class Draft {
  text = "";
  #id;
  #requests;
  #hasEnded = false;
  #shown = "";
  #showing;

  /** @param {string} id @param {Requests} requests */
  constructor(id, requests) {
    this.#id = id;
    this.#requests = requests;
    // The message is sent all the same, and reports a refusal that lasts.
    this.#showing = this.#show().catch(() => {});
  }

  /** @param {string} text */
  async send(text) {
    if (isBlank(text)) return this.withdraw();
    await this.#end();
    return (await this.#requests.send(this.#id, text)).seq;
  }

  async withdraw() {
    await this.#end();
    if (this.#shown) await this.#requests.withdraw(this.#id).catch(() => {});
    return undefined;
  }

  /** A part that came after its message would be shown again. */
  #end() {
    this.#hasEnded = true;
    return this.#showing;
  }

  async #show() {
    let repeatAt = 0;
    for (await sleep(SHOW_EVERY_MS); !this.#hasEnded; await sleep(SHOW_EVERY_MS)) {
      // Half of an emoji waits for its other half.
      const text = this.text.replace(/[\ud800-\udbff]$/, "");
      if (isBlank(text) || (text === this.#shown && performance.now() < repeatAt)) continue;
      this.#shown = text;
      repeatAt = performance.now() + REPEAT_EVERY_MS;
      await this.#requests.show(this.#id, text);
    }
  }
}
