import { createRequest } from "./http.js";

/** @import { ClientRequest, IncomingMessage, RequestOptions } from "node:http" */
/** @import { Socket } from "node:net" */

/** From a request to the check of its node, and the time for that check. */
const ANSWER_MS = 2_000;
const AVOID_MS = 60_000;
/** A timer that is so late shows that this program stood still, and says nothing about the node. */
const LATE_MS = 250;

/**
 * Chooses the node for the next HTTP request, and ends requests whose node is silent.
 * The last node that is not avoided is never given up early: if all seem silent, the link is slow.
 */
export class Nodes {
  #urls;
  #current;
  #request;
  /** It has connections of its own, because requests may hold all others. */
  #requestCheck;
  /** @type {Map<string, number>} */
  #avoidedUntil = new Map();
  /** Requests that wait together share one. @type {Map<string, Promise<boolean>>} */
  #checks = new Map();

  /** @param {string[]} urls Without `/v1`. @param {Buffer} [ca] */
  constructor(urls, ca) {
    this.#urls = urls;
    this.#current = urls[0];
    this.#request = createRequest(ca);
    this.#requestCheck = createRequest(ca);
  }

  current() {
    return this.#current;
  }

  /** Requests that fail together move on by one node, and not around to the same one. @param {string} url */
  leave(url) {
    if (url === this.#current) this.#current = this.#after(url) ?? url;
  }

  /**
   * @param {string} url
   * @param {RequestOptions & { path: string, quietMs?: number }} options For `quietMs` the node is meant to say nothing.
   * @param {(answer: IncomingMessage) => void} onAnswer
   */
  request(url, { path, quietMs = 0, ...options }, onAnswer) {
    const sent = this.#request(url + path, options, onAnswer);
    if (this.#after(url)) sent.once("socket", (socket) => this.#watch(url, sent, socket, quietMs));
    return sent;
  }

  /** @param {string} url @param {ClientRequest} sent @param {Socket} socket @param {number} quietMs */
  #watch(url, sent, socket, quietMs) {
    let hasEnded = false;
    let { bytesRead } = socket;
    const isStuck = () => !hasEnded && socket.bytesRead === bytesRead && this.#after(url) !== undefined;
    const look = async () => {
      if (isStuck() && (await this.#isSilent(url)) && isStuck()) {
        this.#avoidedUntil.set(url, performance.now() + AVOID_MS);
        this.leave(url);
        // A request that never reached a node had no effect.
        const syscall = socket.connecting ? "connect" : "read";
        sent.destroy(Object.assign(new Error("the node does not answer"), { syscall }));
      } else if (!hasEnded) {
        bytesRead = socket.bytesRead;
        timer = setTimeout(look, ANSWER_MS).unref();
      }
    };
    let timer = setTimeout(look, ANSWER_MS + quietMs).unref();
    sent.once("close", () => {
      hasEnded = true;
      clearTimeout(timer);
    });
  }

  /** @param {string} url */
  #isSilent(url) {
    const check = this.#checks.get(url) ?? this.#check(url).finally(() => this.#checks.delete(url));
    this.#checks.set(url, check);
    return check;
  }

  /**
   * Any answer is a sign of life, and so is a refusal: a node that stops still finishes its requests.
   * @param {string} url @returns {Promise<boolean>} Whether none came.
   */
  #check(url) {
    return new Promise((resolve) => {
      const lateAt = performance.now() + ANSWER_MS + LATE_MS;
      const sent = this.#requestCheck(`${url}/readyz`, { method: "HEAD" }, (answer) => answer.resume());
      const timer = setTimeout(() => {
        resolve(performance.now() < lateAt);
        sent.destroy();
      }, ANSWER_MS);
      const answered = () => {
        clearTimeout(timer);
        resolve(false);
      };
      sent.on("response", answered).on("error", answered).end();
    });
  }

  /** The next other node that is not avoided. @param {string} url */
  #after(url) {
    const at = this.#urls.indexOf(url);
    const others = [...this.#urls.slice(at), ...this.#urls.slice(0, at)];
    return others.find((one) => one !== url && (this.#avoidedUntil.get(one) ?? 0) <= performance.now());
  }
}
