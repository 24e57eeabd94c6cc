// Reading elsewhere than at the end of a conversation.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as reading from "../../src/core/reading.js";
import * as writing from "../../src/core/writing.js";
import { Service } from "./service.js";
import { BOB, Talk } from "./talk.js";

/** A store and a service in which bob has written `count` messages, of which alice has read `read`. */
class Reader extends Talk {
  service = new Service("alice");

  /** @param {number} count */
  constructor(count, read = count) {
    super();
    this.write(count);
    this.service.conversation(BOB).read = read;
  }

  /** @param {number} count */
  write(count, conversation = BOB) {
    for (let done = 0; done < count; done++) {
      const text = String(this.service.conversation(conversation).events.length + 1);
      const body = { kind: "text", text };
      this.service.happen(conversation, { event: "message", from: "bob", client_msg_id: text, body });
    }
  }

  connect() {
    this.up(this.service.resume(this.store.getPositions(1, this.now)).conversations);
  }

  live() {
    for (const frame of this.service.told.splice(0)) this.say(frame);
  }

  /** Answers everything. Returns how many pages were asked for. */
  serve() {
    let pages = 0;
    this.live();
    for (let asked = this.take("ask"); asked.length; asked = this.take("ask")) {
      for (const frame of asked) this.answer(frame, this.service.answer(frame));
      pages += asked.filter(({ type }) => type === "history").length;
      this.live();
    }
    return pages;
  }

  /** The first and the last seq that are shown, and whether later ones exist. Nothing between them is missing or doubled. */
  range() {
    const { items, hasLater, loading } = this.store.getMessages(BOB);
    const seqs = items.map(({ seq }) => seq);
    assert.equal(loading, false);
    assert.ok(
      seqs.every((seq, place) => seq === seqs[0] + place),
      seqs.join(),
    );
    return [seqs[0], seqs.at(-1), hasLater];
  }
}

/** @param {number} count @param {number} [read] @param {number | "unread"} [at] */
function opened(count, read, at) {
  const reader = new Reader(count, read);
  reader.store.open(BOB, { at });
  reader.connect();
  reader.serve();
  return reader;
}

test("300 unread messages begin at the first, and only what was seen is read", () => {
  const reader = opened(400, 100, "unread");
  const { store, service } = reader;
  assert.deepEqual(reader.range(), [77, 126, true]);
  reading.markRead(store, BOB, 116);
  reader.serve();
  assert.deepEqual([store.getConversation(BOB).unread, service.conversation(BOB).read], [284, 116]);

  reader.write(2);
  service.happen(BOB, { event: "edited", target: 120, by: "bob", body: { kind: "text", text: "new" } });
  reader.serve();
  assert.deepEqual(reader.range(), [77, 126, true]);
  assert.equal(store.getMessage(BOB, 120).text, "new");
  assert.equal(store.getConversation(BOB).unread, 286);

  while (store.getMessages(BOB).hasLater) {
    reading.loadLater(store, BOB);
    assert.equal(reader.serve(), 1);
  }
  assert.deepEqual(reader.range(), [77, 402, false]);
  reading.markRead(store, BOB, 402);
  assert.equal(store.getConversation(BOB).read, 403, "the edit behind the last message is read with it");
  reader.write(1);
  reader.serve();
  assert.equal(store.getMessages(BOB).items.at(-1).seq, 404);
});

test("few unread messages, or none, are shown with the end", () => {
  assert.deepEqual(opened(400, 360, "unread").range(), [351, 400, false]);
  assert.deepEqual(opened(400, 400, "unread").range(), [351, 400, false]);
  assert.deepEqual(opened(400, 0, "unread").range(), [1, 26, true]);
  assert.deepEqual(opened(400, 100).range(), [351, 400, false]);
});

test("a conversation that is not in the list yet opens at its first unread message, too", () => {
  const reader = new Reader(400, 100);
  for (const group of ["g:1", "g:2", "g:3"]) reader.write(1, group);
  reader.store.open(BOB, { at: "unread" });
  reader.connect();
  reader.serve();
  assert.deepEqual(reader.range(), [77, 126, true]);
});

