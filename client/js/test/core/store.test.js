import assert from "node:assert/strict";
import { test } from "node:test";
import * as groups from "../../src/core/groups.js";
import * as reading from "../../src/core/reading.js";
import * as writing from "../../src/core/writing.js";
import { BOB, line, message, Talk } from "./talk.js";

const TEAM = "g:7";
const list = (talk) => talk.store.getConversations().items.map(({ id }) => id);

test("the list has names, what was said last, and what is unread", () => {
  const talk = new Talk();
  assert.deepEqual(talk.store.getConversations(), { items: [], hasMore: false, loading: true });
  const last = message(3, "see you");
  talk.up([
    line(TEAM, 9, { name: "Team" }),
    line(BOB, 3, { name: "Bob", avatar: "b.png", unread: 1, read: 2, last_message: last }),
  ]);
  assert.deepEqual(list(talk), [TEAM, BOB]);
  const bob = talk.store.getConversation({ user: "bob" });
  assert.deepEqual([bob.kind, bob.peer, bob.title, bob.avatar, bob.unread], ["private", "bob", "Bob", "b.png", 1]);
  assert.equal(bob.lastMessage.text, "see you");
  talk.say(message(4, "@alice", { mentions: { users: ["alice"], all: false } }));
  assert.deepEqual(list(talk), [BOB, TEAM]);
  assert.deepEqual(talk.store.getUnread(), { messages: 2, mentions: 1, conversations: 1 });
  assert.equal(talk.store.getConversation(TEAM).title, "Team");
});

test("a user without conversations stops waiting for the list", () => {
  const talk = new Talk();
  assert.ok(talk.store.getConversations().loading);
  talk.up([]);
  assert.deepEqual(talk.store.getConversations(), { items: [], hasMore: false, loading: false });
});

test("what is read is told at most once a second, and holds on all devices", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  for (let seq = 1; seq <= 5; seq++) {
    talk.say(message(seq, "x"));
    reading.markRead(talk.store, BOB);
  }
  assert.equal(talk.store.getConversation(BOB).unread, 0);
  assert.deepEqual(
    talk.asked("read").map(({ seq }) => seq),
    [1],
  );
  talk.later(1_000);
  assert.deepEqual(
    talk.asked("read").map(({ seq }) => seq),
    [5],
  );
  talk.say(message(6, "x"));
  talk.say({ type: "read_moved", conversation: BOB, user: "bob", seq: 5 });
  talk.say({ type: "read_moved", conversation: BOB, user: "alice", seq: 6 });
  const { unread, peerRead } = talk.store.getConversation(BOB);
  assert.deepEqual([unread, peerRead], [0, 5]);
});

test("pinned conversations stand first, also old ones; marks and drafts come from all devices", () => {
  const talk = new Talk();
  talk.up([line(TEAM, 9), line(BOB, 3), { conversation: "g:old", live_after: 1, head: 1 }]);
  const marks = { pinned: true, muted_until_ms: 7, unread: false, draft: "Shall" };
  const items = [BOB, "g:old"].map((conversation) => ({ version: 1, item: "marks", conversation, marks }));
  talk.answer(talk.asked("sync")[0], { type: "synced", items, version: 1, more: false });
  const [recent] = talk.asked("recent_conversations");
  talk.answer(recent, { type: "recent_conversations", items: [line("g:old", 1).item] });
  assert.deepEqual(list(talk), [BOB, "g:old", TEAM]);
  const { draft, mutedUntil, pinned } = talk.store.getConversation(BOB);
  assert.deepEqual([draft, mutedUntil, pinned], ["Shall", 7, true]);
  for (const text of ["Shall w", "Shall we"]) talk.store.setDraft(BOB, text);
  assert.deepEqual(talk.asked("mark"), []);
  talk.say({ type: "items_changed", items: [items[0]], version: 2 });
  talk.later(2_000);
  assert.deepEqual(
    talk.asked("mark").map((mark) => mark.draft),
    ["Shall we"],
  );
});

