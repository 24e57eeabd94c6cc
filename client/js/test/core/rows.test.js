// The list asks for single rows, and the user's items come only once.

import assert from "node:assert/strict";
import { test } from "node:test";
import { addLateCode } from "../../src/core/extras.js";
import { Overlay } from "../../src/core/overlay.js";
import { send } from "../../src/core/writing.js";
import { Service } from "./service.js";
import { line, Talk } from "./talk.js";

const customer = (number) => `p:alice:customer${number}`;
const QUESTION = { event: "message", from: "customer", client_msg_id: "q", body: { kind: "text", text: "Hello?" } };
const pin = (conversation) => ({ item: "marks", conversation, marks: { pinned: true } });
const TEAM = "g:team";
const ids = (talk) => talk.store.getConversations().items.map(({ id }) => id);
const askedRows = (talk) => talk.asked("recent_conversations").flatMap(({ only }) => only);

/** An agent with this many customers, each of whom has one unread question. */
function desk(size) {
  const service = new Service("alice");
  const talk = new Talk();
  for (let number = 0; number < size; number++) service.happen(customer(number), QUESTION);
  /** Lets both talk until neither has more to say, and returns what that took. */
  function settle() {
    const cost = { requests: [], bytes: 0 };
    for (let before = -1; before < cost.bytes; talk.later(1_000)) {
      before = cost.bytes;
      const asks = talk.take("ask");
      const frames = [...service.told.splice(0), ...asks.map((ask) => ({ ...service.answer(ask), re: ask.id }))];
      cost.requests.push(...asks.map(({ type, only }) => only?.join() ?? type));
      for (const frame of [...asks, ...frames]) cost.bytes += JSON.stringify(frame).length;
      for (const frame of frames) talk.say(frame);
    }
    return cost;
  }
  function connect() {
    talk.store.down(undefined, talk.now);
    talk.up(service.resume({}).conversations);
    return settle();
  }
  connect();
  return { service, talk, settle, connect, unread: () => talk.store.getUnread().messages };
}

for (const size of [190, 1_900]) {
  test(`with ${size} conversations, a message costs under 2 kB, and at most its own row`, () => {
    const { service, talk, settle, unread } = desk(size);
    for (const [id, requests] of [
      [customer("-new"), []],
      [customer(7), [customer(7)]],
    ]) {
      service.happen(id, QUESTION);
      const cost = settle();
      assert.deepEqual([cost.requests, ids(talk)[0]], [requests, id]);
      assert.ok(cost.bytes < 2_000, `${cost.bytes} bytes`);
    }
    assert.equal(unread(), size + 2);
  });

  test(`with ${size} conversations, an old pin loads only its row, also after a reconnect`, () => {
    const { service, talk, settle, connect, unread } = desk(size);
    talk.say({ type: "items_changed", items: [pin(customer(0))] });
    assert.deepEqual(settle().requests, [customer(0)]);
    assert.deepEqual([ids(talk)[0], ids(talk).length, unread()], [customer(0), 4, size]);
    service.conversation(customer(0)).read = 1;
    assert.deepEqual(connect().requests.sort(), [customer(0), "profiles", "sync", "unread_counts"]);
    assert.equal(unread(), size - 1);
  });
}

test("rows and counts stay right with requests by key", () => {
  const { service, talk, settle, unread } = desk(700);
  service.answer({ type: "read", conversation: customer(1), seq: 1 });
  service.conversations.delete(customer(2));
  talk.say({ type: "conversation_removed", conversation: customer(2) });
  const { requests } = settle();
  assert.equal(unread(), 698);
  assert.deepEqual(requests, []);
  service.happen(customer(3), QUESTION);
  talk.say({ type: "items_changed", items: [pin(customer(0)), pin("g:left")] });
  settle();
  assert.deepEqual([ids(talk).slice(0, 2), unread()], [[customer(0), customer(3)], 699]);
  assert.equal(talk.store.getConversation(customer(3)).unread, 2);
});