test("a jump to message 100 of 5,000 costs one page; a near one keeps what is loaded", () => {
  const reader = opened(5_000);
  const promise = reading.loadAround(reader.store, BOB, 100);
  assert.deepEqual(reader.take("settle"), []);
  assert.equal(reader.serve(), 1);
  assert.deepEqual(reader.take("settle"), [{ settle: promise, value: undefined }]);
  assert.deepEqual(reader.range(), [76, 125, true]);
  reading.loadAround(reader.store, BOB, 110);
  assert.equal(reader.serve(), 0);
  reading.loadAround(reader.store, BOB, 60);
  reader.serve();
  assert.deepEqual(reader.range(), [26, 125, true]);
  reading.loadAround(reader.store, BOB, Infinity);
  reader.serve();
  assert.deepEqual(reader.range(), [4_951, 5_000, false]);
});

test("live events that overtake the last page, or that it overtakes, appear once", () => {
  for (const isPageFirst of [false, true]) {
    const reader = opened(160, 160, 100);
    reading.loadLater(reader.store, BOB);
    const [asked] = reader.asked("history");
    reader.write(1);
    const page = reader.service.answer(asked);
    reader.write(1);
    reader.service.happen(BOB, { event: "recalled", target: 150, by: "bob" });
    if (!isPageFirst) reader.live();
    reader.answer(asked, page);
    reader.serve();
    assert.deepEqual(reader.range(), [76, 162, false]);
    assert.equal(reader.store.getMessage(BOB, 150).text, "");
  }
});

test("sending leads to the end, also without a connection; so does the next open", () => {
  const reader = opened(400, 400, 100);
  reader.store.down(undefined, reader.now);
  writing.send(reader.store, BOB, "mine");
  assert.deepEqual(
    reader.store.getMessages(BOB).items.map(({ text }) => text),
    ["mine"],
  );
  reader.connect();
  reader.serve();
  assert.deepEqual(reader.range(), [351, 401, false]);

  reading.loadAround(reader.store, BOB, 100);
  reader.serve();
  reader.store.unopen(BOB);
  reader.store.open(BOB);
  reader.serve();
  assert.deepEqual(reader.range(), [352, 401, false]);
});

test("with staysOffline, sending without a connection keeps the loaded messages until it is back", () => {
  const reader = new Reader(400);
  reader.store.open(BOB, { at: 100, staysOffline: true });
  reader.connect();
  reader.serve();
  reader.store.down(undefined, reader.now);
  const before = reader.store.getMessages(BOB).items;
  for (const text of ["one", "two"]) writing.send(reader.store, BOB, text);
  const { items, hasLater } = reader.store.getMessages(BOB);
  assert.deepEqual(items.slice(0, -2), before);
  assert.deepEqual([items.slice(-2).map(({ text }) => text), hasLater], [["one", "two"], true]);
  reader.connect();
  reader.serve();
  assert.deepEqual(reader.range(), [351, 402, false]);
});

test("a page that was left open over the weekend comes back at the first unread message, if the app can go on from there", () => {
  for (const [at, range] of [
    ["unread", [77, 126, true]],
    [undefined, [351, 400, false]],
  ]) {
    const reader = opened(100, 100, at);
    reader.store.down(undefined, reader.now);
    reader.service.cut();
    reader.write(300);
    reader.later(200_000_000);
    reader.connect();
    reader.serve();
    assert.deepEqual(reader.range(), range);
  }
});

test("a quoted message is loaded alone and once, and follows changes", () => {
  const reader = opened(400);
  const { store, service } = reader;
  const promises = [reading.loadMessage(store, BOB, 7), reading.loadMessage(store, BOB, 7)];
  assert.equal(reader.serve(), 1);
  assert.deepEqual(
    reader.take("settle").map(({ settle, value }) => [settle, value.text]),
    promises.map((promise) => [promise, "7"]),
  );
  assert.deepEqual(reader.range(), [351, 400, false]);
  service.happen(BOB, { event: "recalled", target: 7, by: "bob" });
  reader.serve();
  assert.deepEqual([store.getMessage(BOB, 7).text, store.getMessage(BOB, 7).recalledBy], ["", "bob"]);

  // The recall has a seq, but is no message.
  const none = reading.loadMessage(store, BOB, 401);
  reader.serve();
  assert.deepEqual(reader.take("settle"), [{ settle: none, value: undefined }]);
});

test("a jump that waits for a connection ends when the client is closed", () => {
  const reader = opened(400);
  reader.store.down(undefined, reader.now);
  const promise = reading.loadAround(reader.store, BOB, 100);
  assert.deepEqual(reader.range(), [351, 400, false]);
  reader.store.down(Object.assign(new Error("closed"), { name: "closed", code: 0 }), reader.now);
  assert.deepEqual(reader.take("settle"), [{ settle: promise, value: undefined }]);
});
