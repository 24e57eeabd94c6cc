// Frames that answer no request.

import { DELETED_USER, messageId } from "./message.js";

/** @import { Store } from "./store.js" */
/** @typedef {import("./list.js").Entry} Conversation */

/** For a notice without a duration, which is repeated every 3 s. */
const TYPING_MS = 5_000;

/** @param {Store} store @param {Conversation} conversation @param {string} user */
export function endTyping(store, conversation, user) {
  const { typing } = conversation.view;
  if (typing.includes(user)) store.list.update(conversation, { typing: typing.filter((name) => name !== user) });
}

/** By their type. @type {Record<string, (store: Store, frame: any, conversation: Conversation) => void>} */
export const PUSHED = {
  event(store, event, conversation) {
    if (event.event === "message") endTyping(store, conversation, event.from);
    store.delivery.live(conversation, { ...event, as_of: conversation.asOf });
  },
  conversation_added(store, { live_after, item }, conversation) {
    if (item) store.list.take(item);
    else store.list.look(conversation);
    store.delivery.startAt(conversation, live_after);
  },
  conversation_removed(store, _, conversation) {
    store.removed(conversation);
  },
  must_resync(store, { reason, oldest_seq }, conversation) {
    if (reason === "epoch") {
      store.delivery.forget(conversation);
      if (conversation.listed) store.list.look(conversation);
    } else if ((conversation.held ?? oldest_seq) < oldest_seq - 1) store.delivery.skip(conversation, oldest_seq - 1);
  },
  read_moved(store, { user, seq }, conversation) {
    store.readBy(store, conversation, user, seq);
  },
  thread_moved(store, { thread, following, read }, conversation) {
    if (store.threads.areApart) store.threads.views?.moved(store.threads.get(conversation, thread), following, read);
  },
  deleted_for_me(store, { first, last }, conversation) {
    for (const thread of conversation.threads.values()) {
      store.timelines.hide(thread, first, last);
      store.threads.views?.missed(thread);
    }
    store.timelines.hide(conversation, first, last);
    store.outdated(conversation, first, last);
    const { seq = 0 } = conversation.last ?? {};
    if (seq >= first && seq <= last) conversation.last = undefined;
    store.list.update(conversation);
    store.list.look(conversation);
    store.threads.views?.recount();
  },
  items_changed(store, { items }) {
    store.extended(({ itemsChanged }) => itemsChanged(store, items));
  },
  join_asked(store, { group, user, text = "" }) {
    store.out.push({ emit: "joinAsked", value: { conversation: `g:${group}`, user, text } });
  },
  poll_changed(store, frame) {
    store.recountPoll(store, frame.conversation, frame.seq, frame);
  },
  later_changed(store) {
    store.out.push({ emit: "later", value: undefined });
  },
  presence(store, { users }) {
    store.people.seen(users);
  },
  typing(store, { user, for_ms = TYPING_MS }, conversation) {
    const { typing } = conversation.view;
    if (for_ms && !typing.includes(user)) store.list.update(conversation, { typing: [...typing, user] });
    store.people.want([user]);
    const key = `typing ${conversation.id} ${user}`;
    store.timers.delete(key);
    store.after(key, for_ms, () => endTyping(store, conversation, user));
  },
  signal(store, { type, ...value }, conversation) {
    if (value.from === DELETED_USER && value.body.erased) {
      store.people.know(value.body.erased, { name: DELETED_USER, avatar: "", fields: {} });
      store.erasure?.rereadSoon(store, conversation);
    }
    store.out.push({ emit: "signal", value });
  },
  call_signal(store, frame) {
    store.tellCalls(frame);
  },
  stream(store, { type, client_msg_id, ...value }) {
    store.out.push({ emit: "stream", value: { ...value, id: messageId(store.user, value.from, client_msg_id) } });
  },
};
