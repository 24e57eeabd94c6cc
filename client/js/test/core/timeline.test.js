import assert from "node:assert/strict";
import { test } from "node:test";
import * as reading from "../../src/core/reading.js";
import { BOB, change, line, message, Talk } from "./talk.js";

function page(events, more = false) {
  const head = events.at(-1).seq;
  return { type: "history", conversation: BOB, events, head, more, as_of_seq: head };
}
const shown = (talk) => talk.store.getMessages(BOB).items.map(({ seq, text }) => [seq, text]);

/** Bob's conversation is open and holds these. */
function opened(...events) {
  const talk = new Talk();
  talk.up([line(BOB, events.length)]);
  talk.store.open(BOB);
  const [history] = talk.asked("history");
  if (history) talk.answer(history, page(events));
  return talk;
}

test("an open conversation loads what was said last, and earlier messages on demand", () => {
  const talk = new Talk();
  talk.store.open(BOB);
  assert.deepEqual(talk.store.getMessages(BOB), { items: [], hasEarlier: true, hasLater: false, loading: true });
  talk.up([line(BOB, 60)]);
  const [latest] = talk.asked("history");
  assert.deepEqual([latest.before, latest.after], [61, undefined]);
  const all = Array.from({ length: 60 }, (_, n) => message(n + 1, `${n + 1}`));
  talk.say(message(61, "61"));
  talk.answer(latest, page(all.slice(10), true));
  assert.equal(talk.store.getMessages(BOB).items.length, 51);
  assert.deepEqual(talk.asked("history"), []);
  const promise = reading.loadEarlier(talk.store, BOB);
  const [earlier] = talk.asked("history");
  assert.equal(earlier.before, 11);
  talk.answer(earlier, page(all.slice(0, 10)));
  assert.deepEqual(talk.take("settle"), [{ settle: promise, value: undefined }]);
  const { items, hasEarlier } = talk.store.getMessages(BOB);
  assert.deepEqual([items.length, items[0].text, hasEarlier], [61, "1", false]);
});

test("how far the other user has read is asked for, as nothing else tells it", () => {
  const talk = opened(message(1, "one"), message(2, "two"));
  const readers = [
    { user: "alice", read: 2, delivered: 2 },
    { user: "bob", read: 1, delivered: 2 },
  ];
  talk.answer(talk.asked("readers")[0], { type: "readers", conversation: BOB, seq: 1, readers, more: false });
  assert.equal(talk.store.getConversation(BOB).peerRead, 1);
});

test("changes show at their message, and leave all others as they are", () => {
  const talk = opened(message(1, "one"), message(2, "two"));
  const [one, two] = talk.store.getMessages(BOB).items;
  talk.say(change(3, "edited", 1, { body: { kind: "text", text: "ONE" } }));
  talk.say(change(4, "reacted", 1, { reaction: "👍", on: true }));
  talk.say(change(5, "pinned", 1));
  const after = talk.store.getMessages(BOB).items;
  assert.equal(after.length, 2);
  assert.equal(after[1], two);
  const { text, edited, pinned, reactions, id } = after[0];
  assert.deepEqual([text, edited, pinned, id], ["ONE", true, true, one.id]);
  assert.deepEqual(reactions, [{ reaction: "👍", count: 1, users: ["bob"], mine: false }]);
  talk.say(change(6, "reacted", 1, { reaction: "👍", on: false }));
  talk.say(change(7, "unpinned", 1));
  assert.deepEqual(talk.store.getMessages(BOB).items[0].reactions, []);
  assert.equal(talk.store.getMessages(BOB).items[0].pinned, false);
});

test("nothing of a recalled message stays, also if it is recalled while it is loaded", () => {
  const talk = opened(message(1, "secret"), message(2, "secret too"));
  talk.say(change(3, "edited", 1, { body: { kind: "text", text: "secret still" } }));
  talk.say(change(4, "recalled", 1));
  const [recalled] = talk.store.getMessages(BOB).items;
  assert.deepEqual([recalled.text, recalled.body, recalled.recalledBy], ["", undefined, "bob"]);
  talk.say(change(5, "recalled", 2));
  assert.ok(
    !JSON.stringify([...talk.store.list.all.values()].map(({ timeline, last }) => [timeline, last])).includes("secret"),
  );

  const loading = new Talk();
  loading.up([line(BOB, 1)]);
  loading.store.open(BOB);
  const [history] = loading.asked("history");
  loading.say(change(2, "recalled", 1));
  loading.answer(history, page([message(1, "secret")]));
  assert.deepEqual(shown(loading), [[1, ""]]);
});

