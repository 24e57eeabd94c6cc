// @ts-check
// targets.json has ways to name a conversation, each with its id or with null. The other packages and the phone core run them too.
// Its `userFields` are where requests have ids of users, which each package also takes as numbers.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { WebSocket } from "ws";
import { spellIds } from "../src/core/ids.js";
import { createClient, createLater } from "../src/index.js";
import { startNode, until } from "./node.js";
import { pretendService } from "./pretended.js";

const { user, cases, userFields } = JSON.parse(readFileSync(new URL("targets.json", import.meta.url), "utf8"));
const UNSAFE = { target: { user: 2 ** 53 }, id: null };

for (const { target, id } of cases.filter((/** @type {any} */ one) => one.id)) {
  test(`${JSON.stringify(target)} names ${id}`, (t) => {
    const chat = createClient({ url: "wss://chat.example", user, getToken: () => "" });
    t.after(() => chat.close());
    chat.send(target, "Hello");
    const listed = chat.getConversations().items.map((row) => row.id);
    assert.deepEqual([listed, chat.getMessages(target).items.length], [[id], 1]);
    const thread = { conversation: typeof target === "string" ? target : id, thread: 5 };
    assert.deepEqual([chat.conversationId(target), chat.conversationId(thread)], [id, `t:5:${id}`]);
  });
}

test("a message to a target that cannot exist is refused by the service", async (t) => {
  const node = await startNode();
  const getToken = () => node.users.alice.token;
  const chat = createClient({ url: node.client, user: "alice", getToken, WebSocket: /** @type {any} */ (WebSocket) });
  t.after(() => {
    chat.close();
    return node.stop();
  });
  chat.connect();
  const impossible = [...cases, UNSAFE].filter(({ id }) => !id).map(({ target }) => target);
  // The last two must not reach bob.
  for (const target of [...impossible, "p:bob:carol", { user: "bob:carol" }]) {
    const { status } = await chat.send(target, "Hello");
    assert.deepEqual([target, status, chat.getMessages(target).items.at(-1)?.status], [target, "refused", "failed"]);
    await assert.rejects(createLater(chat).schedule(target, "Hello", Date.now() + 3_600_000), {
      name: /^(invalid_field|user_not_found)$/,
    });
  }
  assert.equal((await chat.send({ user: "bob" }, "Hello")).status, "acked");
});

test("users that are given as numbers reach the service as texts, and an app's own numbers stay", async (t) => {
  const service = pretendService(t);
  service.profiles.push({ user: "7", name: "Seven" });
  const chat = await service.client({ user });
  const body = { kind: "custom", data: { user: 7 } };
  const group = await chat.createGroup("Team", [7]);
  await chat.invite(group, [8]);
  await chat.send(group, body, { mentions: { users: [7] }, more: { only_to: [7] } });
  await chat.request({ type: "block", user: 7 });
  await chat.request({ type: "set_push", push: { quiet: { from: 7, to: 8 } } });
  const heard = (/** @type {string} */ type) => service.heard.find((frame) => frame.type === type);
  const { mentions, only_to, body: sent } = heard("send");
  assert.deepEqual(
    [chat.user, heard("create_group").members, heard("invite").users, mentions.users, only_to, heard("block").user],
    ["900", ["7"], ["8"], ["7"], ["7"], "7"],
  );
  assert.deepEqual([sent, heard("set_push").push.quiet], [body, { from: 7, to: 8 }]);

  chat.loadProfiles([7]);
  await until(() => chat.getProfile(7)?.name === "Seven", "the profile");
  assert.ok(service.heard.some(({ type, users }) => type === "profiles" && users.includes("7")));
});

/** @param {string} name */
const described = (name) => JSON.parse(readFileSync(new URL(`../../../docs/${name}.json`, import.meta.url), "utf8"));

/**
 * The paths of the fields that are wanted, such as `to.user`. Lists add nothing to a path.
 * @param {any} schema @param {any} schemas @param {(schema: any, name?: string) => unknown} isWanted @param {string[]} path
 * @returns {string[]}
 */
function pathsIn(schema, schemas, isWanted, path = []) {
  // A message's content stays as the app gave it, a login is no request, and `after` may be a seq.
  if (!schema || /^(body|auth|after)$/.test(path.at(-1) ?? "")) return [];
  if (isWanted(schema, path.at(-1))) return [path.join(".")];
  const { $ref, items, oneOf = [], anyOf = [], allOf = [], properties = {} } = schema;
  const forms = [schemas[$ref?.split("/").pop()], items, ...oneOf, ...anyOf, ...allOf];
  return [
    ...forms.flatMap((form) => pathsIn(form, schemas, isWanted, path)),
    ...Object.entries(properties).flatMap(([name, field]) => pathsIn(field, schemas, isWanted, [...path, name])),
  ];
}

/** @param {any[]} requests @param {any} schemas @param {Parameters<typeof pathsIn>[2]} isWanted */
const fieldsOf = (requests, schemas, isWanted) =>
  [...new Set(requests.flatMap((request) => pathsIn(request, schemas, isWanted)))].sort();

test("the list of fields with users is that of the schemas", () => {
  const { messages, schemas } = described("asyncapi").components;
  const frames = Object.keys(messages).flatMap((name) => (name.startsWith("ask_") ? messages[name].payload : []));
  assert.deepEqual(
    userFields.frames,
    fieldsOf(frames, schemas, ({ $ref }) => $ref?.endsWith("/UserId")),
  );

  // The server API describes an id as any text, so only its name tells it.
  const names = [...userFields.frames, ...userFields.api].map((path) => path.split(".").pop());
  const { paths, components } = described("openapi");
  const operations = Object.values(paths).flatMap((methods) => Object.values(methods));
  const bodies = operations.map(({ requestBody }) => requestBody?.content["application/json"]?.schema);
  assert.deepEqual(
    userFields.api,
    fieldsOf(bodies, components.schemas, ({ type }, name) => names.includes(name) && [type].flat().includes("string")),
  );
});

test("each field of a frame with users takes a number", () => {
  for (const path of /** @type {string[]} */ (userFields.frames)) {
    const frame = (/** @type {any} */ id) => path.split(".").reduceRight((inner, name) => ({ [name]: inner }), id);
    assert.deepEqual(spellIds(frame(7)), frame("7"));
  }
});

test("a message is sent without the options that restrict nothing", (t) => {
  const chat = createClient({ url: "ws://127.0.0.1:1/v1/connect", user: "alice", getToken: () => "" });
  t.after(() => chat.close());
  const bob = { user: "bob" };
  for (const file of [new Blob(["invoice"]), new Uint8Array(1)])
    assert.throws(() => chat.send(bob, "hi", { file }), /no option file/);
  // They wait for a connection until the client closes.
  for (const options of [{ file: "4711" }, { file: { id: 1, size: 3 } }, { only_to: [] }])
    chat.send(bob, "hi", options).catch(() => {});
  assert.equal(chat.getMessages(bob).items.length, 3);
});
