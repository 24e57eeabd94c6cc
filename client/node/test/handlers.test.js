// What a handler gets, in Node and in Python. Each bot is a process, and the test tells its handler what to do.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Server } from "@campanile/server";
import { startNode, until } from "../../js/test/node.js";

const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url));
const CASES = JSON.parse(readFileSync(pathOf("handler-cases.json")));
const PROGRAMS = {
  Node: [process.execPath, pathOf("played-bot.js")],
  Python: [process.env.PYTHON ?? "python3", pathOf("../../python/tests/played_bot.py")],
};
const MARKER = "marker";

let node;
let server;
let users = 0;
const campanile = (...words) => promisify(execFile)(process.env.CAMPANILE_BIN, [...words, "--config", node.config]);

before(async () => {
  node = await startNode();
  server = new Server({ url: node.api, apiKey: node.api_key });
  await campanile("app", "set", "main", "--cooling-off", "0");
});
after(() => node?.stop());

/** Spam rules leave both kinds alone. */
async function newUser(kind) {
  const user = `${kind}${users++}`;
  await server.importUsers([{ user }]);
  await server.setKind(user, kind);
  return user;
}

/** Its handler waits for an `order`, unless the conversation has a standing one in `always`. */
async function startBot(t, language, ...options) {
  const user = await newUser("bot");
  const store = join(node.directory, `${user}.json`);
  const [program, script] = PROGRAMS[language];
  const env = { ...process.env, PYTHONPATH: pathOf("../../python/src") };
  let child;
  let ended;
  const bot = {
    user,
    news: [],
    log: "",
    always: new Map(),
    order: (conversation, order) => child.stdin.write(`${JSON.stringify([conversation, order])}\n`),
    start() {
      child = spawn(program, [script, node.client, user, node.token_key_file, store, ...options], { env });
      ended = once(child, "close");
      child.stderr.on("data", (text) => {
        bot.log += text;
      });
      createInterface({ input: child.stdout }).on("line", (line) => {
        const news = JSON.parse(line);
        bot.news.push(news);
        const order = news.text === MARKER ? "end" : bot.always.get(news.conversation);
        if (news.text && order) bot.order(news.conversation, order);
      });
    },
    kill: () => child.kill("SIGKILL") && ended,
  };
  t.after(bot.kill);
  bot.start();
  await until(() => existsSync(store) || assert.equal(child.exitCode, null, bot.log), "the bot is online");
  return bot;
}

/** A new user's conversation with the bot. A bot that returns to the group cannot read what was before. */
async function meet(bot, { isPrivate = false, others = [] } = {}) {
  const from = await newUser("staff");
  const members = [from, bot.user, ...others];
  const { group } = isPrivate ? {} : await server.createGroup({ owner: "alice", name: "Desk", members });
  if (group) await server.changeGroup(group, { history: "since_join" });
  const conversation = group ? `g:${group}` : `p:${bot.user}:${from}`;
  const told = (field) =>
    bot.news.filter((news) => news.conversation === conversation && field in news).map((news) => news[field]);
  const events = async () => (await server.history(conversation, { after: 0, limit: 200 })).events;
  const say = async (content, options) =>
    (await server.send(group ? { group } : { user: bot.user }, content, { from, ...options })).seq;
  const questions = async () => (await events()).filter(({ event, body }) => event === "message" && body?.buttons);
  return {
    ...{ bot, from, group, conversation, told, events, say, questions },
    order: (order) => bot.order(conversation, order),
    always: (order) => bot.always.set(conversation, order),
    /** Resolves to the message's seq once the handler has it. */
    async hand(text, options) {
      const seq = await say(text, options);
      await until(() => told("text").includes(text), `the handler gets "${text}"`);
      return seq;
    },
    asked: (index = 0) => until(async () => (await questions())[index], "the question"),
    press: ({ seq }) => say({ kind: "pressed", button: "yes", text: "Yes" }, { replyTo: seq }),
    /** Resolves to all that the handler got before a further message. */
    async gets() {
      await say(MARKER, group && { from: "alice" });
      await until(() => told("text").includes(MARKER), "the handler gets the marker");
      return told("text").filter((text) => text !== MARKER && text !== "first");
    },
  };
}

const isGone = ({ events }, seq) =>
  until(async () => !(await events()).find((event) => event.seq === seq).body, "the message has no content");

