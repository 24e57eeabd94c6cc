// An office at one address, whose way to three nodes lets no WebSocket through.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import http from "node:http";
import { Agent } from "node:https";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createSecureContext } from "node:tls";
import { WebSocket } from "ws";
import { createClient } from "../../src/index.js";
import { servePages } from "../browser.js";
import { launch } from "../chromium.js";
import { startCluster, tokenSigner } from "../console/cluster.js";
import { isFullSize, until } from "../node.js";
import { newPage, PATIENCE_MS } from "../page/browser.js";
import { openBare, post, stayConnected } from "./bare.js";
import { startNginx } from "./nginx.js";

const MESSAGES = isFullSize ? 1_000 : 40;
const COLLEAGUES = isFullSize ? 1_500 : 6;
/** Colleagues who use the JavaScript client. */
const WITH_CLIENT = isFullSize ? 50 : 3;

let cluster, nginx, tokenOf, ca;
before(async () => {
  cluster = await startCluster(process.env.CAMPANILE_BIN, 3);
  const port = Number(new URL(cluster.clients).port);
  // The cluster has reserved this port, and does not use it.
  nginx = await startNginx(cluster.dir, port + 4, [port, port + 10, port + 20]);
  tokenOf = await tokenSigner(cluster);
  ca = readFileSync(join(cluster.dir, "cluster/ca.pem"));
});
after(async () => {
  await nginx?.stop();
  await cluster?.stop();
});

const eventually = (check, what) => until(check, what, PATIENCE_MS);
const isOnline = (chat) => chat.getConnection().status === "online";

/** Calls `arrive` for each colleague, for some at once. */
async function colleagues(arrive) {
  const all = [];
  let next = 0;
  const door = async () => {
    while (next < COLLEAGUES) all.push(await arrive(`colleague-${next++}`));
  };
  await Promise.all(Array.from({ length: 20 }, door));
  return all;
}

async function metric(node, name) {
  const headers = { authorization: `Bearer ${cluster.token}` };
  const { text } = await post(`${cluster.console(node)}/v1/metrics`, { method: "GET", ca, headers });
  return Number(text.split(`\n${name} `)[1].split("\n")[0]);
}

// Behind nginx the nodes see none of the office's HTTP connections.
test("without a load balancer, the office's connections are kept alive", async (t) => {
  const agent = new Agent({ secureContext: createSecureContext({ ca }), keepAlive: true, localAddress: "127.0.0.7" });
  t.after(() => agent.destroy());
  const ends = [];
  const all = await colleagues(async (user) => {
    const token = await tokenOf(user);
    const bare = await openBare(cluster.clients, { agent });
    assert.equal((await bare.logIn(token)).type, "hello");
    ends.push(bare.end());
    return bare;
  });
  assert.equal(await metric(1, "campanile_polling_connections"), COLLEAGUES);
  const { status, headers } = await all[0].send({ type: "ping" });
  assert.deepEqual([status, headers.connection], [204, undefined]);
  for (const bare of all) assert.equal((await bare.call("close", 0)).status, 204);
  assert.deepEqual(new Set(await Promise.all(ends)), new Set([410]));
  assert.equal(await metric(1, "campanile_polling_connections"), 0);
});

test("a drained node sends its clients away, takes no new ones and forwards nothing", async (t) => {
  const token = await tokenOf("dora");
  const bare = await openBare(cluster.clients, { ca });
  await bare.logIn(token);
  const ended = bare.end();
  // The command blocks this process, so `receive` has to be on its way before it.
  await eventually(() => metric(1, "campanile_polling_connections"), "the connection");
  cluster.run(["node", "drain", "--over", "1"]);
  t.after(() => cluster.run(["node", "resume"]));
  assert.equal(await ended, 4000);
  const refused = await openBare(cluster.clients, { ca });
  assert.deepEqual([refused.status, refused.close], [503, 4000]);
  refused.connection = "2.0";
  assert.equal((await refused.receive()).status, 503);
});

/** The kit on a site of another origin, as the manual has it. Its client answers each question. */
async function openKit(t) {
  const [site, browser] = await Promise.all([servePages(), launch()]);
  t.after(() => Promise.all([browser.close(), site.close()]));
  cluster.run(["app", "client", "add", "main", new URL(site.url).origin]);
  const page = await newPage(browser);
  await page.goto(site.url);
  const began = performance.now();
  await page.setContent(`<script type="module" src="${nginx.url}/kit.js"></script>
    <campanile-chat user="alice" peer="bob" token="${await tokenOf("alice")}"></campanile-chat>`);
  await page.locator("textarea").fill("Good morning");
  await page.keyboard.press("Enter");
  await page.locator("campanile-chat").evaluate(({ client }) => {
    Object.assign(window, { client, heard: [] });
    client.on("message", ({ text }) => {
      if (!text.startsWith("question")) return;
      window.heard.push(text);
      client.send({ user: "bob" }, text.replace("question", "answer"));
    });
  });
  return { page, began };
}

