import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { createClient } from "@campanile/client";
import { Server, signToken } from "@campanile/server";
import { WebSocket } from "ws";
import { startNode, startWay, until } from "../../js/test/node.js";
import { runAnswerCases } from "../../node/test/answer-cases.js";

const MAIN = fileURLToPath(new URL("../src/main.js", import.meta.url));
const CLIENT = fileURLToPath(new URL("client.py", import.meta.url));
const PYTHON = process.env.PYTHON ?? "python3";

let node;
let server;
before(async () => {
  node = await startNode();
  server = new Server({ url: node.api, apiKey: node.api_key });
  await server.importUsers([{ user: "carol" }]);
  await server.setProfile("bob", { name: "Bob Müller" });
});
after(() => node?.stop());

const optionsOf = (user, url = node.client) => ["--url", url, "--user", user, "--dir", join(node.directory, user)];
const texts = (result) => result.messages?.map((message) => message.text) ?? result;

function run(args, input = "") {
  return new Promise((resolve) => {
    const done = (error, stdout, stderr) => resolve({ failed: Boolean(error), said: stdout + stderr });
    execFile(process.execPath, [MAIN, ...args], done).stdin.end(input);
  });
}

async function startMcp(t, mode, args) {
  const child = spawn(PYTHON, [CLIENT, mode, process.execPath, MAIN, ...args], { stdio: ["pipe", "pipe", "inherit"] });
  const ended = once(child, "exit");
  t.after(() => child.stdin.end() && ended);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const next = async () => JSON.parse((await lines.next()).value);
  const call = (name, input = {}) => {
    child.stdin.write(`${JSON.stringify([name, input])}\n`);
    return next();
  };
  return { ...(await next()), call };
}

test("Alice's assistant reads her chats, and nothing of a group that she has left", async (t) => {
  const bob = createClient({ url: node.client, user: "bob", getToken: () => node.users.bob.token, WebSocket });
  bob.connect();
  t.after(bob.close);
  const board = await bob.createGroup("Board", ["alice"], { kind: "work" });
  await bob.send(board, "No refund for anybody");
  await bob.send({ user: "carol" }, "A refund for Carol");
  const { seq } = await bob.send({ user: "alice" }, "Order 4711 is refunded");
  await server.send({ user: "alice" }, "In three days", { from: "bob", thread: seq });
  await bob.recall({ user: "alice" }, (await bob.send({ user: "alice" }, "A wrong refund")).seq);
  await bob.send({ user: "alice" }, "The code of the door", { more: { burn: true } });

  const { call, tools, version } = await startMcp(t, "2026-07-28", optionsOf("alice"));
  assert.equal(version, "2026-07-28");
  assert.deepEqual(Object.keys(tools), ["list_conversations", "read_messages", "search_messages", "find_people"]);
  assert.match((await call("list_conversations")).error, /campanile-mcp login/);

  // She logs in while her assistant runs.
  const { password } = node.users.alice;
  assert.ok((await run(["login", ...optionsOf("alice")], "a wrong one\n")).failed);
  assert.match((await run(["login", ...optionsOf("alice")], `${password}\n`)).said, /Logged in as alice/);
  for (const name of readdirSync(join(node.directory, "alice"))) {
    const file = join(node.directory, "alice", name);
    assert.equal(statSync(file).mode & 0o077, 0);
    assert.ok(!readFileSync(file, "utf8").includes(password));
  }
  const search = async (more) => texts(await call("search_messages", { text: "refund", ...more }));
  assert.deepEqual(await search(), ["Order 4711 is refunded", "No refund for anybody"]);
  assert.deepEqual(await search({ before: "2020-01-01" }), []);

  await server.removeMember(board.slice(2), "alice");
  assert.deepEqual(await search(), ["Order 4711 is refunded"]);
  assert.match((await call("read_messages", { conversation: board })).error, /not_a_member/);
  assert.match((await call("read_messages", { conversation: "p:bob:carol" })).error, /conversation of alice/);

  const whole = ["Order 4711 is refunded", "In three days"];
  assert.deepEqual(texts(await call("read_messages", { conversation: "bob", thread: seq })), whole);
  for (const [start, expected] of [
    [{}, whole.toReversed()],
    [{ after: 0 }, whole],
  ]) {
    const read = [];
    for (let page = { next: start }; page.next; read.push(...texts(page))) {
      page = await call("read_messages", { conversation: "bob", limit: 1, ...page.next });
    }
    assert.deepEqual(read, expected);
  }
  const { conversations, names } = await call("list_conversations");
  assert.equal(conversations.find((one) => one.with === "bob").last_read_seq, 0);
  assert.ok(!conversations.some((one) => one.conversation === board));
  assert.equal(names.bob, "Bob Müller");
  assert.deepEqual(await call("find_people", { text: "mueller" }), { people: [{ user: "bob", name: "Bob Müller" }] });

  // Long messages come in smaller pages.
  const long = [1, 2, 3, 4].map((number) => `${"long ".repeat(3_000)}${number}`);
  for (const text of long) await bob.send({ user: "alice" }, text);
  const latest = await call("read_messages", { conversation: "bob" });
  const earlier = await call("read_messages", { conversation: "bob", ...latest.next });
  assert.deepEqual([...texts(earlier), ...texts(latest)], [...whole, ...long]);
  const found = await call("search_messages", { text: "long" });
  assert.ok(found.cursor && found.messages.length < long.length);

  assert.match((await run(["logout", ...optionsOf("alice")])).said, /Logged out/);
  await until(async () => /not logged in/.test((await call("list_conversations")).error), "the assistant is out");
});

