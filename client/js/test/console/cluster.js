// Real nodes for the console's tests, as an operator makes them.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { importPKCS8, SignJWT } from "jose";
import WebSocket from "ws";
import { watchForPanics } from "../panics.js";

/** @param {number} port @returns {Promise<import("node:net").Server>} */
function listen(port) {
  return new Promise((resolve, reject) => {
    const server = createServer().unref();
    server.once("error", reject).listen(port, "127.0.0.1", () => resolve(server));
  });
}

/**
 * The first of ten ports for each node and ten before, all free: below those that systems hand out to outgoing connections. On the first of
 * each ten no node listens, so this program does: no other cluster takes them then.
 * @param {number} nodes
 */
async function freePort(nodes) {
  for (;;) {
    const first = 10_000 + 10 * Math.floor(Math.random() * 1_900);
    /** @type {import("node:net").Server[]} */
    const held = [];
    /** @type {import("node:net").Server[]} */
    const tried = [];
    try {
      for (let ten = 0; ten <= nodes; ten += 1) held.push(await listen(first + 10 * ten));
      for (let node = 1; node <= nodes; node += 1) {
        for (const listener of [1, 2, 3]) tried.push(await listen(first + 10 * node + listener));
      }
      return first;
    } catch {
      for (const server of held) server.close();
    } finally {
      await Promise.all(tried.map((server) => new Promise((resolve) => server.close(resolve))));
    }
  }
}

/** @param {string} binary @param {number} count @param {string} [settings] They continue the section `[notify]`. `client` has lines for `[client]`. */
export async function startCluster(binary, count, settings = "", client = "", shards = 4) {
  const dir = await mkdtemp(join(tmpdir(), "campanile-console-"));
  const port = await freePort(count);
  const cluster = join(dir, "cluster");
  execFileSync(binary, [
    "cluster",
    "init",
    "--dir",
    cluster,
    "--nodes",
    `${count}`,
    "--shards",
    `${shards}`,
    "--port",
    `${port}`,
  ]);
  const config = (/** @type {number} */ node) => join(cluster, `node-${node}`, "campanile.toml");
  /** @type {ReturnType<typeof watchForPanics>[]} */
  const panics = [];
  /** Resolves to the node's process once it is ready. @param {number} number */
  async function start(number) {
    const log = join(cluster, `node-${number}`, "node.log");
    const file = openSync(log, "a");
    const node = spawn(binary, ["node", "start", "--config", config(number)], { stdio: ["ignore", "pipe", file] });
    closeSync(file);
    panics[number - 1] = watchForPanics(log);
    node.on("exit", panics[number - 1].check);
    const lines = createInterface({ input: /** @type {import("node:stream").Readable} */ (node.stdout) });
    for await (const line of lines) if (line.startsWith("ready ")) break;
    node.stdout?.resume();
    return node;
  }
  const nodes = await Promise.all(
    Array.from({ length: count }, async (_, place) => {
      const made = (await readFile(config(place + 1), "utf8")).replace(/^\[client\]\n/m, `$&${client}\n`);
      await writeFile(
        config(place + 1),
        `${made}\n[notify]\nservice = "Bell"\noperator = "Bell Inc."\ncontact = "security@bell.example"\n${settings}\n`,
      );
      return start(place + 1);
    }),
  );
  const run = (/** @type {string[]} */ words, /** @type {string} */ input = "") =>
    execFileSync(binary, [...words, "--config", config(1)], { input, encoding: "utf8" });
  return {
    dir,
    nodes,
    run,
    console: (/** @type {number} */ node) => `https://127.0.0.1:${port + 10 * node + 3}`,
    clients: `wss://127.0.0.1:${port + 11}/v1/connect`,
    token: (await readFile(join(cluster, "node-1", "keys", "admin.token"), "utf8")).trim(),
    /** Starts a node that has ended. @param {number} number */
    async startAgain(number) {
      nodes[number - 1] = await start(number);
    },
    async stop() {
      const ended = nodes
        .filter((node) => node.exitCode === null && node.signalCode === null)
        .map((node) => once(node, "exit"));
      for (const node of nodes) node.kill("SIGKILL");
      await Promise.all(ended);
      for (const log of panics) log.end();
      await rm(dir, { recursive: true });
    },
  };
}

/**
 * A client at `from` tries a password. What the service says comes back. Each address has its own device, because the
 * search for an attacker follows devices.
 * @param {string} url @param {string} from @param {string} user @param {string} password
 */
export async function tryPassword(url, from, user, password, device = `pc-at-${from}`) {
  const socket = new WebSocket(url, ["campanile.v1.json"], { rejectUnauthorized: false, localAddress: from });
  const auth = { password: { app: "main", user, password } };
  socket.on("open", () =>
    socket.send(JSON.stringify({ id: 1, type: "login", auth, device: { id: device, platform: "web" } })),
  );
  const answer = await new Promise((resolve) => {
    socket.on("message", (data) => resolve(JSON.parse(String(data)).type));
    socket.on("error", () => resolve("refused"));
    socket.on("close", () => resolve("closed"));
  });
  socket.terminate();
  return answer;
}

/**
 * A user who stays logged in.
 * @param {string} url @param {string} user @param {string} password
 */
export async function logIn(url, user, password, firstPassword = "") {
  const socket = new WebSocket(url, ["campanile.v1.json"], { rejectUnauthorized: false });
  /** @type {any[]} */
  const frames = [];
  socket.on("message", (data) => frames.push(JSON.parse(String(data))));
  await once(socket, "open");
  // The nodes may end before the socket.
  socket.on("error", () => {});
  /** The first frame that fits, once it is there. @param {(frame: any) => unknown} fits */
  async function frame(fits) {
    while (!frames.some(fits)) await once(socket, "message");
    return frames.find(fits);
  }
  let last = 0;
  /** @param {object} request */
  async function ask(request) {
    const id = ++last;
    socket.send(JSON.stringify({ id, ...request }));
    const answer = await frame(({ re }) => re === id);
    if (answer.type === "error") throw new Error(JSON.stringify(answer));
    return answer;
  }
  const auth = { password: { app: "main", user, password } };
  const change = { new_password: { app: "main", user, password: firstPassword, new: password } };
  await ask({ type: "login", auth: firstPassword ? change : auth, device: { id: "laptop", platform: "web" } });
  await ask({ type: "resume", have: [] });
  return { auth, ask, frame, close: () => socket.terminate() };
}

/** Returns a function that signs a user's token, as the app's backend does. @param {{ dir: string }} cluster */
export async function tokenSigner({ dir }, now = Date.now) {
  const key = await importPKCS8(await readFile(join(dir, "cluster/apps/main.key"), "utf8"), "EdDSA");
  return (/** @type {string} */ sub) =>
    new SignJWT({ sub, aud: "main" })
      .setIssuedAt(new Date(now()))
      .setExpirationTime(new Date(now() + 3_600_000))
      .setProtectedHeader({ alg: "EdDSA" })
      .sign(key);
}

/**
 * Calls the first node's admin API with the cluster's token, from the browser's first context.
 * @param {import("playwright-core").Browser} browser @param {Awaited<ReturnType<typeof startCluster>>} cluster
 * @param {string} method @param {string} path Below /v1. @param {object} [data]
 */
export async function callApi(browser, cluster, method, path, data) {
  const { request } = browser.contexts()[0];
  const headers = { authorization: `Bearer ${cluster.token}` };
  const response = await request.fetch(`${cluster.console(1)}/v1${path}`, { method, headers, data });
  assert.ok(response.ok(), await response.text());
  return response.json();
}