test("a long list comes in pages, and is right again after a reconnect with few requests", () => {
  const talk = new Talk();
  const all = Array.from({ length: 120 }, (_, n) => line(`g:${n}`, 1_000 - n));
  const resumed = () => all.map(({ item, ...position }, n) => (n < 50 ? { ...position, item } : position));
  talk.up(resumed());
  assert.equal(talk.store.getConversations().hasMore, true);
  const counts = [5, 2, 1].map((unread, n) => ({
    conversation: `g:${110 + n}`,
    head: 890 - n,
    unread,
    mentions: n % 2 ? 2 : 0,
  }));
  talk.answer(talk.asked("unread_counts")[0], { counts });
  assert.deepEqual(talk.store.getUnread(), { messages: 8, mentions: 2, conversations: 3 });
  const promise = reading.loadMoreConversations(talk.store);
  const [more] = talk.asked("recent_conversations");
  assert.equal(more.limit, 100);
  talk.answer(more, { type: "recent_conversations", items: all.slice(0, 100).map(({ item }) => item), cursor: "c" });
  assert.equal(talk.take("settle")[0].settle, promise);
  assert.equal(list(talk).length, 100);
  talk.store.down(undefined, talk.now);
  talk.up(resumed());
  assert.deepEqual(
    talk.asked("recent_conversations").map(({ limit }) => limit),
    [100],
  );
  assert.equal(list(talk).length, 100);
});

test("a conversation is the same object until something in it changes", () => {
  const talk = new Talk();
  const last_message = message(3, "see you");
  const team = line(TEAM, 3, { name: "Team", last_message });
  talk.up([team]);
  const before = talk.store.getConversation(TEAM);
  talk.store.list.load(50);
  talk.answer(talk.asked("recent_conversations")[0], {
    type: "recent_conversations",
    items: [structuredClone(team.item)],
  });
  assert.equal(talk.store.getConversation(TEAM), before);
  assert.equal(talk.store.getUnread(), talk.store.getUnread());
});

test("ten thousand conversations cost an event nothing", () => {
  const talk = new Talk();
  talk.up(Array.from({ length: 10_000 }, (_, n) => line(`g:${n}`, 1)));
  const before = talk.store.getConversations().items;
  talk.say(message(2, "hi", { conversation: "g:9999" }));
  const after = talk.store.getConversations().items;
  const same = new Set(before);
  assert.deepEqual(
    after.filter((one) => !same.has(one)).map(({ id }) => id),
    ["g:9999"],
  );
  assert.equal(after[0].id, "g:9999");
});

test("names are asked for in batches, once a connection", () => {
  const talk = new Talk();
  talk.up([]);
  talk.store.loadProfiles(Array.from({ length: 150 }, (_, n) => `u${n}`));
  talk.store.loadProfiles(["u1"]);
  talk.later(50);
  const asked = talk.asked("profiles");
  assert.deepEqual(
    asked.map(({ users }) => users.length),
    [100, 51],
  );
  talk.answer(asked[0], {
    type: "profiles",
    profiles: [{ user: "u1", name: "One", avatar: "", fields: { title: "Ringer" } }],
  });
  assert.deepEqual(talk.store.getProfile("u1"), { name: "One", avatar: "", fields: { title: "Ringer" } });
  assert.equal(talk.store.getConversation({ user: "u1" }).title, "One");
  talk.store.loadProfiles(["u1"]);
  talk.later(50);
  assert.deepEqual(talk.asked("profiles"), []);
});

test("presence is asked for once for many lines, and again on each connection", () => {
  const talk = new Talk();
  talk.up([]);
  for (const users of [["bob"], ["bob"], ["carol"]]) talk.store.watchPresence(users);
  talk.later(50);
  const [subscribed] = talk.asked("subscribe_presence");
  assert.deepEqual(subscribed.users, ["bob", "carol"]);
  talk.answer(subscribed, { type: "presence", users: [{ user: "bob", state: "online", platforms: [] }] });
  assert.equal(talk.store.getPresence("bob").state, "online");
  talk.store.unwatchPresence(["bob"]);
  talk.store.unwatchPresence(["carol"]);
  talk.later(50);
  assert.deepEqual(
    talk.asked("unsubscribe_presence").map(({ users }) => users),
    [["carol"]],
  );
  talk.store.down(undefined, talk.now);
  talk.up([]);
  assert.deepEqual(
    talk.asked("subscribe_presence").map(({ users }) => users),
    [["bob"]],
  );
});

