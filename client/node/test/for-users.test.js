// A backend does what its users' clients do, with a real node.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { createClient, createStreams } from "@campanile/client";
import { Bot, Server } from "@campanile/server";
import { WebSocket } from "ws";
import { startNode, until } from "../../js/test/node.js";

// These names have ids in other places, where the package respells them.
const metadata = { user: 7, group: "g:1" };
const BOB = { user: "bob" };
let node;
let server;
let bob;

before(async () => {
  node = await startNode();
  server = new Server({ url: node.api, apiKey: node.api_key });
  const getToken = () => node.users.bob.token;
  bob = createClient({ url: node.client, user: "bob", getToken, WebSocket, storage: false });
  bob.connect();
  await until(() => bob.getConnection().status === "online", "bob is online");
});
after(() => {
  bob?.close();
  return node?.stop();
});

async function newGroup(more) {
  const { group } = await server.createGroup({ name: "Ward", owner: "alice", members: ["bob"], ...more });
  await until(() => bob.getConversations().items.some(({ id }) => id === `g:${group}`), "bob is in the group");
  return { group };
}

function streamsIn(t, target) {
  const streams = createStreams(bob);
  t.after(streams.subscribe(() => {}));
  bob.open(target);
  streams.select(target);
  return streams;
}

async function messagesOf(conversation) {
  return (await server.history(conversation)).events.filter(({ event }) => event === "message");
}

test("unread messages are counted", async () => {
  await server.importUsers([{ user: 41 }]);
  for (const text of ["one", "two"]) await server.send({ user: 41 }, text, { from: "alice" });
  await until(async () => (await server.getUnread(41, { threads: true })).unread === 2, "both are counted");
});

test("contacts and blocks are set, listed and removed", async () => {
  await server.importUsers([{ user: 42 }]);
  for (const other of ["alice", "bob"]) await server.addContact(42, other);
  const contacts = [];
  for await (const { user } of server.all("GET /users/{user}/contacts", { user: 42, limit: 1 })) contacts.push(user);
  assert.deepEqual(contacts, ["alice", "bob"]);
  await server.removeContact("alice", 42);
  assert.deepEqual((await server.listContacts("alice")).users, []);
  await server.block("bob", 42);
  assert.equal((await server.listBlocks("bob")).users[0].user, "42");
  await server.unblock("bob", 42);
  assert.deepEqual((await server.listBlocks("bob")).users, []);
});

test("a profile is changed in part, also by an import", async () => {
  await server.importUsers([{ user: "carol", name: "Carol", fields: { ward: "3", room: "7" } }]);
  await server.changeProfile("carol", { fields: { room: null } });
  await server.importUsers([{ user: "carol", name: "Caroline" }], { update: true });
  assert.deepEqual(await server.getProfile("carol"), { name: "Caroline", avatar: "", fields: { ward: "3" } });
});

test("groups are found by an attribute", async () => {
  const { group } = await newGroup({ attributes: { status: "open" } });
  await newGroup({ attributes: { status: "closed" } });
  const { groups } = await server.listGroups({ attribute: "status", value: "open" });
  assert.deepEqual([groups.length, groups[0].group], [1, group]);
});

test("sent, scheduled and broadcast messages carry metadata", async () => {
  const heard = new Map();
  bob.on("message", (message) => heard.set(message.text, message.metadata));
  await server.send(BOB, "sent", { metadata });
  await server.schedule(BOB, "scheduled", { when: new Date(Date.now() + 3_000), metadata });
  await server.broadcast("broadcast", { metadata });
  for (const text of ["sent", "scheduled", "broadcast"]) {
    await until(() => heard.has(text), text);
    assert.deepEqual(heard.get(text), metadata);
  }
});

test("a bot reads and sends metadata", async (t) => {
  await server.importUsers([{ user: "helper" }]);
  const store = { load: async () => undefined, save: async () => {} };
  const bot = new Bot({ url: node.client, user: "helper", key: readFileSync(node.token_key_file), store });
  bot.onMessage((message) => message.reply("noted", { metadata: message.metadata }));
  const running = bot.run();
  t.after(() => Promise.all([bot.stop(), running]));
  await until(() => bot.isOnline, "the bot is online");
  const { conversation } = await server.send({ user: "helper" }, "note", { from: "alice", metadata });
  const reply = await until(async () => (await messagesOf(conversation))[1], "the reply");
  assert.deepEqual(reply.metadata, metadata);
});

test("typing and a signal reach a member", async () => {
  const conversation = `g:${(await newGroup()).group}`;
  const signals = [];
  bob.on("signal", ({ from, body }) => signals.push([from, body]));
  await server.typing(conversation, { from: "alice" });
  await until(() => bob.getConversation(conversation).typing.includes("alice"), "alice types");
  await server.signal(conversation, metadata, { from: "alice" });
  assert.deepEqual(await until(() => signals[0], "the signal"), ["alice", metadata]);
});

test("a streamed text grows, and becomes the message with its id", async (t) => {
  const streams = streamsIn(t, { user: "alice" });
  await server.send(BOB, "Hello", { from: "alice" });
  const clientMsgId = crypto.randomUUID();
  const shown = t.mock.method(server, "showText");
  async function* model() {
    for (const letter of "abcdefghij") yield letter;
    await until(() => streams.get().items[0]?.text === "abcdefghij", "the beginning is shown");
    yield "k";
  }
  const { conversation, seq } = await server.stream(BOB, model(), { from: "alice", clientMsgId, metadata });
  const last = (await messagesOf(conversation)).at(-1);
  assert.deepEqual(
    [last.seq, last.client_msg_id, last.body.text, last.metadata],
    [seq, clientMsgId, "abcdefghijk", metadata],
  );
  assert.equal(shown.mock.calls[0].arguments[2], "abcdefghij");
});

test("a failed source withdraws its text", async (t) => {
  const to = await newGroup();
  const streams = streamsIn(t, to);
  async function* model() {
    yield "Half";
    await until(() => streams.get().items.length, "the beginning is shown");
    throw new Error("no model");
  }
  await assert.rejects(server.stream(to, model()), /no model/);
  await until(() => !streams.get().items.length, "it is withdrawn");
  assert.deepEqual(await messagesOf(`g:${to.group}`), []);
});

test("a long stream becomes several messages, and an empty one none", async () => {
  const to = await newGroup();
  assert.equal((await server.stream(to, [" ", null])).seq, undefined);
  const { conversation } = await server.stream(to, ["word ".repeat(4_000)]);
  assert.equal((await messagesOf(conversation)).length, 2);
});

test("a stream shows no part of a restricted message", async (t) => {
  const to = await newGroup();
  await assert.rejects(server.stream(to, ["secret"], { onlyTo: ["alice"] }), /no such option/);
  const { seq } = await server.send(to, "note", { onlyTo: ["alice"] });
  const shown = t.mock.method(server, "showText");
  async function* model() {
    yield "secret";
    // Timers run in the order of their times, so the stream has had its turn after this one.
    await new Promise((resolve) => setTimeout(resolve, 150));
  }
  await server.stream(to, model(), { replyTo: seq });
  assert.equal(shown.mock.callCount(), 0);
});

test("an ignored field or parameter is reported once", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => {});
  for (const text of ["one", "two"]) await server.send(BOB, { kind: "text", text, colour: "red" });
  await server.listGroups({ colour: "red" });
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    ["ignored: there is no field body.colour", "ignored: there is no parameter colour"],
  );
});
