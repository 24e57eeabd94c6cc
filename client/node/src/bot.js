/** @import { Body, ChatClient, Connection, KeyValueStorage, RequestFrame, TellFrame, WireEvent } from "@campanile/client" */
/** @import { MessageEvent } from "./message.js" */
/** @import { More } from "./sender.js" */
/** @import { Store } from "./store.js" */
import { readFileSync } from "node:fs";
import { createClient } from "@campanile/client";
import { Beginnings } from "./beginnings.js";
import { Chains } from "./chains.js";
import { describeDevice } from "./device.js";
import { Files } from "./files.js";
import { Handling } from "./handling.js";
import { currentMessage } from "./history.js";
import { userId } from "./ids.js";
import { Message } from "./message.js";
import { Nodes } from "./nodes.js";
import { isQuestion, settleQuestion } from "./question.js";
import { restrictedBySeq, withInheritedReaders } from "./restrictions.js";
import { Saving } from "./saving.js";
import { fullPage } from "./search.js";
import { Sender } from "./sender.js";
import { fileStore } from "./store.js";
import { signToken } from "./token.js";
import { webSocketClass } from "./websocket.js";

const TOKEN_SECONDS = 12 * 3_600;
/** How long handlers may take to end once the bot is to stop. Service managers wait for a little longer. */
const GRACE_MS = 8_000;
/** After that the handler fails, and is tried again. */
const FILE_GIVE_UP_MS = 30_000;

/**
 * What the store keeps. `since_ms` is when the bot was connected last; `epoch` changes when the service is restored.
 *
 * @typedef {object} State
 * @property {1} version
 * @property {string} user
 * @property {string} [app] That of the first login.
 * @property {number} [since_ms]
 * @property {number} [epoch]
 * @property {Record<string, number>} [positions]
 * @property {Record<string, unknown>} kept
 */

/** @typedef {Omit<Extract<RequestFrame, { type: "search" }>, "type">} Query */

const SIGNALS = /** @type {const} */ (["SIGINT", "SIGTERM"]);

/** One user of an app that a program plays: docs/build/bots.md. Run it in one process at a time. */
export class Bot {
  #options;
  /** @type {Store} */
  #store;
  /** @type {((message: Message) => unknown) | undefined} */
  #handler;
  #stopping = new AbortController();
  /** @type {ChatClient | undefined} */
  #client;
  /** @type {Sender | undefined} */
  #sender;
  /** The client tells its listeners later than it shows a connection. A first run that ends before has stored no beginning. */
  #hasBegun = false;

