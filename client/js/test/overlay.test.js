// A change that waits shows as made, and leaves no trace if it is taken back or refused.
import assert from "node:assert/strict";
import { test } from "node:test";
import { WebSocket } from "ws";
import { createClient } from "../src/index.js";
import { startNode, until } from "./node.js";

const BOB = { user: "bob" };
const FOR_EVER = Number.MAX_SAFE_INTEGER;

/** Alice has a message of Bob open, and a newer group. Then she loses her network. */
async function offline(t) {
  const dev = await startNode();
  const sockets = [];
  let isReachable = true;
  class Socket extends WebSocket {
    constructor(...values) {
      if (!isReachable) throw new Error("no network");
      super(...values);
      sockets.push(this);
    }
  }
  const client = (user, WebSocket) =>
    createClient({ url: dev.client, user, getToken: () => dev.users[user].token, WebSocket });
  const [alice, bob] = [client("alice", Socket), client("bob", WebSocket)];
  t.after(() => {
    for (const one of [alice, bob]) one.close();
    return dev.stop();
  });
  for (const one of [alice, bob]) one.connect();
  const { seq } = await bob.send({ user: "alice" }, "Lunch at one?");
  const other = await bob.send({ user: "alice" }, "Or at two?");
  await bob.react({ user: "alice" }, seq, "+");
  await alice.createGroup("Ringers", []);
  alice.open(BOB);
  await until(() => alice.getMessage(BOB, seq)?.reactions.length, "the message is loaded");
  await until(() => alice.getConversations().items[0].title === "Ringers", "the group is on top");
  isReachable = false;
  for (const socket of sockets) socket.terminate();
  await until(() => alice.getConnection().status !== "online", "the connection is lost");
  function reconnect() {
    isReachable = true;
    alice.connect();
    return until(() => alice.getPendingRequests().every(({ error }) => error), "all is answered");
  }
  return { alice, seq, other: other.seq, reconnect };
}

const views = (chat, seq) => [
  chat.getConversations(),
  chat.getConversation(BOB),
  chat.getMessages(BOB),
  chat.getMessage(BOB, seq),
];

function seen(chat, seq) {
  const [list, conversation, messages, message] = views(chat, seq);
  assert.ok(list.items.includes(conversation) && messages.items.includes(message));
  const { mutedUntil, pinned } = conversation;
  const reactions = message.reactions.map(({ reaction, count, mine }) => [reaction, count, mine]);
  return { mutedUntil, pinned, isFirst: list.items[0] === conversation, reactions, isMessagePinned: message.pinned };
}

const MADE = { mutedUntil: FOR_EVER, pinned: true, isFirst: true, reactions: [["+", 2, true]], isMessagePinned: true };

const change = (chat, seq) =>
  Promise.allSettled([
    chat.mark(BOB, { mutedUntil: FOR_EVER }),
    chat.mark(BOB, { pinned: true }),
    chat.react(BOB, seq, "+"),
    chat.react(BOB, seq, "!"),
    chat.react(BOB, seq, "!", false),
    chat.pin(BOB, seq),
  ]);

test("waiting marks, reactions and pins show at once, until they are taken back or made", async (t) => {
  const { alice, seq, other, reconnect } = await offline(t);
  const before = views(alice, seq);
  const untouched = alice.getMessage(BOB, other);
  change(alice, seq);
  assert.deepEqual(seen(alice, seq), MADE);
  // React draws for ever if a value is new each time.
  for (const [place, view] of views(alice, seq).entries()) assert.equal(view, views(alice, seq)[place]);
  assert.ok(alice.getMessages(BOB).items.includes(untouched));

  for (const { id } of alice.getPendingRequests()) alice.discard(id);
  assert.deepEqual(views(alice, seq), before);

  change(alice, seq);
  await reconnect();
  // The assertion says what differs.
  await until(() => JSON.stringify(seen(alice, seq)) === JSON.stringify(MADE), "all is made").catch(() => {});
  assert.deepEqual(seen(alice, seq), MADE);
});

test("a reaction that is refused is no longer shown", async (t) => {
  const { alice, seq, reconnect } = await offline(t);
  const refused = assert.rejects(alice.react(BOB, seq, "x".repeat(1_000)));
  assert.equal(seen(alice, seq).reactions.length, 2);
  await reconnect();
  await refused;
  assert.deepEqual(seen(alice, seq).reactions, [["+", 1, false]]);
  assert.equal(alice.getPendingRequests().length, 1);
});
