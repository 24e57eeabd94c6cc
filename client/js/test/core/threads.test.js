import assert from "node:assert/strict";
import { test } from "node:test";
import * as reading from "../../src/core/reading.js";
import { ThreadViews } from "../../src/core/thread-views.js";
import * as writing from "../../src/core/writing.js";
import { BOB, change, line, message, Talk } from "./talk.js";

const THREAD = { conversation: BOB, thread: 1 };
const WITH_THREADS = { threads: true, limits: { followed_threads: 200 } };
const FIRST = message(1, "Release?");

const answer = (seq, more) => message(seq, `answer ${seq}`, { thread: 1, reply_to: 1, ...more });
const item = (last, more) => ({
  ...THREAD,
  first: FIRST,
  count: 1,
  last,
  following: true,
  read: 0,
  unread: 0,
  mentions: 0,
  ...more,
});
const texts = (talk, target) => talk.store.getMessages(target).items.map(({ text }) => text);
const page = (talk, type, frame) => talk.answer(talk.asked(type).at(-1), { more: false, ...frame });

/** As the shell does when the store asks for it. */
function bringCode(talk) {
  assert.ok(talk.take("threads").length);
  talk.store.threads.loaded(ThreadViews);
}

/** A conversation that is open, with `head` events, and these followed threads. */
function begin({ head = 1, events = [FIRST], list = {} } = {}) {
  const talk = new Talk({ threads: true });
  talk.up([line(BOB, head, { last_message: FIRST })], WITH_THREADS);
  bringCode(talk);
  page(talk, "threads", { items: [], unread_threads: 0, ...list });
  talk.store.open(BOB);
  page(talk, "main_history", { events, head, as_of_seq: head });
  return talk;
}

test("an answer brings an archived conversation back, also after a reload", () => {
  const archived = [{ item: "arrangement", conversation: BOB, arrangement: { shelf: "archive", returns_after: 1 } }];
  const open = begin();
  open.say({ type: "items_changed", items: archived });
  assert.equal(open.store.getConversation(BOB).shelf, "archive");
  open.say(answer(2));
  const reloaded = begin({ head: 2 });
  reloaded.say({ type: "items_changed", items: archived });
  for (const talk of [open, reloaded]) assert.equal(talk.store.getConversation(BOB).shelf, "main");
});

test("answers are counted at their first message, and move nothing else", () => {
  const talk = begin();
  const before = talk.store.getConversation(BOB);
  talk.say(answer(2));
  talk.say(answer(3, { from: "carol" }));
  talk.say(change(4, "reacted", 2, { reaction: "👍", on: true }));
  const [first, ...others] = talk.store.getMessages(BOB).items;
  assert.deepEqual([first.answers, others], [{ count: 2, lastSeq: 3, lastTime: 10_003, lastFrom: "carol" }, []]);
  assert.deepEqual(talk.store.getConversation(BOB), { ...before, head: 4 });
  assert.deepEqual([talk.heard("message"), talk.asked("thread"), talk.store.getPositions()], [[], [], { [BOB]: 4 }]);

  // The first message stays as the way to them.
  talk.say(change(5, "expired", 1, { by: undefined }));
  talk.say(answer(6));
  const [gone] = talk.store.getMessages(BOB).items;
  assert.deepEqual([gone.body, gone.answers.count], [undefined, 3]);
});

test("answers are plain replies without the option, and on the connection of a tab without it", () => {
  const ways = [
    [{}, WITH_THREADS],
    [{ threads: true }, { limits: WITH_THREADS.limits }],
  ];
  for (const [options, session] of ways) {
    const talk = new Talk(options);
    talk.store.open(BOB);
    talk.up([line(BOB, 1)], session);
    page(talk, "history", { events: [FIRST], head: 1, as_of_seq: 1 });
    talk.say(answer(2));
    const [first, second] = talk.store.getMessages(BOB).items;
    assert.deepEqual([first.answers, second.replyTo, talk.store.getUnread().messages], [undefined, 1, 1]);
    assert.deepEqual([talk.heard("message").length, talk.take("threads")], [1, []]);
  }
});

test("a thread is read page by page, back to its first message, and follows changes", () => {
  const talk = begin({ head: 900 });
  const newest = Array.from({ length: 50 }, (_, place) => answer(800 + place * 2));
  const about = item(newest.at(-1), { count: 51, following: false });
  talk.store.open(THREAD);
  const [request] = talk.asked("thread");
  assert.deepEqual(request, { type: "thread", ...THREAD, before: 901, limit: 50, id: request.id });
  talk.say(answer(901));
  talk.answer(request, { item: about, events: newest, more: true, as_of_seq: 900 });
  const [again] = talk.asked("thread");
  talk.answer(again, { item: { ...about, last: answer(901), count: 52 }, events: [], more: true, as_of_seq: 901 });
  reading.loadEarlier(talk.store, THREAD);
  page(talk, "thread", { item: { ...about, last: answer(901), count: 52 }, events: [answer(7)], as_of_seq: 901 });
  talk.say(message(902, "elsewhere"));
  talk.say(change(903, "edited", 7, { body: { kind: "text", text: "edited" } }));
  const all = texts(talk, THREAD);
  assert.deepEqual(
    [all.length, ...all.slice(0, 3), all.at(-1)],
    [53, "Release?", "edited", "answer 800", "answer 901"],
  );
  assert.equal(talk.store.getConversation(THREAD).count, 52);
  assert.equal(talk.store.getMessage(BOB, 7).text, "edited");
});

