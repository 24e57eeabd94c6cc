import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { Server, signToken } from "@campanile/server";
import { startNode } from "../../js/test/node.js";

let node;
let server;

before(async () => {
  node = await startNode();
  server = new Server({ url: node.api, apiKey: node.api_key });
});
after(() => node?.stop());

test("docs/openapi.json is what the service says (GOLDEN=write writes it anew)", async () => {
  const file = new URL("../../../docs/openapi.json", import.meta.url);
  const said = await (await fetch(`${node.api}/openapi.json`)).json();
  if (process.env.GOLDEN === "write") await writeFile(file, `${JSON.stringify(said, null, 2)}\n`);
  assert.deepEqual(JSON.parse(await readFile(file, "utf8")), said);
});

test("users", async () => {
  const { results } = await server.importUsers([{ user: "carol" }, { user: "dave", password: "short" }]);
  assert.deepEqual([results[0].created, results[1].problem?.name], [true, "invalid_field"]);
  assert.deepEqual(await server.getProfile("carol"), { name: "", avatar: "", fields: {} });
  await server.setProfile("carol", { name: "Carol", fields: { title: "Ringer" } });
  assert.deepEqual(await server.getProfile("carol"), { name: "Carol", avatar: "", fields: { title: "Ringer" } });
  await server.setKind("carol", "bot");
  await server.request("PUT /users/{user}/mail-address", { user: "carol", body: { address: "carol@example.org" } });
  const { kind, active, has_password, has_mail_address } = await server.getUser("carol");
  assert.deepEqual([kind, active, has_password, has_mail_address], ["bot", true, false, true]);
  await server.setPassword("carol", "battery staple");
  await server.deactivateUser("carol");
  assert.equal((await server.getUser("carol")).active, false);
  await server.activateUser("carol");
  const { users, more } = await server.listUsers({ after: "bob", limit: 1 });
  assert.deepEqual([users.map(({ user }) => user), more], [["carol"], false]);
  assert.deepEqual(await server.listDevices("carol"), { devices: [] });
  assert.deepEqual(await server.listFactors("carol"), { code: false, recovery_codes: 0, passkeys: [] });
  assert.equal((await server.resetFactors("carol")).duplicate, true);
  await server.revokeLogins("carol", { device: "phone" });
  await assert.rejects(server.getUser(".."), { name: "user_not_found", code: 1303, status: 404 });
});

test("messages", async () => {
  const clientMsgId = randomUUID();
  const { conversation, seq } = await server.send({ user: "bob" }, "hi \ud83d", { from: "alice", clientMsgId });
  const again = await server.send({ user: "bob" }, "hi \ufffd", { from: "alice", clientMsgId });
  assert.deepEqual(again, { conversation, seq, duplicate: true });
  const other = server.send({ user: "bob" }, "other", { from: "alice", clientMsgId });
  await assert.rejects(other, { name: "id_conflict", effect: "none", retryable: false });
  const place = { kind: "location", latitude: 1, longitude: 2, label: "here" };
  await server.send({ user: "bob" }, place, { from: "alice", replyTo: seq, mentions: { users: ["bob"], all: false } });
  await server.recall(conversation, seq, { by: "alice" });
  const { events, head } = await server.history(conversation, { after: 0, limit: 2 });
  assert.deepEqual([events[0].recalled, events[1].body, events[1].reply_to, head], [{ by: "alice" }, place, seq, 3]);
});

test("the app edits what it said, users edit their own, and a pair has one id in both orders", async () => {
  const { group } = await server.createGroup({ owner: "alice", name: "Builds", members: ["bob"] });
  for (const to of [{ user: "bob" }, { group }]) {
    const { conversation, seq } = await server.send(to, "running");
    const clientMsgId = randomUUID();
    const edited = await server.edit(conversation, seq, "done", { clientMsgId });
    assert.deepEqual(await server.edit(conversation, seq, "done", { clientMsgId }), { ...edited, duplicate: true });
    const { events } = await server.history(conversation, { after: seq - 1, limit: 1 });
    assert.equal(events[0].body.text, "done");
  }
  const { seq } = await server.send({ user: "bob" }, { kind: "custom", data: 1 }, { from: "alice" });
  const asApp = server.edit("p:alice:bob", seq, { kind: "custom", data: 2 });
  await assert.rejects(asApp, { name: "forbidden", message: /set `by`/ });
  await server.edit("p:bob:alice", seq, { kind: "custom", data: 2 }, { by: "alice" });
  const [first, second] = [await server.history("p:bob:alice"), await server.history("p:alice:bob")];
  assert.deepEqual([first, first.conversation], [second, "p:alice:bob"]);
  await server.recall("p:system:bob", (await server.history("p:system:bob")).events[0].seq);
  const { conversations } = await server.listUserConversations("system");
  assert.ok(conversations.some(({ conversation }) => conversation === "p:bob:system"));
  await assert.rejects(server.send({ user: "system" }, "me"), {
    message: /the app itself, which cannot write to itself/,
  });
  await assert.rejects(server.send({ user: "system" }, "hi", { from: "alice" }), { message: /--inbox open/ });
});

