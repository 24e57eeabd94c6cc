// Threads. Each is a conversation inside a conversation: it has a view and a timeline of its own, and shares its conversation's
// events, seqs and outbox.
import { conversationId } from "./ids.js";
import { entry } from "./list.js";
import { shown } from "./message.js";
import { stable } from "./stable.js";

/** @import { Conversation as View, Message, Target, ThreadList } from "../types.js" */
/** @import { ThreadViews } from "./thread-views.js" */
/** @typedef {import("./list.js").Entry} Conversation */

/** What a thread has of its conversation. @param {View} view */
const inherited = ({ kind, peer, title, avatar, role, members, mutedUntil }) => ({
  kind,
  peer,
  title,
  avatar,
  role,
  members,
  mutedUntil,
});

export class Threads {
  #store;
  /** Answers are kept out of their conversations. */
  areApart;
  #isWanted;
  /** @type {Set<Conversation>} */
  all = new Set();
  /** Missing until the shell has brought its code. @type {ThreadViews | undefined} */
  views;
  /** @type {((views: ThreadViews) => void)[]} */
  #waiting = [];
  /** The list until then. @type {ThreadList} */
  #none = { items: [], hasMore: false, loading: true, unread: 0 };

  /** @param {import("./store.js").Store} store @param {boolean} isWanted */
  constructor(store, isWanted) {
    this.#store = store;
    this.areApart = isWanted;
    this.#isWanted = isWanted;
  }

  /** @param {Conversation} parent @param {number} seq */
  get(parent, seq) {
    const known = parent.threads.get(seq);
    if (known) return known;
    const address = { conversation: parent.id, thread: seq };
    const blank = entry(conversationId("", address), undefined);
    /** @type {Conversation} */
    const thread = {
      ...blank,
      view: { ...blank.view, ...inherited(parent.view), ...address, count: 0, following: false },
      get held() {
        return parent.held;
      },
      set held(held) {
        parent.held = held;
      },
    };
    parent.threads.set(seq, thread);
    this.all.add(thread);
    return thread;
  }

  /** The conversation's view is another one. @param {Conversation} parent @param {View} before */
  inherit({ threads, view }, before) {
    const old = threads.size && inherited(before);
    if (!old || stable(old, inherited(view)) === old) return;
    for (const thread of threads.values()) this.#store.list.update(thread, inherited(view));
  }

  // ---- what belongs where ----

  /** Whether a message stands in this thread, or without one in the conversation itself. @param {{ thread?: number }} message @param {number} [thread] */
  belongs(message, thread) {
    return thread ? message.thread === thread : !(this.areApart && message.thread);
  }

  /** Whether an event leaves its conversation's line in the list as it is. @param {Conversation} conversation @param {any} event */
  isAside(conversation, { event, thread, target }) {
    const isInMain = () => target === conversation.last?.seq || this.#store.timelines.line(conversation, target);
    return this.areApart && Boolean(thread || (target && !/pinned/.test(event) && !isInMain()));
  }

  /** What a timeline shows of an event. @param {any} event @param {number} [thread] */
  line(event, thread) {
    const { user } = this.#store;
    if (!event.isFirst && !this.belongs(event, thread)) return undefined;
    const { answers, recalled } = event;
    if (!this.areApart || event.event !== "message") return shown(event, user);
    // An expired message stays as the way to its answers.
    const view = /** @type {Message} */ (
      shown(answers && recalled?.expired ? { ...event, recalled: undefined } : event, user)
    );
    if (event.only_to || event.burn) return view && { ...view, threadless: true };
    if (!answers) return view;
    const { count, last_seq: lastSeq, last_ms: lastTime, last_from: lastFrom } = answers;
    return { ...view, answers: { count, lastSeq, lastTime, lastFrom } };
  }

  /** The next event of a conversation. @param {Conversation} parent @param {any} event */
  event(parent, event) {
    this.views?.event(parent, event);
    for (const thread of parent.threads.values()) this.#store.timelines.add(thread, event);
  }

  /** Before the conversations of a new connection are taken. @param {boolean} isKnown whether its login said that it knows threads */
  connected(isKnown) {
    const { timelines } = this.#store;
    const were = this.areApart;
    this.areApart = this.#isWanted && isKnown;
    this.#none = { ...this.#none, loading: this.areApart };
    this.views?.connected();
    if (were === this.areApart) return;
    for (const one of [...timelines.all]) timelines.reset(one, (one.held ?? Number.MAX_SAFE_INTEGER - 1) + 1);
  }

  // ---- what needs the views ----

  /** If their code does not arrive, the next need or connection asks again. @param {(views: ThreadViews) => void} use */
  withViews(use) {
    if (this.views) return use(this.views);
    this.#waiting.push(use);
    this.#store.out.push({ threads: true });
  }

  /** @param {typeof ThreadViews} Views */
  loaded(Views) {
    this.views ??= new Views(this.#store);
    for (const use of this.#waiting.splice(0)) use(this.views);
  }

  up() {
    if (this.areApart || this.views || this.#waiting.length) this.withViews((views) => views.up());
  }

  /** A page of a conversation or a thread. @param {Conversation} place @param {any} paging @param {import("./requests.js").Done} done */
  page(place, paging, done) {
    if (place.view.thread) return this.withViews((views) => views.page(place, paging, done));
    const type = this.areApart ? "main_history" : "history";
    this.#store.requests.ask({ type, conversation: place.id, ...paging }, done);
  }

  /** @param {Target} target @param {boolean} on */
  follow(target, on = true) {
    const { id, settle } = this.#store.promise();
    this.withViews((views) => views.follow(this.#store.place(target), on, (error) => settle(undefined, error)));
    return id;
  }

  more() {
    const { id, settle } = this.#store.promise();
    this.withViews((views) => views.more(settle));
    return id;
  }

  shown() {
    return this.views?.shown() ?? this.#none;
  }
}