test("Bob's assistant, with the older handshake, sends only where he allows it", async (t) => {
  const { group } = await server.createGroup({ name: "Team", owner: "bob", members: ["carol"] });
  const way = await startWay(node.client);
  t.after(() => way.close());
  const token = ["--token-command", `echo ${node.users.bob.token}`];
  const allowed = ["--allow-send", "carol", "--allow-send", `g:${group}`];
  const { call, version } = await startMcp(t, "legacy", [...optionsOf("bob", way.url), ...token, ...allowed]);
  assert.match(version, /^2025/);
  const send = (conversation, text) => call("send_message", { conversation, text });

  way.block();
  assert.match((await send("carol", "Dictated offline")).error, /No connection/);
  way.allow();
  for (const id of ["alice", "p:bob:alice", "bob"])
    assert.match((await send(id, "Dictated")).error, /Nothing was sent/);
  await send("p:bob:carol", "Dictated for Carol");
  await send(`g:${group}`, "Dictated for all");
  const { hits } = await server.search({ user: "bob", text: "dictated" });
  assert.deepEqual(hits.map(({ message }) => [message.conversation, message.from, message.body.text]).sort(), [
    [`g:${group}`, "bob", "Dictated for all"],
    ["p:bob:carol", "bob", "Dictated for Carol"],
  ]);
});

test("an answer is as private as its question", async (t) => {
  const token = signToken({ key: readFileSync(node.token_key_file, "utf8"), app: "main", user: "helper" });
  const options = [...optionsOf("helper"), "--token-command", `echo ${token}`, "--allow-send", "bob"];
  let mcp;
  let group;
  async function send(conversation, input) {
    mcp ??= await startMcp(t, "legacy", [...options, "--allow-send", conversation]);
    group ??= conversation;
    const { error, seq } = await mcp.call("send_message", { conversation, text: "4711", ...input });
    if (error) throw new Error(error);
    return seq;
  }
  await runAnswerCases(t, node, {
    send: ({ chosen, lifts }, { conversation, names }) =>
      send(conversation, { ...names, ...chosen, lift_restrictions: lifts }),
  });

  await t.test("a reply has more readers only with lift_restrictions", async () => {
    const reply = { reply_to: await send(group, { only_to: ["bob"] }), only_to: ["bob", "alice"] };
    await assert.rejects(send(group, reply), /alice cannot read/);
    await send(group, { ...reply, lift_restrictions: true });
  });

  await t.test("a model's empty values lift nothing, even from a note to oneself", async () => {
    const note = await send(group, { only_to: ["helper"], expires_in_ms: 600_000 });
    await send(group, { reply_to: note, only_to: [], expires_in_ms: 0, burn: false });
    const { messages } = await mcp.call("read_messages", { conversation: group, after: note });
    assert.deepEqual(messages[0].only_to, ["helper"]);
  });
});

