import assert from "node:assert/strict";
import { test } from "node:test";
import { invite, leave } from "../../src/core/groups.js";
import { mark } from "../../src/core/marks.js";
import { vote } from "../../src/core/polls.js";
import { markRead } from "../../src/core/reading.js";
import * as writing from "../../src/core/writing.js";
import { BOB, line, Talk } from "./talk.js";

const ACK = { type: "ack" };
const sent = (talk) => talk.take("ask", ({ type }) => /^(edit|recall|react|pin|vote|read|mark)$/.test(type));

function offline() {
  const talk = new Talk({ makeId: () => crypto.randomUUID() });
  talk.up([line(BOB, 9, { read: 2, unread: 7 })]);
  talk.store.down();
  return talk;
}

/** What a storage of JSON has afterwards, in another order. */
function stored(talk) {
  const last = new Map(talk.take("act").map((act) => [act.id, act]));
  return JSON.parse(JSON.stringify([...last.values()].filter(({ over }) => !over).reverse()));
}

function nextPage(acts, session) {
  const talk = new Talk();
  talk.store.acts.take(acts);
  talk.up([line(BOB, 9)], session);
  return talk;
}

test("the next page sends whole requests, once, and those of one message in their order", () => {
  const talk = offline();
  talk.store.acts.change("edit", BOB, { seq: 1, body: { kind: "text", text: "new" }, further: [1] });
  writing.react(talk.store, BOB, 1, "+");
  writing.react(talk.store, BOB, 1, "+", false);
  writing.pin(talk.store, BOB, 1);
  vote(talk.store, BOB, 1, [0]);
  writing.recall(talk.store, BOB, 1);
  assert.equal(talk.store.acts.shown.length, 6);
  const acts = stored(talk);
  const next = nextPage(acts);
  for (const { request } of talk.store.acts.shown) {
    next.refuse(sent(next)[0], "overloaded", { retryable: true });
    assert.deepEqual(sent(next), []);
    next.later(500);
    const frames = sent(next);
    assert.deepEqual(frames, [{ ...request, id: frames[0].id }]);
    next.answer(frames[0], ACK);
  }
  next.store.acts.take(acts);
  assert.deepEqual([sent(next), stored(next), next.store.acts.shown], [[], [], []]);
});

test("one tab sends for both, and the other one gets the result", () => {
  const leader = offline();
  const follower = offline();
  follower.store.isSender = false;
  const promise = writing.edit(follower.store, BOB, 1, "first");
  leader.store.acts.take(follower.take("act"));
  writing.edit(leader.store, BOB, 1, "second");
  for (const talk of [leader, follower]) talk.up([line(BOB, 9)]);
  for (const text of ["first", "second"]) {
    const [frame] = sent(leader);
    assert.equal(frame.body.text, text);
    leader.answer(frame, ACK);
  }
  follower.store.acts.take(leader.take("act"));
  assert.deepEqual([sent(follower), follower.take("settle")], [[], [{ settle: promise, value: undefined }]]);
});

test("a change without an answer is shown after a second, and is repeated as the same one", () => {
  const talk = nextPage([]);
  writing.edit(talk.store, BOB, 1, "new");
  const [first] = sent(talk);
  assert.equal(talk.store.acts.shown.length, 0);
  talk.later(1_000);
  assert.equal(talk.store.acts.shown.length, 1);
  talk.store.down();
  talk.up([line(BOB, 9)]);
  assert.equal(sent(talk)[0].client_msg_id, first.client_msg_id);
});

test("a refused edit keeps its text until it is discarded", () => {
  const talk = nextPage([]);
  writing.edit(talk.store, BOB, 1, "typed");
  writing.pin(talk.store, BOB, 2);
  for (const frame of sent(talk)) talk.refuse(frame, "too_late");
  const next = nextPage(stored(talk));
  const [{ id, request, error }, ...others] = next.store.acts.shown;
  assert.deepEqual([request.body.text, error.name, others, sent(next)], ["typed", "too_late", [], []]);
  writing.discard(next.store, id);
  assert.deepEqual(next.store.acts.shown, []);
});

