// @ts-check
// The clients' shared ways to name a conversation, with a real node.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Bot, Server } from "@campanile/server";
import { startNode, until } from "../../js/test/node.js";
import { withIds } from "../src/ids.js";

const CASES = new URL("../../js/test/targets.json", import.meta.url);
const { user, others, group, cases, userFields } = JSON.parse(readFileSync(CASES, "utf8"));

test("each field of the server API with users takes a number", () => {
  for (const path of /** @type {string[]} */ (userFields.api)) {
    const body = (/** @type {any} */ id) => path.split(".").reduceRight((inner, name) => ({ [name]: inner }), id);
    assert.deepEqual(withIds({ body: body(7) }), { body: body("7") });
  }
});

test("the backend and a bot reach the conversation that a target names, or fail", async (t) => {
  const node = await startNode();
  const server = new Server({ url: node.api, apiKey: node.api_key });
  await server.importUsers([user, ...others].map((one) => ({ user: one })));
  await server.createGroup({ group, owner: user, name: "Sales", members: others });
  const store = { load: async () => undefined, save: async () => {} };
  const bot = new Bot({ url: node.client, user, key: readFileSync(node.token_key_file), store });
  bot.onMessage(() => {});
  const running = bot.run();
  t.after(async () => {
    bot.stop();
    await running;
    await node.stop();
  });
  await until(() => bot.isOnline, "the bot is online");

  for (const { target, id } of cases) {
    await t.test(JSON.stringify(target), async () => {
      if (typeof target === "string") {
        const read = bot.client.request({ type: "history", conversation: target, after: 0 });
        if (id) assert.equal((await read).events[0].conversation, id);
        else await assert.rejects(read);
      } else if (id) {
        const { conversation, seq } = await server.send(target, "Hello", { from: user, expiresInMs: 3_600_000 });
        // The bot has to read that message, whose expiry the reply inherits.
        const reply = await bot.send(target, "Hello again", { reply_to: seq, mentions: { users: [user] } });
        const [{ reply_to, expires_ms }] = (await server.history(id, { after: reply - 1 })).events;
        assert.deepEqual([conversation, reply_to, expires_ms > 0], [id, seq, true]);
      } else {
        await assert.rejects(server.send(target, "Hello", { from: user }));
        await assert.rejects(bot.send(target, "Hello"));
      }
    });
  }
});
