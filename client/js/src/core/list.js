import { countBefore, peerOf } from "./ids.js";
import { changed, RECOUNTED, shown } from "./message.js";
import { stable } from "./stable.js";

/** @import { Conversation, ConversationList, Message } from "../types.js" */

const PAGE = 50;
const MOST = 500;

/**
 * What is known of a conversation.
 * @param {string} id
 * @param {string | undefined} peer
 */
export function entry(id, peer) {
  /** @type {Conversation} */
  const view = {
    id,
    kind: peer === undefined ? "group" : "private",
    peer,
    title: peer ?? id,
    activeAt: 0,
    unread: 0,
    mentions: 0,
    read: 0,
    peerRead: 0,
    head: 0,
    role: "member",
    members: 0,
    pinned: false,
    mutedUntil: 0,
    shelf: "main",
    folders: [],
    draft: "",
    typing: [],
  };
  return {
    id,
    /** What the app sees. `head` is the event up to which `unread` counts. */
    view,
    /** The list shows it. */
    listed: false,
    /** The last message of the service. @type {Message | undefined} */
    last: undefined,
    unread: 0,
    /** It is to look unread. */
    marked: false,
    /** @type {import("./folders.js").Arranged | undefined} */
    arranged: undefined,
    /** An answer in a thread, which `last` does not show, may be as late as this seq. It brings the conversation back, too. */
    answered: 0,
    drafts: {
      /** The service has one of these. @type {string[]} */
      saved: [],
      /** Messages of a page that is gone were made of these. @type {string[]} */
      sent: [],
      /** Requests that save one. */
      unanswered: 0,
    },

    /** The seq up to which every event has come. @type {number | undefined} */
    held: undefined,
    /** The highest seq known to exist. */
    known: 0,
    /** Events that come again show all changes up to this one. */
    asOf: 0,
    /** Events that wait for earlier ones. @type {any[]} */
    waiting: [],
    /** @type {object | undefined} */
    filling: undefined,
    /** @type {import("./timeline.js").Timeline | undefined} */
    timeline: undefined,
    /** @type {import("../types.js").MessageList | undefined} */
    messages: undefined,
    /** By their first messages. Each is an entry, too. @type {Map<number, any>} */
    threads: new Map(),

    /** @type {import("./outbox.js").Pending[]} */
    pending: [],
    /** @type {import("./outbox.js").Pending | undefined} */
    sending: undefined,
    tries: 0,
  };
}

/** @typedef {ReturnType<typeof entry>} Entry */

/** @param {any} before @param {any} after */
const isSame = (before, after) => Object.keys(after).every((field) => before[field] === after[field]);

/** The conversations, and the list of them. */
export class List {
  #store;
  /** @type {Map<string, Entry>} */
  all = new Map();
  /** Those that the list shows: pinned ones first, then the most recent ones. @type {Entry[]} */
  order = [];
  /** @type {ConversationList | undefined} */
  #view;
  loading = true;
  hasMore = false;
  /** It is that of the offline copy. */
  stored = false;
  /** @type {import("../types.js").Folder[]} */
  folders = [];
  /** @type {string | undefined} */
  cursor = undefined;
  /** Quiet conversations have left the service's list. */
  full = false;
  /**
   * What is unread in the conversations that are not loaded, by their ids.
   * @type {Map<string, { unread: number, mentions?: number, head?: number }>}
   */
  elsewhere = new Map();
  #sum = { messages: 0, mentions: 0, conversations: 0 };
  /** The ids of the rows to ask for. @type {Set<string>} */
  doubtful = new Set();
  /** The rows that the service has not shown on this connection. @type {Set<Entry>} */
  stale = new Set();
  /** This connection began with more rows than it renews. */
  isLong = false;
  /** The counts were asked for on this connection. */
  isCounted = false;

  /** @param {import("./store.js").Store} store */
  constructor(store) {
    this.#store = store;
  }

