// An assistant in the chat page, on three nodes. Times are reported, and checked only at full size.

import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createClient } from "@campanile/client";
import { webSocketClass } from "../../../node/src/websocket.js";
import { launch } from "../chromium.js";
import { startCluster, tokenSigner } from "../console/cluster.js";
import { isFullSize, startWay, until } from "../node.js";
import { enter, inspect, PATIENCE_MS, PHONE, row } from "./browser.js";

const button = (page, name) => page.getByRole("button", { name, exact: true });
const grows = (page, text) => page.locator(".growing").getByText(text, { exact: true }).waitFor();

async function say(page, text) {
  const field = page.getByRole("textbox", { name: "Message" });
  await field.fill(text);
  await field.press("Enter");
}

async function startAssistant(t, options) {
  const env = { BOT_OPTIONS: JSON.stringify(options) };
  const child = fork(new URL("assistant.js", import.meta.url), { env, execArgv: [] });
  t.after(() => child.kill("SIGKILL"));
  const told = [];
  child.on("message", (line) => told.push(line));
  const tells = (line) => until(() => told.includes(line), line, PATIENCE_MS);
  await tells("online");
  await until(() => existsSync(options.store), "the bot has its file", PATIENCE_MS);
  return { child, told, tells };
}

/** Alice has two devices at the first node, and shares a group with Bob and the bot, which is at the third node. */
async function meet(t) {
  const cluster = await startCluster(process.env.CAMPANILE_BIN, 3, "", "", 1);
  const url = cluster.clients;
  const way = await startWay(url.replace(/:(\d+)/, (_, port) => `:${Number(port) + 20}`));
  t.after(() => way.close());
  const caFile = join(cluster.dir, "cluster/ca.pem");
  const key = readFileSync(join(cluster.dir, "cluster/apps/main.key"), "utf8");
  const options = { url: way.url, user: "helper", key, caFile, store: join(cluster.dir, "helper.json") };
  t.after(() => cluster.stop());
  const bot = await startAssistant(t, options);
  const token = await tokenSigner(cluster);
  const browser = await launch(["--ignore-certificate-errors"]);
  t.after(() => browser.close());
  const login = { url: `https://${new URL(url).host}`, token: await token("alice") };
  const devices = await Promise.all([{}, PHONE].map((context) => enter(browser, { ...login, context })));
  const bob = createClient({ url, user: "bob", getToken: () => token("bob"), WebSocket: await webSocketClass(caFile) });
  t.after(bob.close);
  bob.connect();
  const group = await bob.createGroup("Orders", ["alice", "helper"]);
  bob.open(group);
  for (const { page } of devices) await row(page, "Orders").click();
  return { cluster, way, options, bot, devices, bob, group };
}

test("an answer survives a reload and a killed node, is stopped, and an approval counts once", async (t) => {
  const { cluster, way, options, bot, devices, bob, group } = await meet(t);
  const [laptop, phone] = devices.map(({ page }) => page);
  async function timed(what, limitMs, promise) {
    const start = Date.now();
    await promise;
    t.diagnostic(`${what}: ${Date.now() - start} ms`);
    if (isFullSize) assert.ok(Date.now() - start <= limitMs, what);
  }

  await say(laptop, "Where is my order?");
  await button(laptop, "Stop generating").waitFor();
  bot.child.send("It left Köln");
  await grows(laptop, "It left Köln");
  await timed(
    "the text is back after a reload",
    3_000,
    laptop.reload().then(() => grows(laptop, "It left Köln")),
  );
  await inspect(phone, "a growing answer");

  way.target = cluster.clients;
  cluster.nodes[2].kill("SIGKILL");
  await once(cluster.nodes[2], "exit");
  bot.child.send(" on **Monday**");
  const text = "It left Köln on Monday";
  await timed("the text goes on after the kill", 30_000, grows(phone, text));

  // The stopped text is a message, which needs a leader.
  await bob.send({ user: "bob" }, "A note");
  await button(phone, "Stop generating").tap();
  await timed("the answer has stopped", 1_000, laptop.locator(".message:not(.growing)", { hasText: text }).waitFor());
  assert.equal(await laptop.locator(".growing, .stop-answer").count(), 0);

  await say(laptop, "Refund it");
  const fromBot = () => bob.getMessages(group).items.filter(({ from }) => from === "helper");
  const question = await until(() => fromBot()[1], "the question", PATIENCE_MS);
  const handled = () => JSON.parse(readFileSync(options.store, "utf8")).positions[question.conversation];
  await until(() => handled() >= fromBot()[0].replyTo, "the first message is stored as handled", PATIENCE_MS);
  bot.child.kill("SIGKILL");
  await once(bot.child, "exit");
  await bob.send(group, { kind: "pressed", button: "keep", text: "Keep" }, { replyTo: question.seq });
  // Each press moves the buttons, so the next one waits until it is shown.
  const quotes = (page) => page.locator(".quote", { hasText: question.text });
  await quotes(laptop).waitFor();
  await button(laptop, "Refund").dblclick();
  await quotes(phone).nth(1).waitFor();
  await button(phone, "Refund").tap();
  const presses = () => bob.getMessages(group).items.filter(({ body }) => body?.kind === "pressed").length;
  await until(() => presses() >= 3, "all presses are stored", PATIENCE_MS);
  const restarted = await startAssistant(t, options);
  await button(phone, "Refund").waitFor({ state: "detached" });

  await say(laptop, "Thanks");
  await restarted.tells("handles Thanks");
  await until(() => fromBot()[2], "the last reply", PATIENCE_MS);
  assert.deepEqual(
    restarted.told.filter((line) => line !== "online"),
    ["handles Refund it", "got refund", "handles Thanks"],
  );
  assert.deepEqual(
    fromBot().map(({ text }) => text),
    ["It left Köln on **Monday**", question.text, "You are welcome"],
  );
  assert.equal(presses(), 3);
  assert.deepEqual(
    devices.flatMap(({ problems }) => problems),
    [],
  );
  restarted.child.kill("SIGKILL");
  await once(restarted.child, "exit");
});
