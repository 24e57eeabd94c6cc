import { readFileSync } from "node:fs";
import { followEvents } from "./events.js";
import { Files } from "./files.js";
import { createExchange } from "./http.js";
import { withIds } from "./ids.js";
import { Nodes } from "./nodes.js";
import { isRepeatable, waitMs } from "./repeat.js";
import { Slots } from "./slots.js";
import { fileStore } from "./store.js";

/** @import * as Api from "../types/api.js" */
/** @import { Target } from "./download.js" */
/** @import { ServiceError } from "./errors.js" */
/** @import { FileSource } from "./file-source.js" */
/** @import { DownloadOptions, UploadOptions } from "./files.js" */
/** @import { Store } from "./store.js" */

/** The service answers within 14 s, and within 55 s to an import. */
const ANSWER_MS_MAX = 20_000;
const IMPORT_MS_MAX = 60_000;
/** Requests that are in work at once, from the first attempt to the last. If thousands competed, many would meet nothing but the rate limit. */
const REQUESTS_MAX = 64;

/** Requests whose answers are pages, with the field of an entry after which the next page begins. */
const PAGED = /** @type {const} */ ({
  "GET /users": "user",
  "GET /users/{user}/groups": "group",
  "GET /users/{user}/conversations": "conversation",
  "GET /users/{user}/contacts": "user",
  "GET /users/{user}/blocks": "user",
  "GET /groups": "group",
  "GET /groups/{group}/members": "user",
  "GET /groups/{group}/bans": "user",
  "GET /conversations/{conversation}/messages": "seq",
  "GET /conversations/{conversation}/main-messages": "seq",
  "GET /conversations/{conversation}/threads/{thread}": "seq",
  "GET /conversations/{conversation}/messages/{seq}/poll": "user",
  "GET /users/{user}/scheduled": "later_id",
  "GET /broadcasts": "id",
  "GET /reviews": "cursor",
});
/** @typedef {keyof typeof PAGED} Paged */
/**
 * An entry of an answer with one list.
 * @template Answer
 * @typedef {{ [Field in keyof Answer]-?: Answer[Field] extends (infer One)[] ? One : never }[keyof Answer]} Entry
 */

/** The part of `Server` that talks to nodes: requests with their repeats, pages, files and events. */
export class ApiBase {
  #nodes;
  #slots = new Slots(REQUESTS_MAX);
  #exchange;
  #files;
  #giveUpAfterMs;

  /**
   * @param {object} options
   * @param {string | string[]} options.url `https://chat.example.org`, or several nodes' addresses.
   * @param {string} options.apiKey `cak_…`
   * @param {string} [options.caFile] The cluster's `ca.pem`, if it has certificates of its own.
   * @param {number} [options.giveUpAfterMs] When a request is no longer repeated, counted from when it has a connection. 30 s if it is missing.
   */
  constructor({ url, apiKey, caFile, giveUpAfterMs = 30_000 }) {
    const urls = [url].flat().map(root);
    if (urls.length === 0) throw new TypeError("url: there is none");
    if (!/^[\x21-\x7e]+$/.test(apiKey ?? ""))
      throw new TypeError("apiKey: expected cak_…, without spaces or line ends");
    this.#nodes = new Nodes(urls, caFile === undefined ? undefined : readFileSync(caFile));
    this.#exchange = createExchange({ apiKey, nodes: this.#nodes });
    this.#files = new Files({ nodes: this.#nodes, giveUpAfterMs });
    this.#giveUpAfterMs = giveUpAfterMs;
  }

  /**
   * Any request of the API: `server.request("PUT /users/{user}/child", { user: "alice", body: { child: true } })`.
   *
   * @template {keyof Api.Api} Name
   * @param {Name} name
   * @param {Api.Asked<Name>} parameters Those of the path and of the query, and the `body`, in one object.
   * @returns {Promise<Api.Api[Name]["answer"]>}
   */
  request(name, ...[parameters]) {
    return this.#slots.run(() => this.#request(name, parameters));
  }

  /**
   * All entries of a list, however many pages it has:
   *
   * ```js
   * for await (const { group, role } of server.all("GET /users/{user}/groups", { user: "alice" })) …
   * ```
   *
   * @template {Paged} Name
   * @param {Name} name
   * @param {Api.Asked<Name>} parameters
   * @returns {AsyncGenerator<Entry<Api.Api[Name]["answer"]>, void, undefined>}
   */
  async *all(name, ...[parameters]) {
    const field = PAGED[name];
    if (!field) throw new TypeError(`${name}: it has no pages`);
    /** @type {any} */
    let wanted = parameters ?? {};
    for (let more = true; more; ) {
      const page = await this.#slots.run(() => this.#request(name, wanted));
      const entries = /** @type {any[]} */ (Object.values(page).find(Array.isArray));
      yield* entries;
      more = page.more && entries.length > 0;
      wanted = { ...wanted, after: entries.at(-1)?.[field] };
    }
  }

