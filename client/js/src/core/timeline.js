import { countBefore } from "./ids.js";
import { changed } from "./message.js";
import { readBy } from "./reading.js";

/** @import { Change, Message, MessageList } from "../types.js" */
/** @typedef {import("./list.js").Entry} Conversation */
/** What the app sees, with all changes up to `asOf`. @typedef {{ view: Message | Change, asOf: number }} Line */

const PAGE = 50;
/** With fewer lines than this, more are loaded unasked. */
const SCREENFUL = 20;
/** Timelines that nobody looks at, and how many events one of them may gather. */
const IDLE = 10;
const IDLE_LINES = 500;
/** One that is looked at loses its oldest lines beyond this. */
const LINES = 5_000;

/**
 * What begins anew behind a hole: `first` is the first event that is held, or the next one.
 * @param {number} first
 * @param {number} [last] The last event that is held. Without it, the timeline goes on with each live event.
 */
const begun = (first, last) => ({
  first,
  last,
  /** @type {Line[]} */
  lines: [],
  hasEarlier: first > 1,
  /** Nothing has come yet. */
  fresh: true,
  loading: false,
  /** Events that came while a page was on its way. @type {any[]} */
  late: [],
  /** Earlier pages are loaded until this event is among them. */
  needed: Infinity,
});

/**
 * All events of a conversation from `first` to `last`, who looks at them, and who waits for more. `goal` is where it has yet to move:
 * to a seq, to the first unread message, or there once the list says where that is. `keepsPlace`: the app knows of `hasLater`.
 * `staysOffline`: the app that opened it last can show unsent messages behind a gap, as the chat page does.
 * Where threads are apart, the timelines of a conversation and of each `thread` have only their own events: their seqs have gaps.
 * @typedef {ReturnType<typeof begun> & { viewers: number, waiting: { way: Way, done: () => void }[], goal?: number | "unread" | "list",
 *   keepsPlace?: boolean, staysOffline?: boolean, thread?: number, quotes: Map<number, import("./quotes.js").Quote> }} Timeline
 */
/** @typedef {"earlier" | "later" | "around"} Way */

/** The timelines of the conversations that somebody has opened. */
export class Timelines {
  #store;
  /** Those that have one; the ones looked at last are at the end. @type {Set<Conversation>} */
  all = new Set();

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** @param {Conversation} conversation @param {number | "unread"} [at] @param {boolean} [staysOffline] */
  open(conversation, at, staysOffline) {
    const { held = Number.MAX_SAFE_INTEGER - 1 } = conversation;
    const { thread } = conversation.view;
    conversation.timeline ??= { ...begun(held + 1), thread, viewers: 0, waiting: [], quotes: new Map() };
    conversation.timeline.viewers += 1;
    conversation.timeline.staysOffline = staysOffline;
    this.all.delete(conversation);
    this.all.add(conversation);
    this.move(conversation, at);
    this.#store.people.met(conversation);
  }

  /** @param {Conversation} conversation */
  close(conversation) {
    const { timeline } = conversation;
    if (timeline) timeline.viewers -= 1;
    if (timeline && !timeline.viewers) {
      timeline.keepsPlace = false;
      // The next `open` expects the end.
      if (timeline.last || timeline.goal) this.#drop(conversation);
    }
    const idle = [...this.all].filter(({ timeline }) => !timeline?.viewers);
    for (const old of idle.slice(0, -IDLE)) this.#drop(old);
  }