  /** @param {string} id */
  get(id) {
    const known = this.all.get(id);
    if (known) return known;
    const found = entry(id, peerOf(this.#store.user, id));
    this.all.set(id, found);
    return found;
  }

  /** @param {Conversation} a @param {Conversation} b */
  inOrder = (a, b) => +b.pinned - +a.pinned || b.activeAt - a.activeAt || (a.id < b.id ? -1 : 1);

  /** Its place in the list, or where it belongs. @param {Entry} conversation */
  #at({ view }) {
    return countBefore(this.order, (other) => this.inOrder(other.view, view) < 0);
  }

  /** The service does not rewrite an arrangement when a message brings the conversation back. @param {Entry} conversation */
  shelfOf({ arranged, last, answered }) {
    const { shelf = "main", returns_after } = arranged ?? {};
    return Math.max(last?.seq ?? 0, answered) > (returns_after ?? Infinity) ? "main" : shelf;
  }

  /** Shows what has changed. @param {Entry} conversation @param {Partial<Conversation>} [changes] */
  update(conversation, changes, listed = conversation.listed) {
    const { view: before, last, unread, marked } = conversation;
    const pending = conversation.pending.filter(({ view }) => this.#store.threads.belongs(view));
    const lastMessage = pending.length ? pending[pending.length - 1].view : last;
    const after = {
      ...before,
      lastMessage,
      unread: unread || Number(marked),
      shelf: this.shelfOf(conversation),
      ...changes,
    };
    if (listed === conversation.listed && isSame(before, after)) return;
    if (conversation.listed) this.order.splice(this.#at(conversation), 1);
    conversation.view = after;
    conversation.listed = listed;
    if (listed) this.order.splice(this.#at(conversation), 0, conversation);
    // After the first paint, because so many rows never come before it.
    this.#store.lateCode?.shorten(this, conversation);
    if (after.readOnly !== before.readOnly)
      this.#store.extended(({ planWriting }) => planWriting(this.#store, conversation));
    this.#store.threads.inherit(conversation, before);
    this.changed();
  }

  changed() {
    this.#view = undefined;
    this.#store.version += 1;
  }

  /** What the service shows of a conversation. @param {any} item */
  take(item) {
    const conversation = this.get(item.conversation);
    const { view } = conversation;
    const { name = "", avatar, role, members, head, attributes, others, read_only, peer_read = 0 } = item;
    this.stale.delete(conversation);
    if (view.peer) this.#store.people.called(view.peer, name, avatar);
    // Until `sync` has answered, so that the main list does not show it for a moment.
    conversation.arranged ??= item.shelf && { shelf: item.shelf };
    const until = read_only?.until_ms;
    // The offset is not exact. A device that is ahead would otherwise ask again and again.
    const isOver = until <= this.#store.now + this.#store.clockOffsetMs;
    const readOnly = read_only && !isOver ? { reason: read_only.reason, until } : undefined;
    /** @type {Partial<Conversation>} */
    const changes = view.peer
      ? { members, peerRead: Math.max(view.peerRead, peer_read) }
      : {
          title: name,
          avatar,
          role,
          members,
          attributes: stable(view.attributes, attributes),
          others: stable(view.others, others),
          readOnly: stable(view.readOnly, readOnly),
        };
    // Otherwise an event has overtaken it.
    if (head >= view.head) {
      const read = Math.max(view.read, item.read);
      const left = Math.max(0, head - read);
      const last = item.last_message && shown(item.last_message, this.#store.user);
      conversation.last = stable(conversation.last, last);
      conversation.answered = item.shelf ? 0 : head;
      conversation.unread = Math.min(left, item.unread);
      const mentions = Math.min(left, item.mentions ?? 0);
      Object.assign(changes, { head, read, mentions, activeAt: item.active_ms });
      this.elsewhere.delete(view.id);
    } else this.look(conversation);
    this.update(conversation, changes, true);
  }

  /** A connection begins. The rows that it brings follow. */
  connected() {
    this.isCounted = false;
    this.isLong = this.order.length > MOST;
    this.stale = new Set(this.order.slice(0, MOST));
  }

  /** The list is right up to the last item that came. @param {any[]} conversations as `resumed` has them */
  resumed(conversations) {
    const items = conversations.filter(({ item }) => item).length;
    const stale = () => [...this.stale].filter(({ listed }) => listed);
    // A row without events may have an invalid id, for which the service would refuse the whole request.
    const renew = () => this.ask(stale().flatMap(({ id, view }) => (view.head ? id : [])));
    // Rows that were never loaded may belong between the others, but not between pinned ones.
    if (stale().some(({ view }) => !view.pinned) || (conversations.length && !items))
      return this.load(this.order.length, undefined, renew);
    this.loading = false;
    this.hasMore = items < conversations.length;
    this.full &&= this.hasMore;
    this.changed();
    this.total();
    renew();
  }

  /** Asks for the newest ones, or for those behind a place. @param {number} count @param {string} [cursor] */
  load(count, cursor, done = () => {}) {
    const limit = Math.min(Math.max(count, PAGE), MOST);
    const isEnd = cursor || limit >= this.order.length;
    this.#store.requests.ask({ type: "recent_conversations", cursor, limit }, (answer) => {
      this.loading = false;
      this.changed();
      for (const item of answer?.items ?? []) this.take(item);
      if (answer) {
        if (isEnd) {
          this.cursor = answer.cursor;
          this.hasMore = Boolean(answer.cursor);
        }
        this.full = Boolean(answer.full);
        this.total();
      }
      done();
    });
  }

  /** @param {() => void} done */
  more(done) {
    if (!this.hasMore) return done();
    this.load(this.cursor ? PAGE : this.order.length + PAGE, this.cursor, done);
  }

  /** Asks for these rows now. @param {Iterable<string>} wanted */
  ask(wanted, done = () => {}) {
    const most = this.#store.limits.rows_at_once || PAGE;
    const ids = [...new Set(wanted)].sort();
    for (let from = 0; from < ids.length; from += most) this.#askPage(ids.slice(from, from + most), done);
  }

  /**
   * Large rows may need several pages.
   * @param {string[]} only @param {() => void} done @param {string} [cursor]
   */
  #askPage(only, done, cursor) {
    const frame = { type: "recent_conversations", only, cursor, limit: PAGE };
    this.#store.requests.ask(frame, (answer) => {
      if (!answer) return done();
      const missing = new Set(only);
      for (const item of answer.items) {
        this.take(item);
        missing.delete(item.conversation);
      }
      if (missing.size && answer.cursor) return this.#askPage([...missing], done, answer.cursor);
      for (const id of missing) this.elsewhere.delete(id);
      this.total();
      done();
    });
  }

