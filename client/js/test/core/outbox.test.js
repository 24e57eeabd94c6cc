import assert from "node:assert/strict";
import { test } from "node:test";
import * as writing from "../../src/core/writing.js";
import { BOB, line, message, Talk } from "./talk.js";

const CAROL = "p:alice:carol";
const texts = (frames) => frames.map(({ body }) => body.text);
const ack = (conversation, seq) => ({ type: "ack", conversation, seq, epoch: 1, duplicate: false });

test("messages of one conversation leave one after the other, those of others beside them", () => {
  const talk = new Talk();
  talk.up([line(BOB, 3)]);
  for (const [place, text] of [
    [BOB, "one"],
    [BOB, "two"],
    [CAROL, "three"],
  ])
    writing.send(talk.store, place, text);
  const [one, three] = talk.asked("send");
  assert.deepEqual(texts([one, three]), ["one", "three"]);
  assert.deepEqual(one.to, { user: "bob" });
  talk.answer(one, ack(BOB, 4));
  assert.deepEqual(texts(talk.asked("send")), ["two"]);
  assert.deepEqual(talk.take("settle"), [
    { settle: one.client_msg_id, value: { status: "acked", conversation: BOB, seq: 4, id: one.client_msg_id } },
  ]);
});

test("a message is shown at once, keeps its id, and is there once when its event comes", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  talk.store.open(BOB);
  const id = writing.send(talk.store, { user: "bob" }, "hi");
  const status = () => talk.store.getMessages(BOB).items.map((item) => [item.id, item.status, item.text]);
  assert.deepEqual(status(), [[id, "sending", "hi"]]);
  const [sent] = talk.asked("send");
  talk.answer(sent, ack(BOB, 1));
  assert.deepEqual(status(), [[id, "sent", "hi"]]);
  talk.say(message(1, "hi", { from: "alice", client_msg_id: id }));
  assert.deepEqual(status(), [[id, "sent", "hi"]]);
});

test("the event may come before the ack, or instead of it", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  const id = writing.send(talk.store, BOB, "one");
  writing.send(talk.store, BOB, "two");
  const [one] = talk.asked("send");
  talk.say(message(1, "one", { from: "alice", client_msg_id: id }));
  assert.equal(talk.take("settle")[0].value.seq, 1);
  const [two] = talk.asked("send");
  talk.answer(one, ack(BOB, 1));
  talk.answer(two, ack(BOB, 2));
  assert.deepEqual(
    talk.take("settle").map(({ value }) => value.seq),
    [2],
  );
  assert.deepEqual(talk.asked("send"), []);
});

test("after a lost connection a message goes out with the same id", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  writing.send(talk.store, BOB, "one");
  writing.send(talk.store, BOB, "two");
  const [first] = talk.asked("send");
  talk.store.down(undefined, talk.now);
  assert.deepEqual(talk.take("settle"), []);
  talk.up([line(BOB, 0)]);
  const again = talk.asked("send");
  assert.deepEqual([again.length, again[0].client_msg_id, again[0].body], [1, first.client_msg_id, first.body]);
});

test("a refusal that passes is waited for; another one is shown, and the next message goes on", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  const id = writing.send(talk.store, BOB, "one");
  writing.send(talk.store, BOB, "two");
  talk.later(100);
  talk.refuse(talk.asked("send")[0], "rate_limited", { retryable: true, retry_after_ms: 700 });
  assert.equal(talk.store.wakeAt(), talk.now + 700);
  talk.later(699);
  assert.deepEqual(talk.asked("send"), []);
  talk.later(1);
  talk.refuse(talk.asked("send")[0], "not_accepted");
  const [{ value }] = talk.take("settle");
  assert.deepEqual([value.status, value.error.name, value.id], ["refused", "not_accepted", id]);
  const [failed] = talk.store.getMessages(BOB).items;
  assert.deepEqual([failed.status, failed.error.name], ["failed", "not_accepted"]);
  assert.deepEqual(texts(talk.asked("send")), ["two"]);
});

test("a failed message goes out again as a new one, or never", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  for (const text of ["one", "two"]) {
    writing.send(talk.store, BOB, text);
    talk.refuse(talk.asked("send")[0], "muted");
  }
  const [one, two] = talk.store.getMessages(BOB).items;
  writing.discard(talk.store, two.id);
  const id = writing.resend(talk.store, one.id);
  const [again] = talk.asked("send");
  assert.deepEqual([again.body.text, again.client_msg_id], ["one", id]);
  assert.notEqual(id, one.id);
  assert.deepEqual(
    talk.store.getMessages(BOB).items.map((item) => [item.text, item.status]),
    [["one", "sending"]],
  );
  assert.deepEqual(talk.take("drop"), [two.id, one.id]);
});

