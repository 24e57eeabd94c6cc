import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { after, before, test } from "node:test";
import { WebSocket } from "ws";
import { createClient, createLater } from "../src/index.js";
import { memoryStorage } from "../src/storage.js";
import { startNode, startWay, until } from "./node.js";

let node, way;
before(async () => {
  node = await startNode();
  way = await startWay(node.client);
});
after(async () => {
  way?.close();
  await node?.stop();
});

/** A client that is closed after the test. */
function client(t, user, options = {}) {
  const getToken = () => node.users[user].token;
  const chat = createClient({ url: way.url, user, getToken, WebSocket, storage: false, ...options });
  t.after(() => chat.close());
  return chat;
}

const isOnline = (chat) => until(() => chat.getConnection().status === "online", "online");

test("before it connects it shows that nothing is there yet, also on a server", () => {
  const chat = createClient({ url: "wss://chat.example.org/v1/connect", user: "alice", getToken: () => "t" });
  assert.deepEqual(chat.getConversations(), { items: [], hasMore: false, loading: true });
  assert.equal(chat.getMessages({ user: "bob" }), chat.getMessages({ user: "bob" }));
  assert.deepEqual(chat.getConnection(), { status: "connecting" });
  assert.equal(chat.conversationId({ user: "Bob" }), "p:Bob:alice");
});

test("a program ends after close()", async () => {
  const source = new URL("../src/index.js", import.meta.url);
  const program = `
    import { WebSocket } from "ws";
    import { createClient } from ${JSON.stringify(source)};
    const chat = createClient({ url: "${way.url}", user: "alice", getToken: () => "${node.users.alice.token}", WebSocket });
    chat.connect();
    await chat.send({ user: "alice" }, "a note to myself");
    chat.close();`;
  const options = ["--input-type=module", "--eval", program];
  const child = spawn(process.execPath, options, {
    cwd: new URL("..", import.meta.url),
    stdio: "inherit",
    timeout: 20_000,
  });
  assert.equal(await new Promise((resolve) => child.on("exit", resolve)), 0);
});

test("options that cannot work are refused by name", () => {
  const right = { url: "ws://127.0.0.1/v1/connect", user: "alice", getToken: () => "t" };
  createClient(right);
  for (const [wrong, message] of [
    [{ url: "https://chat.example.org" }, /^url must begin with ws:\/\/ or wss:\/\/$/],
    [{ url: [] }, /^url /],
    [{ user: "" }, /user/],
    [{ getToken: "t" }, /^getToken /],
    [{ getToken: undefined }, /getToken or password/],
    [{ password: "p" }, /getToken or password/],
    [{ storage: {} }, /^storage /],
    [{ tokens: 1 }, /tokens/],
  ]) {
    assert.throws(() => createClient({ ...right, ...wrong }), { name: "TypeError", message });
  }
});

test("a message with an unknown option is not sent without it", () => {
  const chat = createClient({ url: "ws://127.0.0.1:1/v1/connect", user: "alice", getToken: () => "" });
  const bob = { user: "bob" };
  for (const options of [{ only_to: ["bob"] }, { burn: true }]) {
    assert.throws(() => chat.send(bob, "secret", options), /is no option/);
    assert.throws(() => createLater(chat).schedule(bob, "secret", 1, options), /is no option/);
  }
  assert.deepEqual(chat.getMessages(bob).items, []);
});

test("shows a message at once, delivers it, and tells listeners once a turn", async (t) => {
  const [alice, bob] = [client(t, "alice"), client(t, "bob")];
  const heard = [];
  bob.on("message", ({ text }) => heard.push(text));
  bob.connect();
  await isOnline(bob);

  let calls = 0;
  const unsubscribe = alice.subscribe(() => calls++);
  const sent = alice.send({ user: "bob" }, "hello");
  alice.send({ user: "bob" }, "again");
  assert.equal(calls, 0);
  assert.equal(alice.getMessages({ user: "bob" }).items[0].status, "sending");
  await Promise.resolve();
  assert.equal(calls, 1);

  alice.connect();
  const result = await sent;
  assert.equal(result.status, "acked");
  await until(() => heard.length === 2, "bob hears it");
  assert.deepEqual(heard, ["hello", "again"]);
  unsubscribe();
});