test("doubtful rows are collected, and asked for 50 at a time", () => {
  const talk = new Talk();
  talk.up([]);
  for (let number = 0; number < 61; number++)
    talk.say({ type: "conversation_added", conversation: customer(number), live_after: 1 });
  talk.later(1_000);
  assert.deepEqual(
    talk.asked("recent_conversations").map(({ only }) => only.length),
    [1, 50, 10],
  );
});

test("what needs the code that is loaded later waits for it", () => {
  const talk = new Talk();
  talk.store.lateCode = undefined;
  talk.up([line(TEAM, 1), { conversation: customer(0), live_after: 1, head: 1 }]);
  talk.say({ type: "items_changed", items: [pin(customer(0))] });
  assert.deepEqual(talk.take("ask"), []);
  addLateCode(talk.store);
  assert.deepEqual(
    talk.take("ask").map(({ type }) => type),
    ["unread_counts", "sync", "recent_conversations"],
  );
});

test("the list says that it is full", () => {
  const { service, talk, connect } = desk(60);
  assert.equal(talk.store.getConversations().full, undefined);
  service.isFull = true;
  connect();
  assert.equal(talk.store.getConversations().full, true);
});

/** A group below another conversation, and what tells its next event. */
function inGroup(row) {
  const talk = new Talk();
  talk.up([line(customer(0), 9, { peer_read: 8 }), line(TEAM, 1, row)]);
  const view = () => talk.store.getConversation(TEAM);
  function happen(event) {
    talk.say({ type: "event", conversation: TEAM, seq: view().head + 1, time_ms: 100, ...event });
    talk.later(1_000);
    return askedRows(talk);
  }
  return { talk, view, happen };
}

test("other people's comings and goings move no group, and only a small one is asked for", () => {
  const { talk, view, happen } = inGroup({ members: 900 });
  assert.deepEqual(happen({ event: "joined", users: ["bob", "eve"] }), []);
  assert.deepEqual(happen({ event: "left", user: "bob" }), []);
  assert.deepEqual([ids(talk)[0], view().members], [customer(0), 901]);
  talk.say({ type: "event", conversation: "g:old", seq: 7, time_ms: 100, event: "left", user: "bob" });
  happen({ event: "joined", users: ["alice"] });
  assert.deepEqual(ids(talk), [TEAM, customer(0)]);
  assert.deepEqual(inGroup({ members: 6 }).happen({ event: "left", user: "bob" }), [TEAM]);
});

test("a row has attributes, the others and the peer's position, and follows their events", () => {
  const { talk, view, happen } = inGroup({ attributes: { item: "bike" }, others: ["bob"] });
  assert.deepEqual([view().others, talk.store.getConversation(customer(0)).peerRead], [["bob"], 8]);
  const change = (change) => happen({ event: "group_changed", change });
  assert.deepEqual(change({ attribute: { key: "state", value: "sold" } }), []);
  change({ attribute: { key: "item", value: null } });
  assert.deepEqual(view().attributes, { state: "sold" });
  assert.deepEqual(happen({ event: "muted", user: "bob" }), []);
  assert.deepEqual(change({ mute_all: true }), [TEAM]);
  assert.deepEqual(happen({ event: "muted", user: "alice" }), [TEAM]);
  assert.deepEqual(happen({ event: "dissolved" }), [TEAM]);
});

test("a mute ends by itself, and the row is asked for once, also by a device whose clock is ahead", () => {
  const read_only = { reason: "muted", until_ms: 5_000 };
  const { talk, view } = inGroup({ read_only });
  assert.deepEqual(view().readOnly, { reason: "muted", until: 5_000 });
  talk.later(4_000);
  talk.answer(talk.asked("recent_conversations")[0], { items: [line(TEAM, 1, { read_only }).item] });
  talk.later(60_000);
  assert.deepEqual([view().readOnly, askedRows(talk)], [undefined, []]);
});

