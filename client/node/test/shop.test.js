import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { Bot, Server } from "@campanile/server";
import { startNode, until } from "../../js/test/node.js";

const lunch = { kind: "poll", question: "Lunch?", options: ["Pizza", "Sushi"] };
let node;
let server;

before(async () => {
  node = await startNode();
  server = new Server({ url: node.api, apiKey: node.api_key });
  await server.importUsers(["carol", "helper"].map((user) => ({ user })));
});
after(() => node?.stop());

async function collected(entries, field = (entry) => entry) {
  const all = [];
  for await (const entry of entries) all.push(field(entry));
  return all;
}

const textOf = (event) => event.body?.text;
const noticesOf = async (user) => (await server.history(`p:system:${user}`)).events;

test("a shop finds an order, answers in its thread, asks, schedules and broadcasts", async (t) => {
  const { group, conversation } = await server.createGroup({ owner: "alice", name: "Orders", members: ["bob"] });
  const say = (text, more) => server.send({ group }, text, { from: "bob", ...more });
  const order = await say("📦 Where is order A-4711?");
  await say("And order A-4712?");

  await t.test("search", async () => {
    const { hits, cursor } = await server.search({ conversation, text: "4711" });
    assert.deepEqual([hits.map(({ message }) => message.seq), cursor], [[order.seq], undefined]);
    assert.equal(hits[0].message.body.text.slice(...hits[0].marks.text[0]), "4711");
    const query = { user: "alice", conversation, from: "bob", text: "order", limit: 1 };
    const found = await collected(server.searchAll(query), ({ message }) => message.seq);
    assert.deepEqual(found, [order.seq + 1, order.seq]);
    await assert.rejects(server.search({ user: "carol", conversation, text: "4711" }), { name: "not_a_member" });
  });

  await t.test("thread", async () => {
    const thread = order.seq;
    for (const text of ["We are looking", "It ships today"]) await server.send({ group }, text, { thread });
    const { first, count } = await server.getThread(conversation, thread);
    assert.deepEqual([first.seq, count], [thread, 2]);
    const answers = server.all("GET /conversations/{conversation}/threads/{thread}", {
      conversation,
      thread,
      limit: 1,
    });
    assert.deepEqual(await collected(answers, textOf), ["We are looking", "It ships today"]);
    const { events } = await server.mainHistory(conversation, { after: thread - 1 });
    assert.deepEqual([events.length, events[0].answers.count], [2, 2]);
    const main = server.all("GET /conversations/{conversation}/main-messages", { conversation, limit: 1 });
    assert.deepEqual((await collected(main)).slice(-2), events);
    for (const change of ["followThread", "leaveThread"]) {
      const twice = [];
      for (const _ of [1, 2]) twice.push((await server[change](conversation, thread, "alice")).duplicate);
      assert.deepEqual(twice, [false, true], change);
    }
  });

  await t.test("poll", async () => {
    const feed = { types: "poll.closed" };
    const { cursor } = await server.request("GET /events", feed);
    const { seq } = await server.send({ group }, lunch, { from: "alice" });
    await assert.rejects(server.closePoll(conversation, seq, { by: "bob" }), { name: "forbidden" });
    const closed = await server.closePoll(conversation, seq);
    assert.deepEqual(await server.closePoll(conversation, seq), { ...closed, duplicate: true });
    const { poll } = await server.getPoll(conversation, seq);
    assert.deepEqual([poll.options, poll.counts, poll.closed], [lunch.options, [0, 0], true]);
    const told = async () => (await server.request("GET /events", { ...feed, after: cursor, wait: 5 })).events[0];
    const { type, data } = await until(told, "the end of the poll");
    assert.deepEqual([type, data.target, data.counts], ["poll.closed", seq, [0, 0]]);
  });

  await t.test("schedule", async () => {
    const year = new Date().getUTCFullYear() + 1;
    const later = { laterId: randomUUID(), when: { local: `${year}-07-01T09:00`, zone: "Europe/Berlin" } };
    const item = await server.schedule({ user: "bob" }, "Happy with your order?", later);
    assert.deepEqual([item.state, item.when.at_ms], ["waiting", Date.UTC(year, 6, 1, 7)]);
    assert.deepEqual(await server.schedule({ user: "bob" }, "Happy with your order?", later), item);
    await server.schedule({ user: "bob" }, "Still happy?", { ...later, replace: true });
    await server.schedule({ user: "bob" }, "Your voucher", { when: later.when });
    const waiting = server.all("GET /users/{user}/scheduled", { user: "system", limit: 1 });
    const texts = await collected(waiting, ({ message }) => textOf(message));
    assert.deepEqual(texts.sort(), ["Still happy?", "Your voucher"]);
    await server.withdrawScheduled(later.laterId);
    await assert.rejects(server.withdrawScheduled(later.laterId), { name: "too_late" });
    assert.equal((await server.listScheduled()).items.length, 1);
    const due = { when: new Date(), from: "alice", thread: order.seq, file: Buffer.from("%PDF"), name: "label.pdf" };
    const { later_id } = await server.schedule({ group }, "It has shipped", due);
    const isIt = (event) => event.client_msg_id === later_id;
    const sent = await until(
      async () => (await server.getThread(conversation, order.seq)).events.find(isIt),
      "sending",
    );
    assert.deepEqual([sent.from, String(await server.download(sent))], ["alice", "%PDF"]);
  });

  await t.test("broadcast", async () => {
    const id = randomUUID();
    const sale = () =>
      server.broadcast("Sale!", { id, filter: { group }, file: Buffer.from("%PDF"), name: "sale.pdf" });
    await sale();
    await until(async () => (await server.getBroadcast(id)).state === "finished", "the end of the broadcast");
    const again = await sale();
    assert.deepEqual([again.duplicate, again.sent], [true, 2]);
    for (const user of ["alice", "bob"]) assert.deepEqual((await noticesOf(user)).map(textOf), ["Sale!"]);
    await assert.rejects(noticesOf("carol"), { name: "not_a_member" });
    await assert.rejects(server.broadcast("Another sale!", { id }), { name: "id_conflict" });
    assert.equal((await server.stopBroadcast(id)).state, "finished");
    const other = await server.broadcast("Hello", { filter: { kinds: ["staff"] }, perSecond: 1 });
    const ids = await collected(server.all("GET /broadcasts", { limit: 1 }), (one) => one.id);
    assert.deepEqual(ids, [id, other.id].sort());
    assert.equal((await server.listBroadcasts({ limit: 1 })).more, true);
  });

  await t.test("archive", async () => {
    const { head } = await server.history(conversation);
    await server.setShelf("bob", conversation, "archive", { returnsAfter: head });
    const { conversations } = await server.listUserConversations("bob");
    const { shelf, returns_after } = conversations.find((one) => one.conversation === conversation);
    assert.deepEqual([shelf, returns_after], ["archive", head]);
    await server.changeGroup(group, { findable: true });
    assert.equal((await server.getGroup(group)).findable, true);
  });
});

