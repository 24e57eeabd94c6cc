// The JavaScript tests' model of the service, with threads, people and deletions. It only makes up what both cores are fed.
import { Service } from "../../../../../js/test/core/service.js";

export const refusal = (name, more) => ({ type: "error", code: 1, name, retryable: false, effect: "none", ...more });

/** One page of events, as `history` cuts it. */
function paged(events, { after = 0, before, limit }, head) {
  const all = events.filter(({ seq }) => seq > after && !(seq >= before));
  return { events: before ? all.slice(-limit) : all.slice(0, limit), more: all.length > limit, head, as_of_seq: head };
}

export class WiderService extends Service {
  erased = new Set();
  /** Read positions, by conversation and thread. */
  followed = new Map();

  tell(frame) {
    for (const item of frame.items ?? []) item.version = this.now;
    if (this.live) this.told.push(frame);
  }

  shown(conversation, event) {
    const answers = conversation.events.filter(({ thread }) => thread === event.seq);
    const last = answers.at(-1);
    const shown = super.shown(conversation, event);
    if (last)
      shown.answers = { count: answers.length, last_seq: last.seq, last_ms: last.time_ms, last_from: last.from };
    return this.erased.has(shown.from) ? { ...shown, from: "deleted-user" } : shown;
  }

  follow(conversation, thread, following, read = 0) {
    if (following) this.followed.set(`${conversation} ${thread}`, { conversation, thread, read });
    else this.followed.delete(`${conversation} ${thread}`);
    this.tell({ type: "thread_moved", conversation, thread, following, read });
  }

  threadItem({ conversation, thread }) {
    const events = this.after(conversation, 0);
    const answers = events.filter((event) => event.thread === thread);
    const { read } = this.followed.get(`${conversation} ${thread}`) ?? {};
    const unread = answers.filter(({ seq, from, body }) => seq > read && body && from !== this.user);
    const counts = {
      count: answers.length,
      read: read ?? 0,
      unread: unread.length,
      mentions: unread.filter(({ mentions }) => mentions).length,
    };
    return {
      conversation,
      thread,
      first: events[thread - 1],
      last: answers.at(-1),
      following: read !== undefined,
      ...counts,
    };
  }

  answer(frame) {
    if (frame.conversation && !this.conversations.has(frame.conversation)) return refusal("not_a_member");
    return ANSWERS[frame.type] ? { type: "done", ...ANSWERS[frame.type](this, frame) } : super.answer(frame);
  }
}

const ANSWERS = {
  send(service, { type, to, ...message }) {
    const id = to.group ? `g:${to.group}` : `p:${service.user}:${to.user}`;
    const { ids } = service.conversation(id);
    const seq =
      ids.get(message.client_msg_id) ?? service.happen(id, { event: "message", from: service.user, ...message });
    ids.set(message.client_msg_id, seq);
    return { seq };
  },
  main_history(service, frame) {
    const events = service.after(frame.conversation, 0);
    return paged(
      events.filter(({ thread }) => !thread),
      frame,
      events.length,
    );
  },
  thread(service, frame) {
    const events = service.after(frame.conversation, 0);
    const answers = events.filter(({ thread }) => thread === frame.thread);
    return { item: service.threadItem(frame), ...paged(answers, frame, events.length) };
  },
  threads(service, { cursor = "0", limit }) {
    const all = [...service.followed.values()].map((one) => service.threadItem(one));
    // Pages are short, so that some threads are not loaded.
    const end = Number(cursor) + Math.min(limit, 2);
    const unread_threads = all.filter(({ unread }) => unread).length;
    return { items: all.slice(Number(cursor), end), cursor: end < all.length ? `${end}` : undefined, unread_threads };
  },
  read_thread: (service, { conversation, thread, seq }) => service.follow(conversation, thread, true, seq),
  mark: (service, { type, conversation, ...marks }) =>
    service.tell({ type: "items_changed", items: [{ item: "marks", conversation, marks }] }),
  profiles: ({ erased, now }, { users }) => ({
    profiles: users
      .filter((user) => (now + user.length) % 3)
      .map((user) => ({ user, name: erased.has(user) ? "deleted-user" : user.toUpperCase(), avatar: `${now}` })),
  }),
  // It has forgotten all marks, which shows after a reset.
  sync: ({ now }, { after }) => ({ items: [], version: now, reset: after > 0 && now % 3 === 0 }),
  readers: (_, { seq }) => ({ readers: [{ user: "bob", read: seq }] }),
  subscribe_presence: (_, { users }) => ({ users: users.map((user) => ({ user, state: "online" })) }),
};