test("a reconnect asks only for changed items, and a reset or a restore replaces all", () => {
  const talk = new Talk();
  const connect = (epoch) => {
    talk.up([line(customer(1), 2), line(customer(2), 1)], { epoch });
    return talk.asked("sync")[0];
  };
  const pinned = () => talk.store.getConversations().items.flatMap(({ id, pinned }) => (pinned ? id : []));
  const folder = { item: "folder", id: "f", folder: { name: "Work" } };
  const blocked = { item: "blocked", user: "eve", since_ms: 1 };
  talk.answer(connect(1), { items: [pin(customer(1)), pin(customer(2)), folder, blocked], version: 9 });
  const again = connect(1);
  talk.answer(again, { items: [], version: 9 });
  assert.deepEqual([again.after, pinned().length, talk.store.people.blocked], [9, 2, ["eve"]]);

  talk.answer(connect(1), { items: [], version: 3, more: true, reset: true });
  assert.equal(pinned().length, 2, "nothing goes before the last page");
  talk.answer(talk.asked("sync")[0], { items: [pin(customer(2))], version: 20 });
  assert.deepEqual([pinned(), talk.store.list.folders, talk.store.people.blocked], [[customer(2)], [], []]);

  const restored = connect(2);
  talk.answer(restored, { items: [], version: 25 });
  assert.deepEqual([restored.after, pinned()], [0, []]);
});

for (const size of [650, 900]) {
  test(`with 650 of ${size} rows loaded, a reconnect finds what was read far down`, () => {
    const { service, talk, settle, connect, unread } = desk(size);
    while (ids(talk).length < 650) {
      talk.store.list.more(() => {});
      settle();
    }
    const id = ids(talk)[600];
    service.conversation(id).read = 1;
    const asked = connect().requests.filter((request) => request.startsWith("p:"));
    assert.deepEqual([asked, talk.store.getConversation(id).unread, unread()], [[id], 0, size - 1]);
  });
}

test("of the items that are pushed during a sync, only those newer than its answer stay", () => {
  const talk = new Talk();
  talk.up([line(customer(1), 2), line(customer(2), 1)]);
  for (const [number, version] of [
    [1, 5],
    [2, 7],
  ])
    talk.say({ type: "items_changed", items: [{ ...pin(customer(number)), version }], version });
  const items = [2, 1].map((number, place) => ({
    item: "marks",
    conversation: customer(number),
    version: 4 + 2 * place,
  }));
  talk.answer(talk.asked("sync")[0], { items, version: 6 });
  const pinned = (number) => talk.store.getConversation(customer(number)).pinned;
  assert.deepEqual([pinned(1), pinned(2)], [false, true]);
});

test("a mute ends by the service's clock", () => {
  for (const offset of [-60_000, 60_000]) {
    const talk = new Talk();
    talk.now = 100_000;
    talk.store.clockOffsetMs = offset;
    talk.up([line(TEAM, 1, { read_only: { reason: "muted", until_ms: talk.now + offset + 5_000 } })]);
    talk.later(4_999);
    assert.ok(talk.store.getConversation(TEAM).readOnly);
    talk.later(1);
    assert.deepEqual([talk.store.getConversation(TEAM).readOnly, askedRows(talk)], [undefined, [TEAM]]);
  }
});

test("a conversation that is archived to stay does so, as the node spells it", () => {
  const talk = new Talk();
  talk.up([line(TEAM, 1)]);
  const arrangement = { shelf: "archive", returns_after: null, folders: [] };
  talk.say({ type: "items_changed", items: [{ item: "arrangement", conversation: TEAM, arrangement }] });
  talk.say({ ...QUESTION, type: "event", conversation: TEAM, seq: 2, time_ms: 2 });
  assert.equal(talk.store.getConversation(TEAM).shelf, "archive");
});