test("a backend reacts, pins, marks as read and restricts a message", async () => {
  const { group } = await server.createGroup({ owner: "alice", name: "Desk", members: ["bob"] });
  const { conversation, seq } = await server.send({ group }, "Done");
  const eventAt = async (sent) => (await server.history(sent.conversation, { after: sent.seq - 1 })).events[0];
  for (const on of [undefined, false]) {
    await server.react(conversation, seq, "👍", { by: "bob", on });
    await server.pin(conversation, seq, { by: "alice", on });
    const { reactions, pinned } = await eventAt({ conversation, seq });
    assert.deepEqual([reactions?.[0].users, pinned], on === false ? [undefined, undefined] : [["bob"], true]);
  }
  assert.equal((await server.markRead(conversation, seq, { by: "bob" })).seq, seq);
  const code = await eventAt(await server.send({ group }, "4711", { onlyTo: ["bob"], expiresInMs: 600_000 }));
  assert.deepEqual([code.only_to, code.expires_ms - code.time_ms], [["bob"], 600_000]);
  assert.equal((await eventAt(await server.send({ user: "bob" }, "4711", { from: "alice", burn: true }))).burn, true);
});

test("invitations and limited accounts", async () => {
  const { invitation, link } = await server.createInvitation({ name: "Clients", limited: true, uses: 2 });
  assert.ok(URL.canParse(link));
  const [open] = (await server.listInvitations()).invitations;
  assert.deepEqual([open.invitation, open.limited, open.uses], [invitation, true, 2]);
  await server.revokeInvitation(invitation);
  assert.deepEqual(await server.listInvitations(), { invitations: [] });
  await server.importUsers([{ user: "visitor", kind: "limited" }]);
  assert.equal((await server.getUser("visitor")).kind, "limited");
});

test("a job that runs again sends nothing twice, files included", async () => {
  const invoice = () => ({ file: Buffer.from("%PDF-1.7 invoice 4711"), name: "invoice.pdf", clientMsgId });
  const clientMsgId = randomUUID();
  const first = await server.send({ user: "bob" }, "Your invoice", invoice());
  const again = await server.send({ user: "bob" }, "Your invoice", invoice());
  assert.deepEqual([again.seq, again.duplicate], [first.seq, true]);
  const other = server.send({ user: "bob" }, "Another invoice", invoice());
  await assert.rejects(other, { name: "id_conflict" });
});

test("a mistake is named with its field, its place and its user", async () => {
  const ask = async (path, request = {}) => {
    const headers = { authorization: `Bearer ${node.api_key}`, ...request.headers };
    const answer = await fetch(node.api + path, { ...request, headers });
    return { status: answer.status, warning: answer.headers.get("warning"), ...(await answer.json()) };
  };
  const send = (message, headers) => ask("/messages", { method: "POST", body: message, headers });
  const message = {
    from: "alice",
    to: { user: "bob" },
    client_msg_id: randomUUID(),
    body: { kind: "text", text: "hi" },
  };
  // A byte order mark, `null` where a field may be missing, and the content type of an HTML form.
  const odd = `\ufeff${JSON.stringify({ ...message, mentions: null })}`;
  assert.equal((await send(odd, { "content-type": "application/x-www-form-urlencoded" })).status, 200);
  assert.match((await send(JSON.stringify({ ...message, from: 7 }))).message, /^from: expected a text, not a number$/);
  assert.match((await send("{}", { "content-encoding": "gzip" })).message, /compressed \(gzip\)/);
  assert.match((await send(JSON.stringify({ ...message, to: { user: "zoe" } }))).message, /^there is no user zoe$/);
  assert.match((await ask("/events?cursor=abc")).message, /^cursor: .* as `after`$/);
  assert.match((await ask("/users?limit=abc")).message, /^limit: expected a whole number$/);
  assert.match((await ask("/users?lang=de")).warning, /lang/);
  assert.match((await ask("/users/")).message, /try \/v1\/users$/);
  const { origin } = new URL(node.api);
  for (const path of ["/users?limit=1", "//v1/users", "/v1//users"]) {
    const answer = await fetch(origin + path, { headers: { authorization: `Bearer ${node.api_key}` } });
    assert.deepEqual([answer.status, (await answer.json()).message.split(": ")[1]], [404, "try /v1/users"]);
  }
  const frank = { user: "frank", name: "Frank", mail_address: "frank@example.org" };
  const { results } = await server.importUsers([{ user: "j.müller" }, frank, { user: "SYSTEM" }]);
  assert.deepEqual([results[0].problem?.name, results[1].created], ["invalid_field", true]);
  assert.match(results[2].problem?.message ?? "", /SYSTEM has a special meaning/);
  const group = server.createGroup({ owner: "alice", name: "Team", members: ["bob", "zoe"] });
  await assert.rejects(group, { name: "user_not_found", message: "there is no user zoe" });
});

