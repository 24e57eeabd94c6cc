// Runs the JavaScript client's core, and writes down each input, what the core asks and tells, and the views that change.
import { createHash } from "node:crypto";
import { addConnectionCode } from "../../../../../js/src/core/connected.js";
import * as erased from "../../../../../js/src/core/erased.js";
import { addLateCode } from "../../../../../js/src/core/extras.js";
import * as reading from "../../../../../js/src/core/reading.js";
import { Store } from "../../../../../js/src/core/store.js";
import { ThreadViews } from "../../../../../js/src/core/thread-views.js";
import { askMentions } from "../../../../../js/src/core/untold.js";
import * as writing from "../../../../../js/src/core/writing.js";

export const USER = "alice";

const COMMANDS = {
  open(store, { target, at, atUnread }) {
    store.open(target, { at: atUnread ? "unread" : at });
    // Otherwise its `hasEarlier` would depend on whether the view was read before.
    store.said(store.place(target));
  },
  close: (store, { target }) => store.unopen(target),
  load_earlier: (store, { target }) => reading.loadEarlier(store, target),
  load_later: (store, { target }) => reading.loadLater(store, target),
  load_latest: (store, { target }) => reading.loadAround(store, target, Infinity),
  load_around: (store, { target, seq }) => reading.loadAround(store, target, seq),
  load_message: (store, { target, seq }) => reading.loadMessage(store, target, seq),
  load_more_conversations: (store) => reading.loadMoreConversations(store),
  load_more_threads: (store) => store.threads.more(),
  // On phones these two end as soon as the message is stored.
  send: (store, { target, body, ...options }) => void writing.send(store, target, body, options),
  resend: (store, { id }) => void writing.resend(store, id),
  discard: (store, { id }) => void writing.discard(store, id),
  edit: (store, { target, seq, body }) => writing.edit(store, target, seq, body),
  recall: (store, { target, seq }) => writing.recall(store, target, seq),
  react: (store, { target, seq, reaction, on }) => writing.react(store, target, seq, reaction, on),
  pin: (store, { target, seq, on }) => writing.pin(store, target, seq, on),
  mark_read: (store, { target, seq }) => reading.markRead(store, target, seq),
  typing: (store, { target }) => writing.typing(store, target),
  watch_presence: (store, { users }) => store.watchPresence(users),
  unwatch_presence: (store, { users }) => store.unwatchPresence(users),
  load_profiles: (store, { users, fresh }) => store.loadProfiles(users, fresh),
};

const VIEWS = {
  conversations: (store) => store.getConversations(),
  conversation: (store, id) => store.getConversation(id),
  messages: (store, id) => store.getMessages(id),
  message: (store, id, seq) => store.getMessage(id, Number(seq)),
  threads: (store) => store.threads.shown(),
  unread: (store) =>
    Object.fromEntries(Object.entries(store.getUnread()).map(([name, count]) => [name, Math.max(0, count)])),
  pending_changes: (store) => store.acts.shown,
  profile: (store, user) => store.getProfile(user),
  presence: (store, user) => store.getPresence(user),
  blocked: (store) => store.people.blocked,
};

/**
 * Phones have no drafts, no folders and no field `cancellable`, no sentences of their own for errors, and no envelope
 * around a group's change.
 */
function asOnPhones(name, value) {
  if (["draft", "folders", "cancellable"].includes(name)) return undefined;
  if (value instanceof Error) return { name: value.name, code: value.code, message: "" };
  return name === "event" && value.event ? { ...value, type: undefined, as_of: undefined } : value;
}

export class Recorder {
  now = 1_000_000;
  lines = [];
  /** The names of the views that are compared, with their last values. */
  watched = new Map(["conversations", "threads", "unread", "pending_changes", "blocked"].map((name) => [name]));
  /** Requests without an answer. */
  open = [];
  #asks = [];
  #tickets = 0;
  #starts = 0;
  #draws = 0;
  #calls = new Set();
  #unsent = new Map();
  #acts = new Map();

  /** The app starts, with what an earlier run has stored. */
  start(threads) {
    this.#starts += 1;
    this.#draws = 0;
    this.#calls.clear();
    this.open = [];
    const outbox = structuredClone([...this.#unsent.values()]);
    this.store = new Store({ user: USER, makeId: () => this.#makeId(), threads, outbox });
    // On phones, the engine numbers and repeats requests.
    this.store.requests.ask = (frame, done = () => {}, repeat = true, manner = {}) => {
      const ask = { ticket: ++this.#tickets, frame, done: manner.insists ? this.#insist(frame, done) : done, repeat };
      this.open.push(ask);
      this.#asks.push({ ...ask, frame: { ...frame, users: frame.users?.toSorted() } });
    };
    this.store.threads.loaded(ThreadViews);
    addConnectionCode(this.store);
    addLateCode(this.store);
    this.store.erasure = erased;
    this.store.askUntold = askMentions;
    this.record({ type: "start", threads, seed: this.#starts }, (store) =>
      store.acts.take(structuredClone([...this.#acts.values()])),
    );
  }

  /** After a refusal that passes, such a request is made again, as the core's own `Requests` would. */
  #insist(frame, done) {
    const { store } = this;
    const again = () => (store.online ? store.requests.ask(frame, done, false, { insists: true }) : done());
    return (answer, error, refusal) =>
      refusal?.retryable ? store.after(frame, refusal.retry_after_ms, again) : done(answer, error, refusal);
  }

  /** The same UUID that the Rust core makes of its seed. */
  #makeId() {
    const input = Buffer.alloc(24, this.#starts);
    input.writeBigUInt64BE(BigInt(++this.#draws), 16);
    const bytes = createHash("sha256").update(input).digest();
    bytes[0] = (bytes[0] & 0x0f) | 0x70;
    bytes[2] = (bytes[2] & 0x3f) | 0x80;
    const hex = this.now.toString(16).padStart(12, "0") + bytes.toString("hex", 0, 10);
    return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  }

  watch(...names) {
    for (const name of names) this.watched.set(name, this.watched.get(name));
  }

  command(command) {
    this.record({ type: "command", command }, (store) => {
      const promise = COMMANDS[command.type](store, command);
      if (promise) this.#calls.add(promise);
    });
  }

  record(input, action) {
    const { store, now } = this;
    store.now = now;
    action(store);
    const told = [];
    for (const { save, drop, act, settle, emit, value } of store.effects()) {
      if (save) this.#unsent.set(save.id, save);
      this.#unsent.delete(drop);
      if (act?.over) this.#acts.delete(act.id);
      else if (act) this.#acts.set(act.id, { ...act });
      this.#calls.delete(settle);
      if (/^(message|signal|stream)$/.test(emit)) told.push([emit, value]);
    }
    const views = {};
    for (const [name, before] of this.watched) {
      const [kind, ...rest] = name.split(" ");
      const view = VIEWS[kind](store, ...rest) ?? null;
      if (view === before?.view) continue;
      const text = JSON.stringify(view, asOnPhones);
      if (text !== before?.text) views[name] = view;
      this.watched.set(name, { view, text });
    }
    this.lines.push(
      JSON.stringify({ now, ...input, asks: this.#asks.splice(0), told, calls: this.#calls.size, views }, asOnPhones),
    );
  }
}
