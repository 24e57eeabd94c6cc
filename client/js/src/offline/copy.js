// The offline copy: the list and the newest messages. Pure. It only stands in until the service answers: no position and no
// timeline is ever made of it, so a copy that is old or wrong can neither lose nor double a message.

import { changed, recounted } from "../core/message.js";
import { stable } from "../core/stable.js";
import { afterEvent, PAGE_LINES, pageOf, readable, rewritten, seqOf } from "./pages.js";
import { removeRow, rowOf, showRow, yieldRow } from "./rows.js";

/** @import { Entry } from "../core/list.js" */
/** @import { Store } from "../core/store.js" */
/** @import { Folder, Message, MessageList, Profile, Standing } from "../types.js" */
/** @import { StoredPage } from "./pages.js" */
/**
 * @typedef {{ rows: import("./rows.js").StoredRow[], hasMore: boolean, folders: Folder[], profiles: [string, Profile][],
 *   standings?: [string, Standing][], blocked: string[], limits: Store["limits"] }} StoredList
 */
/** Whose data it is, and how far that service's clock is ahead. @typedef {{ app?: string, epoch?: number, clockOffsetMs: number }} CopySource */
/** @typedef {{ version: number, at: number, source: CopySource, list: StoredList, pages: [string, StoredPage][] }} CopyRecord */

/** Raise it when `Message` or `Conversation` get a field that apps rely on. A copy of another version is made anew. */
const VERSION = 1;
const ROWS = 100;
const PAGES = 20;
const PROFILES = 1_000;
/** Offline, nothing tells of retention or of a logout from elsewhere. */
const LIFE_MS = 14 * 86_400_000;
/**
 * Some deletions leave no event, so pages are read again after a time without a connection. Not each time: the service takes
 * 3,000 messages in ten minutes for a theft (rule D01).
 */
const RECHECK_MS = 600_000;
/** Not even a connected client is told of retention. */
const RENEW_MS = 6 * 3_600_000;
const REVIEW_MS = 1_000;
const SAVE_MS = 3_000;

export class OfflineCopy {
  #store;
  /** Of all tabs, one reads pages and saves. */
  isWriter = false;
  /** @type {CopySource} */
  #source = { clockOffsetMs: 0 };
  /** @type {StoredList | undefined} */
  #list;
  /** @type {Map<string, StoredPage>} */
  #pages = new Map();
  /** When it was last known to be right. */
  #at = 0;
  #upAt = 0;
  /** Lines of the list that are the copy's. @type {Set<Entry>} */
  #rows = new Set();
  /** Those that were open when the connection came. @type {Set<Entry>} */
  #onScreen = new Set();
  /** The page on its way, and the changes that may have overtaken it. @type {{ id: string, late: ((page: StoredPage) => StoredPage)[] } | undefined} */
  #reading;

  /** @param {Store} store */
  constructor(store) {
    this.#store = store;
  }

  // ---- what the shell brings ----