const CHANGES = {
  edit: ({ conversation, from }, seq) => server.edit(conversation, seq, "send 50", { by: from }),
  recall: ({ conversation, from }, seq) => server.recall(conversation, seq, { by: from }),
  "moderator's recall": ({ conversation }, seq) => server.recall(conversation, seq, { by: "alice" }),
  async expiry(chat, seq) {
    // Unlike a time, reading ends a message exactly when the test wants it.
    if (!chat.group) await server.markRead(chat.conversation, seq, { by: chat.bot.user });
    await isGone(chat, seq);
  },
  erasure: (chat, seq) => campanile("user", "erase", chat.from, "--yes").then(() => isGone(chat, seq)),
  removal: ({ group, bot }) => server.removeMember(group, bot.user),
};

/** Brings a case to the moment of its change. */
async function begin(bot, { when, sent }) {
  const chat = await meet(bot, { isPrivate: sent?.burn });
  if (when === "waiting") await chat.hand("first", { from: "alice" });
  const seq = await (when === "waiting" ? chat.say : chat.hand)("send 500", sent);
  if (when === "asking") chat.order("ask");
  return { chat, seq, question: when === "asking" && (await chat.asked()) };
}

async function finish({ change, when, answer }, { chat, question }) {
  chat.always("end");
  if (when === "waiting" || when === "running") chat.order("end");
  // The first attempt lasts until after the change, which therefore comes before the second on any machine.
  if (when === "between attempts") chat.order("fail");
  if (answer) await chat.press(question);
  if (change === "removal") await server.addMembers(chat.group, [chat.bot.user]);
  return { gets: await chat.gets(), answer: chat.told("answer")[0] ?? null };
}

/** The cases share a bot, each in its own conversation. */
async function runCases(t, language, isRestart) {
  const cases = CASES.filter(({ when }) => (when === "during a restart") === isRestart);
  const bot = await startBot(t, language);
  const begun = await Promise.all(cases.map((one) => begin(bot, one)));
  if (isRestart) await bot.kill();
  await Promise.all(begun.map(({ chat, seq }, at) => CHANGES[cases[at].change](chat, seq)));
  if (isRestart) bot.start();
  const results = await Promise.allSettled(cases.map((one, at) => finish(one, begun[at])));
  for (const [at, { change, when, gets, answer = null }] of cases.entries()) {
    const { value, reason } = results[at];
    await t.test(`${change}, ${when}`, () => assert.deepEqual(value ?? reason, { gets, answer }));
  }
}

