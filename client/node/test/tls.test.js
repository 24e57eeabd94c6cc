import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { Bot, Server } from "@campanile/server";
import { startNode, until } from "../../js/test/node.js";

test("with caFile, servers and bots trust the cluster's own certificate", async (t) => {
  const node = await startNode({ options: ["--tls"] });
  t.after(() => node.stop());
  const server = new Server({ url: node.api, apiKey: node.api_key, caFile: node.ca });
  const stranger = new Server({ url: node.api, apiKey: node.api_key });
  await assert.rejects(stranger.getUser("alice"), { name: "connection_failed", message: /set caFile/ });

  const key = await readFile(node.token_key_file);
  const store = { load: async () => undefined, save: async () => {} };
  const bot = new Bot({ url: node.api, user: "helper", key, store, caFile: node.ca });
  const heard = [];
  bot.onMessage(({ text }) => heard.push(text));
  const running = bot.run();
  await until(() => bot.isOnline, "the bot is online");
  await server.send({ user: "helper" }, "hello");
  await until(() => heard.length === 1, "the message");
  bot.stop();
  await running;
  assert.deepEqual(heard, ["hello"]);
});
