// What a user sees of the service, and every frame to it. Pure: the shell brings frames and the time, and carries out effects.
// Most of what an app does is a function of the store, in writing.js, reading.js, marks.js and groups.js. These have the names and
// parameters of types.d.ts. What returns a promise there returns its id here.
import { Acts } from "./acts.js";
import { Drafts } from "./drafts.js";
import { conversationId, THREAD } from "./ids.js";
import { serviceError } from "./link-error.js";
import { List } from "./list.js";
import { shown } from "./message.js";
import { Outbox } from "./outbox.js";
import { People } from "./people.js";
import { recount } from "./polls.js";
import { Quotes } from "./quotes.js";
import { readBy } from "./reading.js";
import { Requests } from "./requests.js";
import { Threads } from "./threads.js";
import { Timelines } from "./timeline.js";

/** @import { ServiceError, Target } from "../types.js" */
/** @typedef {import("./list.js").Entry} Conversation */
/** @typedef {typeof import("./items.js") & typeof import("./rows.js")} LateCode */
/**
 * What the shell is to do. A promise's id is what the action returned.
 * @typedef {{ ask: any } | { save: import("./outbox.js").Stored } | { drop: string, seq?: number } | { settle: string, value?: any, error?: ServiceError }
 *   | { emit: string, value: any } | { files: "upload" | "stop" | "abandon", value: any } | { threads: true }
 *   | { act: import("./acts.js").Act } | import("./uploads.js").UploadNote} Effect
 */

/** Until `hello` tells them. */
const LIMITS = {
  in_flight: 64,
  history_page: 200,
  followed_threads: 0,
  rows_at_once: 0,
  edit_window_ms: 86_400_000,
  dedupe_window_ms: 604_800_000,
  /** @type {number | undefined} */
  file_bytes: undefined,
};
/** After a longer absence nobody waits for all that was missed, unless the app asks for every event. */
const ABSENCE_MS = 600_000;
/** Repeating these late, or twice, would mislead. */
const ONCE = /^((call_)?signal|stream|typing|logout|refresh|change_factors|(start|answer)_call)$/;
/** @type {import("../types.js").UnreadElsewhere[]} */
const NO_COUNTS = [];

export class Store {
  /** The shell sets it before each call, in milliseconds. */
  now = 0;
  /** How far the service's clock is ahead. The shell sets it before `up`. */
  clockOffsetMs = 0;
  /** Grows with everything that a `get…` shows. */
  version = 0;
  online = false;
  /** This tab sends the messages and acts of all. */
  isSender = true;
  /** For each `sync` without an answer, the items that were pushed since. @type {Set<any[]>} */
  syncs = new Set();
  /** The user's items are here up to this version. @type {{ epoch?: number, version?: number }} */
  synced = {};
  /** What would remove each mark, arrangement and folder that is here. @type {Map<string, object>} */
  removals = new Map();
  limits = LIMITS;
  /** What `hello` says of calls, if the service has them. @type {object | undefined} */
  calls;
  #downAt = 0;
  /** @type {Effect[]} */
  out = [];
  /** @type {Map<unknown, { at: number, action: () => void }>} */
  timers = new Map();
  #lastPromise = 0;
  /** For code that loads later. If that imported them, bundlers would make one more file for the first paint. */
  serviceError = serviceError;
  shown = shown;
  readBy = readBy;
  recountPoll = recount;
  /** It comes with the code for the connection. @type {import("./uploads.js").Uploads | undefined} */
  uploads;
  /** The same, and so before any frame. */
  delivery = /** @type {import("./delivery.js").Delivery} */ (/** @type {unknown} */ (undefined));
  /** The same. @type {Pick<typeof import("./connected.js"), "up" | "receive" | "sendProfile" | "refuseStale"> | undefined} */
  connected;
  /** With the option `offline`, once its code is here. @type {import("../offline/copy.js").OfflineCopy | undefined} */
  copy;
  /** Once its code is here. @type {Pick<typeof import("./erased.js"), "forgetUser" | "rereadSoon"> | undefined} */
  erasure;
  /** The same. @type {typeof import("./untold.js").askUntold | undefined} */
  askUntold;
  /** The same. @type {LateCode | undefined} */
  lateCode;
  /** What waits for it, in order. @type {((code: LateCode) => void)[]} */
  lateActions = [];
  /** What the app reads. Once its code is here, it has the waiting changes too. @type {Store | import("./overlay.js").Overlay} */
  views = this;