  /**
   * @param {object} options
   * @param {string | string[]} options.url `wss://chat.example.org/v1/connect`, or several nodes' addresses.
   * @param {string | number} options.user Who the bot is.
   * @param {string | Store} options.store The file that remembers what is handled, or an object like it.
   * @param {string | Uint8Array} [options.key] The app's private key: the bot signs its own tokens.
   * @param {string} [options.app] `main` if it is missing.
   * @param {string} [options.kid] The key's id, if the app has several.
   * @param {() => string | Promise<string>} [options.getToken] In the place of `key`.
   * @param {string} [options.caFile] The cluster's `ca.pem`, if it has certificates of its own.
   * @param {number} [options.attempts] How often a handler that fails is tried. Without end if it is missing.
   * @param {number} [options.concurrency] How many messages are handled at once. 100 if it is missing.
   * @param {number} [options.chainMax] After so many answers of bots to each other, the handler does not get the last. 100 if it is missing. Long chains are slowed.
   */
  constructor(options) {
    const { key, getToken, store, user, app = "main" } = options;
    if (!key === !getToken) throw new TypeError("either key or getToken is needed");
    if (!store) throw new TypeError("store: expected the name of a file");
    // A wrong key is told now.
    if (key) signToken({ key, user, app });
    this.#options = {
      ...options,
      app,
      user: /** @type {string} */ (userId(user)),
      url: [options.url].flat().map(clientUrl),
    };
    this.#store = typeof store === "string" ? fileStore(store) : store;
  }

  /**
   * The function gets each message of somebody else, once. Each attempt gets it as it is then, or not at all.
   *
   * If it fails, it is tried again after 1, 2, 4 … 300 seconds, and no other conversation waits for that. What the service
   * refuses for good is not tried again.
   *
   * @param {(message: Message) => unknown} handler
   */
  onMessage(handler) {
    this.#handler = handler;
  }

  /** The service tells the bot of new messages now. */
  get isOnline() {
    return this.#hasBegun && this.#client?.getConnection().status === "online";
  }

  /** For everything else that a user can do, such as typing and reactions. There once the bot runs. */
  get client() {
    if (!this.#client) throw new Error("client: the bot does not run yet");
    return this.#client;
  }

  /**
   * Sends a message, and resolves to its seq. The bot has to run. With `reply_to` or `thread`, it inherits the readers
   * and the expiry of that message, as `Message.reply` does.
   *
   * @param {{ user: string | number } | { group: string }} to
   * @param {string | Partial<Body>} content
   * @param {More} [more] A `file` to send, and further fields of `send`, such as `client_msg_id` or `thread`.
   */
  async send(to, content, more) {
    if (!this.#sender) throw new Error("send: the bot does not run yet");
    const { lifetimes } = this.#sender;
    return this.#sender.send(to, content, await restrictedBySeq(this.client, to, more, content, { lifetimes }));
  }

  /**
   * Finds messages that the bot can read, the newest first. The result is as that of `Server.search`.
   *
   * @param {Query} query
   * @param {{ signal?: AbortSignal }} [options] `signal` ends a search that takes long.
   * @returns {Promise<{ hits: Extract<TellFrame, { type: "search_results" }>["hits"], cursor?: string, partial: boolean }>}
   */
  search(query, { signal } = {}) {
    const ask = async (/** @type {Query} */ wanted) => {
      const page = await this.client.request({ ...wanted, type: "search" });
      return /** @type {Extract<TellFrame, { type: "search_results" }>} */ (page);
    };
    return fullPage(ask, query, signal);
  }

  /**
   * Replaces the bot's vote in a poll.
   *
   * @param {string} conversation
   * @param {number} seq
   * @param {number[]} choices Indexes of options, from 0. An empty list takes the vote back.
   */
  async vote(conversation, seq, choices) {
    await this.client.request({ type: "vote", conversation, seq, choices });
  }

  /**
   * A poll with its counts, and a page of its votes. A secret poll shows no votes.
   *
   * @param {string} conversation
   * @param {number} seq
   * @param {{ after?: string, limit?: number }} [page]
   * @returns {Promise<Pick<Extract<TellFrame, { type: "poll" }>, "poll" | "votes" | "more">>}
   */
  async getPoll(conversation, seq, page) {
    const answer = await this.client.request({ type: "get_poll", conversation, seq, ...page });
    const { poll, votes, more } = /** @type {Extract<TellFrame, { type: "poll" }>} */ (answer);
    return { poll, votes, more };
  }

  /** Ends a poll. The bot is its author, or moderates the group. @param {string} conversation @param {number} seq */
  async closePoll(conversation, seq) {
    await this.client.request({ type: "close_poll", conversation, seq });
  }

  /** Resolves after Ctrl-C, SIGTERM or `stop()`. Rejects if the service lets the bot in no more. */
  async run() {
    const handler = this.#handler;
    if (!handler) throw new Error("onMessage: the bot has no handler");
    const { user, attempts = Number.POSITIVE_INFINITY, concurrency = 100, chainMax } = this.#options;
    const state = await this.#load();
    const client = await this.#createClient(state);
    this.#client = withInheritedReaders(client);
    const ended = new AbortController();
    const sender = new Sender(client, this.#createFiles(ended.signal));
    this.#sender = sender;
    const chains = new Chains(chainMax);
    const handling = new Handling({
      async handle(event, idle, hasWaited) {
        const current = await currentMessage(client, event, hasWaited);
        if (!current?.body || (await settleQuestion(sender, current))) return;
        await runHandler(handler, new Message(current, sender, idle), sender);
      },
      pauseMs: (event) => chains.pauseMs(event, client.getServiceTime()),
      onDone: () => saving.changed(),
      attempts,
      concurrency,
    });
    const beginnings = new Beginnings(user, state.positions);
    const positions = () => beginnings.settled(handling.positions(client.getPositions()));
    const saving = new Saving(this.#store, () => ({ ...state, positions: positions() }));
    const isWanted = (/** @type {MessageEvent} */ event) => {
      const { conversation, seq } = event;
      sender.lifetimes.add(event);
      const mayAnswer = chains.add(event);
      if (event.from === user) return isQuestion(event, user);
      if (mayAnswer) return true;
      console.warn(`Campanile: message ${seq} of ${conversation} is not handled: bots' answers have reached chainMax`);
      return false;
    };
    const take = (/** @type {WireEvent} */ event) => {
      if (event.event === "message" && isWanted(event) && event.body) handling.take(event);
      else saving.changed();
    };
    client.on("event", (event) => {
      beginnings.told(event);
      take(event);
    });
    const stop = () => this.stop();
    for (const signal of SIGNALS) process.on(signal, stop);
    client.connect();
    try {
      await this.#ended(client, async (epoch) => {
        const now = client.getServiceTime();
        for await (const event of beginnings.missing(client, state.since_ms)) take(event);
        // Where each conversation was at this time is known from now on.
        Object.assign(state, { since_ms: now, epoch, app: client.getAccount()?.app });
        saving.changed();
      });
    } finally {
      await handling.stop(GRACE_MS);
      await saving.stop();
      ended.abort();
      client.close();
      for (const signal of SIGNALS) process.off(signal, stop);
    }
  }

  /** Has `run()` resolve, once handlers that run have ended. */
  stop() {
    this.#stopping.abort();
  }

  /** @returns {Promise<State>} */
  async #load() {
    const { user } = this.#options;
    const there = await this.#store.load();
    if (there && there.user !== user) throw new Error(`store: it belongs to the bot ${there.user}`);
    return { kept: {}, ...there, version: 1, user };
  }

  /** @param {State} state */
  async #createClient({ since_ms, epoch, kept, positions, app: owner }) {
    const { url, user, key = "", app, kid, getToken, caFile } = this.#options;
    const { name, features } = describeDevice();
    return createClient({
      url,
      user,
      async getToken() {
        const token = getToken ? await getToken() : signToken({ key, app, user, kid, validForSeconds: TOKEN_SECONDS });
        if (!owner || (audienceOf(token) ?? owner) === owner) return token;
        throw Object.assign(new Error(`store: it belongs to the app ${owner}`), { name: "wrong_app", isFinal: true });
      },
      platform: "server",
      deviceName: name,
      deviceFeatures: features,
      storage: storageIn(kept),
      shareTabs: false,
      WebSocket: await webSocketClass(caFile),
      positions,
      epoch,
      since: since_ms,
    });
  }

  /** @param {AbortSignal} signal */
  #createFiles(signal) {
    const { url, caFile } = this.#options;
    const urls = url.map((one) => one.replace(/^ws/, "http").replace(/\/v1\/connect$/, ""));
    const nodes = new Nodes(urls, caFile === undefined ? undefined : readFileSync(caFile));
    return new Files({ nodes, giveUpAfterMs: FILE_GIVE_UP_MS, signal });
  }

  /**
   * Resolves when the bot is to stop, and rejects when it cannot go on.
   *
   * @param {ChatClient} client
   * @param {(epoch: number) => Promise<void>} onOnline
   */
  #ended(client, onOnline) {
    return new Promise((resolve, reject) => {
      /** @type {Connection | undefined} */
      let known;
      let online = Promise.resolve();
      const tell = (/** @type {Error} */ error) => {
        if (error.name !== "closed") console.error("Campanile: what came meanwhile cannot be read:", error);
      };
      client.subscribe(() => {
        const connection = client.getConnection();
        if (connection === known) return;
        known = connection;
        if (connection.status === "closed") reject(connection.error ?? new Error(connection.reason));
        if (connection.status === "recovering") console.warn(`Campanile: ${connection.reason}; connecting again`);
        if (connection.status !== "online") return;
        this.#hasBegun = true;
        online = online.then(() => onOnline(connection.epoch)).catch(tell);
      });
      const { signal } = this.#stopping;
      signal.addEventListener("abort", resolve, { once: true });
      if (signal.aborted) resolve(undefined);
    });
  }
}

