import assert from "node:assert/strict";
import { test } from "node:test";
import { BOB, line, message, Talk } from "./talk.js";

const resumed = (live_after, head = live_after) => ({ conversation: BOB, live_after, head });
const page = (events, head) => ({ type: "history", conversation: BOB, events, head, more: false, as_of_seq: head });
const seqs = (talk) => talk.store.getMessages(BOB).items.map(({ seq }) => seq);

/** Online, with Bob's conversation open and one message in it. */
function opened(options) {
  const talk = new Talk(options);
  talk.up([line(BOB, 1)]);
  talk.store.open(BOB);
  talk.answer(talk.asked("history")[0], page([message(1, "one")], 1));
  return talk;
}

test("new messages of others are heard once, and nothing that was there before", () => {
  const talk = opened();
  talk.say(message(2, "two"));
  talk.say(message(2, "two"));
  talk.say(message(3, "mine", { from: "alice", client_msg_id: "m" }));
  assert.deepEqual(
    talk.heard("message").map(({ text }) => text),
    ["two"],
  );
  assert.deepEqual(
    talk.heard("event").map(({ seq, type }) => [seq, type]),
    [
      [2, undefined],
      [3, undefined],
    ],
  );
});

test("an open timeline has no hole after a short absence, and begins anew after a long one", () => {
  const talk = opened();
  talk.store.down(undefined, talk.now);
  assert.deepEqual(talk.store.getPositions(1, talk.now), { [BOB]: 1 });
  assert.deepEqual(talk.store.getPositions(1, talk.now + 3_600_000), {});
  talk.up([resumed(3)]);
  const [missing] = talk.asked("history");
  assert.deepEqual([missing.after, missing.before], [1, undefined]);
  talk.say(message(4, "four"));
  assert.deepEqual(seqs(talk), [1]);
  talk.answer(missing, page([message(2, "two"), message(3, "three")], 4));
  assert.deepEqual(seqs(talk), [1, 2, 3, 4]);

  talk.store.down(undefined, talk.now);
  talk.up([resumed(9_000)]);
  const [latest] = talk.asked("history");
  assert.deepEqual([latest.after, latest.before], [undefined, 9_001]);
  talk.answer(latest, page([message(9_000, "now")], 9_000));
  assert.deepEqual(seqs(talk), [9_000]);
});

test("who asks for every event gets every event, however long the absence", () => {
  const talk = opened({ positions: { [BOB]: 1 } });
  talk.store.down(undefined, talk.now);
  assert.deepEqual(talk.store.getPositions(1, talk.now + 3_600_000), { [BOB]: 1 });
  talk.up([resumed(500)]);
  assert.equal(talk.asked("history")[0].after, 1);
});

test("after a restore from a backup nothing that was held counts", () => {
  const talk = opened();
  talk.store.down(undefined, talk.now);
  assert.deepEqual(talk.store.getPositions(2, talk.now), {});
  talk.up([line(BOB, 1, { unread: 1, read: 0 })], { epoch: 2 });
  talk.answer(talk.asked("history")[0], page([message(1, "older")], 1));
  const { unread, head } = talk.store.getConversation(BOB);
  assert.deepEqual([talk.store.getMessages(BOB).items[0].text, unread, head], ["older", 1, 1]);
  talk.say({ type: "must_resync", conversation: BOB, reason: "epoch", oldest_seq: 1 });
  talk.answer(talk.asked("history")[0], page([message(1, "oldest")], 1));
  talk.say(message(2, "two"));
  assert.deepEqual(
    talk.store.getMessages(BOB).items.map(({ text }) => text),
    ["oldest", "two"],
  );
});

test("a conversation that the user left leaves the list, and comes back with an invitation", () => {
  const talk = opened();
  talk.say({ type: "conversation_removed", conversation: BOB });
  assert.equal(talk.store.getConversations().items.length, 0);
  talk.say({ type: "conversation_added", conversation: BOB, live_after: 7, item: line(BOB, 7).item });
  talk.answer(talk.asked("history")[0], page([message(7, "seven")], 7));
  talk.say(message(8, "eight"));
  assert.deepEqual(seqs(talk), [7, 8]);
  talk.store.down(undefined, talk.now);
  talk.up([{ ...resumed(8), gone: true }]);
  assert.equal(talk.store.getConversations().items.length, 0);
});

test("an imported message is shown, but is no news and does not move its conversation down", () => {
  const talk = opened();
  talk.say(message(2, "two"));
  const before = talk.store.getConversation(BOB);
  talk.heard("message");
  talk.say(message(3, "old", { imported: true, time_ms: 5, mentions: { users: ["alice"] } }));
  const { unread, mentions, activeAt } = talk.store.getConversation(BOB);
  assert.deepEqual([unread, mentions, activeAt], [before.unread, 0, 10_002]);
  assert.deepEqual(talk.heard("message"), []);
  assert.equal(talk.store.getMessages(BOB).items.at(-1).imported, true);
});
