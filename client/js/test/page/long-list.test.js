// Checks the page of an agent with a long list, and counts its frames and bytes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Server } from "../../../node/src/index.js";
import { isFullSize, until } from "../node.js";
import { newPage, PATIENCE_MS, row } from "./browser.js";
import { startTeam } from "./team.js";

const CUSTOMERS = isFullSize ? 900 : 120;
const customer = (number) => `customer${number}`;

/** Records the frames of a page's connections in both directions. */
async function recordFrames(page) {
  const wire = { frames: [], sockets: [] };
  await page.routeWebSocket(/v1\/connect/, (socket) => {
    const node = socket.connectToServer();
    wire.sockets.push(socket, node);
    for (const [from, to] of [
      [socket, node],
      [node, socket],
    ])
      from.onMessage((text) => {
        wire.frames.push({ ...JSON.parse(text), bytes: Buffer.byteLength(text), isSent: from === socket });
        to.send(text);
      });
  });
  return wire;
}

test("a long list is counted whole, and no change loads it", async (t) => {
  const { dev, browser, clients, tokenOf } = await startTeam(t, { agent: "Agent" });
  const backend = new Server({ url: dev.api, apiKey: dev.api_key });
  const users = Array.from({ length: CUSTOMERS + 1 }, (_, number) => ({ user: customer(number) }));
  for (let from = 0; from < users.length; from += 100) await backend.importUsers(users.slice(from, from + 100));
  const ask = (number) => backend.send({ user: "agent" }, "Is this still available?", { from: customer(number) });
  for (let number = 0; number < CUSTOMERS; number++) await ask(number);
  for (const number of [1, 2])
    await clients.agent.arrange({ user: customer(number) }, { shelf: "archive", stay: true });
  const team = await clients.agent.createGroup("Team", [10, 11, 12, 13, 14, 15, 16].map(customer));

  const page = await newPage(browser);
  const wire = await recordFrames(page);
  const soon = (check, what) => until(check, what, PATIENCE_MS);
  const hasCome = (type) => soon(() => wire.frames.some((frame) => frame.type === type && !frame.isSent), type);
  const showsTotal = (count) => soon(async () => (await page.title()).startsWith(`(${count}) `), `${count} unread`);
  /** Returns the frames from the beginning of `act` until the page has drawn, and has all its answers. */
  async function cost(what, act) {
    wire.frames = [];
    await act();
    await soon(async () => {
      const isOpen = ({ id, isSent }) => isSent && id !== undefined && !wire.frames.some(({ re }) => re === id);
      if (wire.frames.some(isOpen)) return false;
      const before = wire.frames.length;
      // The client collects the users and rows that it asks for, the latter for a second.
      await page.clock.runFor(1_100);
      return wire.frames.length === before;
    }, "all answers");
    const { frames } = wire;
    const bytes = frames.reduce((sum, frame) => sum + frame.bytes, 0);
    t.diagnostic(`${what}: ${frames.length} frames, ${bytes} bytes`);
    const items = (type) => frames.flatMap((frame) => (frame.type === type && frame.items) || []);
    return { bytes, items, asked: frames.filter(({ isSent }) => isSent).map(({ type }) => type) };
  }

  await page.clock.install();
  await cost("the start", async () => {
    await page.goto(`${dev.page}#${new URLSearchParams({ user: "agent", token: tokenOf("agent") })}`);
    await row(page, "Team").click();
    await hasCome("members");
    await showsTotal(CUSTOMERS);
  });
  const badges = await page.locator("#folders .badge").allTextContents();
  assert.deepEqual(badges, [`${CUSTOMERS - 2} unread`, "2 unread"]);

  const message = await cost("a new customer's message", () => ask(CUSTOMERS).then(() => showsTotal(CUSTOMERS + 1)));
  assert.ok(message.bytes < 2_000, `${message.bytes} bytes`);

  const pin = await cost("an old pin", async () => {
    await clients.agent.mark({ user: customer(0) }, { pinned: true });
    await row(page, customer(0)).waitFor();
  });
  assert.equal(pin.items("recent_conversations").length, 1);

  const join = await cost("a join", async () => {
    await clients.agent.invite(team, [customer(17)]);
    await page.locator("#state", { hasText: "9 members" }).waitFor();
  });
  assert.deepEqual([join.asked.includes("members"), join.bytes < 2_000], [false, true]);

  for (const [what, changed] of [
    ["a reconnect after the pin", ["marks"]],
    ["a reconnect without changes", []],
  ]) {
    const { items } = await cost(what, async () => {
      for (const socket of wire.sockets.splice(0)) await socket.close();
      await hasCome("synced");
    });
    assert.deepEqual(
      items("synced").map(({ item }) => item),
      changed,
    );
    assert.ok(items("recent_conversations").length <= 60, "only the loaded rows are renewed");
  }

  await backend.setProfile(customer(CUSTOMERS), { name: "Bell Shop" });
  await ask(CUSTOMERS);
  await row(page, "Bell Shop").waitFor();
});
