// Messages that are still being written, such as a language model's answer: docs/build/agents.md.

import { groupOf } from "./core/ids.js";
import { answeredSeq, withPart } from "./core/streams.js";
import { watched } from "./watched.js";

/** @import { ChatClient, StreamedMessage, Streams, Target } from "./types.js" */
/**
 * An entry outlives its stream, because a part can arrive after the message.
 * @typedef {object} StreamEntry
 * @property {StreamedMessage} [message] Missing once the stream has ended.
 * @property {import("./core/streams.js").Progress} [progress]
 * @property {"due" | "running"} [lookup] Of the message that it answers, which tells its thread and who may stop it.
 * @property {ReturnType<typeof setTimeout>} [timer]
 */

/** Without another part in this time, the writer has given up. */
const SILENCE_MS = 60_000;
/** Signals can be lost. */
const STOP_EVERY_MS = 500;
const STREAMS_MAX = 50;
const UUID_LENGTH = 36;

/** @param {ChatClient} client @returns {Streams} */
export function createStreams(client) {
  const streams = new IncomingStreams(client);
  const { get, subscribe } = streams.list;
  return { get, subscribe, select: (target) => streams.select(target), stop: (id) => streams.stop(id) };
}

class IncomingStreams {
  #client;
  /** @type {Map<string, StreamEntry>} */
  #entries = new Map();
  /** @type {Target | undefined} */
  #target;

  /** @param {ChatClient} client */
  constructor(client) {
    this.#client = client;
    this.list = watched({ items: /** @type {StreamedMessage[]} */ ([]) }, () => [
      client.on("stream", (part) => this.#take(part)),
      client.on("message", ({ id }) => this.#end(id)),
      // A writer withdraws its own stream in this way.
      client.on("signal", ({ from, body }) => {
        const id = /** @type {any} */ (body)?.stop;
        if (typeof id === "string") this.#forget(`${from}/${id}`);
      }),
      client.subscribe(() => this.#entries.size && this.#show()),
      () => {
        for (const id of this.#entries.keys()) this.#forget(id);
      },
    ]);
  }

  /** @param {Target | undefined} target */
  select(target) {
    this.#target = target;
    this.#show();
  }

  /** @param {string} id */
  async stop(id) {
    const entry = this.#entries.get(id);
    if (!entry?.message || entry.message.stopping) return;
    const { conversation, from } = entry.message;
    const to = conversation.startsWith("g:") ? { group: groupOf(conversation) } : { user: from };
    this.#change(entry, { stopping: true });
    try {
      while (entry.message) {
        await this.#client.request({ type: "signal", to, body: { stop: id.slice(-UUID_LENGTH) } });
        await new Promise((resolve) => setTimeout(resolve, STOP_EVERY_MS));
      }
    } finally {
      this.#change(entry, { stopping: false });
    }
  }

  /** @param {{ conversation: string, from: string, id: string, offset: number, text: string }} part */
  #take(part) {
    const entry = this.#entries.get(part.id) ?? newEntry(part);
    const progress = withPart(entry.progress, part);
    if (!progress || entry.message?.conversation !== part.conversation) return;
    entry.progress = progress;
    clearTimeout(entry.timer);
    entry.timer = setTimeout(() => this.#forget(part.id), SILENCE_MS);
    this.#entries.set(part.id, entry);
    if (this.#entries.size > STREAMS_MAX) this.#forget([...this.#entries.keys()][0]);
    const { text } = progress;
    if (text !== entry.message?.text) this.#change(entry, { text, body: { kind: "text", text } });
  }

  /** @param {StreamEntry} entry @param {Partial<StreamedMessage>} changes */
  #change(entry, changes) {
    entry.message &&= { ...entry.message, ...changes };
    this.#show();
  }

  /** @param {string} id */
  #end(id) {
    const entry = this.#entries.get(id);
    if (!entry) return;
    entry.message = entry.progress = undefined;
    this.#show();
  }

  /** @param {string} id */
  #forget(id) {
    this.#end(id);
    clearTimeout(this.#entries.get(id)?.timer);
    this.#entries.delete(id);
  }

  #show() {
    const items = this.#target ? this.#itemsOf(this.#target) : [];
    const before = this.list.get().items;
    if (items.length !== before.length || items.some((item, place) => item !== before[place])) this.list.set({ items });
  }

  /** @param {Target} target */
  #itemsOf(target) {
    const { id, conversation = id, thread } = /** @type {any} */ (this.#client.getConversation(target));
    const { items: stored, loading } = this.#client.getMessages(target);
    const items = [];
    for (const entry of this.#entries.values()) {
      const { message } = entry;
      if (!message || message.conversation !== conversation) continue;
      if (stored.some((item) => item.id === message.id)) entry.message = entry.progress = undefined;
      else if (entry.lookup === "due" && !loading) void this.#lookUp(target, entry);
      else if (!entry.lookup && (message.thread === thread || !this.#client.hasThreads())) items.push(message);
    }
    return items;
  }

  /** @param {Target} target @param {StreamEntry} entry */
  async #lookUp(target, entry) {
    entry.lookup = "running";
    const asked = await this.#client.loadMessage(target, Number(entry.message?.replyTo)).catch(() => undefined);
    entry.lookup = undefined;
    this.#change(entry, { thread: asked?.thread, canStop: asked?.from === this.#client.user });
  }
}

/** @param {{ conversation: string, from: string, id: string }} part @returns {StreamEntry} */
function newEntry({ conversation, from, id }) {
  const replyTo = answeredSeq(id);
  const empty = { text: "", edited: false, pinned: false, reactions: [], canStop: false, stopping: false };
  return {
    message: { type: "message", id, conversation, from, time: Date.now(), status: "sending", replyTo, ...empty },
    lookup: replyTo ? "due" : undefined,
  };
}
