import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Bot } from "@campanile/server";
import { startNode, until } from "../../js/test/node.js";
import { restrictionsOf, runAnswerCases } from "./answer-cases.js";

const buttons = [{ id: "yes", text: "Yes" }];

/** Slow enough for a part to be shown. */
async function* slowly() {
  yield "4711";
  await sleep(300);
}

test("an answer is as private as its question", async (t) => {
  const node = await startNode();
  const key = readFileSync(node.token_key_file, "utf8");
  const bot = new Bot({ url: node.client, user: "helper", key, store: join(node.directory, "helper.json") });
  const messages = [];
  bot.onMessage((message) => messages.push(message));
  const running = bot.run();
  t.after(() => Promise.all([bot.stop(), running]).finally(() => node.stop()));
  await until(() => bot.isOnline, "the bot is online");
  const arrived = ({ conversation, seq }) =>
    until(() => messages.find((one) => one.conversation === conversation && one.seq === seq), "the bot has it");
  const handled = (answer) => async (one, place) => answer(await arrived(place), one.chosen);

  const { bob, say, group } = await runAnswerCases(t, node, {
    async send({ chosen, question }, { conversation, seq, names }) {
      // This answer burns the question, which the other ways need.
      if (question.burn) await arrived({ conversation, seq });
      const to = conversation.startsWith("g:") ? { group: conversation.slice(2) } : { user: "bob" };
      return bot.send(to, "4711", { ...names, ...chosen });
    },
    reply: handled((message, chosen) => message.reply("4711", chosen)),
    stream: handled((message, chosen) => message.stream(slowly(), chosen)),
    file: handled((message, chosen) => message.reply("", { file: Buffer.from("4711"), name: "code.txt", ...chosen })),
    buttons: handled((message, chosen) => message.reply({ kind: "buttons", text: "4711?", buttons }, chosen)),
    ask: handled((message, chosen) => message.ask("sure", "4711?", buttons, { timeoutMs: 1, ...chosen })),
    thread: handled((message, chosen) => message.replyInThread("4711", chosen)),
    poll: handled((message) => message.reply({ kind: "poll", question: "Which?", options: ["4711", "4712"] })),
  });

  await t.test("the option replyTo inherits the readers, also in the bot's client", async () => {
    const note = messages.find(({ onlyTo }) => onlyTo?.includes("alice"));
    const { conversation } = note;
    const to = { group: conversation.slice(2) };
    const seq = await bot.send(to, "4711", { replyTo: note.seq });
    await Promise.all([bot.client.send(to, "4712", { replyTo: note.seq }), bot.client.send(to, "4713")]);
    const { events } = await bot.client.request({ type: "history", conversation, after: seq - 1, limit: 50 });
    const sent = events.filter(({ body }) => body).map(({ body, only_to }) => `${body.text} ${only_to?.toSorted()}`);
    assert.deepEqual(sent, ["4711 alice,bob", "4712 alice,bob", "4713 undefined"]);
  });

  await t.test("a reply to a recalled message inherits the expiry that the bot has seen", async () => {
    const { conversation } = messages.find((one) => one.conversation.startsWith("p:"));
    for (const life of [{ expires_in_ms: 600_000 }, { burn: true }]) {
      const asked = await say({ user: "helper" }, life);
      await arrived(asked);
      await bob.request({ type: "recall", conversation, seq: asked.seq });
      const seq = await bot.send({ user: "bob" }, "4711", { reply_to: asked.seq });
      const { events } = await bob.request({ type: "history", conversation, after: seq - 1, limit: 1 });
      assert.deepEqual(restrictionsOf(events[0]), life);
    }
  });

  await t.test("a reply in a thread may name its hidden first message", async () => {
    const { conversation, seq } = await say({ group });
    const message = await arrived(await say({ group }, { thread: seq }));
    await bot.client.request({ type: "delete_for_me", conversation, first: seq, last: seq });
    assert.ok(await message.reply("4711", { reply_to: seq }));
  });

  await t.test("a question that expires is waited for no longer", { timeout: 60_000 }, async () => {
    assert.equal(await messages[0].ask("soon", "4711?", buttons, { expires_in_ms: 1_000 }), undefined);
  });
});