test("the counts of conversations that are not loaded come with their shelves, folders and mutes", () => {
  const { service, talk, settle } = desk(8);
  const overlay = new Overlay(talk.store);
  const elsewhere = () => overlay.getUnreadElsewhere();
  const archived = (number, arrangement) => ({
    item: "arrangement",
    conversation: customer(number),
    arrangement: { shelf: "archive", ...arrangement },
  });
  const items = [
    { item: "folder", id: "f", folder: { name: "Work" } },
    archived(0, { returns_after: 1, folders: ["f"] }),
    archived(1, { returns_after: 0 }),
    { item: "marks", conversation: customer(2), marks: { muted_until_ms: 9 } },
  ];
  talk.say({ type: "items_changed", items });
  service.answer({ type: "read", conversation: customer(3), seq: 1 });
  service.happen(customer(4), QUESTION);
  settle();
  const usual = { unread: 1, mentions: 0, mutedUntil: 0, shelf: "main", folders: [] };
  assert.deepEqual(
    elsewhere().toSorted((a, b) => a.id.localeCompare(b.id)),
    [
      { ...usual, id: customer(0), shelf: "archive", folders: ["f"] },
      { ...usual, id: customer(1) },
      { ...usual, id: customer(2), mutedUntil: 9 },
    ],
  );
  const before = elsewhere();
  talk.say({ type: "presence", users: [] });
  assert.equal(elsewhere(), before);
});

test("an archived group that is not loaded stays in the archive after a join", () => {
  for (const isCountFirst of [true, false]) {
    const talk = new Talk();
    talk.up([line("p:alice:bob", 1), { conversation: TEAM, live_after: 3, head: 3 }]);
    const arrangement = { shelf: "archive", returns_after: 2 };
    const steps = [
      () => talk.answer(talk.asked("unread_counts")[0], { counts: [{ conversation: TEAM, unread: 1, head: 3 }] }),
      () => talk.say({ type: "items_changed", items: [{ item: "arrangement", conversation: TEAM, arrangement }] }),
    ];
    for (const step of isCountFirst ? steps : steps.reverse()) step();
    const { item } = line(TEAM, 3, { read: 1, unread: 1, shelf: "archive" });
    talk.answer(talk.asked("recent_conversations")[0], { items: [item] });
    const { shelf, unread } = talk.store.getConversation(TEAM);
    assert.deepEqual([shelf, unread, new Overlay(talk.store).getUnreadElsewhere()], ["archive", 1, []]);
  }
});

test("names are read again on opening, and with a private message at most once a minute", () => {
  const talk = new Talk();
  const [bob, crowd] = ["p:alice:bob", "g:crowd"];
  talk.up([line(bob, 1), line(TEAM, 1, { others: ["eve"] }), line(crowd, 1, { members: 6 })]);
  /** Returns whose profiles are asked for, and answers with this name. */
  function renamed(name, pause = 100) {
    talk.later(pause);
    talk.later(100);
    return talk.asked("profiles").flatMap((request) => {
      talk.answer(request, { profiles: request.users.map((user) => ({ user, name })) });
      return request.users;
    });
  }
  function write(conversation, from) {
    const seq = talk.store.getConversation(conversation).head + 1;
    talk.say({ ...QUESTION, type: "event", conversation, seq, time_ms: seq, from });
  }
  talk.store.loadProfiles(["bob", "eve"]);
  renamed("Old");
  for (const id of [bob, TEAM, crowd]) talk.store.open(id);
  assert.deepEqual(renamed("Opened"), ["bob", "eve"]);
  write(TEAM, "eve");
  write(bob, "alice");
  assert.deepEqual(renamed("Nobody"), []);
  write(bob, "bob");
  assert.deepEqual(renamed("Written"), ["bob"]);
  assert.deepEqual([talk.store.getConversation(bob).title, talk.store.getProfile("eve").name], ["Written", "Opened"]);
  write(bob, "bob");
  assert.deepEqual([renamed("Soon"), renamed("Later", 60_000), renamed("Never", 60_000)], [[], ["bob"], []]);
});

test("the row of a target that cannot exist is not asked for, because the service would refuse the others with it", () => {
  const talk = new Talk();
  talk.up([line(customer(1), 3)]);
  send(talk.store, { user: "a b" }, "Hello");
  talk.store.down();
  talk.up([line(customer(2), 4), { conversation: customer(1), live_after: 3, head: 3 }]);
  talk.answer(talk.asked("recent_conversations")[0], { items: [] });
  assert.deepEqual(talk.asked("recent_conversations")[0].only, [customer(1)]);
});
