import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Bot, Server } from "@campanile/server";
import { startNode, startWay, until } from "../../js/test/node.js";
import { currentMessage } from "../src/history.js";

let node;
let key;
let server;
let directory;

before(async () => {
  node = await startNode();
  key = await readFile(node.token_key_file, "utf8");
  directory = await mkdtemp(join(tmpdir(), "bots-"));
  server = new Server({ url: node.api, apiKey: node.api_key });
  const names = ["carol", "dave", "echo", "crashing", "failing", "signalled", "cut", "brief"];
  await server.importUsers(names.map((user) => ({ user })));
});
after(async () => {
  await node?.stop();
  if (directory) await rm(directory, { recursive: true });
});

/** A store that can be set back, as after a crash. */
function memory() {
  const store = {
    state: undefined,
    load: async () => structuredClone(store.state),
    save: async (state) => {
      store.state = structuredClone(state);
    },
  };
  return store;
}

/** Runs a bot while `story` is told. What comes once the story begins is handled. */
async function whileRunning({ user, store, url = node.client }, handler, story) {
  const bot = new Bot({ url, user, key, store });
  bot.onMessage(handler);
  const running = bot.run();
  try {
    await until(() => bot.isOnline, "the bot is online");
    await story(bot);
  } finally {
    bot.stop();
    await running;
  }
}

const say = (from, to, text) => server.send({ user: to }, text, { from });

/** What is in the conversation of the two. */
async function texts(...users) {
  const { events } = await server.history(`p:${users.sort().join(":")}`);
  return events.filter(({ event }) => event === "message").map(({ body }) => body.text);
}

const said = (text, ...users) => until(async () => (await texts(...users)).includes(text), text);

test("each message is answered once, also those that came while the bot was away", async () => {
  const bot = { user: "echo", store: join(directory, "echo.json") };
  const answer = (message) => message.reply(`re: ${message.text}`);
  await say("alice", "echo", "before the first start");
  await whileRunning(bot, answer, async () => {
    await say("alice", "echo", "1");
    await said("re: 1", "alice", "echo");
  });
  for (const text of ["2", "3", "4"]) await say("alice", "echo", text);
  await say("carol", "echo", "a conversation that began meanwhile");
  await say("carol", "echo", "and went on");
  const { group, conversation } = await server.createGroup({ owner: "alice", name: "Team" });
  await server.send({ group }, "before the bot was there", { from: "alice" });
  await server.addMembers(group, ["echo"]);
  await server.send({ group }, "welcome", { from: "alice" });
  const answersInGroup = async () => (await server.history(conversation)).events.filter(({ from }) => from === "echo");
  await whileRunning(bot, answer, async () => {
    await said("re: and went on", "carol", "echo");
    await said("re: 4", "alice", "echo");
    await until(async () => (await answersInGroup()).length > 0, "an answer in the group");
  });
  await whileRunning(bot, answer, async () => {
    await say("alice", "echo", "5");
    await said("re: 5", "alice", "echo");
  });
  const away = ["2", "3", "4", "re: 2", "re: 3", "re: 4"];
  assert.deepEqual(await texts("alice", "echo"), ["before the first start", "1", "re: 1", ...away, "5", "re: 5"]);
  assert.equal((await texts("carol", "echo")).length, 4);
  assert.deepEqual(
    (await answersInGroup()).map(({ body }) => body.text),
    ["re: welcome"],
  );
  assert.equal((await server.listDevices("echo")).devices.length, 1);
});

test("a handler that runs again after a crash sends no second answer", async () => {
  const bot = { user: "crashing", store: memory() };
  const answers = ["first words", "other words"];
  const handled = [];
  const answer = async (message) => {
    handled.push(await message.reply(answers.shift()));
  };
  await whileRunning(bot, answer, async () => {});
  const before = bot.store.state;
  await whileRunning(bot, answer, async () => {
    await say("bob", "crashing", "hello");
    await until(() => handled.length === 1, "an answer");
  });
  bot.store.state = before;
  await whileRunning(bot, answer, () => until(() => handled.length === 2, "the same message again"));
  assert.deepEqual(handled, [2, undefined]);
  assert.deepEqual(await texts("bob", "crashing"), ["hello", "first words"]);
});

test("a bot that is stopped as soon as it is online gets what comes afterwards", async () => {
  const options = { user: "brief", store: memory() };
  const first = new Bot({ url: node.client, key, ...options });
  first.onMessage(() => {});
  const running = first.run();
  while (!first.isOnline) await new Promise(setImmediate);
  first.stop();
  await running;
  await say("alice", "brief", "hello");
  await whileRunning(
    options,
    (message) => message.reply("here"),
    () => said("here", "alice", "brief"),
  );
});

