// How far users have read, and what an app loads to read on.

import { mark } from "./marks.js";
import { addressOf } from "./message.js";

/** @import { Message, Target } from "../types.js" */
/** @import { Store } from "./store.js" */
/** @typedef {import("./list.js").Entry} Conversation */

const READ_MS = 1_000;

/** @param {Store} store @param {Target} target */
export function markRead(store, target, seq = Infinity) {
  const conversation = store.place(target);
  const { read, head, thread } = conversation.view;
  let { marked } = conversation;
  for (const { frame, refusal } of store.acts.all) {
    if (!refusal && frame.conversation === conversation.id) marked = frame.unread ?? marked;
  }
  if (marked) {
    conversation.marked = false;
    store.list.update(conversation);
    mark(store, target, { unread: false });
  }
  const upTo = Math.min(store.timelines.readWith(conversation, seq), head, store.copy?.readable(conversation) ?? head);
  if (!(upTo > read)) return;
  store.list.readUpTo(conversation, upTo);
  const type = thread ? "read_thread" : "read";
  if (!store.online) store.acts.note({ type, ...addressOf(conversation), seq: upTo });
  store.sparingly(`read ${conversation.id}`, READ_MS, () => {
    store.requests.ask({ type, ...addressOf(conversation), seq: conversation.view.read }, () => {
      // What came meanwhile was counted by a service that did not know this yet.
      if (conversation.unread) store.list.look(conversation);
    });
  });
}

/** @param {Store} store @param {Conversation} conversation @param {string} user @param {number} seq */
export function readBy(store, conversation, user, seq) {
  if (user === store.user) return store.list.readUpTo(conversation, seq);
  const { peer, peerRead } = conversation.view;
  if (user === peer && seq > peerRead) store.list.update(conversation, { peerRead: seq });
}

/** @param {Store} store @param {Target} target */
export const loadEarlier = (store, target) => load(store, target, "earlier");

/** @param {Store} store @param {Target} target */
export const loadLater = (store, target) => load(store, target, "later");

/** @param {Store} store @param {Target} target @param {number} seq */
export const loadAround = (store, target, seq) => load(store, target, "around", seq);

/** @param {Store} store @param {Target} target @param {import("./timeline.js").Way} way @param {number} [goal] */
function load(store, target, way, goal) {
  const conversation = store.place(target);
  const { id, settle } = store.promise();
  if (conversation.timeline) conversation.timeline.waiting.push({ way, done: settle });
  else settle();
  store.timelines.move(conversation, goal);
  return id;
}

/** @param {Store} store @param {Target} target @param {number} seq */
export function loadMessage(store, target, seq) {
  const { id, settle } = store.promise();
  store.quotes.load(store.place(target), seq, settle);
  return id;
}

/** @param {Store} store */
export function loadMoreConversations(store) {
  const { id, settle } = store.promise();
  store.list.more(() => settle());
  return id;
}

/** Among the messages that are loaded. @param {Store} store @param {string} text @param {Target} [target] */
export function search(store, text, target) {
  const words = text.toLowerCase();
  const where = target === undefined ? [...store.timelines.all] : [store.place(target)];
  // A message may be in a thread and in its conversation.
  const items = where.flatMap((conversation) => store.timelines.show(conversation).items);
  const all = [...new Map(items.map((item) => [item.conversation + item.id, item])).values()];
  const found = /** @type {Message[]} */ (
    all.filter((item) => item.type === "message" && item.text.toLowerCase().includes(words))
  );
  return found.sort((a, b) => b.time - a.time);
}
