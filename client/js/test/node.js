// A node of its own for a test, and a way to it that the test can cut.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { appendFile, mkdtemp, rm } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { watchForPanics } from "./panics.js";

const program = process.env.CAMPANILE_BIN;
/** Repeats in another browser, at another width or with more seeds are left to `just journeys`. */
export const isFullSize = Number(process.env.JOURNEY_SCALE ?? 1) >= 10;
/** Registers a test only in the journeys: a load, a long story, or a bound on time. */
export const journeyTest = isFullSize ? test : () => {};

/** Returns the path of the first of these programs that is installed. @param {string[]} names */
export function findProgram(...names) {
  const folders = [...(process.env.PATH ?? "").split(delimiter), "/usr/sbin"];
  const path = names.flatMap((name) => folders.map((folder) => join(folder, name))).find(existsSync);
  if (!path) throw new Error(`${names.join(" or ")} is not on the PATH`);
  return path;
}

/** `campanile dev`, with more `options` if there are any. `settings` are added to its configuration. The result has its line of JSON, too. */
export async function startNode({ directory, options: more = [], settings } = {}) {
  if (!program) throw new Error("CAMPANILE_BIN names no campanile");
  const data = directory ?? (await mkdtemp(join(tmpdir(), "campanile-")));
  const options = ["dev", "--json", "--port", "0", "--dir", data, "--exit-with-stdin", ...more];
  const child = spawn(program, options, { stdio: ["pipe", "pipe", "inherit"] });
  const ended = new Promise((resolve) => child.on("exit", resolve));
  const lines = createInterface({ input: child.stdout });
  const printed = [];
  const hasPrinted = new Promise((resolve) => lines.on("line", (line) => printed.push(line)).on("close", resolve));
  const told = await Promise.race([
    new Promise((resolve) => lines.once("line", resolve)),
    ended.then((code) => Promise.reject(new Error(`campanile dev ended with ${code}`))),
  ]);
  const panics = watchForPanics(join(dirname(JSON.parse(told).config), "node.log"));
  ended.then(panics.check);
  if (settings) {
    // It is the first start that makes the file.
    child.stdin.end();
    await ended;
    await appendFile(JSON.parse(told).config, `\n${settings}\n`);
    return startNode({ directory: data, options: more });
  }
  return {
    ...JSON.parse(told),
    directory: data,
    /** Without warning, as when a machine dies. */
    async kill() {
      child.kill("SIGKILL");
      await ended;
    },
    /** Returns its last line. */
    async stop() {
      child.stdin.end();
      await Promise.all([ended, hasPrinted]);
      panics.end();
      await rm(data, { recursive: true, force: true });
      return printed.at(-1);
    },
  };
}

/**
 * Leads to the address that it was given last, counts connections, and can be cut. While its `upgrades` is `refused`,
 * `ignored` or `muted` (after the handshake), WebSockets do not pass.
 */
export async function startWay(url, upgrades = "passed") {
  const way = { url: "", target: url, open: new Set(), blocked: false, upgrades };
  const server = createServer((client) => {
    if (way.blocked) return client.destroy();
    const { hostname, port } = new URL(way.target);
    const node = connect(Number(port), hostname);
    way.open.add(client);
    const end = () => {
      way.open.delete(client);
      client.destroy();
      node.destroy();
    };
    for (const socket of [client, node]) socket.on("close", end).on("error", end);
    client.once("data", (request) => {
      const fate = /^upgrade: websocket/im.test(request) ? way.upgrades : "passed";
      if (fate === "refused") end();
      else if (fate !== "ignored") node.write(request);
      if (fate === "muted") node.once("data", (handshake) => client.write(handshake));
      if (fate === "passed") client.pipe(node).pipe(client);
    });
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(undefined)));
  const address = new URL(url);
  address.port = String(/** @type {import("node:net").AddressInfo} */ (server.address()).port);
  way.url = address.href;
  return Object.assign(way, {
    cut() {
      for (const client of way.open) client.destroy();
    },
    block() {
      way.blocked = true;
      this.cut();
    },
    allow() {
      way.blocked = false;
    },
    close() {
      this.block();
      server.close();
    },
  });
}

/** Waits until `check` returns something true, and returns that. */
export async function until(check, what, timeoutMs = 180_000) {
  const start = Date.now();
  for (;;) {
    const value = await check();
    if (value) return value;
    const waitedMs = Date.now() - start;
    if (waitedMs > timeoutMs) throw new Error(`not within ${timeoutMs} ms: ${what}`);
    // A check can be costly, such as one in a browser, so a long wait has fewer.
    await new Promise((resolve) => setTimeout(resolve, Math.min(Math.max(waitedMs / 10, 20), 200)));
  }
}