for (const upgrades of ["passed", "refused"]) {
  test(`sends once what was said while the connection was cut, with WebSockets ${upgrades}`, async (t) => {
    const way = await startWay(node.client, upgrades);
    t.after(() => way.close());
    const [alice, bob] = ["alice", "bob"].map((user) => client(t, user, { url: way.url, longPolling: true }));
    const heard = [];
    bob.on("message", ({ text }) => heard.push(text));
    for (const chat of [alice, bob]) chat.connect();
    await Promise.all([isOnline(alice), isOnline(bob)]);
    const texts = Array.from({ length: 100 }, (_, count) => `message ${count}`);
    const sent = texts.map((text, count) => {
      if (count % 30 === 10) setImmediate(() => way.cut());
      return alice.send({ user: "bob" }, text);
    });
    const results = await Promise.all(sent);
    assert.ok(results.every(({ status }) => status === "acked"));
    await until(() => heard.length >= texts.length, "bob hears all");
    assert.deepEqual(heard, texts);
  });
}

/** What bob's program hears of alice after a break in which she did `deeds`. */
async function hearAfterBreak(t, deeds, count) {
  const first = client(t, "bob", { positions: {} });
  first.connect();
  await isOnline(first);
  const [positions, since] = [first.getPositions(), first.getServiceTime()];
  first.close();

  const alice = client(t, "alice");
  alice.connect();
  const conversation = await deeds(alice);

  const second = client(t, "bob", { positions, since });
  const events = [];
  second.on("event", (event) => event.conversation === conversation && events.push(event));
  second.connect();
  await until(() => events.length === count, `${count} events`);
  return events;
}

test("a program goes on where an earlier run stopped", async (t) => {
  const alice = client(t, "alice");
  alice.connect();
  await alice.send({ user: "bob" }, "before");
  const write = async (chat) => {
    await chat.send({ user: "bob" }, "while you");
    return (await chat.send({ user: "bob" }, "were away")).conversation;
  };
  const events = await hearAfterBreak(t, write, 2);
  assert.deepEqual(
    events.map(({ body }) => body.text),
    ["while you", "were away"],
  );
});

test("a program hears all of a group that began while it was away", async (t) => {
  const begin = async (chat) => {
    const group = await chat.createGroup("New", ["bob"]);
    await chat.send(group, "welcome");
    return group;
  };
  const events = await hearAfterBreak(t, begin, 2);
  assert.deepEqual(
    events.map(({ seq, event }) => [seq, event]),
    [
      [1, "group_created"],
      [2, "message"],
    ],
  );
});

test("names the user of a token that is another's, and sentences are for people", async (t) => {
  const chat = client(t, "alice", { getToken: () => node.users.bob.token });
  chat.connect();
  const closed = await until(() => chat.getConnection().status === "closed" && chat.getConnection(), "closed");
  assert.match(closed.error.message, /"bob".*"alice"/);

  const alice = client(t, "alice", { getToken: undefined, password: node.users.alice.password });
  alice.connect();
  await assert.rejects(alice.recall({ user: "nobody-here" }, 1), (error) => {
    assert.equal(error.name, "not_a_member");
    assert.match(error.message, /^You are not/);
    return true;
  });
});

test("a closed client can begin again", async (t) => {
  const alice = client(t, "alice");
  alice.connect();
  await isOnline(alice);
  alice.close();
  assert.equal(alice.getConnection().status, "closed");
  assert.equal((await settledSoon(alice.send({ user: "bob" }, "later"))).status, "pending");
  alice.connect();
  await isOnline(alice);
  await until(() => alice.getMessages({ user: "bob" }).items.every(({ status }) => status === "sent"), "sent");
});

/** The result of a promise, if it has one already. */
const settledSoon = (promise) =>
  Promise.race([promise, new Promise((resolve) => setImmediate(resolve, { status: "pending" }))]);

test("a logout without a connection ends the lasting login at the service later", async (t) => {
  const storage = memoryStorage();
  const login = { getToken: undefined, stay: true, storage };
  const alice = client(t, "alice", { ...login, password: node.users.alice.password });
  alice.connect();
  await isOnline(alice);
  const [name] = await until(async () => {
    const keys = await storage.keys(`campanile/${new URL(way.url).host}/alice/stay/`);
    return keys.length && keys;
  }, "the secret");
  const secret = await storage.get(name);
  way.block();
  await alice.logout();
  way.allow();

  client(t, "bob", { storage }).connect();
  await until(async () => !(await storage.keys("campanile/logouts/")).length, "nothing is owed");
  await storage.set(name, secret);
  const again = client(t, "alice", login);
  again.connect();
  const status = () => again.getConnection().status;
  await until(() => status() !== "connecting", "an answer");
  assert.equal(status(), "closed");
});