test("groups", async () => {
  const { group } = await server.createGroup({ owner: "alice", name: "Team", members: ["bob"] });
  await server.importUsers([{ user: "erin" }]);
  await assert.rejects(server.setRole(group, "erin", "admin"), { message: "erin is not a member of this group" });
  await server.addMembers(group, ["erin"]);
  assert.deepEqual(await server.addMembers(group, ["erin"]), { duplicate: true });
  await server.setRole(group, "erin", "admin");
  await server.changeGroup(group, { name: "The team" });
  const { name, admins } = await server.getGroup(group);
  assert.deepEqual([name, admins], ["The team", ["alice", "erin"]]);
  const { groups } = await server.listUserGroups("erin");
  assert.deepEqual(
    groups.map(({ group, role, owner }) => [group, role, owner]),
    [[group, "admin", "alice"]],
  );
  await assert.rejects(server.removeMember(group, "alice"), { message: /make another member the owner first/ });
  await server.request("PUT /groups/{group}/bans/{user}", { group, user: "carol", body: {} });
  assert.deepEqual(await server.listBans(group), { bans: [{ user: "carol", by: "system" }], more: false });
  const all = [];
  for await (const one of server.all("GET /groups", { limit: 1 })) all.push(one.group);
  assert.ok(all.includes(group) && all.length > 1);
  await server.request("PUT /groups/{group}/mutes/{user}", { group, user: "bob", body: { duration_ms: 60_000 } });
  await server.removeMember(group, "erin");
  const { members } = await server.listMembers(group);
  assert.deepEqual(
    members.map(({ user }) => user),
    ["alice", "bob"],
  );
  await assert.rejects(server.setLive(group, { rate: 0 }), { message: /rate: 1 to 200/ });
  await server.setLive(group);
  assert.deepEqual((await server.getGroup(group)).attributes, { "@live": "20" });
  await server.endLive(group);
  assert.deepEqual((await server.getGroup(group)).attributes, {});
  await server.dissolveGroup(group);
  assert.equal((await server.getGroup(group)).dissolved, true);
});

test("requests about personal data", async () => {
  const request = randomUUID();
  await server.fileRequest("alice", { request, right: { review: "locked on Monday" } });
  assert.deepEqual(
    (await server.listDueRequests()).requests.map((due) => due.request),
    [request],
  );
  await server.moveRequest("alice", request, { state: "verified" });
  await server.moveRequest("alice", request, { state: "refused", reason: "the lock was right" });
  const { requests } = await server.listRequests("alice");
  assert.deepEqual([requests[0].state, requests[0].steps.at(-1)?.reason], ["refused", "the lock was right"]);
});

test("a token logs in, and one for another app does not", async () => {
  const key = (await readFile(node.token_key_file, "utf8")).replaceAll("\n", "\r\n");
  const login = async (app) => {
    const body = JSON.stringify({ auth: { token: signToken({ key, app, user: "alice" }) } });
    const headers = { "content-type": "application/json" };
    return (await fetch(`${node.api}/account/keep`, { method: "POST", headers, body })).json();
  };
  assert.equal((await login("other")).name, "bad_credentials");
  assert.notEqual((await login(node.app)).name, "bad_credentials");
});
