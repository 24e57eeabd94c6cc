import assert from "node:assert/strict";
import { test } from "node:test";
import { Bot, Message, Server } from "@campanile/server";
import { tokenFor } from "../../js/test/pretended.js";
import { Sender } from "../src/sender.js";

const url = "http://127.0.0.1:1";
const to = { group: "01936f3e-7c00-7000-8000-00000000000a" };
const body = { kind: "text", text: "note" };
const server = Object.assign(new Server({ url, apiKey: "cak_1" }), { request: (_, request) => request.body.only_to });
const bot = new Sender({ request: ({ only_to }) => ({ seq: only_to }) });

for (const [name, sender] of Object.entries({ server, bot })) {
  test(`${name}.send passes an empty list on with a warning`, async (t) => {
    const warn = t.mock.method(console, "warn", () => {});
    assert.equal(await sender.send(to, body), undefined);
    for (const options of [{ onlyTo: [] }, { only_to: [] }]) assert.deepEqual(await sender.send(to, body, options), []);
    assert.equal(warn.mock.callCount(), 2);
  });

  test(`${name}.send refuses recipients in the body`, () =>
    assert.rejects(sender.send(to, { ...body, only_to: ["bob"] }), /only_to/));

  test(`${name}.send refuses recipients in the client's option more`, () =>
    assert.rejects(sender.send(to, body, { more: { only_to: ["bob"] } }), /more\.only_to/));
}

test("server.schedule refuses an empty list", () =>
  assert.rejects(server.schedule(to, body, { when: new Date(), onlyTo: [] }), /onlyTo/));

test("a message lists its recipients", () => {
  assert.deepEqual(new Message({ body, only_to: ["bot"] }).onlyTo, ["bot"]);
});

test("a bot refuses the store of another app", async (t) => {
  t.mock.method(console, "error", () => {});
  const store = { load: async () => ({ version: 1, user: "alice", app: "north" }), save: async () => {} };
  const south = new Bot({ url, user: "alice", store, getToken: () => tokenFor("south") });
  south.onMessage(() => {});
  await assert.rejects(south.run(), { name: "wrong_app" });
});