test("what was stored goes out after a restart, in its order, and is not repeated once the service forgets", () => {
  const before = new Talk();
  before.up([line(BOB, 0)]);
  for (const text of ["one", "two", "three"]) writing.send(before.store, BOB, text);
  before.store.down(new Error("closed"), before.now);
  assert.deepEqual(
    before.take("settle").map(({ value }) => value.status),
    ["unknown", "unknown", "unknown"],
  );
  const saved = new Map(before.take("save").map((entry) => [entry.id, structuredClone(entry)]));

  const after = new Talk({ outbox: structuredClone([...saved.values()].reverse()) });
  after.up([line(BOB, 0)]);
  const [one] = after.asked("send");
  assert.deepEqual([one.client_msg_id, one.body.text], ["id-1", "one"]);

  const late = new Talk({ outbox: [...saved.values()] });
  late.now += 604_800_000;
  late.up([line(BOB, 0)]);
  // Only the first one may have been sent.
  assert.deepEqual(texts(late.asked("send")), ["two"]);
  assert.equal(late.store.getMessages(BOB).items[0].status, "failed");
});

/** Acknowledges each message at once, for so long. Returns what left, and when. */
function drain(talk, ms) {
  const left = [];
  for (const end = talk.now + ms; talk.now < end; talk.later(100)) {
    for (let frames = talk.asked("send"); frames.length; frames = talk.asked("send")) {
      left.push(...frames.map(({ body }) => ({ text: body.text, at: talk.now })));
      for (const frame of frames) talk.answer(frame, ack(BOB, 1));
      talk.effects = [];
    }
  }
  return left;
}

const numbers = (count) => Array.from({ length: count }, (_, place) => `${place}`);
const mostIn = (left, ms) =>
  Math.max(...left.map((one) => left.filter(({ at }) => at >= one.at && at <= one.at + ms).length));

for (const peers of [1, 10, 1_000]) {
  test(`a backlog for ${peers} leaves at a pace that the service accepts, also over reloads`, () => {
    let talk = new Talk();
    for (const text of numbers(1_000)) writing.send(talk.store, { user: `user-${text % peers}` }, text);
    const left = [];
    for (const ms of [2_000, 2_000, 100_000, 900_000]) {
      const { now, store } = talk;
      talk = Object.assign(new Talk({ outbox: [...store.outbox.all.values()].map(({ stored }) => stored) }), { now });
      talk.up();
      left.push(...drain(talk, ms));
    }
    assert.equal(left.length, 1_000);
    const ofFirst = (all) => all.filter((text) => text % peers === 0);
    assert.deepEqual(ofFirst(left.map(({ text }) => text)), ofFirst(numbers(1_000)));
    assert.ok(mostIn(left, 5_000) <= 60, `${mostIn(left, 5_000)} in 5 seconds`);
    assert.ok(mostIn(left, 180_000) <= 250, `${mostIn(left, 180_000)} in 3 minutes`);
  });
}

test("a few waiting messages leave at once, but not many of such backlogs in a row", () => {
  const talk = new Talk();
  const counts = [1, 2].map(() => {
    talk.store.down();
    for (const text of numbers(50)) writing.send(talk.store, BOB, text);
    talk.up();
    return drain(talk, 100).length;
  });
  assert.deepEqual(counts, [50, 0]);
});

test("what a program sends with a connection is not slowed, also if that is lost meanwhile", () => {
  const talk = new Talk();
  talk.up();
  for (const text of numbers(400)) writing.send(talk.store, BOB, text);
  talk.store.down();
  talk.asked("send");
  talk.up();
  assert.equal(drain(talk, 100).length, 400);
});

test("an answer that a restore has made void goes out plainly if the user wants that", () => {
  const talk = new Talk({ threads: true });
  const session = { threads: true, limits: { followed_threads: 1 } };
  talk.up([line(BOB, 9)], session);
  talk.store.down();
  const ids = [1, 2].map(() => writing.send(talk.store, { conversation: BOB, thread: 9 }, "Yes, agreed"));
  talk.up([line(BOB, 9)], { ...session, epoch: 2 });
  const shown = talk.store.getMessages(BOB).items.map(({ status, replyTo }) => [status, replyTo]);
  assert.deepEqual([shown, talk.asked("send")], [ids.map(() => ["failed", undefined]), []]);
  writing.resend(talk.store, ids[0]);
  const [{ body, reply_to, thread }] = talk.asked("send");
  assert.deepEqual([body.text, reply_to, thread], ["Yes, agreed", undefined, undefined]);
});

test("the first message of a conversation is there once if the history comes between its ack and its event", () => {
  const talk = new Talk();
  talk.store.open(BOB);
  const id = writing.send(talk.store, BOB, "hi");
  talk.up([]);
  const event = message(1, "hi", { from: "alice", client_msg_id: id });
  talk.answer(talk.asked("send")[0], ack(BOB, 1));
  talk.answer(talk.asked("history")[0], { type: "history", events: [event], head: 1, as_of_seq: 1 });
  talk.say(event);
  assert.equal(talk.store.getMessages(BOB).items.length, 1);
});
