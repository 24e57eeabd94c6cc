// The client in a JavaScript world of its own, which has the language and nothing else but what a test puts in.
import { fileURLToPath } from "node:url";
import { Script } from "node:vm";
import { buildSync } from "esbuild";
import { WebSocket } from "ws";

const INDEX = fileURLToPath(new URL("../../src/index.js", import.meta.url));

/** What every platform has. */
const COMMON = { console, setTimeout, clearTimeout, setInterval, clearInterval, queueMicrotask, TextEncoder, atob };

/** The bundles, by their missing modules. */
const scripts = new Map();

/**
 * The client's exports.
 * @param {Record<string, unknown>} globals
 * @param {string[]} [missing] Modules that fail to load.
 * @returns {typeof import("../../src/index.js")}
 */
export function loadClient(globals, missing = []) {
  const key = missing.join();
  const options = { bundle: true, write: false, globalName: "campanile", supported: { "dynamic-import": false } };
  if (!scripts.has(key)) {
    const { outputFiles } = buildSync({ ...options, entryPoints: [INDEX], external: missing });
    scripts.set(key, new Script(`${outputFiles[0].text}; campanile`));
  }
  return scripts.get(key).runInNewContext({ ...COMMON, ...globals });
}

/** A WebSocket class that sends this `Origin`. @param {(url: string) => string} originFor */
export const socketFrom = (originFor) =>
  class extends WebSocket {
    /** @param {string} url @param {string} protocol */
    constructor(url, protocol) {
      super(url, protocol, { origin: originFor(url) });
    }
  };

/**
 * `fetch` of a page at this origin: it asks before it sends, and shows only the headers that the service exposes (CORS).
 * @param {string} origin
 * @returns {typeof fetch}
 */
export const fetchFrom =
  (origin) =>
  async (url, { method = "GET", headers = {}, ...more } = {}) => {
    const names = Object.keys(headers).map((name) => name.toLowerCase());
    const asking = { "access-control-request-method": method, "access-control-request-headers": names.join() };
    const preflight = await fetch(url, { method: "OPTIONS", headers: { origin, ...asking } });
    const isAllowed = (/** @type {Response} */ answer) => lists(answer, "allow-origin", origin);
    const mayAsk = names.every((name) => lists(preflight, "allow-headers", name));
    const mayUse = /GET|HEAD/.test(method) || lists(preflight, "allow-methods", method);
    if (!isAllowed(preflight) || !mayAsk || !mayUse) throw new TypeError(`${method} is refused to ${origin}`);
    const answer = await fetch(url, { method, headers: { ...headers, origin }, ...more });
    if (!isAllowed(answer)) throw new TypeError(`the answer is hidden from ${origin}`);
    const exposed = [...answer.headers].filter(([name]) => lists(answer, "expose-headers", name));
    return new Response(answer.body, { status: answer.status, headers: exposed });
  };

/** @param {Response} answer @param {string} header @param {string} value */
function lists(answer, header, value) {
  const values = (answer.headers.get(`access-control-${header}`) ?? "").toLowerCase().split(/, */);
  return values.includes("*") || values.includes(value.toLowerCase());
}

/** An `XMLHttpRequest` class that sends by this `fetch`. @param {typeof fetch} send */
export const requestBy = (send) =>
  class {
    status = 0;
    upload = {};
    /** @type {Record<string, string>} */
    headers = {};
    onloadend = () => {};

    /** @param {string} method @param {string} url */
    open(method, url) {
      Object.assign(this, { method, url });
    }

    /** @param {string} name @param {string} value */
    setRequestHeader(name, value) {
      this.headers[name] = value;
    }

    /** @param {string} name */
    getResponseHeader(name) {
      return this.answer.headers.get(name);
    }

    /** @param {any} body */
    async send(body) {
      this.answer = await send(this.url, { method: this.method, headers: this.headers, body }).catch(() => undefined);
      this.status = this.answer?.status ?? 0;
      this.onloadend();
    }

    abort() {}
  };

/** The globals of a web view that shows a page of this origin, without storage. @param {string} origin */
export function webView(origin) {
  const events = new EventTarget();
  const fetch = fetchFrom(origin);
  return {
    URL,
    Blob,
    AbortController,
    fetch,
    XMLHttpRequest: requestBy(fetch),
    WebSocket: socketFrom(() => origin),
    navigator: {},
    document: Object.assign(new EventTarget(), { visibilityState: "visible" }),
    addEventListener: events.addEventListener.bind(events),
    removeEventListener: events.removeEventListener.bind(events),
    dispatchEvent: events.dispatchEvent.bind(events),
  };
}