/** @param {(message: Message) => unknown} handler @param {Message} message @param {Sender} sender */
async function runHandler(handler, message, { awaited }) {
  // The handler may replace them.
  const { signal, event } = message;
  try {
    await handler(message);
  } catch (error) {
    // Nothing acts on an answer to this run.
    for (const [id, cause] of awaited) if (cause === event) awaited.delete(id);
    // Another attempt would begin again what the user has stopped.
    if (!signal.aborted) throw error;
    if (error !== signal.reason) console.error("Campanile: the handler failed after a stop:", error);
  }
}

/** @param {string} token @returns {string | undefined} */
function audienceOf(token) {
  try {
    return [JSON.parse(Buffer.from(token.split(".")[1], "base64url").toString()).aud].flat()[0];
  } catch {
    return undefined;
  }
}

/** The device's id is kept with the rest. @param {Record<string, unknown>} kept @returns {KeyValueStorage} */
function storageIn(kept) {
  return {
    get: async (key) => kept[key],
    set: async (key, value) => {
      kept[key] = value;
    },
    delete: async (key) => {
      delete kept[key];
    },
    keys: async (prefix) => Object.keys(kept).filter((key) => key.startsWith(prefix)),
  };
}

/** Where clients connect, from any address of a node. @param {string} url */
function clientUrl(url) {
  const address = URL.canParse(url) ? new URL(url) : undefined;
  if (!address || !/^(ws|http)s?:$/.test(address.protocol)) {
    throw new TypeError(`url: expected wss://HOST:PORT, not ${JSON.stringify(url)}`);
  }
  const scheme = address.protocol.replace("http", "ws");
  return `${scheme}//${address.host}${address.pathname.replace(/(\/v1(\/connect)?)?\/?$/, "")}/v1/connect`;
}
