import assert from "node:assert/strict";
import { test } from "node:test";
import { markRead } from "../../src/core/reading.js";
import { OfflineCopy } from "../../src/offline/copy.js";
import { BOB, change, line, message, Talk } from "./talk.js";

/** A store with a copy, wired as the engine does it. `saved` is what the storage has. */
class Device extends Talk {
  constructor(record, now = 1_000) {
    super();
    this.record = record;
    this.later(now - this.now);
    this.store.copy = Object.assign(new OfflineCopy(this.store), { isWriter: true });
    this.store.copy.load(record && JSON.parse(record), []);
  }

  get saved() {
    if (this.heard("copy").length) this.record = JSON.stringify(this.store.copy.record());
    return this.record ?? "";
  }

  get texts() {
    return this.store.getMessages(BOB).items.map(({ text }) => text);
  }

  up(conversations, epoch = 1) {
    this.store.copy.up({ app: "main", epoch, clockOffsetMs: 0 }, conversations);
    super.up(conversations, { epoch });
    this.later(1_000);
  }

  say(frame) {
    if (!frame.re) this.store.copy.frame(frame);
    super.say(frame);
  }

  page(events, more = false) {
    const [request] = this.asked("history");
    const head = events.at(-1).seq;
    this.answer(request, { type: "history", events, more, head, as_of_seq: head });
    return request;
  }
}

function filled(events = [message(1, "secret"), message(2, "plain")], more = false) {
  const device = new Device();
  device.up([line(BOB, events.at(-1).seq, { name: "Bob Ito", read: 0, unread: 2 })]);
  device.page(events, more);
  assert.match(device.saved, /Bob Ito/);
  return device;
}

test("a conversation that was never opened stands in until the service answers", () => {
  const device = new Device(filled().saved);
  const { items, stored } = device.store.getConversations();
  assert.deepEqual([stored, items[0].title, items[0].lastMessage.text], [true, "Bob Ito", "plain"]);
  device.store.open(BOB);
  assert.deepEqual(device.texts, ["secret", "plain"]);
  assert.deepEqual(device.store.getPositions(), {});
  device.up([line(BOB, 2)]);
  assert.deepEqual(device.texts, ["secret", "plain"], "the reader keeps the place");
  device.page([message(2, "fresh")]);
  assert.deepEqual(device.texts, ["fresh"]);
});

test("the copy has the user's blocks and own status", () => {
  const online = filled();
  const profile = { name: "Al", avatar: "", fields: { status_text: "Away" } };
  online.say({
    type: "items_changed",
    items: [
      { item: "blocked", user: "eve", since_ms: 1 },
      { item: "profile", profile },
    ],
  });
  online.store.copy.flush();
  const { store } = new Device(online.saved);
  assert.deepEqual([store.people.blocked, store.getProfile(store.user)], [["eve"], profile]);
  store.copy.clear();
  assert.deepEqual(store.people.blocked, []);
});

test("the copy says who is a guest", () => {
  const online = filled();
  online.later(1_000);
  for (const request of online.asked("profiles")) online.answer(request, { profiles: [], limited: ["bob"] });
  online.store.copy.flush();
  const { store } = new Device(online.saved);
  assert.deepEqual([...store.people.standings], [["bob", "limited"]]);
  store.copy.clear();
  assert.equal(store.people.standings.size, 0);
});

for (const [cause, frame] of Object.entries({
  "a recall": change(3, "recalled", 1),
  "a recall behind a gap": change(9, "recalled", 1),
  "an edit": change(3, "edited", 1, { body: { kind: "text", text: "other" } }),
  "an expiry": change(3, "expired", 1),
  "delete for me": { type: "deleted_for_me", first: 1, last: 1 },
  retention: { type: "must_resync", reason: "retention", oldest_seq: 2 },
  "a restored shard": { type: "must_resync", reason: "epoch", oldest_seq: 1 },
  "a removal": { type: "conversation_removed" },
  "an erasure": { type: "signal", from: "deleted-user", body: { erased: "bob" } },
})) {
  test(`${cause} takes the text out at once, also of a page that is on its way`, () => {
    const device = filled();
    assert.match(device.saved, /secret/);
    device.say({ conversation: BOB, ...frame });
    assert.doesNotMatch(device.saved, /secret/);

    const overtaken = new Device();
    overtaken.up([line(BOB, 2)]);
    overtaken.say({ conversation: BOB, ...frame });
    overtaken.page([message(1, "secret"), message(2, "plain")]);
    assert.doesNotMatch(overtaken.saved, /secret/);
  });
}

test("a connection reads only what was missed, and later all again for deletions that leave no event", () => {
  const device = new Device(filled().saved, 5_000);
  device.up([line(BOB, 3)]);
  assert.equal(device.page([change(3, "recalled", 1)]).after, 2);
  assert.doesNotMatch(device.saved, /secret/);
  device.later(60_000);
  assert.deepEqual(device.asked("history"), []);
  device.later(600_000);
  device.page([change(3, "recalled", 1)]);
  assert.doesNotMatch(device.saved, /plain/);
});

test("a removal, a restore and an erasure during the absence reach it", () => {
  for (const connect of [
    (device) => device.up([]),
    (device) => device.up([line(BOB, 2)], 2),
    (device) => device.up([line(BOB, 2, { name: "deleted-user" })]),
  ]) {
    const device = new Device(filled().saved);
    connect(device);
    device.later(3_000);
    assert.doesNotMatch(device.saved + JSON.stringify(device.store.getConversations()), /secret|plain|Bob Ito/);
  }
});

test("messages expire offline, and a copy that is too old or too new is dropped", () => {
  const { saved } = filled([message(1, "plain"), message(2, "secret", { expires_ms: 60_000 })]);
  const running = new Device(saved);
  assert.deepEqual(running.texts, ["plain", "secret"]);
  running.later(60_000);
  for (const device of [running, new Device(saved, 61_000)]) {
    assert.deepEqual(device.texts, ["plain"]);
    assert.doesNotMatch(device.saved + JSON.stringify(device.store.getConversations()), /secret/);
  }
  const late = 15 * 86_400_000;
  running.later(late);
  for (const device of [running, new Device(saved, late), new Device(saved.replace('"version":1', '"version":2'))])
    assert.deepEqual([device.saved, device.texts, device.store.getConversations().items], ["", [], []]);
});

test("what is not stored stays unread", () => {
  const burning = filled([message(1, "plain"), message(2, "secret", { burn: true }), message(3, "plain")]);
  assert.doesNotMatch(burning.saved, /secret/);
  const reads = [filled(), burning, filled([message(90, "plain")], true)].map(({ saved }) => {
    const { store } = new Device(saved);
    markRead(store, BOB);
    return store.getConversation(BOB).read;
  });
  assert.deepEqual(reads, [2, 1, 0]);
});

test("it is bounded", () => {
  const device = filled();
  for (let seq = 3; seq < 50; seq++) device.say(message(seq, "short"));
  device.later(3_000);
  assert.equal(new Device(device.saved).texts.length, 30);
  for (let seq = 50; seq < 80; seq++) device.say(message(seq, "long".repeat(4_000)));
  device.later(3_000);
  assert.ok(device.saved.includes("long") && device.saved.length < 152_000);

  const busy = new Device();
  busy.up(Array.from({ length: 150 }, (_, place) => line(`g:${place}`, 1)));
  for (let count = 0; count < 20; count++) busy.page([message(1, "plain")]);
  assert.deepEqual(busy.asked("history"), []);
  assert.equal(new Device(busy.saved).store.getConversations().items.length, 100);
});
