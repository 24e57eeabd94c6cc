// The rarer cases of streams and questions. js/test/page/agents.test.js has the journey in a browser.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { after, before, test } from "node:test";
import { createClient, createStreams } from "@campanile/client";
import { Bot, Server, signToken } from "@campanile/server";
import WebSocket from "ws";
import { startNode, until } from "../../js/test/node.js";
import { overflow } from "../src/answer-text.js";

const YES = [{ id: "yes", text: "Yes" }];
let node;
let key;

before(async () => {
  node = await startNode();
  key = readFileSync(node.token_key_file, "utf8");
  // A filter changes how the service answers a repeated id.
  const filter = ["filter", "links", "main", "links", "--action", "mask", "--config", node.config];
  execFileSync(process.env.CAMPANILE_BIN, filter);
});
after(() => node?.stop());

/** Returns the function that stops it. */
async function startBot(t, user, handler) {
  const server = new Server({ url: node.api, apiKey: node.api_key });
  await server.importUsers([{ user }]);
  await server.setKind(user, "bot");
  const bot = new Bot({ url: node.client, user, key, store: join(node.directory, `${user}.json`), concurrency: 1 });
  bot.onMessage(handler);
  const running = bot.run();
  const stop = () => Promise.all([bot.stop(), running]);
  t.after(stop);
  await until(() => bot.isOnline, "the bot is online");
  return stop;
}

/** A user who has this conversation open. */
async function reader(t, user, target) {
  const getToken = () => signToken({ key, app: "main", user });
  const client = createClient({ url: node.client, user, getToken, WebSocket, threads: true, shareTabs: false });
  const streams = createStreams(client);
  const shown = [];
  t.after(streams.subscribe(() => shown.push(...streams.get().items.map(({ text }) => text))));
  t.after(client.close);
  client.connect();
  await until(() => client.getConnection().status === "online", "the user is online");
  client.open(target);
  streams.select(target);
  const messages = () => client.getMessages(target).items.filter(({ seq, body }) => seq && body);
  return {
    client,
    streams,
    shown,
    messages,
    say: (content, more) => client.send(target, content, more),
    sees: (text) => until(() => streams.get().items.find((item) => item.text === text), "the text grows"),
    gets: (text) => until(() => messages().find((item) => item.text === text), text),
    isQuiet: () => until(() => !streams.get().items.length, "no text grows"),
  };
}

test("a long text is cut between paragraphs, never in a character, and code stays code", () => {
  assert.equal(overflow("x".repeat(16_384)), undefined);
  const paragraph = "word ".repeat(2_000);
  assert.deepEqual(overflow(`${paragraph}\n\n${paragraph}`), { full: paragraph, rest: paragraph });
  assert.deepEqual(overflow(`a${"🔔".repeat(4_096)}`), { full: `a${"🔔".repeat(4_094)}`, rest: "🔔🔔" });
  const { full, rest } = overflow(`\`\`\`js\n${"a();\n".repeat(4_000)}`);
  assert.ok(full.endsWith("a();\n```") && full.length <= 16_384 && rest.startsWith("```js\na();"));
  for (const [start, reopened] of [
    ["```\na\n````", ""],
    ["1. Run\n   ```sh", "```sh\n"],
    ["````md\n```js", "````md\n"],
  ]) {
    assert.equal(overflow(`${start}\n${paragraph}\n\n${paragraph}`).rest, reopened + paragraph);
  }
});

test("the guide's recipe for the package ai shows only a normal stop as finished", async () => {
  const guide = readFileSync(new URL("../../../docs/build/agents.md", import.meta.url), "utf8");
  const recipe = new Function("streamText", "model", `return ${guide.match(/^async function\* answer.*?^}/ms)}`);
  const end = async (finishReason) =>
    (await recipe(() => ({ fullStream: [{ type: "finish", finishReason }] }))().next()).value;
  assert.equal(await end("stop"), undefined);
  for (const reason of ["length", "content-filter", "tool-calls", "other"]) assert.equal(await end(reason), " […]");
  await assert.rejects(end("error"));
});

test("a long answer reaches a late reader, never shrinks, and becomes several messages", async (t) => {
  const model = new PassThrough({ objectMode: true });
  await startBot(t, "writer", (message) => message.stream(model));
  const early = await reader(t, "alice", { user: "writer" });
  await early.say("Write");
  const long = "ü".repeat(5_000);
  model.write(`${long}\r\n\u001b\ud83d`);
  await early.sees(`${long}\n`);
  model.write("\udd14");
  const late = await reader(t, "alice", { user: "writer" });
  await late.sees(`${long}\n🔔`);
  const lengths = early.shown.map(({ length }) => length);
  assert.deepEqual(
    lengths,
    lengths.toSorted((a, b) => a - b),
  );
  model.write(long);
  await early.sees(`🔔${long}`);
  model.end("!");
  await early.gets(`🔔${long}!`);
  assert.deepEqual(
    early.messages().map(({ text }) => text),
    ["Write", long, `🔔${long}!`],
  );
  await early.isQuiet();
});

