import assert from "node:assert/strict";
import { test } from "node:test";
import * as writing from "../../src/core/writing.js";
import { BOB, line, message, Talk } from "./talk.js";

const CAROL = "p:alice:carol";
const ack = (seq) => ({ type: "ack", conversation: BOB, seq, epoch: 1, duplicate: false });
const picture = (name, size = 1_000) => {
  const file = new File([new Uint8Array(size)], name, { type: "image/jpeg" });
  return { file };
};

function online(options) {
  const talk = new Talk(options);
  talk.up([line(BOB, 0), line(CAROL, 0)]);
  talk.store.open(BOB);
  return talk;
}

const uploads = (talk) => effects(talk, "upload").map(({ id }) => id);
/** What the shell is to do with files. */
const effects = (talk, what) => {
  talk.effects.push(...talk.store.effects());
  const found = talk.effects.filter((effect) => effect.files === what);
  talk.effects = talk.effects.filter((effect) => !found.includes(effect));
  return found.map(({ value }) => value);
};
const arrived = (talk, id, address = `/v1/files/${id}`) =>
  talk.store.uploads.moved(id, { body: { file: address }, upload: { done: true } });
const names = (frames) => frames.map(({ body }) => body.text ?? body.name);
const shown = (talk) =>
  talk.store.getMessages(BOB).items.map(({ text, status, attachment }) => [text, status, attachment?.progress]);

test("a text waits for an earlier file, however long there was no connection", () => {
  const talk = online();
  talk.store.down();
  const id = writing.send(talk.store, BOB, picture("cat.jpg"));
  writing.send(talk.store, BOB, "look!");
  talk.later(60_000);
  talk.up([line(BOB, 0)]);
  talk.later(9_999);
  assert.deepEqual(talk.asked("send"), []);
  arrived(talk, id);
  const [file] = talk.asked("send");
  talk.answer(file, ack(1));
  assert.deepEqual(names([file, ...talk.asked("send")]), ["cat.jpg", "look!"]);
});

test("a file is shown at once and leaves when it has arrived; texts go past a slow one", () => {
  const talk = online();
  const id = writing.send(talk.store, BOB, { ...picture("cat.jpg"), text: "my cat" });
  writing.send(talk.store, BOB, "look!");
  assert.deepEqual(shown(talk), [
    ["my cat", "sending", 0],
    ["look!", "sending", undefined],
  ]);
  assert.deepEqual(uploads(talk), [id]);
  talk.later(10_000);
  const [text] = talk.asked("send");
  assert.equal(text.body.text, "look!");
  talk.answer(text, ack(1));

  talk.store.uploads.moved(id, { progress: 0.5 });
  talk.store.uploads.moved(id, { body: { width: 80, height: 60 }, upload: { size: 900 } });
  const { attachment, body } = talk.store.getMessages(BOB).items[0];
  assert.deepEqual([attachment.progress, attachment.size, attachment.width], [0.5, 900, 80]);
  talk.store.uploads.moved(id, { progress: 0.7 });
  assert.equal(talk.store.getMessages(BOB).items[0].body, body, "only the attachment changes while bytes flow");
  assert.deepEqual(talk.asked("send"), []);

  arrived(talk, id);
  const [sent] = talk.asked("send");
  const { kind, file, width } = sent.body;
  assert.deepEqual([sent.client_msg_id, kind, file, width], [id, "image", `/v1/files/${id}`, 80]);
  talk.answer(sent, ack(2));
  assert.deepEqual(shown(talk)[0], ["my cat", "sent", undefined]);
});

test("files of one conversation keep their order, three come at once, and a paused one holds nobody up", () => {
  const talk = online();
  const [one, two, three, four] = ["1", "2", "3", "4"].map((name) => writing.send(talk.store, BOB, picture(name)));
  assert.deepEqual(uploads(talk), [one, two, three]);
  arrived(talk, two);
  assert.deepEqual(uploads(talk), [four]);
  assert.deepEqual(talk.asked("send"), []);

  talk.store.outbox.pause(one, true);
  assert.deepEqual(effects(talk, "stop"), [one]);
  assert.equal(talk.store.getMessages(BOB).items[0].attachment.paused, true);
  const [second] = talk.asked("send");
  assert.equal(second.body.name, "2");
  talk.answer(second, ack(1));
  talk.store.uploads.moved(one, { progress: 0.9 });
  assert.equal(
    talk.store.getMessages(BOB).items[0].attachment.progress,
    0,
    "a late word of a stopped upload counts for nothing",
  );

  talk.store.outbox.pause(one, false);
  assert.deepEqual(uploads(talk), [one]);
  arrived(talk, one);
  assert.deepEqual(names(talk.asked("send")), ["1"]);
});

test("a message whose file is on its way can be taken back", () => {
  const talk = online();
  const id = writing.send(talk.store, BOB, picture("oops.jpg"));
  const next = writing.send(talk.store, BOB, picture("right.jpg"));
  talk.store.uploads.moved(id, { upload: { address: "/v1/files/oops", thumbnail: "/v1/files/small" } });
  arrived(talk, next);
  writing.discard(talk.store, id);
  assert.deepEqual([effects(talk, "stop"), effects(talk, "abandon")], [[id], ["/v1/files/oops", "/v1/files/small"]]);
  const [{ value }] = talk.take("settle");
  assert.deepEqual([value.status, value.error.name], ["refused", "discarded"]);
  const [sent] = talk.asked("send");
  assert.equal(sent.body.name, "right.jpg");
  assert.deepEqual(
    shown(talk).map(([name]) => name),
    ["right.jpg"],
  );

  writing.discard(talk.store, next);
  assert.equal(talk.store.getMessages(BOB).items.length, 1, "it has left");
});

