// What a user sees of the service, and every frame to it. Pure: the shell brings frames and the time, and carries out effects.
import { Delivery } from "./delivery.js";
import { Drafts } from "./drafts.js";
import { conversationId, groupOf } from "./ids.js";
import { serviceError } from "./link-error.js";
import { List } from "./list.js";
import { isFile, messageId } from "./message.js";
import { Outbox } from "./outbox.js";
import { People } from "./people.js";
import { Quotes } from "./quotes.js";
import { Requests } from "./requests.js";
import { Timelines } from "./timeline.js";
import { Uploads } from "./uploads.js";

/** @import { Body, FileContent, Message, Profile, SendOptions, ServiceError, Target } from "../types.js" */
/** @typedef {import("./list.js").Entry} Conversation */
/**
 * What the shell is to do. A promise's id is what the action returned.
 * @typedef {{ ask: any } | { save: import("./outbox.js").Stored } | { drop: string } | { settle: string, value?: any, error?: ServiceError }
 *   | { emit: string, value: any } | { files: "upload" | "stop" | "abandon", value: any }} Effect
 */

/** Until `hello` tells them. */
const LIMITS = {
  in_flight: 64,
  history_page: 200,
  dedupe_window_ms: 604_800_000,
  /** @type {number | undefined} */
  file_bytes: undefined,
};
/** After a longer absence nobody waits for all that was missed, unless the app asks for every event. */
const ABSENCE_MS = 600_000;
const READ_MS = 1_000;
const TYPING_MS = 3_000;
/** Repeating these late, or twice, would mislead. */
const ONCE = ["signal", "stream", "typing", "logout", "refresh"];

export class Store {
  /** The shell sets it before each call, in milliseconds. */
  now = 0;
  /** Grows with everything that a `get…` shows. */
  version = 0;
  online = false;
  limits = LIMITS;
  #downAt = 0;
  /** @type {Effect[]} */
  out = [];
  /** @type {Map<unknown, { at: number, action: () => void }>} */
  timers = new Map();
  #lastPromise = 0;

  /**
   * @param {{ user: string, makeId: () => string, random?: () => number, outbox?: import("./outbox.js").Stored[],
   *   positions?: Record<string, number>, epoch?: number }} options `epoch`: that of the positions, as `hello` had it.
   */
  constructor({ user, makeId, random = Math.random, outbox = [], positions, epoch }) {
    this.user = user;
    this.makeId = makeId;
    this.random = random;
    this.epoch = epoch;
    /** Somebody listens to `event`: nothing is left out, however long the absence. */
    this.everyEvent = Boolean(positions);
    this.requests = new Requests(this);
    this.list = new List(this);
    this.people = new People(this);
    this.timelines = new Timelines(this);
    this.quotes = new Quotes(this);
    this.drafts = new Drafts(this);
    this.delivery = new Delivery(this);
    this.uploads = new Uploads(this);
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
    this.getPositions(session.epoch);
    this.limits = { ...LIMITS, ...session.limits };
    this.online = true;
    const { conversations } = resumed;
    const here = new Set();
    for (const { conversation: id, live_after, head, gone, item } of conversations) {
      const conversation = this.conversation(id);
      if (gone) this.removed(conversation);
      else {
        here.add(conversation);
        if (item) this.list.take(item);
        conversation.asOf = head;
        this.delivery.startAt(conversation, live_after);
      }
    }
    // Conversations that begin here and now are in no answer yet.
    const gone = this.list.order.filter((one) => !here.has(one) && one.held !== undefined);
    for (const one of gone) this.list.update(one, {}, false);
    this.#listed(conversations);
    this.requests.pump();
    for (const conversation of this.timelines.all) this.timelines.begin(conversation);
    this.drafts.up();
    this.outbox.up();
    this.uploads.next();
    this.people.up();
    this.sync();
  }

