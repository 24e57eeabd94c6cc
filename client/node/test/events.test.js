import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { Server } from "@campanile/server";

/** A store in memory, which has what a crashed process left. */
function memory(state) {
  return { load: async () => structuredClone(state), save: async (next) => (state = structuredClone(next)) };
}

/** A service with this many events, two a page. Every third request fails. */
async function startFeed(t, total) {
  const asked = Object.assign([], { types: [] });
  const http = createServer((request, response) => {
    const { searchParams } = new URL(request.url, "http://feed");
    asked.push(searchParams.get("wait"));
    asked.types.push(searchParams.get("types"));
    if (asked.length % 3 === 0) return request.socket.destroy();
    const after = Number(searchParams.get("after") ?? 0);
    const events = [after + 1, after + 2].filter((id) => searchParams.has("after") && id <= total);
    const page = { events: events.map((id) => ({ id: `evt_${id}` })), cursor: String(after + events.length) };
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(page));
  });
  await new Promise((resolve) => http.listen(0, "127.0.0.1", resolve));
  t.after(() => http.close().closeAllConnections());
  const server = new Server({ url: `http://127.0.0.1:${http.address().port}`, apiKey: "cak_1" });
  return { server, asked };
}

test("each event is processed once, though the process ends in the middle of a page", async (t) => {
  const { server, asked } = await startFeed(t, 5);
  const store = memory();
  const processed = [];
  for await (const { id } of server.events({ store })) {
    if (id === "evt_4") break; // The process ends while it handles this one.
    processed.push(id);
  }
  for await (const { id } of server.events({ store })) {
    processed.push(id);
    if (id === "evt_5") break;
  }
  assert.deepEqual(processed, ["evt_1", "evt_2", "evt_3", "evt_4", "evt_5"]);
  assert.deepEqual([...new Set(asked)], [null, "30"]);
});

test("only the wanted types are asked for", async (t) => {
  const { server, asked } = await startFeed(t, 1);
  for await (const _ of server.events({ store: memory(), types: ["message.*", "device.*"] })) break;
  assert.deepEqual([...new Set(asked.types)], ["message.*,device.*"]);
});

test("the loop ends when it is to", async (t) => {
  const { server } = await startFeed(t, 0);
  const stopping = new AbortController();
  setTimeout(() => stopping.abort(), 20);
  for await (const _ of server.events({ store: memory(), signal: stopping.signal })) assert.fail();
});