  /** This row or thread may be out of date. @param {Entry} place */
  look(place) {
    if (place.view.thread) return this.#store.threads.views?.refresh(place);
    this.doubtful.add(place.id);
    this.#store.extended(({ askDoubtful }) => askDoubtful(this.#store));
  }

  total() {
    this.#store.extended(({ countElsewhere }) => countElsewhere(this.#store));
  }

  unread() {
    const total = { messages: 0, mentions: 0, conversations: 0 };
    const add = (/** @type {number} */ unread, mentions = 0) => {
      total.messages += unread;
      total.mentions += mentions;
      total.conversations += Math.sign(unread);
    };
    for (const { unread, mentions } of this.elsewhere.values()) add(unread, mentions);
    // A row that an event has brought does not know its counts yet.
    for (const { id, unread, view } of this.order) if (!this.elsewhere.has(id)) add(unread, view.mentions);
    this.#sum = stable(this.#sum, total);
    return this.#sum;
  }

  /** The user is no member any more. @param {Entry} conversation */
  remove(conversation) {
    this.elsewhere.delete(conversation.id);
    this.update(conversation, {}, false);
    this.changed();
  }

  /** A new event of a conversation. @param {Entry} conversation @param {any} event */
  event(conversation, event) {
    const { user } = this.#store;
    const { view, last } = conversation;
    const { seq, target } = event;
    // The line of the list knows of it.
    if (seq <= view.head) return;
    const isAside = this.#store.threads.isAside(conversation, event);
    // The comings and goings of other people are no activity.
    const isQuiet = /^(joined|left|kicked|banned)$/.test(event.event) && !event.users?.includes(user);
    if ((isAside || isQuiet) && !conversation.listed)
      return RECOUNTED.test(event.event) ? this.look(conversation) : undefined;
    // What was said in a hole is not counted.
    let isKnown = seq === view.head + 1;
    if (last && last.seq === target) conversation.last = changed(last, event, user);
    // It may have been unread, or the last one.
    if (/^(recalled|expired)$/.test(event.event)) isKnown &&= target <= view.read && target !== last?.seq;
    // An edit does not say whom its message mentions now, nor a role who has it.
    if (event.event === "edited" && event.by !== user) isKnown &&= target <= view.read;
    if (event.mentions?.roles?.length) isKnown = false;
    // A ban does not say whether the user was a member.
    if (!isKnown || event.event === "banned") this.look(conversation);
    else this.#store.extended(({ followEvent }) => followEvent(this.#store, view, event));
    if (isAside && event.event === "message") conversation.answered = seq;
    if (isAside) return this.update(conversation, { head: seq });
    const changes = event.event === "message" ? this.#message(conversation, event) : this.#member(view, event);
    // Imported messages, and the other events of an import, may be older than those before them.
    const mayBeOld = event.imported || /^(edited|reacted|pinned|joined|poll_closed)$/.test(event.event);
    const activeAt = mayBeOld ? Math.max(event.time_ms, view.activeAt) : event.time_ms;
    this.update(conversation, { ...changes, head: seq, activeAt: isQuiet ? view.activeAt : activeAt }, true);
  }

