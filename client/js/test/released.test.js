// The client of the last release, from this repository's history, in one group with today's.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { WebSocket } from "ws";
import * as today from "../src/index.js";
import { noNode, startNode, until } from "./node.js";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const [, commit] = /^commit=(\w+)$/m.exec(await readFile(join(root, "tests/scripts/last-release"), "utf8"));
const archive = spawnSync("git", ["-C", root, "archive", commit, "client/js/package.json", "client/js/src"], {
  maxBuffer: 16 << 20,
});
const skip = noNode || (archive.status !== 0 && `machine: this checkout lacks the commit ${commit}`);

test("the released client follows threads, polls and broadcasts as plain messages", { skip }, async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "campanile-released-"));
  const node = await startNode();
  const clients = [];
  t.after(async () => {
    for (const chat of clients) chat.close();
    await node.stop();
    await rm(directory, { recursive: true });
  });
  assert.equal(spawnSync("tar", ["-x", "-C", directory], { input: archive.stdout }).status, 0);
  const released = await import(pathToFileURL(join(directory, "client/js/src/index.js")).href);
  const connect = async ({ createClient }, user, options) => {
    const getToken = () => node.users[user].token;
    const chat = createClient({ url: node.client, user, getToken, WebSocket, storage: false, ...options });
    clients.push(chat);
    chat.connect();
    await until(() => chat.getConnection().status === "online", "online");
    return chat;
  };
  const alice = await connect(today, "alice", { threads: true });
  const bob = await connect(released, "bob");
  const heard = [];
  bob.on("message", ({ text }) => heard.push(text));

  const team = await alice.createGroup("Team", ["bob"]);
  const first = await alice.send(team, "When do we release?");
  const thread = { conversation: team, thread: first.seq };
  await alice.send(thread, "Friday");
  const poll = await alice.send(team, { kind: "poll", question: "Lunch?", options: ["Pizza", "Sushi"] });
  await alice.vote(team, poll.seq, [1]);
  await alice.closePoll(team, poll.seq);
  await alice.send(team, "Sushi it is");
  const texts = ["When do we release?", "Friday", "📊 Lunch?\n1. Pizza\n2. Sushi", "Sushi it is"];
  await until(() => heard.length === texts.length, "bob hears all");
  assert.deepEqual(heard, texts);

  // His next start reads the same from the history, and he can answer.
  bob.close();
  const again = await connect(released, "bob");
  again.on("message", ({ text }) => heard.push(text));
  again.open(team);
  const shown = () => again.getMessages(team).items.filter(({ text }) => text);
  await until(() => shown().length === texts.length, "bob's history");
  assert.deepEqual(
    shown().map(({ text }) => text),
    texts,
  );
  assert.equal(shown()[1].replyTo, first.seq);
  assert.equal((await again.send(team, "Fine with me")).status, "acked");

  const response = await fetch(`${node.api}/broadcasts`, {
    method: "POST",
    headers: { authorization: `Bearer ${node.api_key}`, "content-type": "application/json" },
    body: JSON.stringify({ id: crypto.randomUUID(), body: { kind: "text", text: "We have moved" } }),
  });
  assert.ok(response.ok, await response.text());
  await until(() => heard.includes("We have moved"), "bob gets the broadcast");
});