test("an answer grows in its thread, and only the user who asked stops it", async (t) => {
  const model = new PassThrough({ objectMode: true });
  await startBot(t, "member", (message) => message.thread && message.stream(model));
  const owner = await reader(t, "alice", { user: "bob" });
  const conversation = await owner.client.createGroup("Team", ["bob", "member"]);
  const main = await reader(t, "alice", conversation);
  await main.say("Topic");
  const thread = { conversation, thread: (await main.gets("Topic")).seq };
  const [alice, bob] = await Promise.all(["alice", "bob"].map((user) => reader(t, user, thread)));
  await alice.say("Why?");
  const { id, canStop } = await bob.sees(" ");
  assert.equal(canStop, false);
  const signalled = new Promise((resolve) => alice.client.on("signal", resolve));
  const ignored = bob.streams.stop(id);
  await signalled;
  model.write("Because");
  assert.equal((await alice.sees("Because")).canStop, true);
  await Promise.all([alice.streams.stop(id), ignored]);
  assert.equal((await bob.gets("Because")).id, id);
  assert.deepEqual(main.shown, []);
});

test("a model that fails, or is stopped before its first word, leaves no message", async (t) => {
  const logged = t.mock.method(console, "error", () => {});
  const models = [0, 1].map(() => new PassThrough({ objectMode: true }));
  let runs = 0;
  await startBot(t, "silent", async (message) => {
    if (message.text === "Next") return message.reply("Here");
    await message.stream(models[runs++]);
    message.signal.throwIfAborted();
  });
  const alice = await reader(t, "alice", { user: "silent" });
  await alice.say("Think");
  models[0].write("A false start");
  await alice.sees("A false start");
  models[0].destroy(new Error("the model is down"));
  await alice.streams.stop((await alice.sees(" ")).id);
  await alice.say("Next");
  await alice.gets("Here");
  assert.deepEqual([alice.messages().length, runs, logged.mock.callCount()], [3, 2, 1]);
});

test("a question ends without an answer, and holds up no other conversation", async (t) => {
  await startBot(t, "asking", async (message) => {
    const timeoutMs = message.text === "Hurry" ? 1 : undefined;
    const answer = await message.ask("sure", `${message.text}?`, YES, { timeoutMs });
    await message.reply(`${message.text}: ${answer}`);
  });
  const [alice, bob] = await Promise.all(["alice", "bob"].map((user) => reader(t, user, { user: "asking" })));
  await alice.say("Pay");
  await alice.gets("Pay?");
  await bob.say("Hurry");
  await bob.gets("Hurry: undefined");
  assert.deepEqual((await bob.gets("Hurry?")).body.buttons, []);
  await alice.say("Wait");
  await alice.gets("Pay: undefined");
  await alice.gets("Wait?");
});

test("a restarted handler finds its answers, but not for a question that has changed", async (t) => {
  const start = (amount) =>
    startBot(t, "cashier", async (message) => {
      const first = await message.ask("order", "This order?", YES);
      const second = await message.ask("refund", `Refund ${amount}?`, YES).catch(() => "failed");
      await message.reply(`${first}, ${second}`);
    });
  const stop = await start(5);
  const alice = await reader(t, "alice", { user: "cashier" });
  const press = async (question, button = "yes") =>
    alice.say({ kind: "pressed", button, text: "Yes" }, { replyTo: (await alice.gets(question)).seq });
  await alice.say("Refund");
  assert.equal((await press("This order?", "never offered")).error.name, "message_refused");
  await press("This order?");
  await alice.gets("Refund 5?");
  await stop();
  await press("Refund 5?");
  await start(500);
  await alice.gets("Refund 500?");
  assert.deepEqual((await alice.gets("Refund 5?")).body.buttons, []);
  await alice.say("No");
  await alice.gets("yes, undefined");
});

test("the answer of a second run replaces that of a failed one, and stopped code is closed", async (t) => {
  t.mock.method(console, "error", () => {});
  let runs = 0;
  async function* model() {
    yield ["word ".repeat(7_000), "In short", "```js\na();"][runs++];
    if (runs === 1) throw new Error("the model is down");
    if (runs === 3) await new Promise(() => {});
  }
  await startBot(t, "second", (message) => message.stream(model()));
  const alice = await reader(t, "alice", { user: "second" });
  await alice.say("Write");
  await alice.say("Code");
  await alice.streams.stop((await alice.sees("```js\na();")).id);
  const answers = alice.messages().filter(({ from }) => from === "second");
  assert.deepEqual(
    answers.map(({ text }) => text),
    ["In short", "```js\na();\n```"],
  );
});

test("a restricted message gets restricted answers, and nothing waits for who is gone", async (t) => {
  t.mock.method(console, "error", () => {});
  let signal;
  await startBot(t, "discreet", async (message) => {
    signal = message.signal;
    await message.stream(message.from === "bob" ? ["A secret"] : new PassThrough());
    await message.reply("A secret reply");
    await message.replyInThread("Another secret", { only_to: undefined });
    await assert.rejects(message.reply("A misspelled secret", { onlyTo: ["bob"] }), /only_to/);
    await message.reply("For all", { only_to: [] });
    await message.ask("sure", "Secret?", YES);
  });
  const { client } = await reader(t, "alice", { user: "discreet" });
  const group = (await client.createGroup("Desk", ["bob", "discreet"])).slice(2);
  const [alice, bob] = await Promise.all(["alice", "bob"].map((user) => reader(t, user, { group })));
  await bob.say("Between us", { more: { only_to: ["discreet"] } });
  await bob.gets("Secret?");
  await bob.client.request({ type: "leave", group });
  await alice.say("Think");
  await alice.sees(" ");
  assert.deepEqual(
    alice.messages().map(({ text }) => text),
    ["For all", "Think"],
  );
  await client.request({ type: "kick", group, user: "discreet" });
  await until(() => signal.aborted, "the model is stopped");
});
