// A reply that loses its target loses the readers that it would inherit, so every spelling of the option counts.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Message, Server } from "@campanile/server";
import { restrictedBySeq, withInheritedReaders } from "../src/restrictions.js";
import { Sender } from "../src/sender.js";

const to = { group: "01936f3e-7c00-7000-8000-00000000000a" };
const conversation = `g:${to.group}`;
const body = { kind: "text", text: "Code?" };
const note = { conversation, seq: 5, event: "message", from: "bob", client_msg_id: "1", body, only_to: ["bot"] };
const SPELLINGS = [
  { reply_to: 5 },
  { replyTo: 5 },
  { ReplyTo: 5 },
  { replyto: "5" },
  { reply_to: null, replyTo: 5 },
  { reply_to: 5, replyTo: null },
  { more: { reply_to: 5 } },
  { more: { replyTo: 5 } },
];

/** Calls a method with these options, and resolves to the fields of the message that it sends. */
async function sentBy(method, options) {
  let sent;
  const keep = async (fields) => {
    sent = fields;
    return { seq: 10 };
  };
  const server = new Server({ url: "http://127.0.0.1:1", apiKey: "cak_1" });
  server.request = (_, { body }) => keep(body);
  const client = {
    user: "bot",
    conversationId: () => conversation,
    request: async (frame) => (frame.type === "history" ? { events: [note] } : keep(frame)),
    send: (_, __, { replyTo, more } = {}) => keep({ reply_to: replyTo, ...more }),
  };
  const sender = new Sender(client);
  await {
    "server.send": () => server.send(to, "4711", options),
    "server.schedule": () => server.schedule(to, "4711", { when: new Date(0), ...options }),
    "bot.send": async () => sender.send(to, "4711", await restrictedBySeq(client, to, options)),
    "bot.client.send": () => withInheritedReaders(client).send(to, "4711", options),
    "message.reply": () => new Message({ ...note, seq: 9 }, sender).reply("4711", options),
  }[method]();
  return sent;
}

for (const method of ["server.send", "server.schedule", "bot.send", "bot.client.send", "message.reply"]) {
  test(`${method} takes the reply option in any spelling`, async () => {
    for (const options of SPELLINGS) assert.equal((await sentBy(method, options)).reply_to, 5, JSON.stringify(options));
  });
}

for (const method of ["bot.send", "bot.client.send"]) {
  test(`${method} inherits the readers in any spelling`, async () => {
    for (const options of SPELLINGS) assert.deepEqual((await sentBy(method, options)).only_to, ["bob"]);
  });
}

test("a method's own spelling comes first", async () => {
  assert.equal((await sentBy("server.send", { reply_to: 4, replyTo: 5 })).reply_to, 5);
  assert.equal((await sentBy("bot.send", { replyTo: 4, reply_to: 5 })).reply_to, 5);
});

test("a frame has only the protocol's spelling", async () => {
  assert.equal((await sentBy("bot.send", { replyTo: 5 })).replyTo, undefined);
});

test("a value that is no seq is ignored in another spelling", async () => {
  assert.equal((await sentBy("server.send", { reply_to: "desk@example.org" })).reply_to, undefined);
  assert.equal((await sentBy("bot.send", { replyTo: "desk@example.org" })).reply_to, undefined);
});

test("a copy of an event keeps its readers, but not the message that it quotes", async () => {
  const { reply_to, only_to } = await sentBy("server.send", { ...note, reply_to: 4 });
  assert.deepEqual([reply_to, only_to], [undefined, ["bot"]]);
});

test("a reply to an event may have the event's fields among its options", async () => {
  assert.equal((await sentBy("server.send", { ...note, reply_to: note.seq })).reply_to, 5);
  assert.equal((await sentBy("server.send", { conversation, reply_to: 5 })).reply_to, 5);
});