  /** At the start, and when this tab becomes the writer. @param {CopyRecord | undefined} record @param {import("../core/acts.js").Act[]} acts */
  load(record, acts) {
    const store = this.#store;
    const isUsable = record?.version === VERSION && store.now < record.at + LIFE_MS;
    if (!isUsable || (this.#upAt && !this.#isOf(record.source))) return this.#save();
    const { list } = record;
    this.#list = list;
    this.#at = record.at;
    if (!this.#upAt) this.#source = record.source;
    if (!this.#upAt && store.list.loading) {
      store.epoch ??= record.source.epoch;
      store.clockOffsetMs = record.source.clockOffsetMs;
      store.limits = list.limits;
      store.people.blocked = list.blocked;
      Object.assign(store.list, { loading: false, stored: true, hasMore: list.hasMore, folders: list.folders });
      for (const [user, profile] of list.profiles) store.people.know(user, profile);
      // The copies of earlier releases have none.
      store.people.standings = new Map(list.standings);
      for (const row of list.rows) showRow(store, row, acts);
      this.#rows = new Set(list.rows.map(({ id }) => store.conversation(id)));
      store.list.changed();
    }
    for (const id of [...this.#pages.keys()]) this.#put(id, undefined);
    for (const [id, page] of record.pages) this.#put(id, page);
    this.#expire();
    this.reviewSoon();
  }

  /** @param {CopySource} source */
  #isOf({ app, epoch }) {
    return app === this.#source.app && epoch === this.#source.epoch;
  }

  /** Before the store hears of the connection. @param {CopySource} source @param {any[]} conversations as `resumed` has them */
  up(source, conversations) {
    const store = this.#store;
    if (!this.#isOf(source)) this.clear();
    const here = new Set(conversations.filter(({ gone }) => !gone).map(({ conversation }) => conversation));
    for (const row of this.#rows) (here.has(row.id) ? yieldRow : removeRow)(store, row);
    this.#yield();
    for (const { id } of this.#list?.rows ?? []) if (!here.has(id)) this.#remove(id);
    this.#source = source;
    this.#upAt = store.now;
    this.#onScreen = new Set(store.timelines.all);
    this.#redraw();
    this.reviewSoon();
  }

  /** Before the connection or the page goes away. */
  flush() {
    if (!this.#store.online) return;
    this.#takeList();
    this.#save();
    this.#redraw();
  }

  /** @param {any} frame One that answers no request. */
  frame(frame) {
    const store = this.#store;
    const { type, conversation: id } = frame;
    if (type === "event") {
      const { asOf } = store.conversation(id);
      this.#change(id, (page) => afterEvent(store, page, frame, asOf), /^(recalled|expired|edited)$/.test(frame.event));
    } else if (type === "poll_changed") {
      this.#change(
        id,
        (page) => rewritten(page, (view) => (view.seq === frame.seq ? recounted(view, frame) : view)),
        false,
      );
    } else if (type === "deleted_for_me") this.#hide(id, frame.first, frame.last);
    else if (type === "must_resync" && frame.reason === "retention") this.#hide(id, 0, frame.oldest_seq - 1);
    else if (type === "must_resync" || type === "conversation_removed") this.#remove(id);
  }

  /** Something in the store has changed. */
  reviewSoon() {
    if (this.isWriter) this.#store.after("copy review", REVIEW_MS, () => this.#review());
  }

  /** What the shell saves. Nothing means that the storage is to have none. @returns {CopyRecord | undefined} */
  record() {
    const list = this.#list;
    return list && { version: VERSION, at: this.#at, source: this.#source, list, pages: [...this.#pages] };
  }

  clear() {
    const store = this.#store;
    if (store.list.stored) {
      for (const [user] of this.#list?.profiles ?? []) store.people.know(user, undefined);
      store.list.folders = [];
      store.people.blocked = [];
      store.people.standings.clear();
    }
    for (const row of this.#rows) removeRow(store, row);
    this.#yield();
    this.#redraw();
    this.#pages.clear();
    this.#list = undefined;
    this.#reading = undefined;
    this.#save();
  }

  // ---- what the store asks ----

  /** The page that stands in for a timeline that has nothing yet. @param {Entry} conversation */
  #standIn(conversation) {
    const page = conversation.timeline?.fresh === false ? undefined : this.#pages.get(conversation.id);
    // A reader keeps the place when the connection comes, unless there is news.
    const isKept = this.#onScreen.has(conversation) && page?.head === conversation.held;
    return !this.#store.online || isKept ? page : undefined;
  }

  /** @param {Entry} conversation @param {{ view: Message }[]} pending @returns {MessageList | undefined} */
  messages(conversation, pending) {
    const page = this.#standIn(conversation);
    if (!page) return undefined;
    // A message may have arrived just before its tab was closed.
    const unsent = pending.filter(({ view }) => !page.lines.some((line) => line.view.id === view.id));
    const items = [...page.lines, ...unsent].map(({ view }) => view);
    return { items, hasEarlier: page.hasEarlier, hasLater: false, loading: this.#store.online, stored: true };
  }

  /** @param {Entry} conversation @param {number} seq */
  line(conversation, seq) {
    return this.#standIn(conversation)?.lines.find((line) => seqOf(line) === seq);
  }

  /** What is not stored was not seen, and stays unread. @param {Entry} conversation */
  readable(conversation) {
    const page = this.#standIn(conversation);
    if (page) return readable(page, conversation.view.read, this.#store.user);
    return this.#rows.has(conversation) ? 0 : undefined;
  }

  /** @param {(view: any) => any} without Takes an erased user out of a message. */
  erase(without) {
    for (const id of [...this.#pages.keys()]) this.#change(id, (page) => rewritten(page, without), true);
  }

  // ---- inside ----

  #yield() {
    const { list } = this.#store;
    this.#rows.clear();
    if (list.stored) Object.assign(list, { loading: true, stored: false, hasMore: false });
    list.changed();
  }

  #redraw() {
    for (const id of this.#pages.keys()) this.#store.said(this.#store.conversation(id));
  }

  #save() {
    if (this.#store.online) this.#at = this.#store.now;
    if (this.isWriter) this.#store.out.push({ emit: "copy", value: undefined });
    this.#planExpiry();
  }

  #saveSoon() {
    this.#store.sparingly("copy save", SAVE_MS, () => this.#save());
  }

  /** @param {string} id @param {StoredPage | undefined} page */
  #put(id, page) {
    const conversation = this.#store.conversation(id);
    if (page) this.#pages.set(id, page);
    else this.#pages.delete(id);
    if (!this.#store.online || conversation.messages?.stored) this.#store.said(conversation);
    if (!this.#rows.has(conversation)) return;
    const last = page?.lines.flatMap(({ view }) => (view.type === "message" ? [view] : [])).pop();
    conversation.last = last?.notStored ? undefined : last;
    this.#store.list.update(conversation);
  }

  /** @param {string} id @param {(page: StoredPage) => StoredPage} change @param {boolean} removes A text leaves the storage at once. */
  #change(id, change, removes) {
    if (this.#reading?.id === id) this.#reading.late.push(change);
    const before = this.#pages.get(id);
    const after = before && change(before);
    if (after === before) return;
    this.#put(id, after);
    if (removes) this.#save();
    else this.#saveSoon();
  }

  /** @param {string} id @param {number} first @param {number} last */
  #hide(id, first, last) {
    this.#change(id, (page) => rewritten(page, (view) => (view.seq < first || view.seq > last) && view), true);
  }

  /** @param {string} id */
  #remove(id) {
    if (this.#reading?.id === id) this.#reading = undefined;
    this.#put(id, undefined);
    this.#list &&= { ...this.#list, rows: this.#list.rows.filter((row) => row.id !== id) };
    this.#save();
  }

  /** By this device's clock. @param {import("./pages.js").StoredLine} line */
  #endOf({ until, view }) {
    return until && "body" in view && view.body ? until - this.#source.clockOffsetMs : Infinity;
  }

  #planExpiry() {
    const ends = [...this.#pages.values()].flatMap(({ lines }) => lines.map((line) => this.#endOf(line)));
    const at = Math.min(this.#list ? this.#at + LIFE_MS : Infinity, ...ends);
    this.#store.timers.set("copy expiry", { at, action: () => this.#expire() });
  }

  #expire() {
    const store = this.#store;
    if (store.now >= this.#at + LIFE_MS) return this.clear();
    for (const id of [...this.#pages.keys()]) {
      const conversation = store.conversation(id);
      /** @type {Parameters<typeof rewritten>[1]} */
      const expired = (view, line) => {
        if (this.#endOf(line) > store.now) return view;
        if (!store.online) expireLoaded(store, conversation, view.seq);
        return changed(view, { event: "expired" }, store.user);
      };
      this.#change(id, (page) => rewritten(page, expired), true);
    }
    this.#planExpiry();
  }

  /** Returns whether the list has changed. */
  #takeList() {
    const { list, people, limits, user } = this.#store;
    if (list.loading) return false;
    const before = this.#list;
    const rows = list.order
      .filter(({ view }) => view.head)
      .slice(0, ROWS)
      .map(rowOf);
    const wanted = rows.slice(0, PAGES).map(({ id }) => id);
    for (const id of [...this.#pages.keys()]) if (!wanted.includes(id)) this.#put(id, undefined);
    const authors = people.in([...this.#pages.values()].flatMap(({ lines }) => lines));
    // Their profiles also tell who was erased meanwhile.
    people.want(authors);
    const users = [...new Set([user, ...rows.map(({ view }) => view.peer ?? user), ...authors])].slice(0, PROFILES);
    const known = new Map(before?.profiles);
    /** @type {StoredList["profiles"]} */
    const profiles = users.flatMap((one) => {
      const profile = people.profiles.get(one) ?? known.get(one);
      return profile ? [[one, one === user ? profile : { ...profile, fields: {} }]] : [];
    });
    const hasMore = list.hasMore || list.order.length > ROWS;
    const standings = [...people.standings].filter(([one]) => users.includes(one));
    const { blocked } = people;
    this.#list = stable(before, { rows, hasMore, folders: list.folders, profiles, standings, blocked, limits });
    return this.#list !== before;
  }

  /** Reads the next page that is missing, old or behind. One at a time, so that the user's own requests do not wait. */
  #review() {
    const store = this.#store;
    if (!store.online || !this.isWriter) return;
    if (this.#takeList()) this.#saveSoon();
    if (this.#reading) return;
    let at = store.now + RENEW_MS;
    for (const { id } of this.#list?.rows.slice(0, PAGES) ?? []) {
      if (store.timers.has(`copy ${id}`)) continue;
      const page = this.#pages.get(id);
      const dueAt = page ? page.readAt + (page.readAt < this.#upAt ? RECHECK_MS : RENEW_MS) : 0;
      const missed = (store.conversation(id).held ?? 0) - (page?.head ?? 0);
      if (dueAt <= store.now || missed > PAGE_LINES) return this.#read(id);
      if (missed > 0) return this.#read(id, page?.head);
      at = Math.min(at, dueAt);
    }
    store.timers.set("copy due", { at, action: () => this.#review() });
  }

  /** The whole page, or what has happened since. @param {string} id @param {number} [after] */
  #read(id, after) {
    const store = this.#store;
    const reading = { id, late: /** @type {((page: StoredPage) => StoredPage)[]} */ ([]) };
    this.#reading = reading;
    const type = store.threads.areApart && !after ? "main_history" : "history";
    const from = after ? { after } : { before: Number.MAX_SAFE_INTEGER };
    /** @type {import("../core/requests.js").Done} */
    const done = (answer, _, refusal) => {
      if (this.#reading !== reading) return;
      this.#reading = undefined;
      if (answer) {
        const page = after ? this.#continued(id, answer) : pageOf(store, answer);
        this.#put(id, page && reading.late.reduce((before, change) => change(before), page));
      } else if (refusal && !refusal.retryable) this.#put(id, undefined);
      store.after(`copy ${id}`, refusal ? RECHECK_MS / 10 : REVIEW_MS, () => this.#review());
      this.#review();
      if (this.#reading) this.#saveSoon();
      else this.#save();
    };
    store.requests.ask({ type, conversation: id, ...from, limit: PAGE_LINES }, done, false);
  }

  /** Nothing if retention has left a gap. @param {string} id @param {{ events: any[], as_of_seq: number }} answer */
  #continued(id, { events, as_of_seq }) {
    const page = this.#pages.get(id);
    if (!page || !(events[0]?.seq <= page.head + 1)) return undefined;
    return events.reduce((before, event) => afterEvent(this.#store, before, event, as_of_seq), page);
  }
}

/** Without a connection, no event takes it from the screen. @param {Store} store @param {Entry} conversation @param {number} seq */
function expireLoaded(store, conversation, seq) {
  const line = /** @type {any} */ (store.timelines.line(conversation, seq));
  if (line?.view.answers) line.view = changed(line.view, { event: "expired" }, store.user);
  else store.timelines.hide(conversation, seq, seq);
  if (conversation.last?.seq === seq) conversation.last = undefined;
  store.list.update(conversation);
  store.outdated(conversation, seq, seq);
}
