// A small model of the service, as docs/build describes it, for one user's connection. It answers at once; the tests decide
// what becomes of the answers.
import { peerOf } from "../../src/core/ids.js";

/** What `history` shows of a message after a change. */
const CHANGED = {
  call_changed: (message, { call }) => (message.call ? { ...message, call } : message),
  edited: (message, { body, seq }) => ({ ...message, body, edited_seq: seq }),
  recalled: ({ body, reactions, pinned, edited_seq, ...message }, { by }) => ({ ...message, recalled: { by } }),
  expired: ({ body, ...message }) => ({ ...message, recalled: { expired: true } }),
  pinned: (message) => ({ ...message, pinned: true }),
  unpinned: (message) => ({ ...message, pinned: false }),
  reacted(message, { reaction, by }) {
    const all = new Map((message.reactions ?? []).map((one) => [one.reaction, one.users]));
    all.set(reaction, [...(all.get(reaction) ?? []), by]);
    const reactions = [...all].map(([reaction, users]) => ({ reaction, count: users.length, users, mine: false }));
    return { ...message, reactions };
  },
};

export class Service {
  constructor(user) {
    this.user = user;
    this.now = 1_000_000;
    /** id → {events, read, ids} */
    this.conversations = new Map();
    /** Frames for the user, while connected and resumed. */
    this.told = [];
    this.live = false;
    this.marks = new Map();
  }

  conversation(id) {
    if (!this.conversations.has(id)) {
      const conversation = { id, events: [], read: 0, ids: new Map() };
      this.conversations.set(id, conversation);
      if (this.live)
        this.told.push({ type: "conversation_added", conversation: id, live_after: 0, item: this.item(conversation) });
    }
    return this.conversations.get(id);
  }

  /** Somebody does something. */
  happen(id, event) {
    const conversation = this.conversation(id);
    this.now += 1;
    const { events } = conversation;
    events.push({ conversation: id, seq: events.length + 1, time_ms: this.now, ...event });
    const { seq } = events.at(-1);
    if (event.from === this.user && conversation.read >= seq - 1) conversation.read = seq;
    if (this.live) this.told.push({ type: "event", ...structuredClone(events.at(-1)) });
    return seq;
  }

  /** The event as it is now, with everything that happened to it. */
  shown(conversation, { ...event }) {
    if (
      event.event === "edited" &&
      conversation.events.some((e) => e.event === "recalled" && e.target === event.target)
    ) {
      delete event.body;
    }
    if (event.event !== "message") return event;
    const changes = conversation.events.filter(({ target }) => target === event.seq);
    return changes.reduce((now, change) => (now.recalled ? now : CHANGED[change.event](now, change)), event);
  }

  item(conversation) {
    const shown = conversation.events.map((event) => this.shown(conversation, event));
    const unread = shown.filter(
      ({ seq, event, from, body }) => event === "message" && body && from !== this.user && seq > conversation.read,
    );
    const peer = peerOf(this.user, conversation.id);
    const isQuiet = ({ event, users }) => /^(joined|left|kicked|banned)$/.test(event) && !users?.includes(this.user);
    return {
      conversation: conversation.id,
      name: peer ? undefined : "Group",
      active_ms: shown.findLast((event) => !isQuiet(event))?.time_ms ?? 0,
      last_message: shown.findLast(({ event, body }) => event === "message" && body),
      unread: unread.length,
      mentions: unread.filter(({ mentions }) => mentions?.users.includes(this.user)).length,
      head: shown.length,
      read: conversation.read,
      role: "member",
      members: 2,
      ...conversation.row,
    };
  }

  recent() {
    const items = [...this.conversations.values()].map((conversation) => this.item(conversation));
    return items.sort((a, b) => b.active_ms - a.active_ms || (a.conversation < b.conversation ? -1 : 1));
  }

  /** The answer to `resume`; what was missed is told right after it. */
  resume(positions) {
    this.live = true;
    const recent = this.recent();
    const conversations = recent.map(({ conversation: id, head }, place) => {
      const item = place < 3 ? recent[place] : undefined;
      return { conversation: id, live_after: Math.min(positions[id] ?? head, head), head, item };
    });
    this.told = conversations.flatMap(({ conversation: id, live_after }) =>
      this.after(id, live_after).map((event) => ({ type: "event", ...event })),
    );
    return { type: "resumed", conversations };
  }