  /** @param {Conversation} conversation */
  #drop(conversation) {
    this.release(conversation);
    conversation.timeline = undefined;
    this.all.delete(conversation);
    this.#store.said(conversation);
  }

  /** Ends the wait for one way, or for all. @param {Conversation} conversation @param {Way} [way] */
  release({ timeline }, way) {
    for (const waiter of timeline?.waiting.splice(0) ?? []) {
      if (way && way !== waiter.way) timeline?.waiting.push(waiter);
      else waiter.done();
    }
  }

  /** @param {Conversation} conversation @param {number | "unread"} [goal] Infinity is the end. */
  move(conversation, goal) {
    const { timeline } = conversation;
    if (timeline && goal) {
      timeline.goal = goal;
      timeline.keepsPlace ||= goal !== Infinity;
    }
    this.begin(conversation);
  }

  /** Loads what is missing on a screen, and what the app waits for. @param {Conversation} conversation */
  begin(conversation) {
    const { timeline } = conversation;
    if (!timeline || !(timeline.viewers || timeline.waiting.length)) return;
    const { online } = this.#store;
    // Without a connection, what is on the screen stays. But unsent messages stand at the end.
    if (online || timeline.goal === Infinity) this.#reachGoal(conversation, timeline);
    if (!online || timeline.loading || timeline.goal) return;
    const isShort = timeline.fresh || timeline.lines.length < SCREENFUL;
    const isWanted = (/** @type {Way} */ way) => isShort || timeline.waiting.some((waiter) => waiter.way === way);
    if (timeline.hasEarlier && (isWanted("earlier") || timeline.first > timeline.needed)) {
      return this.#load(conversation, timeline, "earlier");
    }
    // Behind a gap, the first unread message may be far from where the user has read.
    const isReached = timeline.needed === Infinity || timeline.lines.some((line) => seqOf(line) >= timeline.needed);
    if (timeline.last && (isWanted("later") || !isReached)) return this.#load(conversation, timeline, "later");
    if (timeline.fresh) this.#store.said(conversation);
    timeline.fresh = false;
    timeline.needed = Infinity;
    this.release(conversation);
  }

  /** @param {Conversation} conversation @param {Timeline} timeline */
  #reachGoal(conversation, timeline) {
    const { held = conversation.view.head } = conversation;
    const isKnown = timeline.thread
      ? this.#store.threads.views?.isExact(conversation)
      : !held || conversation.view.head;
    if (timeline.goal === "unread" && !isKnown) return this.#askList(conversation, timeline);
    const seq = timeline.goal === "unread" ? firstUnread(conversation) : timeline.goal;
    if (typeof seq !== "number") return;
    timeline.goal = undefined;
    if (seq < timeline.first - PAGE || seq > (timeline.last ?? Infinity)) {
      const last = seq + PAGE / 2 < held ? seq + PAGE / 2 : undefined;
      if (last || timeline.last) Object.assign(timeline, begun((last ?? held) + 1, last));
      this.#store.said(conversation);
    }
    timeline.needed = seq;
  }

  /** Only the list says how far the user has read. @param {Conversation} conversation @param {Timeline} timeline */
  #askList(conversation, timeline) {
    timeline.goal = "list";
    const done = () => {
      if (timeline.goal === "list") timeline.goal = firstUnread(conversation);
      this.begin(conversation);
    };
    if (timeline.thread) this.#store.threads.page(conversation, { limit: 1 }, done);
    else this.#store.list.ask([conversation.id], done);
  }

  /** What is held no longer continues: `first` comes next. @param {Conversation} conversation @param {number} first */
  reset(conversation, first) {
    const { timeline, view } = conversation;
    for (const thread of conversation.threads.values()) {
      this.#store.threads.views?.missed(thread);
      this.reset(thread, first);
    }
    if (!timeline) return;
    if (!timeline.viewers) return this.#drop(conversation);
    const { last, needed } = timeline;
    const place = last ? Math.min(Math.max(view.read + 1, timeline.first), last) : "unread";
    if (timeline.keepsPlace) timeline.goal ??= needed < Infinity ? needed : place;
    Object.assign(timeline, begun(first), { quotes: new Map() });
    this.#store.said(conversation);
    this.begin(conversation);
  }

  /** @param {Conversation} conversation @param {Timeline} timeline @param {"earlier" | "later"} way */
  #load(conversation, timeline, way) {
    timeline.loading = true;
    this.#store.said(conversation);
    const { first, last, late } = timeline;
    const from = way === "earlier" ? { before: first } : { after: last };
    this.#store.threads.page(conversation, { ...from, limit: PAGE }, (answer, error) => {
      // It began anew meanwhile.
      if (conversation.timeline !== timeline || timeline.late !== late) return;
      if (answer && timeline.fresh && !timeline.thread) this.#readers(conversation, answer.events[0]?.seq);
      Object.assign(timeline, { fresh: false, loading: false, late: [] });
      if (answer) this.#take(conversation, timeline, way, answer, late);
      else if (error?.name === "not_a_member" || conversation.view.error)
        Object.assign(timeline, { hasEarlier: false, last: undefined });
      this.release(conversation, answer && way);
      this.#store.said(conversation);
      if (answer) this.begin(conversation);
    });
  }

  /** Up to where the other user has read, which nothing else tells before it moves. @param {Conversation} conversation @param {number} [seq] */
  #readers(conversation, seq) {
    if (!seq || !conversation.view.peer) return;
    this.#store.requests.ask({ type: "readers", conversation: conversation.id, seq }, (answer) => {
      // What it says of the user's own reading may be the place of an own message.
      const peer = answer?.readers.find((/** @type {any} */ { user }) => user === conversation.view.peer);
      if (peer) readBy(this.#store, conversation, peer.user, peer.read);
    });
  }

  /**
   * @param {Conversation} conversation
   * @param {Timeline} timeline
   * @param {"earlier" | "later"} way
   * @param {any} answer
   * @param {any[]} late
   */
  #take(conversation, timeline, way, answer, late) {
    const { events, more, head, as_of_seq } = answer;
    // Nobody had said where it stands.
    conversation.held ??= head;
    if (way === "earlier") {
      timeline.lines = [...this.#lines(timeline, events, as_of_seq), ...timeline.lines];
      timeline.first = events[0]?.seq ?? 1;
      timeline.hasEarlier = more && events.length > 0;
    } else this.#later(timeline, conversation.held ?? 0, answer, late);
    for (const event of late) this.#change(timeline, event);
    for (const event of events) this.#store.outbox.seen(event);
    this.#store.outbox.held(conversation);
    this.#store.people.met(conversation);
  }

  /** @param {Timeline} timeline @param {number} held @param {any} answer @param {any[]} late */
  #later(timeline, held, { events, more, head, as_of_seq }, late) {
    // Events beyond `held` still come as live ones.
    const due = events.filter((/** @type {any} */ { seq }) => seq <= held);
    timeline.lines.push(...this.#lines(timeline, due, as_of_seq));
    const last = more && events.length ? events[events.length - 1].seq : head;
    timeline.last = last < Math.min(head, held) ? last : undefined;
    // Live events may have overtaken the last page.
    for (const event of timeline.last ? [] : late) {
      if (event.seq > last) timeline.lines.push(...this.#lines(timeline, [event], event.as_of));
    }
    trim(timeline);
  }

  /** Those of the events that have a place of their own. @param {Timeline} timeline @param {any[]} events @param {number} asOf @returns {Line[]} */
  #lines({ thread }, events, asOf) {
    return events.flatMap((event) => {
      const view = this.#store.threads.line(event, thread);
      return view ? [{ view, asOf }] : [];
    });
  }

  /** The next event. @param {Conversation} conversation @param {any} event */
  add(conversation, event) {
    const { timeline } = conversation;
    if (!timeline) return;
    if (timeline.loading) timeline.late.push(event);
    this.#change(timeline, event);
    this.#store.quotes.change(timeline.quotes.get(event.target), event);
    if (!timeline.last) timeline.lines.push(...this.#lines(timeline, [event], event.as_of));
    if (!timeline.viewers && timeline.lines.length > IDLE_LINES) return this.#drop(conversation);
    if (!timeline.loading) trim(timeline);
    this.#store.said(conversation);
  }

  /** Applies an event that changes a message, once. @param {Timeline} timeline @param {any} change */
  #change({ lines }, change) {
    const place = placeOf(lines, change.target ?? (this.#store.threads.areApart && change.thread));
    const line = lines[place];
    if (!line || change.seq <= line.asOf || line.view.type !== "message") return;
    const view = changed(line.view, change, this.#store.user);
    if (view) lines[place] = { view, asOf: change.seq };
    else lines.splice(place, 1);
  }

  /** @param {Conversation} conversation @param {number} seq @returns {Line | undefined} */
  line({ timeline }, seq) {
    return timeline?.lines[placeOf(timeline.lines, seq)];
  }

  /** Behind the last line there are only events without one, such as reactions: they are read with it. @param {Conversation} conversation @param {number} seq */
  readWith({ timeline, held = 0 }, seq) {
    const line = timeline?.lines[timeline.lines.length - 1];
    return line && seqOf(line) === seq ? (timeline?.last ?? held) : seq;
  }

  /** The user does not want to see these any more. @param {Conversation} conversation @param {number} first @param {number} last */
  hide(conversation, first, last) {
    const { timeline } = conversation;
    if (timeline) timeline.lines = timeline.lines.filter((line) => seqOf(line) < first || seqOf(line) > last);
    for (const seq of timeline?.quotes.keys() ?? []) if (seq >= first && seq <= last) timeline?.quotes.delete(seq);
    this.#store.said(conversation);
  }

  /** @param {Conversation} conversation @returns {MessageList} */
  show(conversation) {
    const { timeline, id, view } = conversation;
    const pending = () =>
      this.#store.find(id).pending.filter((one) => this.#store.threads.belongs(one.view, view.thread));
    const hasLater = Boolean(timeline?.last);
    conversation.messages ??= this.#store.copy?.messages(conversation, pending()) ?? {
      items: [...(timeline?.lines ?? []), ...(hasLater && timeline?.goal !== Infinity ? [] : pending())].map(
        ({ view }) => view,
      ),
      hasEarlier: timeline?.hasEarlier ?? false,
      hasLater,
      loading: !timeline || timeline.fresh || timeline.loading,
    };
    return conversation.messages;
  }
}

/** @param {Line} line */
const seqOf = ({ view }) => view.seq ?? 0;

/** -1 if no line has this seq. @param {Line[]} lines @param {number} seq */
function placeOf(lines, seq) {
  const place = countBefore(lines, (line) => seqOf(line) < seq);
  return lines[place] && seqOf(lines[place]) === seq ? place : -1;
}

/** Infinity if everything is read, or nothing is known of it. @param {Conversation} conversation */
function firstUnread({ view: { head, read, thread }, unread, held = 0 }) {
  return head && (unread || (head < held && !thread)) ? read + 1 : Infinity;
}

/** @param {Timeline} timeline */
function trim(timeline) {
  if (timeline.lines.length <= LINES) return;
  timeline.lines.splice(0, LINES / 5);
  timeline.first = seqOf(timeline.lines[0]);
  timeline.hasEarlier = true;
}