  /**
   * @param {{ user: string, makeId: () => string, random?: () => number, outbox?: import("./outbox.js").Stored[],
   *   positions?: Record<string, number>, epoch?: number, threads?: boolean }} options `epoch`: that of the positions, as `hello` had it.
   */
  constructor({ user, makeId, random = Math.random, outbox = [], positions, epoch, threads = false }) {
    this.user = user;
    this.makeId = makeId;
    this.random = random;
    this.epoch = epoch;
    /** Somebody listens to `event`: nothing is left out, however long the absence. */
    this.everyEvent = Boolean(positions);
    this.requests = new Requests(this);
    this.acts = new Acts(this);
    this.list = new List(this);
    this.people = new People(this);
    this.timelines = new Timelines(this);
    this.threads = new Threads(this, threads);
    this.quotes = new Quotes(this);
    this.drafts = new Drafts(this);
    this.outbox = new Outbox(this, outbox);
    for (const [id, seq] of Object.entries(positions ?? {})) this.conversation(id).held = seq;
  }

  // ---- what the shell brings ----

  /** Every event up to these has come, the most recently active conversation first. With another epoch they are void. */
  getPositions(epoch = this.epoch, now = this.now) {
    const isVoid = this.epoch !== undefined && epoch !== this.epoch;
    for (const one of isVoid ? this.list.all.values() : []) this.delivery.forget(one);
    this.epoch = epoch;
    /** @type {Record<string, number>} */
    const positions = {};
    if (!this.online && !this.everyEvent && now - this.#downAt > ABSENCE_MS) return positions;
    for (const { id, held } of [...this.list.order, ...this.list.all.values()]) if (held) positions[id] = held;
    return positions;
  }

  /** @param {any} session @param {any} resumed */
  up(session, resumed, now = this.now) {
    this.now = now;
    this.limits = { ...LIMITS, ...session.limits };
    this.connected?.up(this, session, resumed);
  }

  /** @param {ServiceError} [final] No other connection follows. */
  down(final, now = this.now) {
    this.now = now;
    const wasOnline = this.online;
    if (wasOnline) this.#downAt = now;
    this.online = false;
    this.requests.lost();
    if (wasOnline) this.drafts.down();
    if (!final) return;
    this.uploads?.end();
    this.outbox.end(final);
    this.acts.end(final);
    this.requests.end(final);
    for (const conversation of this.timelines.all) this.timelines.release(conversation);
  }

  /** @param {any} frame */
  frame(frame, now = this.now) {
    this.now = now;
    this.connected?.receive(this, frame);
  }

  tick(now = this.now) {
    this.now = now;
    for (const [key, { at, action }] of [...this.timers]) {
      if (at > now) continue;
      this.timers.delete(key);
      action();
    }
  }

  wakeAt() {
    let first = Number.POSITIVE_INFINITY;
    for (const { at } of this.timers.values()) first = Math.min(first, at);
    return first;
  }

  /** @returns {Effect[]} */
  effects() {
    return this.out.splice(0);
  }

  // ---- inside ----

  /** @param {string} id */
  conversation(id) {
    return this.list.get(id);
  }

  /** The conversation, also of a thread. @param {Target} target */
  find(target) {
    return this.conversation(conversationId(this.user, target).replace(THREAD, ""));
  }

  /** The thread, if the target is one. Else the conversation. @param {Target} target */
  place(target) {
    const [, seq] = conversationId(this.user, target).match(THREAD) ?? [];
    return seq ? this.threads.get(this.find(target), Number(seq)) : this.find(target);
  }

  /** Its messages are different. @param {Conversation} conversation */
  said(conversation) {
    for (const place of [conversation, ...conversation.threads.values()]) place.messages = undefined;
    this.version += 1;
  }

  /** Acts now, or once the code that is loaded after the first paint is here. @param {(code: LateCode) => void} action */
  extended(action) {
    if (this.lateCode) action(this.lateCode);
    else this.lateActions.push(action);
  }

  /** Later, unless that is planned already. @param {unknown} key @param {number} pause_ms @param {() => void} action */
  after(key, pause_ms, action) {
    if (!this.timers.has(key)) this.timers.set(key, { at: this.now + pause_ms, action });
  }

  /** Now, and from then on at most once in that time. @param {string} key @param {number} pause_ms @param {() => void} action */
  sparingly(key, pause_ms, action) {
    const planned = this.timers.get(key);
    if (planned) {
      planned.action = () => this.sparingly(key, pause_ms, action);
      return;
    }
    this.after(key, pause_ms, () => {});
    action();
  }

  /** @param {Conversation} conversation */
  removed(conversation) {
    conversation.held = undefined;
    conversation.filling = undefined;
    this.threads.views?.left(conversation);
    this.list.remove(conversation);
    this.outdated(conversation, 0, Infinity);
  }

  /** @param {Conversation} conversation @param {number} first @param {number} last */
  outdated({ id }, first, last, gone = true) {
    this.out.push({ emit: "outdated", value: { conversation: id, first, last, gone } });
  }

  /** For `createCalls`. @param {object} [frame] Without one, the app is about to end the connection. */
  tellCalls(frame) {
    this.out.push({ emit: "call", value: frame });
  }

  /** A promise's id, and what settles it. */
  promise() {
    const id = `#${++this.#lastPromise}`;
    /** @param {any} [value] @param {ServiceError} [error] */
    const settle = (value, error) => this.out.push(error ? { settle: id, error } : { settle: id, value });
    return { id, settle };
  }

  /** @param {any} frame @param {(answer: any) => any} [result] */
  ask(frame, result = () => undefined, repeat = !ONCE.test(frame.type)) {
    const { id, settle } = this.promise();
    this.requests.ask(frame, (answer, error) => settle(answer && result(answer), error), repeat);
    return id;
  }

  // ---- what the app does ----

  /** @param {any} frame @param {false} [repeat] */
  request(frame, repeat) {
    return this.ask(frame, (answer) => answer, repeat);
  }

  /** @param {Target} target @param {string} draft */
  setDraft(target, draft) {
    if (!this.place(target).view.thread) this.drafts.set(this.find(target), draft);
  }

  /** `staysOffline` is not public. @param {Target} target @param {{ at?: number | "unread", staysOffline?: boolean }} [options] */
  open(target, { at, staysOffline } = {}) {
    this.timelines.open(this.place(target), at, staysOffline);
    // A conversation that opens before the late code has loaded already has current names.
    this.lateCode?.renewNames(this, target);
  }

  /** The end of `open`. @param {Target} target */
  unopen(target) {
    this.timelines.close(this.place(target));
  }

  /** @param {string[]} users */
  watchPresence(users) {
    this.people.watch(users, 1);
  }

  /** The end of `watchPresence`. @param {string[]} users */
  unwatchPresence(users) {
    this.people.watch(users, -1);
  }

  /** Loads the names and pictures of people that no open conversation has. @param {string[]} users */
  loadProfiles(users, fresh = false) {
    this.people.want(users, fresh);
  }

  // ---- what the app sees ----

  getConversations() {
    return this.list.shown();
  }

  /** @param {Target} target */
  getConversation(target) {
    return this.place(target).view;
  }

  /** @param {Target} target */
  getMessages(target) {
    return this.timelines.show(this.place(target));
  }

  /** @param {Target} target @param {number} seq */
  getMessage(target, seq) {
    const place = this.place(target);
    return [place, ...place.threads.values()].map((one) => this.quotes.get(one, seq)).find(Boolean);
  }

  /** @param {string} user */
  getProfile(user) {
    return this.people.profiles.get(user);
  }

  /** @param {string} user */
  getPresence(user) {
    return this.people.presence.get(user);
  }

  getUnread() {
    return this.list.unread();
  }

  /** The counts are asked for by the code that is loaded later, whose views have them. */
  getUnreadElsewhere() {
    return NO_COUNTS;
  }

  /** @param {Target} target */
  conversationId(target) {
    return conversationId(this.user, target);
  }
}
