import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { createClient } from "@campanile/client";
import { Server } from "@campanile/server";
import { WebSocket } from "ws";
import { startNode, until } from "../../js/test/node.js";

const run = promisify(execFile);
const program = process.env.CAMPANILE_BIN ?? "";
let node, server, judge, status, asked;

/** An app's backend that looks at each message, and is deployed anew. */
before(async () => {
  node = await startNode();
  server = new Server({ url: node.api, apiKey: node.api_key });
  [status, asked] = [503, 0];
  judge = createServer((request, response) => {
    asked += 1;
    request.resume().on("end", () => response.writeHead(status).end());
  });
  await new Promise((resolve) => judge.listen(0, "127.0.0.1", () => resolve(undefined)));
  const url = `http://127.0.0.1:${judge.address().port}/check`;
  await run(program, ["filter", "hook", "--config", node.config, node.app, "judge", url, "--silent", "refuse"]);
});
after(async () => {
  judge?.close();
  await node?.stop();
});

test("a message waits while the app's backend cannot check it", async (t) => {
  const getToken = () => node.users.bob.token;
  const chat = createClient({ url: node.client, user: "bob", getToken, WebSocket, storage: false });
  t.after(() => chat.close());
  chat.connect();
  const byBob = chat.send({ user: "alice" }, "are you there?");
  const byApi = server.send({ user: "bob" }, "yes", { from: "alice" });
  await until(() => asked >= 4, "both were tried again");
  assert.equal(chat.getMessages({ user: "alice" }).items.at(-1)?.status, "sending");
  status = 200;
  assert.equal((await byApi).conversation, "p:alice:bob");
  assert.equal((await byBob).status, "acked");
});
