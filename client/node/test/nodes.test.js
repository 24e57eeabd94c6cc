// A backend with several addresses, against doubles of silent and slow nodes.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { Server } from "../src/index.js";

/** Returns its address. */
async function play(t, onRequest) {
  const http = createServer(onRequest).listen(0, "127.0.0.1");
  await once(http, "listening");
  t.after(() => http.close().closeAllConnections());
  return `http://127.0.0.1:${http.address().port}`;
}

test("requests leave a silent node together, and no refusal leads back to it", async (t) => {
  const heard = [];
  const silent = await play(t, ({ url }) => heard.push(url));
  const healthy = await play(t, ({ url }, answer) =>
    url.endsWith("nobody") ? answer.writeHead(404).end('{"name":"user_not_found"}') : answer.end("{}"),
  );
  const server = new Server({ url: [silent, healthy], apiKey: "cak_test", giveUpAfterMs: 180_000 });
  await Promise.all([server.getUser("alice"), server.getUser("bob")]);
  await assert.rejects(server.getUser("nobody"), { name: "user_not_found" });
  await server.getUser("carol");
  assert.deepEqual([...new Set(heard)].sort(), ["/readyz", "/v1/users/alice", "/v1/users/bob"]);
});

test("a slow request stays on a node that shows any sign of life", async (t) => {
  let waiting;
  let checks = 0;
  const slow = await play(t, ({ url }, answer) => {
    if (url !== "/readyz") waiting = answer;
    else if (++checks < 2) answer.writeHead(503).end();
    else for (const one of [answer, waiting]) one.end('{"user":"slow"}');
  });
  const other = await play(t, (_, answer) => answer.end('{"user":"other"}'));
  assert.equal((await new Server({ url: [slow, other], apiKey: "cak_test" }).getUser("alice")).user, "slow");
});
