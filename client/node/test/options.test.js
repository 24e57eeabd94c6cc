// Options and arguments that could disclose, lose or double a message.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { test } from "node:test";
import { Message, Server } from "@campanile/server";
import { openSource } from "../src/file-source.js";
import { Sender } from "../src/sender.js";

const ID = "01936f3e-7c00-7000-8000-00000000000a";
const OTHER_ID = "01936f3e-7c00-7000-8000-00000000000b";
const bob = { user: "bob" };
const body = { kind: "text", text: "hi" };
const event = { conversation: "p:bob:bot", seq: 1, time_ms: 1, event: "message", from: "bob", client_msg_id: ID, body };

/** Calls a method with these options, and resolves to the fields of the request that it makes. */
async function requestOf(method, options) {
  const requests = [];
  const request = async (fields) => ({ seq: requests.push(fields) });
  const server = new Server({ url: "http://127.0.0.1:1", apiKey: "cak_1" });
  server.request = (_, { body, ...parameters }) => request({ ...parameters, ...body });
  const sender = new Sender({ request });
  await {
    send: () => server.send(bob, "hi", options),
    edit: () => server.edit(event.conversation, 1, "hi", options),
    schedule: () => server.schedule(bob, "hi", { when: new Date(0), ...options }),
    broadcast: () => server.broadcast("hi", options),
    revokeLogins: () => server.revokeLogins("bob", options),
    "bot.send": () => sender.send(bob, "hi", options),
    reply: () => new Message(event, sender).reply("hi", options),
  }[method]();
  assert.equal(requests.length, 1);
  return requests[0];
}

for (const [method, options, field, value] of [
  ["send", { client_msg_id: ID }, "client_msg_id", ID],
  ["send", { clientMsgId: ID, client_msg_id: OTHER_ID }, "client_msg_id", ID],
  ["send", { client_msg_id: ID.replaceAll("-", ""), state: "shipped" }, "client_msg_id", ID.replaceAll("-", "")],
  ["send", { onlyTo: [], only_to: ["bot"] }, "only_to", ["bot"]],
  ["send", { expires_in_ms: 5 }, "expires_in_ms", 5],
  ["broadcast", { clientMsgId: ID }, "id", ID],
  ["schedule", { later_id: ID }, "later_id", ID],
  ["revokeLogins", { device: "phone", keep_out: true }, "keep_out", true],
  ["bot.send", { clientMsgId: ID }, "client_msg_id", ID],
  ["reply", { client_msg_id: ID, clientMsgId: OTHER_ID }, "client_msg_id", ID],
]) {
  test(`${method} takes its ${field} from ${Object.keys(options).join(" before ")}`, async () => {
    assert.deepEqual((await requestOf(method, options))[field], value);
  });
}

test("the reply to an unedited message keeps its id", async () => {
  assert.equal((await requestOf("reply")).client_msg_id, "cedcff89-200b-8bf7-8ebe-4ac979b745ba");
});

for (const [method, what, options] of [
  ["send", "the id of an event", event],
  ...["conversation", "seq", "event", "time_ms"].map((field) => [
    "send",
    `an id beside an event's ${field}`,
    { client_msg_id: ID, [field]: event[field] },
  ]),
  ["schedule", "the id of a listed message without its state", { later_id: ID, from_backend: true }],
  ["edit", "the id of an event", event],
  ["schedule", "the id of a listed message", { later_id: ID, state: "failed" }],
  ["send", "an id that is no UUID", { client_msg_id: "order-7" }],
  ["reply", "an id that is no UUID", { clientMsgId: "order-7" }],
  ["send", "options of other methods", { laterId: ID, keepOut: true, kinds: ["order"] }],
  ["schedule", "options of other methods", { clientMsgId: ID }],
  ["edit", "the id with which the message was sent", { client_msg_id: ID }],
  ["reply", "an id that its other replies may share", { clientMsgId: ID }],
  ["revokeLogins", "options of other methods", { burn: true, kinds: ["phone"] }],
  ["reply", "options of other methods", { laterId: ID, keepOut: true }],
  ["send", "empty restrictions", { only_to: [], burn: false, expires_in_ms: null }],
  ["reply", "empty restrictions", { onlyTo: [] }],
]) {
  test(`${method} ignores ${what}`, async () => {
    const { client_msg_id, later_id, id } = await requestOf(method, options);
    assert.ok(![ID, "order-7"].includes(client_msg_id ?? later_id ?? id));
  });
}

const api = JSON.parse(readFileSync(new URL("../../../docs/openapi.json", import.meta.url)));
const filters = Object.keys(api.components.schemas.BroadcastFilter.properties);
const camelCase = [{ onlyTo: ["bob"] }, { OnlyTo: "bob" }, { expiresInMs: 5 }];
const anyCase = [...camelCase, { only_to: ["bob"] }, { expires_in_ms: 5 }, { burn: true }];
for (const [method, restrictions] of Object.entries({
  send: [{ OnlyTo: "bob" }, { expiresinms: 5 }],
  edit: anyCase,
  schedule: anyCase,
  broadcast: [...anyCase, ...filters.map((name) => ({ [name]: "some" }))],
  "bot.send": camelCase,
  reply: camelCase,
})) {
  test(`${method} refuses a restriction that it would ignore`, async () => {
    for (const options of restrictions) await assert.rejects(requestOf(method, options), /no such option|snake case/);
  });
}

test("a message that a test has built replies through a sender that can only send", async () => {
  assert.equal(await new Message(event, { send: async () => 2 }).reply("hi"), 2);
});

test("a stream that was read before is not sent as an empty file", async () => {
  const file = Readable.from([Buffer.from("invoice")]);
  await file.toArray();
  await assert.rejects(openSource(file, "a.pdf"), /already read/);
});
