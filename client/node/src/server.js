import { readFileSync } from "node:fs";
import { withFile } from "./content.js";
import { followEvents } from "./events.js";
import { Files } from "./files.js";
import { createExchange, createRequest } from "./http.js";
import { newId } from "./ids.js";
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
/** Users in one request. */
const IMPORTED_MAX = 100;
/** Requests that are in work at once, from the first attempt to the last. If thousands competed, many would meet nothing but the rate limit. */
const REQUESTS_MAX = 64;

/** Requests whose answers are pages, with the field of an entry after which the next page begins. */
const PAGED = /** @type {const} */ ({
  "GET /users": "user",
  "GET /users/{user}/groups": "group",
  "GET /users/{user}/conversations": "conversation",
  "GET /groups": "group",
  "GET /groups/{group}/members": "user",
  "GET /groups/{group}/bans": "user",
  "GET /conversations/{conversation}/messages": "seq",
  "GET /reviews": "cursor",
});
/** @typedef {keyof typeof PAGED} Paged */
/**
 * An entry of an answer with one list.
 * @template Answer
 * @typedef {{ [Field in keyof Answer]: Answer[Field] extends (infer One)[] ? One : never }[keyof Answer]} Entry
 */

/**
 * The server API: docs/build/backend-api.md. Fields of bodies and answers are as the service writes them.
 *
 * Every method rejects with a `ServiceError`. Before that it waits and repeats what can succeed later, with the same ids.
 */
export class Server {
  #urls;
  #turn = 0;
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
    this.#urls = [url].flat().map(root);
    if (this.#urls.length === 0) throw new TypeError("url: there is none");
    if (!/^[\x21-\x7e]+$/.test(apiKey ?? ""))
      throw new TypeError("apiKey: expected cak_…, without spaces or line ends");
    const request = createRequest(caFile === undefined ? undefined : readFileSync(caFile));
    this.#exchange = createExchange({ apiKey, request });
    this.#files = new Files({ request, urls: this.#urls.map((one) => one.replace(/\/v1$/, "")), giveUpAfterMs });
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
    const { body, ...rest } = /** @type {Record<string, any>} */ (parameters ?? {});
    const [method, template] = name.split(" ");
    const path = filled(template, rest);
    // A request that waits for events says how long, in seconds.
    const answerMs = template === "/users/import" ? IMPORT_MS_MAX : ANSWER_MS_MAX;
    const timeoutMs = answerMs + 1_000 * (Number(rest.wait) || 0);
    const mayRepeat = isRepeatable(name, body);
    /** @type {number | undefined} */
    let end;
    const onConnection = () => {
      end ??= Date.now() + this.#giveUpAfterMs;
    };
    let isUnsure = false;
    for (let attempt = 1; ; attempt += 1) {
      try {
        const url = this.#urls[this.#turn % this.#urls.length];
        return await this.#exchange(url, { method, path, body, timeoutMs, signal, onConnection });
      } catch (thrown) {
        const error = /** @type {ServiceError} */ (thrown);
        // What was wanted is so: by others, or by an attempt that got no answer.
        const isGone = isUnsure && method === "DELETE" && error.status === 404;
        if (error.effect === "applied" || isGone) return { duplicate: true };
        isUnsure ||= error.effect === "unknown";
        const wait = waitMs(error, { attempt, mayRepeat, random: Math.random() });
        onConnection();
        // Also if this request ends here: the next one goes to another node.
        this.#turn += 1;
        if (wait === undefined || signal?.aborted || Date.now() + wait > /** @type {any} */ (end)) throw error;
        await new Promise((resolve) => setTimeout(resolve, wait));
      }
    }
  }