  /** @param {Entry} conversation @param {any} event @returns {Partial<Conversation>} */
  #message(conversation, event) {
    const { user } = this.#store;
    const { seq, from, body } = event;
    const { read, role, mentions } = conversation.view;
    conversation.last = /** @type {Message} */ (shown(event, user));
    // One's own message, or an imported one, is read if everything before it was.
    if (from === user || event.imported) return read >= seq - 1 ? { read: seq } : {};
    if (body) conversation.unread += 1;
    const { all, users = [], roles = [] } = event.mentions ?? {};
    const isMeant = body && (all || users.includes(user) || (role !== "member" && roles.includes("admin")));
    return { mentions: mentions + Number(Boolean(isMeant)) };
  }

  /** @param {Conversation} view @param {any} event @returns {Partial<Conversation>} */
  #member({ members, role, attributes }, { event, users, user, role: given, by, change }) {
    const me = this.#store.user;
    if (event === "joined") return { members: members + users.length };
    if (event === "left" || event === "kicked") return { members: members - 1 };
    if (event === "role_changed")
      return { role: user === me ? given : given === "owner" && by === me ? "admin" : role };
    if (change?.name) return { title: change.name };
    if (!change?.attribute) return {};
    const { key, value } = change.attribute;
    const { [key]: _, ...rest } = attributes ?? {};
    const all = typeof value === "string" ? { ...rest, [key]: value } : rest;
    return {
      attributes: Object.keys(all).length ? all : undefined,
      ...(key === "avatar" && { avatar: value ?? undefined }),
    };
  }

  /** @param {Entry} conversation @param {number} seq */
  readUpTo(conversation, seq) {
    const { read, head, mentions } = conversation.view;
    if (seq <= read) return;
    const left = Math.max(0, head - seq);
    const count = this.elsewhere.get(conversation.id);
    // Not all of what is left need be messages of others: the service knows.
    if ((left && conversation.unread) || seq < (count?.head ?? 0)) this.look(conversation);
    else if (count) this.elsewhere.delete(conversation.id);
    conversation.unread = Math.min(conversation.unread, left);
    this.update(conversation, { read: seq, mentions: Math.min(mentions, left) });
  }

  /** @returns {ConversationList} */
  shown() {
    this.#view ??= {
      items: this.order.map(({ view }) => view),
      hasMore: this.hasMore,
      loading: this.loading,
      ...(this.full && { full: true }),
      ...(this.stored && { stored: true }),
    };
    return this.#view;
  }
}
