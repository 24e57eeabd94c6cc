// No LiveKit server runs here. A stand-in checks tokens and writes its answers with LiveKit's own SDK.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { ParticipantInfo, Room, RoomServiceClient, TokenVerifier } from "livekit-server-sdk";
import { until } from "../node.js";
import { openBare } from "../polling/bare.js";
import { startWithSecret } from "./operator.js";

const KEY = "campanile";

async function startStandIn() {
  const server = createServer(async (request, response) => {
    const body = await json(request);
    const claims = await livekit.verify(request.headers.authorization.replace("Bearer ", "")).catch(() => {});
    if (!claims) return response.writeHead(401).end();
    livekit.requests.push({ path: request.url, body, grant: claims.video });
    const inside = livekit.people.filter(({ room }) => room === body.room);
    const rooms = [...new Set(livekit.people.map(({ room }) => room))];
    const answers = {
      CreateRoom: () => new Room({ name: body.name }),
      ListRooms: () => ({ rooms: rooms.map((name) => new Room({ name })) }),
      ListParticipants: () => ({ participants: inside.map(({ info }) => info.toJson(livekit.spelling)) }),
      RemoveParticipant() {
        livekit.people = livekit.people.filter((one) => !inside.includes(one) || one.info.identity !== body.identity);
        return {};
      },
    };
    response.end(JSON.stringify(answers[request.url.split("/").at(-1)]()));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const livekit = {
    url: `ws://127.0.0.1:${server.address().port}`,
    secret: "another secret",
    spelling: { useProtoFieldName: true, emitDefaultValues: true },
    people: [],
    requests: [],
    verify: (token) => new TokenVerifier(KEY, livekit.secret).verify(token),
    add: (room, info) => livekit.people.push({ room, info: ParticipantInfo.fromJson(info) }),
    join: ({ sub, video }) => livekit.add(video.room, { identity: sub, permission: { canPublish: video.canPublish } }),
    has: (names) => until(() => livekit.people.map(({ info }) => info.identity).join(" ") === names, names, 90_000),
    close: () => server.close().closeAllConnections(),
  };
  return livekit;
}

/** Logs in for one request, and returns its answer. */
async function askOnce(node, user, frame) {
  const bare = await openBare(node.client);
  const token = node.users[user]?.token;
  const auth = token ? { token } : { password: { app: node.app, user, password: node.secret } };
  const hello = await bare.ask({ type: "login", auth, device: { id: "desk", platform: "web" } });
  assert.deepEqual(hello.calls, { groups: true });
  await bare.ask({ type: "resume", have: [] });
  await bare.send({ id: 100, ...frame });
  const answer = await until(async () => (await bare.receive()).frames.find(({ re }) => re === 100), frame.type);
  await bare.call("close", 0);
  return answer;
}

test("members get tokens for their group's room, and leave it when they lose the right", async (t) => {
  const livekit = await startStandIn();
  t.after(livekit.close);
  const node = await startWithSecret(
    (file) => `[calls.livekit]\nurl = "${livekit.url}"\napi_key = "${KEY}"\napi_secret_file = "${file}"`,
  );
  t.after(node.stop);
  assert.match((await node.doctor())[0], /^problem .* 401/);
  livekit.secret = node.secret;
  assert.match((await node.doctor())[0], /^ok .* accepts the key/);

  await node.run("user", "add", "carol", "--password-file", join(node.directory, "calls.secret"));
  const group = randomUUID();
  const ask = (user, type, fields = {}) => askOnce(node, user, { type, group, ...fields });
  const claimsOf = async (user) => livekit.verify((await ask(user, "call_room")).token);
  await ask("alice", "create_group", { name: "Team", members: ["bob", "carol"] });
  const { url, room, token, until_ms } = await ask("alice", "call_room");
  const alice = await livekit.verify(token);
  assert.deepEqual([url, alice.sub, alice.exp * 1000, alice.exp - alice.nbf], [livekit.url, "alice", until_ms, 60]);
  assert.deepEqual(alice.video, { room, roomJoin: true, canSubscribe: true, canPublish: true, canPublishData: false });
  const bob = await claimsOf("bob");
  livekit.add(`another-cluster:main:${group}`, { identity: "guest" });
  livekit.add(room, { identity: "recorder", kind: "EGRESS" });
  for (const claims of [alice, bob, await claimsOf("carol")]) livekit.join(claims);

  // One member is removed and one is muted.
  await ask("alice", "kick", { user: "bob" });
  await ask("alice", "mute", { user: "carol" });
  assert.equal((await ask("bob", "call_room")).name, "not_a_member");
  await livekit.has("guest recorder alice");

  // She may return to listen. His old token does not keep him in.
  livekit.spelling = {};
  livekit.join(await claimsOf("carol"));
  livekit.join(bob);
  await livekit.has("guest recorder alice carol");

  await node.run("user", "deactivate", "carol");
  await livekit.has("guest recorder alice");
  await ask("alice", "dissolve");
  await livekit.has("guest recorder");

  // The SDK makes the same requests, with the same grants.
  const ours = livekit.requests.splice(0);
  const sdk = new RoomServiceClient(livekit.url, KEY, node.secret);
  await sdk.createRoom({ name: room });
  await sdk.listRooms();
  await sdk.listParticipants(room);
  // The SDK writes this field in the other spelling of Protobuf's JSON, and as a text. LiveKit reads both.
  const removal = ours.find(({ body }) => body.identity === "bob").body;
  assert.ok(Math.abs(removal.revoke_token_ts - Date.now() / 1_000) < 600, "the present time, in seconds");
  await sdk.removeParticipant(room, "bob", { revokeTokenTs: BigInt(removal.revoke_token_ts) });
  removal.revokeTokenTs = `${removal.revoke_token_ts}`;
  delete removal.revoke_token_ts;
  for (const request of livekit.requests) {
    assert.ok(
      ours.some((own) => isDeepStrictEqual(own, request)),
      JSON.stringify(request),
    );
  }
});

test("with an identity for each device, a removal still finds the user", async (t) => {
  const livekit = await startStandIn();
  t.after(livekit.close);
  const node = await startWithSecret(
    (file) =>
      `[calls.livekit]\nurl = "${livekit.url}"\napi_key = "${KEY}"\napi_secret_file = "${file}"\nidentity_per_device = true`,
  );
  t.after(node.stop);
  livekit.secret = node.secret;
  const group = randomUUID();
  const ask = (user, type, fields = {}) => askOnce(node, user, { type, group, ...fields });
  await ask("alice", "create_group", { name: "Team", members: ["bob"] });
  for (const user of ["alice", "bob"]) livekit.join(await livekit.verify((await ask(user, "call_room")).token));
  await livekit.has("alice@desk bob@desk");
  await ask("alice", "kick", { user: "bob" });
  await livekit.has("alice@desk");
});
