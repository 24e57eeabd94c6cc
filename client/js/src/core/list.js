import { shelfOf } from "./folders.js";
import { countBefore, peerOf } from "./ids.js";
import { changed, RECOUNTED, shown } from "./message.js";
import { stable } from "./stable.js";

/** @import { Conversation, ConversationList, Message } from "../types.js" */

const PAGE = 50;
const MOST = 500;
/** The service's list keeps this many, and its total counts no others. */
const KEPT = 2_000;
/** Between two looks at the newest conversations. */
const LOOK_MS = 1_000;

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
  /** Unread in conversations that are not loaded, and in all. */
  #elsewhere = { messages: 0, mentions: 0, conversations: 0 };
  #sum = this.#elsewhere;
  /** The next look is for a line behind the first page. */
  #isDeep = false;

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

  /** Shows what has changed. @param {Entry} conversation @param {Partial<Conversation>} [changes] */
  update(conversation, changes, listed = conversation.listed) {
    const { view: before, last, unread, marked } = conversation;
    const pending = conversation.pending.filter(({ view }) => this.#store.threads.belongs(view));
    const lastMessage = pending.length ? pending[pending.length - 1].view : last;
    const after = {
      ...before,
      lastMessage,
      unread: unread || Number(marked),
      shelf: shelfOf(conversation),
      ...changes,
    };
    if (listed === conversation.listed && isSame(before, after)) return;
    if (conversation.listed) this.order.splice(this.#at(conversation), 1);
    conversation.view = after;
    conversation.listed = listed;
    if (listed) this.order.splice(this.#at(conversation), 0, conversation);
    if (this.order.length > KEPT) this.update(this.order[KEPT], {}, false);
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
    const { name = "", avatar, role, members, head } = item;
    if (view.peer) this.#store.people.called(view.peer, name, avatar);
    // Until `sync` has answered, so that the main list does not show it for a moment.
    conversation.arranged ??= item.shelf && { shelf: item.shelf };
    /** @type {Partial<Conversation>} */
    const changes = view.peer ? { members } : { title: name, avatar, role, members };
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
    } else this.look();
    this.update(conversation, changes, true);
  }

  /** Asks for the newest ones, or for those behind a place. @param {number} count @param {string} [cursor] */
  load(count, cursor, done = () => {}) {
    const limit = Math.min(Math.max(count, PAGE), MOST);
    const isEnd = cursor || limit >= this.order.length;
    this.#store.requests.ask({ type: "recent_conversations", cursor, limit }, (answer) => {
      this.loading = false;
      this.changed();
      for (const item of answer?.items ?? []) this.take(item);
      if (answer && isEnd) {
        this.cursor = answer.cursor;
        this.hasMore = Boolean(answer.cursor);
      }
      // What has changed may have been counted with the lines that are not loaded.
      if (answer && (isEnd || this.#elsewhere.messages)) this.total();
      done();
    });
  }

  /** @param {() => void} done */
  more(done) {
    if (!this.hasMore) return done();
    if (this.cursor) this.load(PAGE, this.cursor, done);
    else this.load(this.order.length + PAGE, undefined, done);
  }

  /** Reads the rest of the list. */
  whole() {
    if (this.hasMore) this.load(MOST, this.cursor, () => this.whole());
  }

  /** Some line of the list may be out of date: one of the newest. @param {Entry} [place] or this line or thread */
  look(place) {
    if (place?.view.thread) return this.#store.threads.views?.refresh(place);
    if (place?.listed && this.#at(place) >= PAGE) this.#isDeep = true;
    this.#store.sparingly("look", LOOK_MS, () => {
      this.load(this.#isDeep ? this.order.length : PAGE);
      this.#isDeep = false;
    });
  }

  /** Counts what is unread in the conversations that are not here. */
  total() {
    const none = { messages: 0, mentions: 0, conversations: 0 };
    if (!this.hasMore) {
      this.#elsewhere = none;
      return;
    }
    this.#store.requests.ask({ type: "unread_total" }, (answer) => {
      if (!answer || !this.hasMore) return;
      this.#elsewhere = none;
      const here = this.unread();
      this.#elsewhere = {
        messages: answer.unread - here.messages,
        mentions: answer.mentions - here.mentions,
        conversations: answer.conversations - here.conversations,
      };
      this.#store.version += 1;
    });
  }

  unread() {
    const total = { ...this.#elsewhere };
    for (const { unread, view } of this.order) {
      total.messages += unread;
      total.mentions += view.mentions;
      if (unread) total.conversations += 1;
    }
    this.#sum = stable(this.#sum, total);
    return this.#sum;
  }

  /** A new event of a conversation. @param {Entry} conversation @param {any} event */
  event(conversation, event) {
    const { user } = this.#store;
    const { view, last } = conversation;
    const { seq, target } = event;
    // The line of the list knows of it.
    if (seq <= view.head) return;
    const isAside = this.#store.threads.isAside(conversation, event);
    if (isAside && !conversation.listed) return RECOUNTED.test(event.event) ? this.look() : undefined;
    // What was said in a hole is not counted.
    let isKnown = seq === view.head + 1;
    if (last && last.seq === target) conversation.last = changed(last, event, user);
    // It may have been unread, or the last one.
    if (/^(recalled|expired)$/.test(event.event)) isKnown &&= target <= view.read && target !== last?.seq;
    // An edit does not say whom its message mentions now, nor a role who has it.
    if (event.event === "edited" && event.by !== user) isKnown &&= target <= view.read;
    if (event.mentions?.roles?.length) isKnown = false;
    // A ban does not say whether the user was a member.
    if (!isKnown || event.event === "banned") this.look();
    if (isAside && event.event === "message") conversation.answered = seq;
    if (isAside) return this.update(conversation, { head: seq });
    const changes = event.event === "message" ? this.#message(conversation, event) : this.#member(view, event);
    // Imported messages, and the other events of an import, may be older than those before them.
    const mayBeOld = event.imported || /^(edited|reacted|pinned|joined|poll_closed)$/.test(event.event);
    const activeAt = mayBeOld ? Math.max(event.time_ms, view.activeAt) : event.time_ms;
    this.update(conversation, { ...changes, head: seq, activeAt }, true);
  }

  /** @param {Entry} conversation @param {any} event @returns {Partial<Conversation>} */
  #message(conversation, event) {
    const { user } = this.#store;
    const { seq, from, body } = event;
    const { read, role, mentions, typing } = conversation.view;
    conversation.last = /** @type {Message} */ (shown(event, user));
    // One's own message, or an imported one, is read if everything before it was.
    if (from === user || event.imported) return read >= seq - 1 ? { read: seq } : {};
    if (body) conversation.unread += 1;
    const { all, users = [], roles = [] } = event.mentions ?? {};
    const isMeant = body && (all || users.includes(user) || (role !== "member" && roles.includes("admin")));
    return { mentions: mentions + Number(Boolean(isMeant)), typing: typing.filter((name) => name !== from) };
  }

  /** @param {Conversation} view @param {any} event @returns {Partial<Conversation>} */
  #member({ members, role }, { event, users, user, role: given, by, change }) {
    const me = this.#store.user;
    if (event === "joined") return { members: members + users.length };
    if (event === "left" || event === "kicked") return { members: members - 1 };
    if (event === "role_changed")
      return { role: user === me ? given : given === "owner" && by === me ? "admin" : role };
    if (change?.name) return { title: change.name };
    return change?.attribute?.key === "avatar" ? { avatar: change.attribute.value } : {};
  }

  /** @param {Entry} conversation @param {number} seq */
  readUpTo(conversation, seq) {
    const { read, head, mentions } = conversation.view;
    if (seq <= read) return;
    const left = Math.max(0, head - seq);
    // Not all of what is left need be messages of others: the service knows.
    if (left && conversation.unread) this.look(conversation);
    // It has been counted with those that are not loaded.
    else if (!conversation.listed && !conversation.view.thread && this.#elsewhere.messages) this.look();
    conversation.unread = Math.min(conversation.unread, left);
    this.update(conversation, { read: seq, mentions: Math.min(mentions, left) });
  }

  /** @returns {ConversationList} */
  shown() {
    this.#view ??= {
      items: this.order.map(({ view }) => view),
      hasMore: this.hasMore,
      loading: this.loading,
      ...(this.stored && { stored: true }),
    };
    return this.#view;
  }
}
