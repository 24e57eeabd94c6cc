// Which mentions are unseen, and how far the read position may move.

import assert from "node:assert/strict";
import { test } from "node:test";
import { watchingReplies } from "../../../chat/src/reading/replies.js";
import {
  countUnseen,
  isMention,
  isSettled,
  noMentions,
  readLimit,
  withFound,
  withLoaded,
  withSeen,
} from "../../../chat/src/reading/unseen.js";

const GROUP = { read: 10, head: 100, mentions: 2, role: "member" };
const message = (seq, mentions, more) => ({
  type: "message",
  seq,
  from: "bob",
  body: {},
  mentions: mentions && { users: [], all: false, ...mentions },
  ...more,
});

function loaded(first, last, mentioned) {
  const seqs = Array.from({ length: last - first + 1 }, (_, place) => first + place);
  const items = seqs.map((seq) => message(seq, mentioned.includes(seq) && { users: ["ann"] }));
  return { items, hasEarlier: first > 1, hasLater: last < GROUP.head };
}
const learnt = (messages, known = noMentions(GROUP), group = GROUP) => withLoaded(known, group, messages, "ann");

test("a mention is by name, of all, or of a role that the user may have", () => {
  const cases = [
    [message(1, { users: ["ann"] }), true],
    [message(1, { all: true }), true],
    [message(1, { roles: ["cooks"] }), true],
    [message(1, { roles: ["admin"] }), false],
    [message(1, { users: ["cid"] }), false],
    [message(1, { all: true }, { from: "ann" }), false],
    [message(1, { all: true }, { imported: true }), false],
    [message(1, { all: true }, { body: undefined }), false],
  ];
  for (const [item, wanted] of cases) assert.equal(isMention(item, "ann", GROUP), wanted, JSON.stringify(item));
});

test("the position does not pass messages that were never loaded", () => {
  const known = withSeen(learnt(loaded(60, 100, [80])), [80]);
  assert.deepEqual([readLimit(known, GROUP), countUnseen(known, GROUP)], [10, 1]);
  assert.equal(readLimit(learnt(loaded(1, 30, []), known), GROUP), 30);
});

test("the position stops before the first unseen mention", () => {
  const known = learnt(loaded(1, 100, [5, 40, 80]));
  const limits = [[], [80], [40], [40, 80]].map((seen) => readLimit(withSeen(known, seen), GROUP));
  assert.deepEqual(limits, [39, 39, 79, 100]);
});

test("a mention that is recalled or read on another device ends", () => {
  const known = learnt(loaded(1, 100, [40, 80]));
  assert.deepEqual(learnt(loaded(1, 100, [80]), known).unseen, [80]);
  assert.deepEqual(withFound(known, { ...GROUP, read: 50, mentions: 1 }).unseen, [80]);
  const allRead = { ...GROUP, read: 100, mentions: 0 };
  assert.ok(isSettled(withFound(known, allRead), allRead));
});

test("a reply keeps the mentions that it passes, also those that are found later", () => {
  const moved = { ...GROUP, read: 90, mentions: 0 };
  const known = withFound({ ...noMentions(GROUP), replied: 90 }, moved);
  assert.ok(!isSettled(known, moved));
  const found = withFound(known, moved, [5, 40]);
  assert.deepEqual([found.unseen, readLimit(found, moved)], [[40], Infinity]);
});

test("a read position restores its mentions only if it comes together with the user's reply", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const read = { read: 8, mentions: 0 };
  const reply = (more) => ({ head: 11, lastMessage: { from: "ann", seq: 11, replyTo: 8, ...more } });
  for (const [name, first, pauseMs, second, wanted] of [
    ["the position first", read, 0, reply(), [7]],
    ["the reply first", reply(), 0, read, [7]],
    ["both at once", { ...read, ...reply() }, 0, {}, [7]],
    ["reading, and a reply later", read, 2_000, reply(), []],
    ["another user's reply", read, 0, reply({ from: "ben" }), []],
    ["a reply in a thread", read, 0, reply({ thread: 8 }), []],
    ["no reply", read, 0, reply({ replyTo: undefined }), []],
  ]) {
    let items = [{ id: "g:1", read: 2, head: 10, mentions: 1 }];
    const client = { user: "ann", getConversations: () => ({ items }), getConversation: () => items[0] };
    const restored = [];
    const notice = watchingReplies(
      client,
      () => undefined,
      (_, { replied }) => restored.push(replied),
    );
    for (const change of [{}, first, second]) {
      if (change === second) t.mock.timers.tick(pauseMs);
      items = [{ ...items[0], ...change }];
      notice();
    }
    assert.deepEqual(restored, wanted, name);
  }
});