test("a refused upload fails its message, which can be tried again", () => {
  const talk = online();
  const id = writing.send(talk.store, BOB, picture("huge.jpg"));
  talk.store.uploads.moved(id, { error: Object.assign(new Error(), { name: "file_too_large", code: 1332 }) });
  const [failed] = talk.store.getMessages(BOB).items;
  assert.deepEqual(
    [failed.status, failed.error.name, failed.error.message],
    ["failed", "file_too_large", "This file is too large."],
  );
  uploads(talk);
  const again = writing.resend(talk.store, id);
  assert.deepEqual(uploads(talk), [again]);
  assert.deepEqual(shown(talk), [["huge.jpg", "sending", 0]]);
});

test("what the service lost is brought once more, and again if the user says so", () => {
  const talk = online();
  const id = writing.send(talk.store, BOB, picture("cat.jpg"));
  const lose = (one) => {
    arrived(talk, one);
    talk.refuse(talk.asked("send")[0], "file_not_found");
  };
  for (let times = 0; times < 2; times += 1) {
    assert.deepEqual(uploads(talk), [id]);
    lose(id);
  }
  assert.equal(talk.store.getMessages(BOB).items[0].status, "failed");
  const again = writing.resend(talk.store, id);
  talk.refuse(talk.asked("send")[0], "file_not_found");
  assert.deepEqual(uploads(talk), [again]);
});

test("uploads end with the client and go on with the next connection", () => {
  const talk = online();
  const id = writing.send(talk.store, BOB, picture("cat.jpg"));
  assert.deepEqual(uploads(talk), [id]);
  talk.store.down(undefined, talk.now);
  assert.deepEqual(effects(talk, "stop"), [], "they have connections of their own");
  talk.store.down(new Error("closed"), talk.now);
  assert.deepEqual(effects(talk, "stop"), [id]);
  talk.up([line(BOB, 0)]);
  assert.deepEqual(uploads(talk), [id]);
});

test("after a restart a file goes on where it was, and fails if the storage could not keep it", () => {
  const before = online();
  const id = writing.send(before.store, BOB, picture("cat.jpg"));
  before.store.uploads.moved(id, { upload: { address: "/v1/files/cat" } });
  const kept = before.take("save").at(-1);
  const after = online({ outbox: [kept] });
  const [{ upload, file }] = effects(after, "upload");
  assert.deepEqual([upload.address, file], ["/v1/files/cat", kept.file]);

  const { file: _, ...poor } = kept;
  const lost = online({ outbox: [poor] });
  const [{ status, error }] = lost.store.getMessages(BOB).items;
  assert.deepEqual([status, error.name], ["failed", "file_unreadable"]);
});

test("a file is forwarded without being sent again", () => {
  const talk = online();
  const body = {
    kind: "image",
    file: "id-of-cat",
    thumbnail: "id-of-small",
    name: "cat.jpg",
    type: "image/jpeg",
    size: 7,
  };
  talk.say(message(1, "", { body }));
  const [cat] = talk.store.getMessages(BOB).items;
  assert.deepEqual([cat.text, cat.attachment.size, cat.attachment.hasThumbnail], ["cat.jpg", 7, true]);
  const id = writing.forward(talk.store, CAROL, cat);
  const [{ upload, file }] = effects(talk, "upload");
  assert.deepEqual(
    [upload.from, file],
    [{ conversation: BOB, seq: 1, file: "id-of-cat", thumbnail: "id-of-small" }, undefined],
  );
  arrived(talk, id, "/v1/files/cat");
  const [sent] = talk.asked("send");
  assert.deepEqual([sent.to, sent.body.file, sent.forwarded], [{ user: "carol" }, "/v1/files/cat", { from: "bob" }]);

  talk.say({ type: "event", conversation: BOB, seq: 2, time_ms: 1, event: "recalled", target: 1, by: "bob" });
  assert.equal(talk.store.getMessages(BOB).items[0].attachment, undefined);
});

test("a file that the service cannot take for long fails, and the texts behind it go on", () => {
  const talk = online();
  arrived(talk, writing.send(talk.store, BOB, picture("cat.jpg")));
  writing.send(talk.store, BOB, "look!");
  const sent = [];
  for (let seconds = 0; seconds <= 25; seconds += 1) {
    for (const frame of talk.asked("send")) {
      sent.push(...names([frame]));
      if (frame.body.name) talk.refuse(frame, "unavailable", { retryable: true, retry_after_ms: 1_000 });
    }
    talk.later(1_000);
  }
  assert.deepEqual(sent, [...Array(22).fill("cat.jpg"), "look!"]);
  const [{ status, error }] = talk.store.getMessages(BOB).items;
  assert.deepEqual([status, error.name], ["failed", "unavailable"]);
});