test("who is writing is shown until the message comes, or for some seconds", () => {
  const talk = new Talk();
  talk.up([line(BOB, 0)]);
  const typing = () => talk.store.getConversation(BOB).typing;
  talk.say({ type: "typing", conversation: BOB, user: "bob" });
  assert.deepEqual(typing(), ["bob"]);
  talk.say(message(1, "hi"));
  assert.deepEqual(typing(), []);
  talk.say({ type: "typing", conversation: BOB, user: "bob" });
  talk.later(10_000);
  assert.deepEqual(typing(), []);
  talk.say({ type: "typing", conversation: BOB, user: "bob", for_ms: 15_000 });
  talk.later(14_000);
  assert.deepEqual(typing(), ["bob"]);
  talk.say({ type: "typing", conversation: BOB, user: "bob", for_ms: 0 });
  talk.later(0);
  assert.deepEqual(typing(), []);
  for (const end of [() => talk.say(message(2, "hi", { thread: 1 })), () => talk.up([line(BOB, 2)])]) {
    talk.say({ type: "typing", conversation: BOB, user: "bob", for_ms: 15_000 });
    end();
    assert.deepEqual(typing(), []);
  }
  for (let n = 0; n < 10; n++) writing.typing(talk.store, BOB);
  assert.equal(talk.asked("typing").length, 1);
});

test("a request is repeated after a lost connection, unless twice would be wrong", () => {
  const talk = new Talk();
  talk.up([]);
  const leave = groups.leave(talk.store, TEAM);
  const signal = talk.store.request({ type: "signal", to: { user: "bob" }, body: "ring" });
  const group = groups.createGroup(talk.store, "Team", ["bob"], { kind: "work" });
  const [first] = talk.asked("create_group");
  talk.store.down(undefined, talk.now);
  const [lost] = talk.take("settle");
  assert.deepEqual([lost.settle, lost.error.name], [signal, "outcome_unknown"]);
  talk.up([]);
  const [again] = talk.asked("create_group");
  assert.equal(again.group, first.group);
  talk.answer(again, { type: "ack", conversation: `g:${first.group}`, seq: 1, epoch: 1, duplicate: true });
  talk.refuse(talk.asked("leave").at(-1), "not_a_member");
  assert.deepEqual(talk.take("settle"), [
    { settle: group, value: `g:${first.group}` },
    { settle: leave, value: undefined },
  ]);
  const edit = writing.edit(talk.store, BOB, 3, "x");
  talk.refuse(talk.asked("edit")[0], "too_late");
  assert.equal(talk.take("settle").find(({ settle }) => settle === edit).error.name, "too_late");
});

test("a group with an unknown member is refused with that member's id", () => {
  const talk = new Talk();
  talk.up([]);
  groups.createGroup(talk.store, "Team", ["bob", "carol"]);
  talk.refuse(talk.asked("create_group")[0], "user_not_found", { message: "there is no user carol" });
  const [{ error }] = talk.take("settle");
  assert.deepEqual([error.message, error.user], ['There is no user "carol".', "carol"]);
});

test("at the end everybody who waits is answered", () => {
  const talk = new Talk();
  const requests = [
    writing.react(talk.store, BOB, 1, "+"),
    reading.loadEarlier(talk.store, BOB),
    reading.loadMoreConversations(talk.store),
  ];
  talk.up([]);
  requests.push(writing.pin(talk.store, BOB, 1));
  talk.store.down(Object.assign(new Error("closed"), { name: "closed", code: 0 }), talk.now);
  assert.deepEqual(new Set(talk.take("settle").map(({ settle }) => settle)), new Set(requests));
});

test("names that mean something to JavaScript are names, and half an emoji is text", () => {
  const talk = new Talk();
  talk.up([]);
  for (const user of ["__proto__", "constructor", "toString", "Bob", "bob"]) {
    const conversation = talk.store.conversationId({ user });
    talk.say({ type: "typing", conversation, user });
    talk.say(message(1, "\ud83d", { conversation, from: user }));
    talk.say({ type: user });
    talk.say({ type: "presence", users: [{ user, state: "online" }] });
    const { peer, lastMessage, title } = talk.store.getConversation({ user });
    assert.deepEqual(
      [peer, title, lastMessage.text, talk.store.getPresence(user).state],
      [user, user, "\ud83d", "online"],
    );
  }
  assert.equal(list(talk).length, 5);
  assert.equal(talk.store.getPresence("valueOf"), undefined);
});

test("a request outlasts an election of fifteen seconds", () => {
  const talk = new Talk();
  talk.up([]);
  talk.store.request({ type: "find_people", text: "ben" });
  for (let waited = 0; waited < 15_000; waited += 500) {
    for (const asked of talk.asked("find_people"))
      talk.refuse(asked, "unavailable", { retryable: true, retry_after_ms: 500 });
    talk.later(500);
  }
  talk.later(4_000);
  assert.deepEqual([talk.take("settle").length, talk.asked("find_people").length], [0, 1]);
});
