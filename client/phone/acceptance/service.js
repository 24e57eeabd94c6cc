// Real nodes, their web clients, and the backend that gets notifications.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { WebSocket } from "ws";
import { createClient } from "../../js/src/index.js";
import { startCluster, tokenSigner } from "../../js/test/console/cluster.js";
import { startGateway } from "./gateway.js";

/** Nobody connects to it. */
export const RELAY_URL = "turn:127.0.0.1:3478";
const SETTINGS = 'private = ["127.0.0.1/32"]\n[retention]\nsweep_every = "1s"';

async function startPushBackend(notifications) {
  const server = createServer(async (request, response) => {
    notifications.push((await json(request)).data);
    response.end();
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `http://127.0.0.1:${server.address().port}/`;
}

export async function startService({ nodes = 3, detectsSpam = false, now = Date.now } = {}) {
  assert.ok(process.env.CAMPANILE_BIN, "CAMPANILE_BIN names no server");
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  const secret = join(tmpdir(), `relay-${randomUUID()}`);
  writeFileSync(secret, randomUUID(), { mode: 0o600 });
  process.on("exit", () => rmSync(secret));
  const calls = `[calls]\nrelays = ["${RELAY_URL}"]\nrelay_secret_file = "${secret}"`;
  const cluster = await startCluster(process.env.CAMPANILE_BIN, nodes, `${SETTINGS}\n${calls}`);
  process.on("exit", () => cluster.nodes.map((node) => node.kill("SIGKILL")));
  process.on("exit", () => rmSync(cluster.dir, { recursive: true, force: true, maxRetries: 5 }));
  const path = (name) => join(cluster.dir, "cluster", name);
  const read = (name) => readFileSync(path(name), "utf8");
  const ca = read("ca.pem");
  const token = await tokenSigner(cluster, now);
  const ports = cluster.nodes.map((_, index) => Number(new URL(cluster.clients).port) + 10 * index);
  const identity = !process.env.ACCEPTANCE_PLAIN && { cert: read("node-1/node.pem"), key: read("node-1/node.key") };
  const frames = [];
  const gateways = await Promise.all(ports.map((port) => startGateway({ port, ca, identity, frames })));
  const notifications = [];
  cluster.run(["push", "backend", "main", await startPushBackend(notifications)]);
  cluster.run(["push", "texts", "main", "on"]);
  cluster.run(["app", "set", "main", "--cooling-off", "0"]);
  // Bob writes faster than a person can, which looks like spam.
  for (const rule of detectsSpam ? [] : ["B01", "B02"]) {
    cluster.run(["security", "mute", rule, "--for", "2h", "--reason", "load-test"]);
  }

  class TrustingSocket extends WebSocket {
    constructor(url, protocols) {
      super(url, protocols, { ca });
    }
  }
  return {
    ...cluster,
    ca: identity ? path("ca.pem") : undefined,
    frames,
    gateways,
    notifications,
    token,
    plainUrl: (await startGateway({ port: ports[0], ca })).url,
    network: (state) => gateways.map((gateway) => gateway.set(state)),
    web(user, url = cluster.clients) {
      const options = { url, user, WebSocket: TrustingSocket, storage: false, threads: true };
      const client = createClient({ ...options, getToken: () => token(user) });
      client.connect();
      return client;
    },
  };
}