test("the shop's bot stays in threads, searches and takes part in polls", async (t) => {
  const store = { load: async () => undefined, save: async () => {} };
  const bot = new Bot({ url: node.client, user: "helper", key: await readFile(node.token_key_file), store });
  bot.onMessage(async (message) => {
    if (message.poll) await bot.vote(message.conversation, message.seq, [message.poll.options.indexOf("Sushi")]);
    else if (message.text === "/help") await message.replyInThread("How can I help?");
    else if (message.text === "/code") await message.reply("Your code", { only_to: [message.from] });
    else await message.reply(`re: ${message.text}`);
  });
  const running = bot.run();
  t.after(async () => {
    bot.stop();
    await running;
  });
  await until(() => bot.isOnline, "the bot is online");
  const { group, conversation } = await server.createGroup({ owner: "alice", name: "Desk", members: ["helper"] });
  const say = (text, more) => server.send({ group }, text, { from: "alice", ...more });
  const { seq: thread } = await say("/help");
  for (const text of ["my parcel", "/help", "/code"]) await say(text, { thread });
  await say("thanks");
  const { seq } = await say(lunch);
  await until(async () => (await server.getPoll(conversation, seq)).poll.voters === 1, "the bot's vote");
  const replies = (await server.history(conversation)).events.filter(({ from }) => from === "helper");
  assert.deepEqual(
    replies.map((event) => [textOf(event), event.thread]),
    [
      ["How can I help?", thread],
      ["re: my parcel", thread],
      ["How can I help?", thread],
      ["Your code", undefined],
      ["re: thanks", undefined],
    ],
  );
  const votes = server.all("GET /conversations/{conversation}/messages/{seq}/poll", { conversation, seq });
  assert.deepEqual(await collected(votes, ({ user, choices }) => [user, choices]), [["helper", [1]]]);
  const { hits } = await bot.search({ conversation, text: "parcel", from: "alice" });
  assert.deepEqual([hits.length, hits[0].message.thread], [1, thread]);
  const own = await bot.send({ group }, lunch);
  await bot.vote(conversation, own, [0]);
  await bot.closePoll(conversation, own);
  const { poll } = await bot.getPoll(conversation, own);
  assert.deepEqual([poll.counts, poll.mine, poll.closed], [[1, 0], [0], true]);
  await assert.rejects(bot.vote(conversation, own, [1]), { name: "poll_closed" });
});

test("the shop follows a call and ends it", async (t) => {
  const store = { load: async () => undefined, save: async () => {} };
  const key = await readFile(node.token_key_file);
  await server.importUsers([{ user: "buyer" }, { user: "desk" }]);
  const [buyer, desk] = ["buyer", "desk"].map((user) => new Bot({ url: node.client, user, key, store }));
  buyer.onMessage(() => {});
  desk.onMessage(async ({ call, conversation, seq }) => {
    if (call) await desk.client.request({ type: "answer_call", conversation, seq, seat: randomUUID() });
  });
  for (const bot of [buyer, desk]) {
    const running = bot.run();
    t.after(async () => {
      bot.stop();
      await running;
    });
    await until(() => bot.isOnline, "the bot is online");
  }
  await buyer.client.request({ type: "ask_contact", user: "desk" });
  await desk.client.request({ type: "answer_contact", user: "buyer", accept: true });
  const feed = { types: "call.*" };
  const { cursor } = await server.request("GET /events", feed);
  const told = async (index) =>
    (await server.request("GET /events", { ...feed, after: cursor, wait: 5 })).events[index];

  const { conversation, seq } = await buyer.client.request({
    type: "start_call",
    user: "desk",
    client_msg_id: randomUUID(),
  });
  await until(() => told(0), "the answer");
  assert.equal((await server.endCall(conversation, seq)).duplicate, false);
  assert.equal((await server.endCall(conversation, seq)).duplicate, true);
  await assert.rejects(server.endCall(conversation, seq + 1), { name: "event_not_found" });
  const { type, data } = await until(() => told(1), "the end");
  assert.deepEqual([(await told(0)).type, type], ["call.answered", "call.ended"]);
  assert.deepEqual([data.target, data.call.reason], [seq, "completed"]);
  const { events } = await server.history(conversation);
  assert.deepEqual(events.find((event) => event.seq === seq).call, data.call);
});
