// What the service says of threads: their answers, how far the user has read, and the list of those that the user follows.
// This is loaded when it is first needed. Nothing is known of any thread before, so no event is missed.

import { addressOf, changed, RECOUNTED, shown } from "./message.js";

/** @import { Conversation as View, Message, ServiceError, Thread, ThreadList } from "../types.js" */
/** @import { Done } from "./requests.js" */
/** @typedef {import("./list.js").Entry} Conversation */

const PAGE = 30;
/** Between two questions about one thread. */
const REFRESH_MS = 1_000;

export class ThreadViews {
  #store;
  /** Those whose view the service has told, and live events have kept right since. @type {Set<Conversation>} */
  #exact = new Set();
  /** @type {string | undefined} */
  #cursor;
  /** The first page of this connection has not come yet. */
  #loading;
  /** Threads with unread answers on pages that are not loaded. */
  #unreadElsewhere = 0;
  /** The last answer in a thread that the user did not follow: it may be the one that makes them follow. @type {Message | undefined} */
  #untold;
  /** @type {ThreadList} */
  #view = { items: [], hasMore: false, loading: true, unread: 0 };
  #viewVersion = -1;

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
    this.#loading = store.threads.areApart;
  }

  /** The user is no member any more. @param {Conversation} parent */
  left(parent) {
    for (const thread of parent.threads.values()) this.#unfollowed(thread);
    this.recount();
  }

  /** A thread on a page that is not loaded may have nothing unread any more. */
  recount() {
    if (this.#unreadElsewhere) this.#store.sparingly("threads", REFRESH_MS, () => this.#list({ limit: 1 }));
  }

  /** @param {Conversation} thread @param {Partial<View>} [changes] */
  #unfollowed(thread, changes) {
    thread.unread = 0;
    this.#store.list.update(thread, { following: false, mentions: 0, ...changes });
  }

  // ---- requests ----

  /** A page of a thread, as `history` would answer. @param {Conversation} place @param {any} paging @param {Done} done */
  page(place, paging, done) {
    const frame = { ...addressOf(place), ...paging };
    this.#store.requests.ask({ type: "thread", ...frame }, (answer, error, refusal) => {
      if (!answer) {
        if (refusal && !refusal.retryable) this.#unfollowed(place, { error });
        return done(undefined, error);
      }
      const { item, events, more, as_of_seq } = answer;
      this.#take(place, item, as_of_seq);
      const { first, last, count } = item;
      const answers = last && { count, last_seq: last.seq, last_ms: last.time_ms, last_from: last.from };
      const head = first && paging.before && !more ? [{ ...first, answers, isFirst: true }] : [];
      done({ events: [...head, ...events], more, head: as_of_seq, as_of_seq });
    });
  }

  /** @param {Conversation} thread */
  isExact(thread) {
    return this.#exact.has(thread);
  }

  /** Its view may be out of date. @param {Conversation} thread */
  refresh(thread) {
    this.#store.sparingly(thread.id, REFRESH_MS, () => this.page(thread, { limit: 1 }, () => {}));
  }

  /** Some of its events will not come. @param {Conversation} thread */
  missed(thread) {
    if (this.#exact.delete(thread) && thread.view.following) this.refresh(thread);
  }

  /** @param {Conversation} thread @param {any} item @param {number} [asOf] */
  #take(thread, item, asOf) {
    const { list, people, user } = this.#store;
    const { view } = thread;
    const { following, count, last } = item;
    const head = last?.seq ?? item.thread;
    const wasExact = this.#exact.has(thread);
    const isOvertaken = (asOf ?? head) < thread.known;
    if (isOvertaken) this.refresh(thread);
    else thread.known = 0;
    if (isOvertaken && wasExact) return;
    this.#exact.add(thread);
    const messageOf = (/** @type {any} */ event) => /** @type {Message | undefined} */ (event && shown(event, user));
    const first = messageOf(item.first);
    const read = Math.max(view.read, item.read);
    const left = Math.max(0, head - read);
    thread.last = messageOf(last);
    thread.unread = Math.min(left, item.unread);
    const mentions = Math.min(left, item.mentions);
    const activeAt = last?.time_ms ?? 0;
    list.update(thread, { first, count, following, head, read, mentions, activeAt, error: undefined });
    people.want([first?.from, thread.last?.from]);
    // It may have been counted with the pages that are not loaded.
    if (asOf && following && !wasExact && this.#unreadElsewhere) this.#list({ limit: 1 });
    if (this.#untold?.thread === item.thread && this.#untold?.conversation === item.conversation) this.#tell(thread);
  }

  /** @param {Conversation} thread @param {boolean} on @param {(error?: ServiceError) => void} done */
  follow(thread, on, done) {
    this.#store.acts.add({ type: "follow_thread", ...addressOf(thread), on }, (error) => {
      if (!error) this.moved(thread, on, 0);
      done(error);
    });
  }

  // ---- what the service tells ----

  /** @param {Conversation} thread @param {boolean} following @param {number} read */
  moved(thread, following, read) {
    const { list } = this.#store;
    if (!following && !this.#exact.has(thread)) this.recount();
    if (!following) return this.#unfollowed(thread);
    const isNew = !thread.view.following || !this.#exact.has(thread);
    list.update(thread, { following });
    list.readUpTo(thread, read);
    if (isNew) this.refresh(thread);
  }

  /** The next event of a conversation. @param {Conversation} parent @param {any} event */
  event(parent, event) {
    const untold = this.#untold;
    if (untold?.conversation === parent.id && untold.seq === event.target)
      this.#untold = changed(untold, event, this.#store.user);
    if (event.thread) this.#answer(parent, event);
    if (RECOUNTED.test(event.event)) this.recount();
    if (event.target) for (const thread of parent.threads.values()) this.#change(thread, event);
  }

  /** @param {Conversation} parent @param {any} event */
  #answer(parent, event) {
    const { list, people, user } = this.#store;
    const { seq, from, body, time_ms: activeAt } = event;
    const message = /** @type {Message} */ (shown(event, user));
    const isNews = Boolean(body) && from !== user && !event.imported;
    if (this.#store.threads.areApart && isNews) this.#untold = message;
    // If the whole list is here, the user does not follow the others.
    const mayBeFollowed = this.#store.threads.areApart && (this.#loading || this.#cursor);
    const thread = mayBeFollowed ? this.#store.threads.get(parent, event.thread) : parent.threads.get(event.thread);
    if (!thread) return;
    const { head, count = 0, read, following } = thread.view;
    thread.known = seq;
    if (!this.#exact.has(thread) || (following && event.mentions)) this.refresh(thread);
    if (isNews) this.#tell(thread);
    if (!this.#exact.has(thread) || seq <= head) return;
    thread.last = message;
    if (isNews && following && seq > read) thread.unread += 1;
    list.update(thread, { head: seq, count: count + 1, activeAt });
    people.want([from]);
  }

  /** Only those who follow a thread hear of its answers. @param {Conversation} thread */
  #tell({ view: { following, read } }) {
    const value = this.#untold;
    if (!following) return;
    this.#untold = undefined;
    if (value?.body && Number(value.seq) > read) this.#store.out.push({ emit: "message", value });
  }

  /** @param {Conversation} thread @param {any} change */
  #change(thread, change) {
    const { list, user } = this.#store;
    const { target, seq } = change;
    const { first, read, head } = thread.view;
    // It may have been one of the unread answers.
    if (RECOUNTED.test(change.event) && thread.unread && target > read && target <= head) this.refresh(thread);
    if (first && first.seq === target) list.update(thread, { first: changed(first, change, user) });
    else if (thread.last && thread.last.seq === target) {
      thread.last = changed(thread.last, change, user);
      list.update(thread);
    } else return;
    thread.known = seq;
  }

  // ---- the list ----

  /** Nothing that an earlier connection has told is sure any more. */
  connected() {
    const { threads } = this.#store;
    this.#exact.clear();
    for (const thread of threads.all) thread.known = 0;
    this.#loading = threads.areApart;
    this.#cursor = undefined;
    this.#unreadElsewhere = 0;
    this.#store.version += 1;
  }

  up() {
    for (const thread of this.#store.threads.all)
      if (thread.timeline?.viewers && !thread.timeline.loading) this.refresh(thread);
    if (this.#store.threads.areApart) this.#list({ limit: PAGE });
  }

  /** @param {{ limit: number, cursor?: string }} paging A limit of 1 only counts. */
  #list(paging, done = () => {}) {
    const store = this.#store;
    store.requests.ask({ type: "threads", ...paging }, (answer) => {
      for (const item of answer?.items ?? []) {
        const parent = store.conversation(item.conversation);
        this.#take(this.#store.threads.get(parent, item.thread), item);
      }
      if (answer && paging.limit > 1 && paging.cursor === this.#cursor) {
        this.#cursor = answer.cursor ?? undefined;
        // What an earlier connection knew comes again with its page.
        for (const thread of this.#store.threads.all)
          if (!this.#exact.has(thread) && !thread.timeline?.viewers) this.#unfollowed(thread);
        // Answers move no conversation up, so the list may not reach their names.
        const parents = this.shown().items.map(({ conversation }) => conversation);
        store.list.ask(parents.filter((id) => !store.conversation(id).listed));
      }
      const here = [...this.#store.threads.all].filter(({ unread }) => unread).length;
      if (answer) this.#unreadElsewhere = this.#cursor ? Math.max(0, answer.unread_threads - here) : 0;
      this.#loading = false;
      store.version += 1;
      done();
    });
  }

  /** @param {() => void} done */
  more(done) {
    if (this.#cursor) this.#list({ limit: PAGE, cursor: this.#cursor }, done);
    else done();
  }

  shown() {
    const { version } = this.#store;
    if (version === this.#viewVersion) return this.#view;
    this.#viewVersion = version;
    const views = /** @type {Thread[]} */ ([...this.#store.threads.all].map(({ view }) => view));
    const items = views.filter(({ following, count }) => following && count).sort((a, b) => b.activeAt - a.activeAt);
    const unread = items.filter((one) => one.unread).length + this.#unreadElsewhere;
    const now = { items, hasMore: Boolean(this.#cursor), loading: this.#loading && !items.length, unread };
    const valuesOf = (/** @type {ThreadList} */ list) => [
      list.hasMore,
      list.loading,
      list.unread,
      list.items.length,
      ...list.items,
    ];
    const before = valuesOf(this.#view);
    if (valuesOf(now).some((value, place) => value !== before[place])) this.#view = now;
    return this.#view;
  }
}