  /**
   * Resolves once the message is on the disks of a majority: it will not be lost.
   *
   * @param {{ user: string } | { group: string }} to
   * @param {string | Partial<Api.Content>} content A text, or another body.
   * @param {object} [options]
   * @param {string} [options.from] A user. The app itself, `system`, if it is missing.
   * @param {string} [options.clientMsgId] A UUID. Give your own if you may repeat the call: the message is sent once.
   * @param {number} [options.replyTo] The seq of the message that this one answers.
   * @param {Api.Mentioned} [options.mentions]
   * @param {FileSource} [options.file] A path, bytes or a stream. `content` is its caption then, or more fields of its body.
   * @param {UploadOptions["name"]} [options.name] What the file is called. That of the path, if it is missing.
   * @param {UploadOptions["thumbnail"]} [options.thumbnail] Your own small picture, or `false`. If it is missing, `sharp` makes one.
   * @param {UploadOptions["onProgress"]} [options.onProgress] Of the file.
   */
  async send(to, content, { from = "system", clientMsgId = newId(), replyTo, mentions, file, ...upload } = {}) {
    const body = withFile(content, file === undefined ? undefined : await this.upload(file, upload));
    const message = { from, to, client_msg_id: clientMsgId, body, reply_to: replyTo, mentions };
    return this.request("POST /messages", { body: message });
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

  /** @param {string} conversation @param {{ after?: number, before?: number, limit?: number }} [range] */
  history(conversation, range) {
    return this.request("GET /conversations/{conversation}/messages", { conversation, ...range });
  }

  /**
   * Gives a message another content, within the app's time for edits.
   *
   * @param {string} conversation
   * @param {number} seq
   * @param {string | Partial<Api.Content>} content A text, or another body. The kind stays as it is.
   * @param {object} [options]
   * @param {string} [options.by] The user who wrote the message. The app itself, if it is missing.
   * @param {string} [options.clientMsgId] A UUID, another one for each edit. Give your own if you may repeat the call.
   * @param {FileSource} [options.file] In the place of the message's file.
   * @param {UploadOptions["name"]} [options.name]
   * @param {UploadOptions["thumbnail"]} [options.thumbnail]
   * @param {UploadOptions["onProgress"]} [options.onProgress]
   */
  async edit(conversation, seq, content, { by, clientMsgId = newId(), file, ...upload } = {}) {
    const body = withFile(content, file === undefined ? undefined : await this.upload(file, upload));
    return this.request("POST /conversations/{conversation}/messages/{seq}/edit", {
      conversation,
      seq,
      body: { by, client_msg_id: clientMsgId, body },
    });
  }

  /** As the app itself, or with the rights of the user `by`. @param {string} conversation @param {number} seq @param {{ by?: string }} [options] */
  recall(conversation, seq, { by } = {}) {
    return this.request("POST /conversations/{conversation}/messages/{seq}/recall", {
      conversation,
      seq,
      body: { by },
    });
  }

  /** Messages that a filter held, and messages that users reported: the oldest first. @param {{ after?: string, limit?: number }} [page] */
  listReviews(page) {
    return this.request("GET /reviews", page ?? {});
  }

  /** Sends a held message after all. @param {string} review Its `id`. */
  approve(review) {
    return this.request("POST /reviews/{review}/approve", { review });
  }

  /** Drops a held message, or ends a report. @param {string} review Its `id`. */
  dismiss(review) {
    return this.request("DELETE /reviews/{review}", { review });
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

  /** Any number. Check each entry of `results`. @param {Api.ImportedUser[]} users */
  async importUsers(users) {
    /** @type {Api.Api["POST /users/import"]["answer"][]} */
    const answers = [];
    for (let at = 0; at === 0 || at < users.length; at += IMPORTED_MAX) {
      const part = users.slice(at, at + IMPORTED_MAX);
      answers.push(await this.request("POST /users/import", { body: { users: part } }));
    }
    return { ...answers[0], results: answers.flatMap(({ results }) => results) };
  }

  /**
   * With `search`, those whose name, id or mail address fits, the best match first.
   * @param {{ search?: string, after?: string, limit?: number }} [page]
   */
  listUsers(page) {
    return this.request("GET /users", page ?? {});
  }

  /** @param {string} user */
  getUser(user) {
    return this.request("GET /users/{user}", { user });
  }

  /** Ends the user's sessions, too. @param {string} user */
  deactivateUser(user) {
    return this.request("POST /users/{user}/deactivate", { user });
  }

  /** @param {string} user */
  activateUser(user) {
    return this.request("POST /users/{user}/activate", { user });
  }

  /** Without a password the user logs in with tokens only. @param {string} user @param {string} [password] */
  setPassword(user, password) {
    return this.request("PUT /users/{user}/password", { user, body: { password } });
  }

  /**
   * Sets a random password that the user has to replace, and ends the user's sessions.
   * @param {string} user
   * @param {{ mail?: boolean }} [options] `mail` sends the link to the user's mail address.
   */
  resetPassword(user, { mail = false } = {}) {
    return this.request("POST /users/{user}/password/reset", { user, body: { mail } });
  }

  /** What others see of a user. @param {string} user */
  getProfile(user) {
    return this.request("GET /users/{user}/profile", { user });
  }

  /** In the place of the profile of before. @param {string} user @param {Partial<Api.NewProfile>} profile */
  setProfile(user, profile) {
    return this.request("PUT /users/{user}/profile", { user, body: profile });
  }

  /** @param {string} user @param {"person" | "staff" | "bot"} kind */
  setKind(user, kind) {
    return this.request("PUT /users/{user}/kind", { user, body: { kind } });
  }

  /** @param {string} user */
  listDevices(user) {
    return this.request("GET /users/{user}/devices", { user });
  }

  /** Its entries have the user's `role`. @param {string} user @param {{ after?: string, limit?: number }} [page] */
  listUserGroups(user, page) {
    return this.request("GET /users/{user}/groups", { user, ...page });
  }

  /** Those of the app itself, if the user is `system`. @param {string} user @param {{ after?: string, limit?: number }} [page] */
  listUserConversations(user, page) {
    return this.request("GET /users/{user}/conversations", { user, ...page });
  }

  /**
   * Ends the user's sessions on all devices, or on one.
   * @param {string} user
   * @param {{ device?: string, keepOut?: boolean }} [options] `keepOut` is for a lost device: it cannot log in until `allowDevice`.
   */
  revokeLogins(user, { device, keepOut = false } = {}) {
    const body = keepOut ? { device, keep_out: true } : { device };
    return this.request("POST /users/{user}/revoke-logins", { user, body });
  }

  /** Lets a lost device log in again. @param {string} user @param {string} device */
  allowDevice(user, device) {
    return this.request("POST /users/{user}/allow-device", { user, body: { device } });
  }

  /** Give `group`, a UUID, if you may repeat the call: the group is made once. @param {Api.NewGroup} group */
  createGroup(group) {
    return this.request("POST /groups", { body: { ...group, group: group.group ?? newId() } });
  }

  /** All groups of the app. @param {{ after?: string, limit?: number }} [page] */
  listGroups(page) {
    return this.request("GET /groups", page ?? {});
  }

  /** @param {string} group */
  getGroup(group) {
    return this.request("GET /groups/{group}", { group });
  }

  /** One thing, such as `{ name: "New" }`. @param {string} group @param {Api.Change} change */
  changeGroup(group, change) {
    return this.request("PATCH /groups/{group}", { group, body: { change } });
  }

  /** @param {string} group */
  dissolveGroup(group) {
    return this.request("DELETE /groups/{group}", { group });
  }

  /** @param {string} group @param {{ after?: string, limit?: number }} [page] */
  listMembers(group, page) {
    return this.request("GET /groups/{group}/members", { group, ...page });
  }

  /** @param {string} group @param {string[]} users */
  addMembers(group, users) {
    return this.request("POST /groups/{group}/members", { group, body: { users } });
  }

  /** @param {string} group @param {string} user */
  removeMember(group, user) {
    return this.request("DELETE /groups/{group}/members/{user}", { group, user });
  }

  /** @param {string} group @param {string} user @param {Api.Rank} role */
  setRole(group, user, role) {
    return this.request("PUT /groups/{group}/members/{user}/role", { group, user, body: { role } });
  }

  /** @param {string} group @param {{ after?: string, limit?: number }} [page] */
  listBans(group, page) {
    return this.request("GET /groups/{group}/bans", { group, ...page });
  }

  /** Requests of all users about their data that wait for an answer. */
  listDueRequests() {
    return this.request("GET /privacy/requests");
  }

  /** @param {string} user */
  listRequests(user) {
    return this.request("GET /users/{user}/requests", { user });
  }

  /** `request` is a UUID of yours: the same again asks for nothing new. @param {string} user @param {Api.Filed} filed */
  fileRequest(user, filed) {
    return this.request("POST /users/{user}/requests", { user, body: filed });
  }

  /** @param {string} user @param {string} request @param {Api.Next} next */
  moveRequest(user, request, next) {
    return this.request("PUT /users/{user}/requests/{request}", { user, request, body: next });
  }
}

/** The address with `/v1`, however it was written. @param {string} url */
function root(url) {
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  if (!parsed || !["http:", "https:"].includes(parsed.protocol)) {
    throw new TypeError(`url: expected https://HOST:PORT, not ${JSON.stringify(url)}`);
  }
  return `${parsed.origin}${parsed.pathname.replace(/\/(v1\/?)?$/, "")}/v1`;
}

/** Puts parameters into a path, and those that it does not name behind it. @param {string} template @param {Record<string, any>} parameters */
export function filled(template, parameters) {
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