test("expired, hidden and deleted messages are gone; one of an erased author has no body", () => {
  const talk = opened(message(1, "one"), message(2, "two"), message(3, "", { body: undefined }), message(4, "four"));
  assert.equal(talk.store.getMessages(BOB).items[2].recalledBy, undefined);
  talk.say(change(5, "expired", 1));
  talk.say({ type: "event", conversation: BOB, seq: 6, time_ms: 1, event: "hidden" });
  talk.say({ type: "deleted_for_me", conversation: BOB, first: 2, last: 2 });
  talk.say({ type: "event", conversation: BOB, seq: 7, time_ms: 1, event: "from the future" });
  assert.deepEqual(shown(talk), [
    [3, ""],
    [4, "four"],
  ]);
});

test("a caption is apart from the file's name", () => {
  const body = { kind: "image", name: "cat.jpg", type: "image/jpeg", file: "cat" };
  const talk = opened(message(1, "", { body }), message(2, "", { body: { ...body, text: "Look" } }));
  assert.deepEqual(
    talk.store.getMessages(BOB).items.map(({ text, attachment }) => [text, attachment.caption]),
    [
      ["cat.jpg", undefined],
      ["Look", "Look"],
    ],
  );
});

test("changes of the group stand between the messages", () => {
  const talk = opened(message(1, "one"));
  talk.say({ type: "event", conversation: BOB, seq: 2, time_ms: 5, event: "joined", users: ["dave"], by: "bob" });
  const [, joined] = talk.store.getMessages(BOB).items;
  assert.deepEqual([joined.type, joined.seq, joined.event.users], ["change", 2, ["dave"]]);
});

test("what is read is the same object until it changes", () => {
  const talk = opened(message(1, "one"));
  const before = talk.store.getMessages(BOB);
  talk.say(message(1, "again", { conversation: "p:alice:carol" }));
  assert.equal(talk.store.getMessages(BOB), before);
  const { version } = talk.store;
  talk.say(message(2, "two"));
  assert.notEqual(talk.store.getMessages(BOB), before);
  assert.ok(talk.store.version > version);
  assert.equal(talk.store.getMessages(BOB).items[0], before.items[0]);
});

test("a conversation without a beginning is empty, and fills with its first message", () => {
  const talk = new Talk();
  talk.up([]);
  talk.store.open(BOB);
  talk.refuse(talk.asked("history")[0], "not_a_member");
  assert.deepEqual(talk.store.getMessages(BOB), { items: [], hasEarlier: false, hasLater: false, loading: false });
  talk.say({ type: "conversation_added", conversation: BOB, live_after: 0 });
  talk.say(message(1, "hi"));
  assert.deepEqual(shown(talk), [[1, "hi"]]);
});

test("timelines that nobody looks at are few, and do not grow without end", () => {
  const talk = new Talk();
  talk.up([]);
  for (let n = 0; n < 40; n++) talk.store.open(`p:${n}:alice`);
  for (let n = 0; n < 40; n++) talk.store.unopen(`p:${n}:alice`);
  assert.equal(talk.store.timelines.all.size, 10);
  const { conversation } = { conversation: "p:39:alice" };
  for (let seq = 1; seq < 600; seq++) talk.say(message(seq, "x", { conversation }));
  assert.equal(talk.store.timelines.all.size, 9);
});

test("texts are searched where they are held", () => {
  const talk = opened(message(1, "Old bells"), message(2, "nothing"), message(3, "new BELLS"));
  assert.deepEqual(
    reading.search(talk.store, "bells").map(({ seq }) => seq),
    [3, 1],
  );
  assert.deepEqual(reading.search(talk.store, "bells", "p:alice:carol"), []);
});
