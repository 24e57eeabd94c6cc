// A connection by long polling has the limits of a WebSocket.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { startNode, until } from "../node.js";
import { addressOf, openBare, post } from "./bare.js";

let node;
before(async () => {
  node = await startNode({ settings: "[rates]\nconnections_per_ip = 5\nrequests_per_device = 10" });
});
after(() => node?.stop());

const run = async (...words) =>
  (await promisify(execFile)(process.env.CAMPANILE_BIN, [...words, "--config", node.config])).stdout;
/** The node trusts this machine as a proxy. */
const from = (address) => ({ headers: { "x-forwarded-for": address } });

async function logIn(options) {
  const bare = await openBare(node.client, options);
  assert.equal((await bare.logIn(node.users.alice.token)).type, "hello");
  return bare;
}

test("a page of an unknown origin learns why it is refused, and a known one may keep its preflight", async () => {
  const { name, close, headers } = await openBare(node.client, { headers: { origin: "https://other.example" } });
  assert.deepEqual([name, close, headers["access-control-allow-origin"]], ["forbidden", 4503, "*"]);
  const preflight = await post(addressOf(node.client, "send"), {
    method: "OPTIONS",
    headers: { origin: "http://localhost:5173", "access-control-request-method": "POST" },
  });
  assert.match(preflight.headers["access-control-allow-headers"], /campanile-connection/);
  assert.equal(preflight.headers["access-control-max-age"], "600");
});

test("it ends without a login in time", async () => {
  assert.equal(await (await openBare(node.client)).end(), 4502);
});

test("it ends after a wrong number, too much, bad frames and `close`", async () => {
  for (const [end, ...request] of [
    [410, "send", 0, "{}"],
    [410, "send", 2, "{}"],
    [410, "receive", 0],
    [410, "close", 0],
    [4501, "send", 1, "x".repeat(65_537)],
    [4501, "send", 1, `${"x".repeat(43_690)}\n`.repeat(3)],
    [4501, "send", 1, "{}\n".repeat(65)],
    [4500, "send", 1, "x\n".repeat(10)],
    [1007, "send", 1, Buffer.from([255])],
  ]) {
    const bare = await logIn();
    await bare.call(...request);
    assert.equal(await bare.end(), end, String(request).slice(0, 40));
  }
});

test("a user's requests count for the session, and all others for the address", async () => {
  const user = await logIn(from("192.0.2.7"));
  await user.ask({ type: "ping" });
  const stranger = await openBare(node.client, from("192.0.2.7"));
  stranger.connection = "9.0";
  assert.equal((await stranger.receive()).status, 410);
  const tries = await Promise.all(Array.from({ length: 100 }, stranger.receive));
  assert.ok(tries.some(({ status }) => status === 429));
  for (let count = 0; count < 30; count += 1) assert.ok(await user.ask({ type: "ping" }));

  const pings = Array.from({ length: 64 }, (_, at) => JSON.stringify({ id: 100 + at, type: "ping" }));
  await user.call("send", 32, pings.join("\n"));
  await until(async () => (await user.receive()).frames.some(({ name }) => name === "rate_limited"), "a refusal");
  await user.call("close", 0);
});

test("the login's record names the transport, and a block ends the connection", async () => {
  const bare = await logIn(from("203.0.113.7"));
  const ended = bare.end();
  await bare.send({ type: "ping" });
  assert.match(await run("audit", "read", "--reason", "test"), /transport\/long-polling/);
  await run("security", "block", "--net", "203.0.113.7/32", "--for", "1h", "--reason", "test");
  // The second is for a client that was between two requests.
  assert.ok([4504, 403].includes(await ended));
  assert.equal((await bare.receive()).name, "address_blocked");
  assert.equal((await openBare(node.client, from("203.0.113.7"))).name, "address_blocked");
});