  /** @param {string} name @param {any} [parameters] @param {AbortSignal} [signal] @returns {Promise<any>} */
  async #request(name, parameters, signal) {
    const { body, ...rest } = withIds({ ...parameters });
    const [method, template] = name.split(" ");
    const path = `/v1${filled(template, rest)}`;
    // A request that waits for events says how long, in seconds.
    const answerMs = template === "/users/import" ? IMPORT_MS_MAX : ANSWER_MS_MAX;
    const quietMs = 1_000 * (Number(rest.wait) || 0);
    const timeoutMs = answerMs + quietMs;
    const mayRepeat = isRepeatable(name, body);
    /** @type {number | undefined} */
    let end;
    const onConnection = () => {
      end ??= Date.now() + this.#giveUpAfterMs;
    };
    let isUnsure = false;
    for (let attempt = 1; ; attempt += 1) {
      const url = this.#nodes.current();
      try {
        return await this.#exchange(url, { method, path, body, timeoutMs, quietMs, signal, onConnection });
      } catch (thrown) {
        const error = /** @type {ServiceError} */ (thrown);
        // What was wanted is so: by others, or by an attempt that got no answer.
        const isGone = isUnsure && method === "DELETE" && error.status === 404;
        if (error.effect === "applied" || isGone) return { duplicate: true };
        isUnsure ||= error.effect === "unknown";
        const wait = waitMs(error, { attempt, mayRepeat, random: Math.random() });
        onConnection();
        // The refusal of a later attempt does not tell what an unanswered one did.
        if (isUnsure) error.effect = "unknown";
        // Also if this request ends here: the next one goes to another node.
        this.#nodes.leave(url);
        if (wait === undefined || signal?.aborted || Date.now() + wait > /** @type {any} */ (end)) throw error;
        await new Promise((resolve) => setTimeout(resolve, wait));
      }
    }
  }

  /**
   * Brings a file to the service. The result is the body of any number of messages, within a day. `send` does this by itself.
   *
   * @param {FileSource} file A path, bytes or a stream.
   * @param {UploadOptions} [options]
   */
  upload(file, options = {}) {
    return this.#files.upload(file, options, (size) => this.#addressOf("POST /uploads", { body: { size } }));
  }

  /**
   * Fetches the file of a message.
   *
   * @template {Target} [To=undefined]
   * @param {Record<string, any>} message As `history` has it.
   * @param {To} [to] A path, that of a directory with a slash at its end, or a stream. Without it, the bytes are the result.
   * @param {DownloadOptions} [options]
   */
  download({ conversation, seq, body }, to, options = {}) {
    const name = "GET /conversations/{conversation}/messages/{seq}/files/{file}";
    return this.#files.download(body, /** @type {To} */ (to), options, (file) =>
      this.#addressOf(name, { conversation, seq, file }),
    );
  }

  /** @param {any} name @param {Record<string, unknown>} parameters @returns {Promise<string>} */
  async #addressOf(name, parameters) {
    return /** @type {any} */ (await this.request(name, parameters)).url;
  }

  /**
   * Events of the app as they happen, without end. The file remembers what was processed: after a crash or a restart the
   * loop goes on there.
   *
   * ```js
   * for await (const event of server.events({ store: "events.json" })) await handle(event);
   * ```
   *
   * An event counts as processed when the loop asks for the next one. The one that was in work during a crash comes again, with
   * the same `id`.
   *
   * @param {object} options
   * @param {string | Store} options.store A file of its own, or an object like it.
   * @param {string[]} [options.types] Only these, such as `["message.*", "device.*"]`. Without it, all events of conversations.
   *   Events of accounts, `device.*` and `user.*`, must be named.
   * @param {AbortSignal} [options.signal] Ends the loop.
   */
  events({ store, types, signal }) {
    if (!store) throw new TypeError("store: expected the name of a file");
    const selected = types?.length ? { types: types.join(",") } : {};
    const ask = (/** @type {any} */ wanted) => this.#request("GET /events", { ...wanted, ...selected }, signal);
    return followEvents(ask, typeof store === "string" ? fileStore(store) : store, signal);
  }
}

/** The address without `/v1`, however it was written. @param {string} url */
function root(url) {
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  if (!parsed || !["http:", "https:"].includes(parsed.protocol)) {
    throw new TypeError(`url: expected https://HOST:PORT, not ${JSON.stringify(url)}`);
  }
  return `${parsed.origin}${parsed.pathname.replace(/\/(v1\/?)?$/, "")}`;
}

/** Puts parameters into a path, and those that it does not name behind it. @param {string} template @param {Record<string, any>} parameters */
function filled(template, parameters) {
  const query = new URLSearchParams();
  let path = template;
  for (const [name, value] of Object.entries(parameters)) {
    if (path.includes(`{${name}}`)) path = path.replace(`{${name}}`, () => segment(name, value));
    else if (value !== undefined && value !== null) query.set(name, String(value));
  }
  const missing = /\{(\w+)\}/.exec(path);
  if (missing) throw new TypeError(`${missing[1]}: it is missing`);
  return query.size > 0 ? `${path}?${query}` : path;
}

/** HTTP takes `.` and `..` out of paths: the API reads `:.` and `:..` in their place. @param {string} name @param {unknown} value */
function segment(name, value) {
  if ((typeof value !== "string" && typeof value !== "number") || value === "") {
    throw new TypeError(`${name}: expected an id, not ${JSON.stringify(value)}`);
  }
  const text = Buffer.from(String(value)).toString();
  return text === "." || text === ".." ? `:${text}` : encodeURIComponent(text);
}