test("a deletion does not hit another message after a restore", () => {
  const talk = offline();
  writing.recall(talk.store, BOB, 9);
  const next = nextPage(stored(talk), { epoch: 2 });
  assert.deepEqual([sent(next), next.store.acts.shown[0].error.name], [[], "event_not_found"]);
});

test("the last draft and read position outlive the page, but not a draft that was sent", () => {
  const talk = offline();
  for (const seq of [4, 7]) markRead(talk.store, BOB, seq);
  for (const text of ["An", "An offer"]) talk.store.setDraft(BOB, text);
  talk.store.setDraft({ user: "carol" }, "Hello");
  writing.send(talk.store, { user: "carol" }, "Hello");
  assert.deepEqual(talk.store.acts.shown, []);
  assert.deepEqual(
    sent(nextPage(stored(talk))).map(({ seq, draft }) => seq ?? draft),
    [7, "An offer"],
  );
});

test("no tab takes back what another one has sent", () => {
  const [leader, follower] = [offline(), offline()];
  writing.recall(follower.store, BOB, 1);
  leader.store.acts.take(stored(follower));
  leader.up([line(BOB, 9)]);
  follower.store.acts.take(stored(leader));
  const [{ id, cancellable }] = follower.store.acts.shown;
  assert.deepEqual([cancellable, writing.discard(follower.store, id)], [false, false]);
});

test("leaving a group has worked if the next page finds the user outside", () => {
  const talk = nextPage([]);
  leave(talk.store, "g:team");
  talk.later(1_000);
  assert.deepEqual([talk.store.acts.requests.length, talk.store.acts.shown], [1, []]);
  const next = nextPage(stored(talk));
  next.refuse(next.asked("leave")[0], "not_a_member");
  assert.deepEqual(next.store.acts.requests, []);
});

const TEAM = "g:team";
const leaving = (talk) => talk.take("ask", ({ type }) => /^(send|leave|invite|create_group|mark)$/.test(type));

/** Answers one frame after the other, and returns what left together. */
function rounds(talk, answer = (frame) => talk.answer(frame, { ...ACK, seq: 10 })) {
  const all = [];
  for (let frames = leaving(talk); frames.length; frames = leaving(talk)) {
    all.push(frames.map(({ type, body }) => body?.text ?? type).join());
    frames.forEach(answer);
  }
  return all;
}

test("messages and changes of membership keep their order, also after refusals", () => {
  for (const isRefused of [false, true]) {
    const talk = offline();
    for (const text of ["one", "two"]) writing.send(talk.store, TEAM, text);
    invite(talk.store, TEAM, ["carol"]);
    writing.send(talk.store, TEAM, "three");
    leave(talk.store, TEAM);
    talk.up([line(TEAM, 9)]);
    const answer = isRefused ? (frame) => talk.refuse(frame, "forbidden") : undefined;
    assert.deepEqual(rounds(talk, answer), ["one", "two", "invite", "three", "leave"]);
  }
});

test("a mark waits for an earlier message, until that is taken back", () => {
  const talk = nextPage([]);
  const id = writing.send(talk.store, BOB, { file: new Blob(["Soup"]) });
  mark(talk.store, BOB, { pinned: true });
  assert.deepEqual(leaving(talk), []);
  writing.discard(talk.store, id);
  assert.deepEqual(rounds(talk), ["mark"]);
});

test("reading takes back a mark as unread that still waits", () => {
  const talk = offline();
  mark(talk.store, BOB, { unread: true });
  for (const seq of [8, 9]) markRead(talk.store, BOB, seq);
  assert.deepEqual(
    talk.store.acts.requests.map(({ request }) => request.unread),
    [true, false],
  );
});
