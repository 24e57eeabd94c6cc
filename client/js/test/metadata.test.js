// An app's own data beside the body of a message, with a real node.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { WebSocket } from "ws";
import { createClient, createLater } from "../src/index.js";
import { memoryStorage } from "../src/storage.js";
import { startNode, until } from "./node.js";

// These names have ids in other places, where the client respells them.
const metadata = { user: 7, group: "g:1", to: { from: 8 } };
const ALICE = { user: "alice" };
const BOB = { user: "bob" };
let node;

before(async () => {
  node = await startNode();
});
after(() => node?.stop());

function clientOf(t, user, options) {
  const getToken = () => node.users[user].token;
  const chat = createClient({ url: node.client, user, getToken, WebSocket, storage: false, ...options });
  t.after(() => chat.close());
  chat.connect();
  chat.open(user === "bob" ? ALICE : BOB);
  return chat;
}

const said = (chat, text) =>
  until(() => chat.getMessages(chat.user === "bob" ? ALICE : BOB).items.find((one) => one.text === text), text);

test("metadata arrives, stays after an edit, and goes with a recall", async (t) => {
  const [alice, bob] = [clientOf(t, "alice"), clientOf(t, "bob")];
  const { seq } = await alice.send(BOB, "first", { metadata });
  assert.deepEqual((await said(bob, "first")).metadata, metadata);
  await alice.edit(BOB, seq, "second");
  assert.deepEqual((await said(bob, "second")).metadata, metadata);
  await alice.recall(BOB, seq);
  await until(() => bob.getMessage(ALICE, seq).recalledBy, "the recall");
  assert.equal(bob.getMessage(ALICE, seq).metadata, undefined);
});

test("a message keeps its metadata in the outbox, also over a restart", async (t) => {
  const storage = memoryStorage();
  const first = clientOf(t, "alice", { storage });
  await until(() => first.getConnection().status === "online", "online");
  first.close();
  const unreachable = { storage, getToken: () => Promise.reject(new Error("offline")), app: "main" };
  const offline = clientOf(t, "alice", unreachable);
  offline.send(BOB, "on the train", { metadata }).catch(() => {});
  assert.deepEqual((await said(offline, "on the train")).metadata, metadata);
  await until(async () => (await storage.keys("")).some((key) => key.includes("outbox")), "it is stored");
  offline.close();
  assert.deepEqual((await said(clientOf(t, "alice", { storage }), "on the train")).metadata, metadata);
  assert.deepEqual((await said(clientOf(t, "bob"), "on the train")).metadata, metadata);
});

test("a scheduled message keeps its metadata when it is changed", async (t) => {
  const later = createLater(clientOf(t, "alice"));
  const item = await later.schedule(BOB, "tomorrow", Date.now() + 86_400_000, { metadata });
  assert.deepEqual(item.message.metadata, metadata);
  await later.change(item, { text: "soon", when: Date.now() + 3_000 });
  assert.deepEqual((await said(clientOf(t, "bob"), "soon")).metadata, metadata);
});