  after(id, seq) {
    const conversation = this.conversations.get(id);
    return conversation.events.slice(seq).map((event) => this.shown(conversation, event));
  }

  cut() {
    this.live = false;
    this.told = [];
  }

  /** What answers a request, without `re`. */
  answer(frame) {
    const answer = ANSWERS[frame.type];
    return answer ? answer(this, frame) : { type: "done" };
  }
}

const ack = (conversation, seq, duplicate = false) => ({ type: "ack", conversation, seq, epoch: 1, duplicate });

function change(event) {
  return (service, { conversation, seq: target, body, on, reaction, client_msg_id }) => {
    const found = service.conversations.get(conversation)?.events[target - 1];
    if (found?.event !== "message")
      return { type: "error", code: 1321, name: "event_not_found", retryable: false, effect: "none" };
    const details = event === "reacted" ? { reaction, on } : event === "edited" ? { body, client_msg_id } : {};
    const kind = event === "pinned" && on === false ? "unpinned" : event;
    return ack(conversation, service.happen(conversation, { event: kind, target, by: service.user, ...details }));
  };
}

const ANSWERS = {
  send(service, { to, client_msg_id, body, reply_to, mentions }) {
    const id = to.group ? `g:${to.group}` : `p:${[service.user, to.user].sort().join(":")}`;
    const { ids } = service.conversation(id);
    const before = ids.get(client_msg_id);
    if (before) return ack(id, before, true);
    const seq = service.happen(id, { event: "message", from: service.user, client_msg_id, body, reply_to, mentions });
    ids.set(client_msg_id, seq);
    return ack(id, seq);
  },
  history(service, { conversation: id, after = 0, before, limit }) {
    const conversation = service.conversations.get(id);
    if (!conversation) return { type: "error", code: 1301, name: "not_a_member", retryable: false, effect: "none" };
    const all = conversation.events.filter(({ seq }) => seq > after && (before === undefined || seq < before));
    const events = (before === undefined ? all.slice(0, limit) : all.slice(-limit)).map((event) =>
      service.shown(conversation, event),
    );
    const head = conversation.events.length;
    return structuredClone({
      type: "history",
      conversation: id,
      events,
      head,
      more: all.length > events.length,
      as_of_seq: head,
    });
  },
  recent_conversations(service, { cursor, limit, only }) {
    const all = service.recent().filter((item) => !only || only.includes(item.conversation));
    const from = cursor ? all.findIndex((item) => `${item.active_ms}.${item.conversation}` === cursor) + 1 : 0;
    const items = all.slice(from, from + limit);
    const last = items.at(-1);
    const more = from + limit < all.length && { cursor: `${last.active_ms}.${last.conversation}` };
    return structuredClone({ type: "recent_conversations", items, ...more });
  },
  unread_counts(service) {
    const unread = service.recent().filter((item) => item.unread);
    const counts = unread.map(({ conversation, head, unread, mentions }) => ({ conversation, head, unread, mentions }));
    return { type: "unread_counts", counts, full: service.isFull };
  },
  unread_total(service) {
    const sum = (count) => service.recent().reduce((total, item) => total + count(item), 0);
    const [unread, mentions] = [sum((item) => item.unread), sum((item) => item.mentions)];
    return { type: "unread_total", unread, mentions, conversations: sum((item) => Number(item.unread > 0)) };
  },
  read(service, { conversation: id, seq }) {
    const conversation = service.conversation(id);
    const duplicate = seq <= conversation.read;
    conversation.read = Math.max(conversation.read, seq);
    if (!duplicate && service.live)
      service.told.push({ type: "read_moved", conversation: id, user: service.user, seq });
    return ack(id, conversation.read, duplicate);
  },
  edit: change("edited"),
  recall: change("recalled"),
  react: change("reacted"),
  pin: change("pinned"),
  sync: () => ({ type: "synced", items: [], version: 0, more: false }),
  profiles: () => ({ type: "profiles", profiles: [] }),
  readers: () => ({ type: "readers", readers: [], more: false }),
  subscribe_presence: () => ({ type: "presence", users: [] }),
};
