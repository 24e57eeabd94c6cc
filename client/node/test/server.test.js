import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { Server } from "@campanile/server";
import { isFullSize, journeyTest } from "../../js/test/node.js";

/** A service that gives these answers, one after the other; `undefined` cuts the connection. What it was asked is in `asked`. */
async function service(t, ...answers) {
  const asked = [];
  const sockets = new Set();
  const http = createServer(async (request, response) => {
    sockets.add(request.socket);
    const parts = await request.toArray();
    asked.push({ line: `${request.method} ${request.url}`, body: Buffer.concat(parts).toString() });
    const answer = answers.shift();
    if (!answer) return request.socket.destroy();
    const { status = 200, ...content } = answer;
    response.writeHead(status, { "content-type": "application/json" }).end(content.text ?? JSON.stringify(content));
  });
  await new Promise((resolve) => http.listen(0, "127.0.0.1", resolve));
  t.after(() => http.close());
  const url = `http://127.0.0.1:${http.address().port}`;
  return { url, asked, sockets, server: new Server({ url, apiKey: "cak_1" }) };
}

const unavailable = {
  status: 503,
  name: "unavailable",
  code: 1502,
  retryable: true,
  effect: "none",
  retry_after_ms: 1,
};

test("a message is sent again with the same id, over a connection that stays open", async (t) => {
  const { server, asked, sockets } = await service(t, unavailable, undefined, { seq: 1 }, { seq: 2 });
  assert.deepEqual(await server.send({ user: "bob" }, "hi"), { seq: 1 });
  assert.deepEqual(await server.send({ user: "bob" }, "again"), { seq: 2 });
  const ids = asked.map(({ body }) => JSON.parse(body).client_msg_id);
  assert.deepEqual([new Set(ids.slice(0, 3)).size, new Set(ids).size], [1, 2]);
  assert.match(ids[0], /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  assert.equal(sockets.size, 2);
});

test("what may have been done is not repeated if that has another effect", async (t) => {
  const { server, asked } = await service(t, unavailable, undefined);
  await assert.rejects(server.revokeLogins("alice"), { name: "connection_lost", effect: "unknown" });
  assert.equal(asked.length, 2);
});

test("what is so already is no error", async (t) => {
  const gone = { status: 404, name: "user_not_found", effect: "none", retryable: false };
  const already = { status: 409, name: "already_member", effect: "applied", retryable: false };
  const { server } = await service(t, undefined, gone, already, gone);
  assert.deepEqual(await server.removeMember("g", "bob"), { duplicate: true });
  assert.deepEqual(await server.addMembers("g", ["bob"]), { duplicate: true });
  await assert.rejects(server.removeMember("g", "bob"), { name: "user_not_found" });
});

test("a refusal has a name, a code and a sentence", async (t) => {
  const refusal = { name: "missing_scope", code: 1515, message: "the API key is not good for groups:read" };
  const told = { ...refusal, status: 403, effect: "none", retryable: false, trace_id: "t-1" };
  const { server } = await service(t, told, { status: 404, text: "<h1>Not found</h1>" }, { status: 404, message: "?" });
  await assert.rejects(server.getGroup("g"), { ...refusal, status: 403, traceId: "t-1" });
  await assert.rejects(server.getGroup("g"), { name: "not_the_service", message: /HTTP 404.* no JSON/ });
  await assert.rejects(server.getGroup("g"), { name: "not_the_service", message: /HTTP 404.* not of a node/ });
});

test("while a proxy reaches no node, requests are repeated that may be", async (t) => {
  const away = [
    { status: 502, text: "<h1>Bad gateway</h1>" },
    { status: 503, message: "no healthy upstream" },
  ];
  const { server, asked } = await service(t, ...away, { name: "Team" }, away[0]);
  assert.deepEqual(await server.getGroup("g"), { name: "Team" });
  await assert.rejects(server.revokeLogins("alice"), {
    name: "not_the_service",
    effect: "unknown",
    message: /HTTP 502/,
  });
  assert.equal(asked.length, 4);
});

test("all entries of a list come, however many pages it has", async (t) => {
  const page = (more, ...groups) => ({ groups: groups.map((group) => ({ group })), more });
  const { server, asked } = await service(t, page(true, "g1", "g2"), page(false, "g3"), page(false));
  const found = [];
  for await (const { group } of server.all("GET /users/{user}/groups", { user: "alice", limit: 2 })) found.push(group);
  for await (const _ of server.all("GET /groups")) assert.fail();
  assert.deepEqual(found, ["g1", "g2", "g3"]);
  const lines = asked.map(({ line }) => line);
  const first = "GET /v1/users/alice/groups?limit=2";
  assert.deepEqual(lines, [first, `${first}&after=g2`, "GET /v1/groups"]);
  await assert.rejects(server.all("GET /app").next(), /GET \/app: it has no pages/);
});

test("a search goes on over empty pages and lost answers, and can be ended", async (t) => {
  const pages = [{ hits: [], cursor: "a" }, undefined, { hits: [1], cursor: "a", partial: true }];
  pages.push({ hits: [2, 3], cursor: "b" }, { hits: [] });
  const { server, asked } = await service(t, ...pages, ...pages, pages[0]);
  const query = { user: "desk", text: "4711", limit: 3 };
  assert.deepEqual(await server.search(query), { hits: [1, 2, 3], cursor: "b", partial: true });
  assert.deepEqual(JSON.parse(asked[3].body), { ...query, cursor: "a", limit: 2 });
  assert.deepEqual(await server.search({ ...query, cursor: "b" }), { hits: [], partial: false });
  const found = [];
  for await (const hit of server.searchAll(query)) found.push(hit);
  assert.deepEqual(found, [1, 2, 3]);
  const ending = new AbortController();
  const searching = server.search(query, { signal: ending.signal });
  ending.abort();
  await assert.rejects(searching, { name: "AbortError" });
  assert.equal(asked.length, 11);
});

test("broadcasts, scheduled messages and the end of a poll are repeated unchanged", async (t) => {
  const calls = [
    (server) => server.broadcast("Sale!"),
    (server) => server.stopBroadcast("b"),
    (server) => server.schedule({ user: "bob" }, "hi", { when: new Date(5_000) }),
    (server) => server.closePoll("g:1", 2),
    (server) => server.endCall("p:a:b", 2),
  ];
  for (const call of calls) {
    const { server, asked } = await service(t, undefined, {});
    await call(server);
    assert.deepEqual(asked[1], asked[0]);
  }
});

test("a refusal after a lost answer does not say that nothing was done", async (t) => {
  const tooLate = { status: 409, name: "too_late", effect: "none", retryable: false };
  const { server } = await service(t, tooLate, undefined, tooLate);
  await assert.rejects(server.withdrawScheduled("u1"), { name: "too_late", effect: "none" });
  await assert.rejects(server.withdrawScheduled("u1"), { name: "too_late", effect: "unknown" });
});

test("a time that is none is told before anything is sent", async (t) => {
  const { server, asked } = await service(t);
  for (const when of [undefined, "tomorrow", 5_000, new Date("tomorrow")]) {
    await assert.rejects(server.schedule({ user: "bob" }, "hi", { when, file: Buffer.from("hi") }), /when: expected/);
  }
  assert.deepEqual(asked, []);
});

test("any id is one part of a path, and half of a character is no error", async (t) => {
  const { server, asked } = await service(t, {}, {}, {}, {}, {});
  await server.getUser(".");
  await server.getUser("..");
  await server.getUser("a/b?c\ud83d");
  await server.history("p:..:bob", { after: 0, limit: undefined });
  await server.send({ user: "bob" }, "cut \ud83d");
  const lines = asked.map(({ line }) => line);
  assert.deepEqual(lines, [
    "GET /v1/users/:.",
    "GET /v1/users/:..",
    "GET /v1/users/a%2Fb%3Fc%EF%BF%BD",
    "GET /v1/conversations/p%3A..%3Abob/messages?after=0",
    "POST /v1/messages",
  ]);
  assert.equal(JSON.parse(asked[4].body).body.text, "cut \ufffd");
  for (const user of ["", undefined, null, {}]) await assert.rejects(server.getUser(user), /user: /);
});

test("many requests at once share some connections", async (t) => {
  const count = isFullSize ? 3_000 : 200;
  const { server, sockets, asked } = await service(t, ...Array.from({ length: count }, () => ({ seq: 1 })));
  const users = Array.from({ length: count }, (_, number) => `user-${number}`);
  const sent = await Promise.all(users.map((user) => server.send({ user }, "Good morning")));
  assert.deepEqual([sent.length, asked.length, sockets.size], [count, count, 64]);
});

journeyTest("thousands of requests get through a rate limit, however long that takes", async (t) => {
  const refusal = { ...unavailable, status: 429, name: "rate_limited", code: 1516 };
  const begun = Date.now();
  let done = 0;
  const http = createServer((request, response) => {
    const isEarly = done > (Date.now() - begun) / 4;
    if (!isEarly) done += 1;
    const answer = isEarly ? refusal : { status: 200, seq: done };
    request.resume().on("end", () => response.writeHead(answer.status).end(JSON.stringify(answer)));
  });
  await new Promise((resolve) => http.listen(0, "127.0.0.1", resolve));
  t.after(() => http.close());
  // All together take longer than one of them may.
  const url = `http://127.0.0.1:${http.address().port}`;
  const server = new Server({ url, apiKey: "cak_1", giveUpAfterMs: 4_000 });
  const users = Array.from({ length: 1_500 }, (_, number) => `user-${number}`);
  const sent = await Promise.all(users.map((user) => server.send({ user }, "Good morning")));
  assert.deepEqual([sent.length, Date.now() - begun > 4_000], [1_500, true]);
});

test("any number of users is imported", async (t) => {
  const results = [100, 100, 50].map((length) => ({ results: Array.from({ length }, () => ({ created: true })) }));
  const { server, asked } = await service(t, ...results);
  const users = Array.from({ length: 250 }, (_, number) => ({ user: `user-${number}` }));
  assert.equal((await server.importUsers(users)).results.length, 250);
  assert.deepEqual(JSON.parse(asked[2].body).users.length, 50);
});

test("several addresses are tried in turn", async (t) => {
  const { url, asked } = await service(t, { users: [] });
  const closed = createServer();
  await new Promise((resolve) => closed.listen(0, "127.0.0.1", resolve));
  const { port } = closed.address();
  await new Promise((resolve) => closed.close(resolve));
  const server = new Server({ url: [`http://127.0.0.1:${port}/v1/`, `${url}/v1`], apiKey: "cak_1" });
  assert.deepEqual(await server.listUsers({ limit: 3 }), { users: [] });
  assert.deepEqual(asked, [{ line: "GET /v1/users?limit=3", body: "" }]);
  const alone = new Server({ url: `http://127.0.0.1:${port}`, apiKey: "cak_1", giveUpAfterMs: 0 });
  await assert.rejects(alone.listUsers(), { name: "connection_failed", effect: "none" });
});

test("a wrong address or key is told at once", () => {
  assert.throws(() => new Server({ url: "chat.example.org", apiKey: "cak_1" }), /expected https:/);
  assert.throws(() => new Server({ url: "https://chat.example.org", apiKey: "cak_1\n" }), /without spaces/);
  assert.throws(() => new Server({ url: "https://chat.example.org", apiKey: undefined }), /expected cak_/);
});

test("a request with a misspelled restriction is not made without it", async (t) => {
  const { server, asked } = await service(t, { seq: 1 });
  const bob = { user: "bob" };
  for (const call of [
    () => server.send(bob, "secret", { onlyto: ["bob"] }),
    () => server.broadcast("for staff", { kinds: ["staff"] }),
  ]) {
    await assert.rejects(call, { name: "TypeError", message: /no such option/ });
  }
  assert.deepEqual(asked, []);
  await server.send(bob, "shipped", { from: "shop", orderId: 7 });
  assert.equal(asked.length, 1, "a program's own fields pass");
});