test("a poll is counted in its thread, too", () => {
  const talk = begin({ head: 2 });
  const poll = answer(2, { poll: { question: "When?", options: ["Friday", "Monday"] } });
  talk.store.open(THREAD);
  page(talk, "thread", { item: item(poll), events: [poll], as_of_seq: 2 });
  talk.say({ type: "poll_changed", conversation: BOB, seq: 2, counts: [1, 0], voters: 1, version: 1 });
  assert.deepEqual(talk.store.getMessages(THREAD).items[1].poll.counts, [1, 0]);
});

test("the first unread message is found behind a long gap", () => {
  const talk = new Talk({ threads: true });
  talk.up([line(BOB, 5_000, { read: 30, unread: 1 })], WITH_THREADS);
  talk.store.open(BOB, { at: "unread" });
  const read = Array.from({ length: 30 }, (_, place) => message(place + 1, "read"));
  page(talk, "main_history", { events: read, head: 5_000, as_of_seq: 5_000 });
  page(talk, "main_history", { events: [message(4_000, "unread")], head: 5_000, as_of_seq: 5_000 });
  assert.deepEqual([texts(talk, BOB).at(-1), talk.store.getMessages(BOB).hasLater], ["unread", false]);
});

test("an answer that was written offline outlives the page, and leaves the draft alone", () => {
  const before = new Talk({ threads: true });
  before.store.setDraft(BOB, "Friday");
  before.store.setDraft(THREAD, "not kept");
  writing.send(before.store, THREAD, "Friday");
  assert.equal(before.store.getConversation(BOB).draft, "Friday");

  const talk = new Talk({ threads: true, outbox: before.take("save") });
  assert.deepEqual([texts(talk, THREAD), texts(talk, BOB)], [["Friday"], []]);
  talk.up([line(BOB, 1, { last_message: FIRST })], WITH_THREADS);
  const [sent] = talk.asked("send");
  assert.deepEqual([sent.to, sent.thread, sent.reply_to], [{ user: "bob" }, 1, 1]);
  assert.equal(talk.store.getConversation(BOB).lastMessage.text, "Release?");
  talk.store.open(THREAD);
  bringCode(talk);
  page(talk, "thread", { item: item(undefined, { count: 0 }), events: [], as_of_seq: 1 });
  talk.say(answer(2, { from: "alice", client_msg_id: sent.client_msg_id }));
  assert.deepEqual(texts(talk, THREAD), ["Release?", "answer 2"]);
  writing.typing(talk.store, THREAD);
  assert.deepEqual(talk.asked("typing"), []);
});

test("a thread enters the list with the answer that makes the user follow, is read, and is left", () => {
  const talk = begin();
  const { threads } = talk.store;
  talk.say(answer(2));
  talk.say({ type: "thread_moved", ...THREAD, following: true, read: 1 });
  page(talk, "thread", { item: item(answer(2), { read: 1, unread: 1 }), events: [answer(2)], as_of_seq: 2 });
  talk.say(answer(3));
  assert.deepEqual(
    talk.heard("message").map(({ seq }) => seq),
    [2, 3],
  );
  const list = threads.shown();
  const [{ count, unread, first, lastMessage }] = list.items;
  assert.deepEqual([list.unread, count, unread, first.text, lastMessage.text], [1, 2, 2, "Release?", "answer 3"]);
  talk.say(message(4, "elsewhere"));
  assert.equal(threads.shown(), list);

  reading.markRead(talk.store, THREAD);
  assert.deepEqual(
    talk.asked("read_thread").map(({ thread, seq }) => [thread, seq]),
    [[1, 3]],
  );
  assert.deepEqual([threads.shown().unread, talk.store.getUnread().messages], [0, 1]);
  talk.say(change(5, "recalled", 3));
  assert.equal(threads.shown().items[0].lastMessage.body, undefined);

  threads.follow(THREAD, false);
  page(talk, "follow_thread", { type: "ack", seq: 0 });
  talk.heard("message");
  talk.say(answer(6));
  assert.deepEqual([threads.shown().items, talk.heard("message")], [[], []]);
});

test("unread threads on other pages are counted, and a new connection drops those that were left meanwhile", () => {
  const unread = item(answer(9), { unread: 1, read: 1 });
  const talk = begin({ head: 9, list: { items: [unread], cursor: "next", unread_threads: 2 } });
  const { threads } = talk.store;
  assert.deepEqual([threads.shown().unread, threads.shown().hasMore], [2, true]);
  threads.more();
  page(talk, "threads", { items: [{ ...unread, thread: 2, last: answer(5, { thread: 2 }) }], unread_threads: 2 });
  assert.deepEqual([threads.shown().items.map(({ thread }) => thread), threads.shown().unread], [[1, 2], 2]);

  talk.store.down();
  talk.up([line(BOB, 9)], WITH_THREADS);
  page(talk, "threads", { items: [unread], unread_threads: 1 });
  assert.deepEqual([threads.shown().items.length, threads.shown().unread], [1, 1]);
  talk.say({ type: "conversation_removed", conversation: BOB });
  assert.deepEqual([threads.shown().items, threads.shown().unread], [[], 0]);
});

test("a thread that is not there says so", () => {
  const talk = begin();
  talk.store.open(THREAD);
  talk.refuse(talk.asked("thread")[0], "event_not_found");
  assert.equal(talk.store.getConversation(THREAD).error.name, "event_not_found");
  assert.deepEqual(talk.store.getMessages(THREAD), { items: [], hasEarlier: false, hasLater: false, loading: false });
});