for (const language of Object.keys(PROGRAMS)) {
  test(`${language}: a handler gets a message as it is now, or not at all`, (t) => runCases(t, language, false));
  test(`${language}: so does the handler of a restarted bot`, (t) => runCases(t, language, true));

  test(`${language}: only a refusal of the service is final, and an empty answer is logged`, async (t) => {
    const bot = await startBot(t, language);
    for (const [order, runs] of Object.entries({ fail: 2, "be refused": 1, "stream nothing": 1 })) {
      const chat = await meet(bot);
      await chat.hand("hello");
      chat.always("end");
      chat.order(order);
      assert.equal((await chat.gets()).length, runs, order);
    }
    await until(() => /the answer to message \d+ of g:\S+ is empty/.test(bot.log), "the log says so");
  });

  test(`${language}: a question is closed if the restarted handler does not ask it`, async (t) => {
    const bot = await startBot(t, language);
    const [quiet, busy] = [await meet(bot), await meet(bot)];
    for (const chat of [quiet, busy]) {
      await chat.hand("refund 17");
      if (chat === busy) await chat.say("refund 18");
      chat.order("ask");
      await chat.asked();
    }
    await bot.kill();
    quiet.always("end");
    bot.start();
    await quiet.gets();
    assert.deepEqual((await quiet.asked()).body.buttons, []);
    for (const [count, order] of [
      [2, "end"],
      [3, "ask"],
    ]) {
      await until(() => busy.told("text").length === count, "the next handler");
      busy.order(order);
    }
    await busy.asked(1);
    assert.deepEqual(
      (await busy.questions()).map(({ body }) => body.buttons.length),
      [0, 1],
    );
  });

  test(`${language}: a waiting correction ends a question, unless it is recalled`, async (t) => {
    const bot = await startBot(t, language);
    for (const isRecalled of [false, true]) {
      const chat = await meet(bot, { isPrivate: true });
      await chat.hand("refund 17");
      const seq = await chat.say("sorry, I meant 18");
      if (isRecalled) await CHANGES.recall(chat, seq);
      chat.always("end");
      chat.order("ask");
      await chat.press(await chat.asked());
      assert.deepEqual(await chat.gets(), isRecalled ? ["refund 17"] : ["refund 17", "sorry, I meant 18"]);
      assert.deepEqual(chat.told("answer"), [isRecalled ? "yes" : null]);
    }
  });

  test(`${language}: an approval does not count for a message that is edited afterwards`, async (t) => {
    const bot = await startBot(t, language);
    const chat = await meet(bot);
    const seq = await chat.hand("send 500");
    chat.always("ask");
    chat.order("ask");
    const question = await chat.asked();
    await bot.kill();
    await chat.press(question);
    await CHANGES.edit(chat, seq);
    bot.start();
    const second = await chat.asked(1);
    assert.deepEqual([chat.told("answer"), (await chat.asked()).body.buttons], [[], []]);
    await chat.press(second);
    assert.deepEqual([await chat.gets(), chat.told("answer")], [["send 500", "send 50"], ["yes"]]);
  });

  test(`${language}: each version of a message gets its own answers, once`, async (t) => {
    const chat = await meet(await startBot(t, language));
    await CHANGES.edit(chat, await chat.hand("send 500"));
    for (const [at, order] of ["pay and fail", "pay and fail", "pay"].entries()) {
      await until(() => chat.told("text").length > at, "the next attempt");
      chat.order(order);
    }
    await chat.gets();
    assert.deepEqual(
      (await chat.events()).filter(({ reply_to }) => reply_to).map(({ body }) => body.text),
      ["Paying: send 500", "Paid: send 500", "Paying: send 50", "Paid: send 50"],
    );
  });

  test(`${language}: a question stays open while a task of the ended handler waits for it`, async (t) => {
    const chat = await meet(await startBot(t, language));
    await chat.hand("refund 17");
    chat.order("ask and go on");
    const question = await chat.asked();
    await chat.gets();
    await chat.press(question);
    assert.equal(await until(() => chat.told("answer").length && chat.told("answer").join(), "the answer"), "yes");
  });
}

const startBoth = (t, ...options) =>
  Promise.all(Object.keys(PROGRAMS).map((language) => startBot(t, language, ...options)));

test("two bots hold a long dialogue, more and more slowly", async (t) => {
  const bots = await startBoth(t);
  const chat = await meet(bots[0], { others: [bots[1].user] });
  for (const bot of bots) bot.always.set(chat.conversation, "echo");
  await chat.say("hello");
  // Each bot begins a dialogue, so each has answered at every length.
  const lengthOf = ({ body }) => (body?.text ?? "").split("You said").length - 1;
  const ofLength = (events, length) => events.filter((event) => lengthOf(event) === length);
  const events = await until(async () => {
    const all = await chat.events();
    return ofLength(all, 12).length === 2 && all;
  }, "twelve answers in both dialogues");
  for (const { from, reply_to, time_ms } of ofLength(events, 12)) {
    const pauseMs = time_ms - events.find(({ seq }) => seq === reply_to).time_ms;
    // A bot's idea of the service's time can only lag, which makes the pause of 600 ms longer. Timers round.
    assert.ok(pauseMs >= 590, `${from} answered after ${pauseMs} ms`);
  }
});

test("two echo bots stop at chainMax, until a person writes again", async (t) => {
  const length = 7;
  const bots = await startBoth(t, `${length}`);
  const chat = await meet(bots[0], { others: [bots[1].user] });
  for (const bot of bots) bot.always.set(chat.conversation, "echo");
  const answers = async () => (await chat.events()).filter(({ reply_to }) => reply_to);
  await chat.say("hello");
  await until(async () => (await answers()).length >= 2 * length, "both chains");
  await chat.say("again", { replyTo: (await answers()).at(-1).seq });
  await until(async () => (await answers()).length > 4 * length, "two more chains");
  await chat.say(MARKER);
  await until(() => bots.every(({ news }) => news.some(({ text }) => text === MARKER)), "both get the marker");
  assert.equal((await answers()).length, 4 * length + 1);
  await until(() => bots.every(({ log }) => /chain_?max/i.test(log)), "both name the option");
});