/** Others who send 300 messages in three minutes count as spammers. */
async function markAsStaff(users) {
  const made = cluster.run(["app", "api-key", "create", "main", "--name", "staff", "--all-scopes", "--json"]);
  const headers = { authorization: `Bearer ${JSON.parse(made).key}`, "content-type": "application/json" };
  const url = `https://${new URL(cluster.clients).host}/v1/users`;
  await post(`${url}/import`, { ca, headers }, JSON.stringify({ users: users.map((user) => ({ user })) }));
  for (const user of users) {
    const { status, text } = await post(`${url}/${user}/kind`, { method: "PUT", ca, headers }, '{"kind": "staff"}');
    assert.ok(status < 300, text);
  }
}

test("behind nginx, the kit chats without a setting, also while a node is killed", async (t) => {
  const clients = [];
  t.after(() => clients.map((chat) => chat.close()));
  const url = `${nginx.url.replace("http", "ws")}/v1/connect`;
  async function connect(user, options) {
    const chat = createClient({
      url,
      user,
      getToken: () => tokenOf(user),
      WebSocket,
      longPolling: true,
      storage: false,
      ...options,
    });
    clients.push(chat);
    chat.connect();
    await eventually(() => isOnline(chat), `${user} is online`);
    return chat;
  }
  await markAsStaff(["alice", "bob"]);
  const bob = await connect("bob", { positions: {} });
  const heard = [];
  bob.on("message", ({ text }) => text.startsWith("question") || heard.push({ text, at: performance.now() }));
  const agent = new http.Agent({ keepAlive: true });
  const office = await colleagues(async (user) => {
    if (clients.length <= WITH_CLIENT) return connect(user);
    const chat = stayConnected(url, await tokenOf(user), { agent });
    clients.push(chat);
    await eventually(() => isOnline(chat), `${user} is online`);
    return chat;
  });
  t.diagnostic(`${office.filter(isOnline).length} colleagues are online`);
  const connections = office.map((chat) => chat.getConnection());
  const cut = () => office.filter((chat, at) => chat.getConnection() !== connections[at]).length;
  const { page, began } = await openKit(t);
  await eventually(() => heard.length, "her first message");
  t.diagnostic(`from opening the kit to the arrival of her first message: ${Math.round(heard.pop().at - began)} ms`);

  const numbers = Array.from({ length: MESSAGES / 2 }, (_, number) => number);
  const delays = [];
  for (const number of numbers) {
    const sentAt = performance.now();
    bob.send({ user: "alice" }, `question ${number}`);
    if (number === numbers.length / 2) {
      t.diagnostic(`colleagues who had to connect again before the kill: ${cut()} of ${COLLEAGUES}`);
      cluster.nodes[(await page.evaluate(() => window.client.getConnection().node)) - 1].kill("SIGKILL");
    }
    const answer = await eventually(() => heard[number], `answer ${number}`).catch(async (error) => {
      const alice = await page.evaluate(() => [window.client.getConnection(), window.heard.at(-1)]);
      assert.fail(`${error.message}: ${JSON.stringify({ alice, bob: bob.getConnection(), cut: cut() })}`);
    });
    delays.push((answer.at - sentAt) / 2);
  }
  t.diagnostic(
    `median delay of ${MESSAGES} messages: ${Math.round(delays.sort((a, b) => a - b)[delays.length / 2])} ms`,
  );
  assert.deepEqual(
    heard.map(({ text }) => text),
    numbers.map((number) => `answer ${number}`),
  );
  assert.deepEqual(
    await page.evaluate(() => window.heard),
    numbers.map((number) => `question ${number}`),
  );
  await page
    .getByText(`question ${numbers.at(-1)}`, { exact: true })
    .first()
    .waitFor();
  await eventually(() => office.every(isOnline), "all colleagues are online");
  t.diagnostic(`after the kill: ${cut()} connected again, and an answer took ${Math.round(2 * delays.at(-1))} ms`);
  assert.ok(await metric(bob.getConnection().node, 'campanile_polling_requests_total{route="forwarded"}'));

  const { devices } = await page.evaluate(() => window.client.request({ type: "devices" }));
  const phone = await connect("alice");
  await phone.request({ type: "revoke_logins", which: { device: devices[0].id } });
  await page.waitForFunction(() => window.client.getConnection().status === "closed");
});