test("a handler that fails is tried again and blocks nobody else", async (t) => {
  const told = t.mock.method(console, "error", () => {});
  const handled = [];
  const answer = (message) => {
    if (message.text === "bad" && !handled.includes("somebody else"))
      throw new Error("the handler fails until bob's message is handled");
    handled.push(message.text);
  };
  await whileRunning({ user: "failing", store: memory() }, answer, async () => {
    await say("alice", "failing", "bad");
    await until(() => told.mock.callCount() > 0, "the bot logs the failure");
    await say("alice", "failing", "after it");
    await say("bob", "failing", "somebody else");
    await until(() => handled.length === 3, "all messages");
  });
  assert.deepEqual(handled, ["somebody else", "bad", "after it"]);
  assert.match(told.mock.calls[0].arguments[0], /message 1 of p:alice:failing is tried again/);
});

test("a message is read again, through an outage, unless it has just come", async () => {
  const [told, stored] = ["told", "stored"].map((text) => ({ event: "message", seq: 1, time_ms: 0, body: { text } }));
  const outage = [Object.assign(new Error("no leader"), { name: "unavailable", code: 1502 })];
  const request = async () => (outage.length > 0 ? Promise.reject(outage.pop()) : { events: [stored] });
  const at = (time, hasWaited) => currentMessage({ request, getServiceTime: () => time }, told, hasWaited);
  assert.deepEqual([await at(5, false), await at(5, true), await at(5_000, false)], [told, stored, stored]);
});

test("nothing is lost or answered twice when the connection is", async (t) => {
  t.mock.method(console, "warn", () => {});
  const way = await startWay(node.client);
  t.after(() => way.close());
  const answer = (message) => message.reply(`re: ${message.text}`);
  await whileRunning({ user: "cut", store: memory(), url: way.url }, answer, async () => {
    for (const text of ["1", "2", "3"]) {
      way.cut();
      await say("carol", "cut", text);
      await say("dave", "cut", text);
    }
    await said("re: 3", "carol", "cut");
    await said("re: 3", "cut", "dave");
  });
  for (const user of ["carol", "dave"]) {
    const answers = (await texts(user, "cut")).filter((text) => text.startsWith("re: "));
    assert.deepEqual(answers, ["re: 1", "re: 2", "re: 3"]);
  }
});

test("a signal ends the bot once its handler has ended", async () => {
  const program = `
    import { readFileSync } from "node:fs";
    import { Bot } from "@campanile/server";
    const [url, key, store] = process.argv.slice(1);
    const bot = new Bot({ url, user: "signalled", key: readFileSync(key), store });
    bot.onMessage(async (message) => {
      console.log("begun");
      await new Promise((resolve) => setTimeout(resolve, 300));
      await message.reply("done");
    });
    await bot.run();`;
  const store = join(directory, "signalled.json");
  const state = () => readFile(store, "utf8").then(JSON.parse, () => undefined);
  const options = ["--input-type=module", "-e", program, "--", node.client, node.token_key_file, store];
  const child = spawn(process.execPath, options, { cwd: import.meta.dirname, stdio: ["ignore", "pipe", "inherit"] });
  const ended = new Promise((resolve) => child.on("exit", resolve));
  await until(state, "the first start");
  await say("dave", "signalled", "hello");
  await new Promise((resolve) => child.stdout.once("data", resolve));
  child.kill("SIGTERM");
  assert.equal(await ended, 0);
  assert.deepEqual(await texts("dave", "signalled"), ["hello", "done"]);
  assert.ok((await state()).positions["p:dave:signalled"] >= 1);
});

test("a bot that the service does not let in says so", async () => {
  const bot = new Bot({ url: node.client, user: "echo", store: memory(), key, app: "other" });
  bot.onMessage(() => {});
  await assert.rejects(bot.run(), { name: "bad_credentials" });
});

test("what is wrong with the options is told at once", () => {
  const good = { url: "wss://chat.example.org", user: "echo", store: "echo.json", getToken: () => "" };
  assert.throws(() => new Bot({ ...good, url: "chat.example.org" }), /expected wss:/);
  assert.throws(() => new Bot({ ...good, store: undefined }), /store: /);
  assert.throws(() => new Bot({ ...good, getToken: undefined }), /key or getToken/);
  assert.throws(() => new Bot({ ...good, getToken: undefined, key: "main.key" }), /not its name/);
});
