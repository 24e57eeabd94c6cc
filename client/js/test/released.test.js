// Each released client in one group with today's, and calls that worked with earlier releases.
import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { Server } from "@campanile/server";
import { WebSocket } from "ws";
import * as today from "../src/index.js";
import { startNode, until } from "./node.js";

const RELEASED = new URL("../../../tests/interfaces/released/", import.meta.url);

test("a message is sent without the options that restrict nothing", (t) => {
  const chat = today.createClient({ url: "ws://127.0.0.1:1/v1/connect", user: "alice", getToken: () => "" });
  t.after(() => chat.close());
  const bob = { user: "bob" };
  for (const file of [new Blob(["invoice"]), new Uint8Array(1)])
    assert.throws(() => chat.send(bob, "hi", { file }), /no option file/);
  // They wait for a connection until the client closes.
  for (const options of [{ file: "4711" }, { file: { id: 1, size: 3 } }, { only_to: [] }])
    chat.send(bob, "hi", options).catch(() => {});
  assert.equal(chat.getMessages(bob).items.length, 3);
});

const bundles = (await readdir(RELEASED)).filter((name) => name.endsWith(".mjs.gz"));
assert.ok(bundles.length > 0, "no released client is stored");
for (const name of bundles)
  test(`${name} follows threads, polls, broadcasts, metadata and streams`, (t) => follows(t, new URL(name, RELEASED)));

/** @param {import("node:test").TestContext} t @param {URL} bundle */
async function follows(t, bundle) {
  const node = await startNode();
  const clients = [];
  t.after(async () => {
    for (const chat of clients) chat.close();
    await node.stop();
  });
  const released = await import(`data:text/javascript;base64,${gunzipSync(await readFile(bundle)).toString("base64")}`);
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

  const server = new Server({ url: node.api, apiKey: node.api_key });
  await server.send({ group: team }, "Your appointment", { from: "alice", metadata: { appointment: 7 } });
  await until(() => shown().at(-1).text === "Your appointment", "bob sees a message with metadata");

  // Each request of a backend repeats the text from offset 0.
  const streams = released.createStreams(again);
  t.after(streams.subscribe(() => {}));
  streams.select(team);
  const streamed = () => streams.get().items.map(({ text }) => text);
  async function* model() {
    let text = "";
    for (const part of ["It ", "is ", "Friday"]) {
      yield part;
      text += part;
      await until(() => streamed()[0]?.trim() === text.trim(), `bob sees "${text}"`);
    }
  }
  await server.stream({ group: team }, model(), { from: "alice" });
  await until(() => shown().at(-1).text === "It is Friday" && !streamed().length, "the message replaces its parts");
}