  /** The list is right up to the last item that came. @param {any[]} conversations */
  #listed(conversations) {
    const items = conversations.filter(({ item }) => item).length;
    const { list } = this;
    if (list.order.length > items || (conversations.length && !items)) return list.load(list.order.length);
    list.loading = false;
    list.hasMore = items < conversations.length;
    list.total();
  }

  /** @param {ServiceError} [final] No other connection follows. */
  down(final, now = this.now) {
    this.now = now;
    if (this.online) this.#downAt = now;
    this.online = false;
    this.requests.lost();
    if (!final) return;
    this.uploads.end();
    this.outbox.end();
    this.requests.end(final);
    for (const conversation of this.timelines.all) this.timelines.release(conversation);
  }

  /** @param {any} frame */
  frame(frame, now = this.now) {
    this.now = now;
    if (frame.re !== undefined && frame.re !== null) return this.requests.answered(frame);
    // Those that this version does not know are passed over.
    if (Object.hasOwn(PUSHED, frame.type)) PUSHED[frame.type](this, frame, this.conversation(frame.conversation ?? ""));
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

  /** Messages of another tab that is gone. @param {import("./outbox.js").Stored[]} entries */
  adopt(entries, now = this.now) {
    this.now = now;
    for (const save of entries) this.out.push({ save });
    this.outbox.adopt(entries);
    if (this.online) this.outbox.up();
    this.uploads.next();
  }

  // ---- inside ----

  /** @param {string} id */
  conversation(id) {
    return this.list.get(id);
  }

  /** @param {Target} target */
  find(target) {
    return this.conversation(conversationId(this.user, target));
  }

  /** Its messages are different. @param {Conversation} conversation */
  said(conversation) {
    conversation.messages = undefined;
    this.version += 1;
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

  /** @param {Conversation} conversation @param {string} user @param {number} seq */
  readBy(conversation, user, seq) {
    if (user === this.user) return this.list.readUpTo(conversation, seq);
    const { peer, peerRead } = conversation.view;
    if (user === peer && seq > peerRead) this.list.update(conversation, { peerRead: seq });
  }

  /** @param {Conversation} conversation */
  removed(conversation) {
    conversation.held = undefined;
    conversation.filling = undefined;
    this.list.update(conversation, {}, false);
  }

  /** What changed of the things that the user keeps. */
  sync(after = 0) {
    this.requests.ask({ type: "sync", after, limit: 200 }, (answer) => {
      this.keep(answer?.items ?? []);
      if (answer?.more) this.sync(answer.version);
    });
  }

  /** @param {any[]} items */
  keep(items) {
    let isMissing = false;
    for (const { item, conversation: id, marks, profile } of items) {
      if (item === "profile") this.people.know(this.user, profile);
      if (item !== "marks") continue;
      const conversation = this.conversation(id);
      const { pinned = false, muted_until_ms: mutedUntil = 0, unread = false, draft = "" } = marks ?? {};
      conversation.marked = unread;
      this.list.update(conversation, { pinned, mutedUntil });
      this.drafts.received(conversation, draft);
      isMissing ||= pinned && !conversation.listed;
    }
    // They belong on top, however long nothing happened in them.
    if (isMissing) this.list.whole();
  }

  /** A promise's id, and what settles it. */
  #promise() {
    const id = `#${++this.#lastPromise}`;
    /** @param {any} [value] @param {ServiceError} [error] */
    const settle = (value, error) => this.out.push(error ? { settle: id, error } : { settle: id, value });
    return { id, settle };
  }

  /** @param {any} frame @param {(answer: any) => any} [result] */
  ask(frame, result = () => undefined) {
    const { id, settle } = this.#promise();
    this.requests.ask(frame, (answer, error) => settle(answer && result(answer), error), !ONCE.includes(frame.type));
    return id;
  }

  /** @param {string} type @param {Target} target @param {object} details */
  #change(type, target, details) {
    return this.ask({ type, conversation: conversationId(this.user, target), ...details });
  }

  // ---- what the app does: the same names and parameters as in types.d.ts; what returns a promise there returns its id here ----

  /** @param {any} frame */
  request(frame) {
    return this.ask(frame, (answer) => answer);
  }

  /** @param {Target} target @param {string | Body | FileContent} content @param {SendOptions} [options] */
  send(target, content, { replyTo, mentions, more } = {}) {
    const frame = { reply_to: replyTo, mentions, ...more };
    if (!isFile(content)) return this.#send(target, { body: bodyOf(content), ...frame });
    const { file } = content;
    return this.#send(target, { body: fileBody(content), ...frame }, { file, upload: { size: file.size } });
  }

  /** @param {Target} target @param {any} frame @param {Parameters<Outbox["send"]>[2]} [more] */
  #send(target, frame, more) {
    const conversation = this.find(target);
    const { id, view } = conversation;
    const to = view.peer === undefined ? { group: groupOf(id) } : { user: view.peer };
    const drafts = this.drafts.sending(conversation, frame.body?.text);
    // The message stands at the end, and its author expects to see it.
    if (conversation.timeline?.last) this.timelines.move(conversation, Infinity);
    return this.outbox.send(id, { to, ...frame }, drafts.length ? { ...more, drafts } : more);
  }

  /** @param {Target} target @param {Message} message */
  forward(target, { conversation, seq, from, body }) {
    if (!body || !seq) return this.#nothing();
    const forwarded = { from };
    if (!("file" in body)) return this.#send(target, { body, forwarded });
    const { file, thumbnail, size = 0, ...rest } = body;
    const upload = { size, from: { conversation, seq, file, thumbnail } };
    return this.#send(target, { body: rest, forwarded }, { upload });
  }

  /** @param {string} id */
  resend(id) {
    const { error, conversation, frame, file, upload } = this.outbox.all.get(id)?.stored ?? {};
    if (!error || !conversation) return this.#nothing();
    const sent = this.outbox.send(conversation, frame, upload && { file, upload: { ...upload, again: false } });
    this.outbox.discard(id);
    return sent;
  }

  /** A promise about a message that is not there. */
  #nothing() {
    const { id, settle } = this.#promise();
    settle(undefined, serviceError({ name: "event_not_found", code: 1321 }));
    return id;
  }

  /** @param {string} id */
  discard(id) {
    const gone = this.outbox.discard(id);
    if (gone) this.uploads.dropped(gone);
  }

  /** @param {string} id */
  pauseUpload(id) {
    this.uploads.pause(id, true);
  }

  /** @param {string} id */
  continueUpload(id) {
    this.uploads.pause(id, false);
  }

  /** @param {Target} target @param {number} seq @param {string | Body} content */
  edit(target, seq, content) {
    return this.#change("edit", target, { seq, client_msg_id: this.makeId(), body: bodyOf(content) });
  }

  /** @param {Target} target @param {number} seq */
  recall(target, seq) {
    return this.#change("recall", target, { seq });
  }

  /** @param {Target} target @param {number} seq @param {string} reaction */
  react(target, seq, reaction, on = true) {
    return this.#change("react", target, { seq, reaction, on });
  }

  /** @param {Target} target @param {number} seq */
  pin(target, seq, on = true) {
    return this.#change("pin", target, { seq, on });
  }

  /** @param {Target} target */
  markRead(target, seq = Infinity) {
    const conversation = this.find(target);
    const { read, head } = conversation.view;
    if (conversation.marked) {
      conversation.marked = false;
      this.list.update(conversation);
      this.mark(target, { unread: false });
    }
    const upTo = Math.min(this.timelines.readWith(conversation, seq), head);
    if (!(upTo > read)) return;
    this.list.readUpTo(conversation, upTo);
    this.sparingly(`read ${conversation.id}`, READ_MS, () => {
      this.requests.ask({ type: "read", conversation: conversation.id, seq: conversation.view.read }, () => {
        // What came meanwhile was counted by a service that did not know this yet.
        if (conversation.unread) this.list.look();
      });
    });
  }

  /** @param {Target} target */
  typing(target) {
    const { id: conversation } = this.find(target);
    if (!this.online || this.timers.has(`writes ${conversation}`)) return;
    this.after(`writes ${conversation}`, TYPING_MS, () => {});
    this.requests.ask({ type: "typing", conversation }, undefined, false);
  }

  /** @param {Target} target @param {string} draft */
  setDraft(target, draft) {
    this.drafts.set(this.find(target), draft);
  }

  /** @param {Target} target @param {{ pinned?: boolean, mutedUntil?: number, unread?: boolean }} marks */
  mark(target, { pinned, mutedUntil, unread }) {
    return this.#change("mark", target, { pinned, muted_until_ms: mutedUntil, unread });
  }

  /** The service replaces the whole, so what is to stay is read first. @param {Partial<Profile>} changes */
  setProfile(changes) {
    const { id, settle } = this.#promise();
    this.requests.ask({ type: "profiles", users: [this.user] }, (answer, error) => {
      if (error) return settle(undefined, error);
      const { name = "", avatar = "", fields = {} } = answer.profiles[0] ?? {};
      const profile = { name, avatar, fields, ...changes };
      this.requests.ask({ type: "set_profile", profile }, (_, refused) => {
        if (!refused) this.people.know(this.user, profile);
        settle(undefined, refused);
      });
    });
    return id;
  }

  /** @param {string} name @param {string[]} members @param {Record<string, unknown>} [options] */
  createGroup(name, members, options) {
    const group = this.makeId();
    return this.ask({ type: "create_group", group, name, members, ...options }, () => `g:${group}`);
  }

  /** @param {string} group @param {string[]} users */
  invite(group, users) {
    return this.ask({ type: "invite", group: groupOf(group), users });
  }

  /** @param {string} group */
  leave(group) {
    return this.ask({ type: "leave", group: groupOf(group) });
  }

  /** @param {Target} target @param {{ at?: number | "unread" }} [options] */
  open(target, { at } = {}) {
    this.timelines.open(this.find(target), at);
  }

  /** The end of `open`. @param {Target} target */
  unopen(target) {
    this.timelines.close(this.find(target));
  }

  /** @param {Target} target */
  loadEarlier(target) {
    return this.#load(target, "earlier");
  }

  /** @param {Target} target */
  loadLater(target) {
    return this.#load(target, "later");
  }

  /** @param {Target} target @param {number} seq */
  loadAround(target, seq) {
    return this.#load(target, "around", seq);
  }

  /** @param {Target} target @param {import("./timeline.js").Way} way @param {number} [goal] */
  #load(target, way, goal) {
    const conversation = this.find(target);
    const { id, settle } = this.#promise();
    if (conversation.timeline) conversation.timeline.waiting.push({ way, done: settle });
    else settle();
    this.timelines.move(conversation, goal);
    return id;
  }

  /** @param {Target} target @param {number} seq */
  loadMessage(target, seq) {
    const { id, settle } = this.#promise();
    this.quotes.load(this.find(target), seq, settle);
    return id;
  }

  loadMoreConversations() {
    const { id, settle } = this.#promise();
    this.list.more(() => settle());
    return id;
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
  loadProfiles(users) {
    this.people.want(users);
  }

  // ---- what the app sees ----

  getConversations() {
    return this.list.shown();
  }

  /** @param {Target} target */
  getConversation(target) {
    return this.find(target).view;
  }

  /** @param {Target} target */
  getMessages(target) {
    return this.timelines.show(this.find(target));
  }

  /** @param {Target} target @param {number} seq */
  getMessage(target, seq) {
    return this.quotes.get(this.find(target), seq);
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

  /** @param {Target} target */
  conversationId(target) {
    return conversationId(this.user, target);
  }

  /** @param {string} text @param {Target} [target] */
  search(text, target) {
    const words = text.toLowerCase();
    const where = target === undefined ? [...this.timelines.all] : [this.find(target)];
    const all = where.flatMap((conversation) => this.timelines.show(conversation).items);
    const found = /** @type {Message[]} */ (
      all.filter((item) => item.type === "message" && item.text.toLowerCase().includes(words))
    );
    return found.sort((a, b) => b.time - a.time);
  }
}

/** @param {string | Body} content */
function bodyOf(content) {
  return typeof content === "string" ? { kind: "text", text: content } : content;
}

/** @param {FileContent} content */
function fileBody({ file, name, kind, text, duration }) {
  // Without what follows a semicolon.
  const [type] = file.type.match(/^[\w!#$&^.+-]+\/[\w!#$&^.+-]+/) ?? ["application/octet-stream"];
  const [, usual = "file"] = type.match(/^(audio|video|image(?=\/(?:jpeg|png|gif|webp|avif)$))/) ?? [];
  const named = name || /** @type {File} */ (file).name || `${usual}.${type.split(/\W/)[1]}`;
  return { kind: kind ?? usual, name: named, type, text: text?.trim() ? text : undefined, duration_ms: duration };
}

/** What the node says unasked. @type {Record<string, (store: Store, frame: any, conversation: Conversation) => void>} */
const PUSHED = {
  event(store, event, conversation) {
    store.delivery.live(conversation, { ...event, as_of: conversation.asOf });
  },
  conversation_added(store, { live_after, item }, conversation) {
    if (item) store.list.take(item);
    else store.list.look();
    store.delivery.startAt(conversation, live_after);
  },
  conversation_removed(store, _, conversation) {
    store.removed(conversation);
  },
  must_resync(store, { reason, oldest_seq }, conversation) {
    if (reason === "epoch") {
      store.delivery.forget(conversation);
      store.list.look();
    } else if ((conversation.held ?? oldest_seq) < oldest_seq - 1) store.delivery.skip(conversation, oldest_seq - 1);
  },
  read_moved(store, { user, seq }, conversation) {
    store.readBy(conversation, user, seq);
  },
  deleted_for_me(store, { first, last }, conversation) {
    store.timelines.hide(conversation, first, last);
    const { seq = 0 } = conversation.last ?? {};
    if (seq >= first && seq <= last) conversation.last = undefined;
    store.list.update(conversation);
    store.list.look();
  },
  items_changed(store, { items }) {
    if (items.length) store.keep(items);
    else store.sync();
  },
  presence(store, { users }) {
    store.people.seen(users);
  },
  typing(store, { user }, conversation) {
    store.people.types(conversation, user);
  },
  signal(store, { type, ...value }) {
    store.out.push({ emit: "signal", value });
  },
  stream(store, { type, client_msg_id, ...value }) {
    store.out.push({ emit: "stream", value: { ...value, id: messageId(store.user, value.from, client_msg_id) } });
  },
};
