import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { Server, verifyWebhook } from "@campanile/server";
import { Webhook } from "standardwebhooks";
import { startNode, until } from "../../js/test/node.js";

const run = promisify(execFile);
const program = process.env.CAMPANILE_BIN ?? "";
let node;
let server;
let http;
let calls;

before(async () => {
  node = await startNode();
  server = new Server({ url: node.api, apiKey: node.api_key });
  calls = [];
  http = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString();
    calls.push({ headers: request.headers, body });
    response.end();
  });
  await new Promise((resolve) => http.listen(0, "127.0.0.1", resolve));
});
after(async () => {
  http?.close();
  await node?.stop();
});

/** The standard's own library throws if a call is not good; so does ours. */
function verified(secret) {
  return calls.map(({ headers, body }) => {
    const { payload } = verifyWebhook(secret, headers, body);
    assert.deepEqual(new Webhook(secret).verify(body, headers), payload);
    return payload;
  });
}

const texts = (events) => events.map(({ data }) => data.body?.text);

test("a webhook is called with what people say, and the standard's library accepts it", async () => {
  const url = `http://127.0.0.1:${http.address().port}/chat`;
  const hook = ["hooks", "add", "--config", node.config, "--json", node.app, "orders", url];
  const { secret } = JSON.parse((await run(program, [...hook, "--texts", "--own-messages"])).stdout);
  await server.send({ user: "bob" }, "h\u00e9 \u{1f514} 你好");
  await until(() => calls.length === 1, "the webhook is called");
  assert.deepEqual(texts(verified(secret)), ["h\u00e9 \u{1f514} 你好"]);
  await run(program, ["hooks", "remove", "--config", node.config, node.app, "orders"]);
});

test("a program on this machine hears of events without any webhook", async (t) => {
  calls.length = 0;
  const secret = `whsec_${Buffer.alloc(24, 7).toString("base64")}`;
  const url = `http://127.0.0.1:${http.address().port}/chat`;
  const forward = ["--forward", url, "--secret", secret, "--own-messages"];
  const reach = ["--server", new URL(node.api).origin, "--api-key-file", `${node.directory}/api.key`];
  const listening = spawn(program, ["hooks", "listen", "--event", "message.*", ...reach, ...forward]);
  t.after(() => listening.kill());
  const lines = [];
  createInterface({ input: listening.stdout }).on("line", (line) => lines.push(line));
  await new Promise((resolve) => listening.stderr.once("data", resolve));
  await server.send({ user: "bob" }, "first");
  await server.send({ user: "bob" }, "second");
  await until(() => lines.length === 2, "both are printed");
  assert.deepEqual(texts(verified(secret)), ["first", "second"]);
  assert.match(lines[1], /message\.sent p:bob:system \d+ system: second → 200 OK$/);
});