test("every tool takes what models send, and says what it does", async (t) => {
  await server.importUsers([{ user: "dana" }, { user: "gone" }]);
  const { group, conversation } = await server.createGroup({ name: "Desk", owner: "dana", members: ["bob", "gone"] });
  for (const from of ["gone", "bob", "bob"]) await server.send({ group }, "Parcel 4712", { from });
  await server.deactivateUser("gone");
  const token = signToken({ key: readFileSync(node.token_key_file, "utf8"), app: "main", user: "dana" });
  const options = [...optionsOf("dana"), "--token-command", `echo ${token}`, "--allow-send", conversation];
  const { call, tools } = await startMcp(t, "2026-07-28", options);
  const needed = {
    list_conversations: {},
    read_messages: { conversation },
    search_messages: { text: "parcel" },
    find_people: { text: "bob" },
    send_message: { conversation, text: "Hello" },
  };
  for (const [name, { title, annotations, inputSchema }] of Object.entries(tools)) {
    const readOnlyHint = name !== "send_message";
    const hints = { readOnlyHint, destructiveHint: false, idempotentHint: readOnlyHint, openWorldHint: true };
    assert.deepEqual([typeof title, annotations], ["string", hints]);
    assert.ok((inputSchema.required ?? []).every((field) => field in needed[name]));
    const plain = await call(name, needed[name]);
    for (const empty of [null, ""]) {
      const filled = Object.fromEntries(Object.keys(inputSchema.properties).map((field) => [field, empty]));
      const result = await call(name, { ...filled, ...needed[name] });
      assert.deepEqual([name, result.error, Object.keys(result)], [name, undefined, Object.keys(plain)]);
    }
  }
  const read = (input) => call("read_messages", { conversation, ...input });
  assert.deepEqual(texts(await read({ limit: "2", after: "0", thread: 0 })), ["Parcel 4712"]);
  for (const input of [{ limit: "two" }, { limit: "51" }, { conversation: "" }, { count: 2 }])
    assert.match((await read(input)).error, new RegExp(Object.keys(input)[0]));

  const search = (input) => call("search_messages", { text: 4712, files: "false", ...input });
  assert.equal((await search({ from: "gone" })).messages.length, 1);
  assert.equal((await search({ from: "@bob", cursor: "null", files: "False" })).messages.length, 2);
  assert.deepEqual(texts(await search({ from: "carol" })), []);
  assert.match((await search({ from: "Bob" })).error, /no active user with the id "Bob".* bob\?/);
  assert.match((await search({ from: "zoe" })).error, /find_people/);

  const send = (input) => call("send_message", { conversation, text: "@bob see this", ...input });
  for (const input of [{ mentions: ["Bob"] }, { only_to: ["Bob"] }, { only_to: "Bob" }])
    assert.match((await send(input)).error, /Nothing was sent.* bob\?/);
  for (const only_to of [[""], [null], "@", "bob, dana"]) assert.ok((await send({ only_to })).error);
  for (const text of ["null", "@bob"])
    assert.deepEqual(texts(await read({ after: (await send({ text })).seq - 1 })), [text]);
  const { seq } = await send({ mentions: "@bob", only_to: '["bob"]', expires_in_ms: "600000" });
  const [{ mentions, only_to, expires_ms, time_ms }] = (await server.history(conversation, { after: seq - 1 })).events;
  assert.deepEqual([mentions.users, only_to, expires_ms - time_ms], [["bob"], ["bob"], 600_000]);
});

test("a further login leaves the user logged in, whether it is misspelled or fails", async (t) => {
  const { password } = node.users.bob;
  const logIn = (user, typed) => run(["login", ...optionsOf("bob"), "--user", user], `${typed}\n`);
  await logIn("bob", password);
  assert.match((await logIn("Bob", password)).said, /Logged in as bob.* --user bob/);
  assert.ok((await logIn("bob", "a wrong one")).failed);
  const { call } = await startMcp(t, "legacy", optionsOf("bob"));
  assert.equal((await call("list_conversations")).error, undefined);
});

test("a wrong option is named", async () => {
  const good = ["--url", "http://127.0.0.1:7400", "--user", "alice"];
  assert.match((await run([])).said, /--url and --user are required/);
  assert.match((await run([...good, "--url", "localhost:7400"])).said, /--url: expected/);
  assert.match((await run([...good, "--allow-send", "Bob Müller"])).said, /neither a user's id/);
});
