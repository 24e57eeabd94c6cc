// Nodes that take files by tus 1.0 and answer clients as test/core/service.js does. They share what they hold, as a cluster does.
import { createServer } from "node:http";
import { WebSocketServer } from "ws";
import { Service } from "./core/service.js";

/** No heartbeat is due during a test, so each ping has another cause. */
const LIMITS = { frame_bytes: 65_536, in_flight: 64, heartbeat_ms: 3_600_000, file_bytes: 100_000_000 };

/**
 * `fault` may spoil a request: it gets it, and returns a status, `[status, headers]`, `{ cutAfter }` so many bytes, or nothing.
 * @param {{ user?: string, nodes?: number }} [options]
 */
export async function startFiles({ user = "alice", nodes = 1 } = {}) {
  const cluster = {
    /** By their paths: `{ length, chunks, offset }`. */
    files: new Map(),
    /** Every request: method, path, offset, and how many bytes came. */
    log: [],
    fault: () => undefined,
    service: new Service(user),
    asked: [],
    servers: [],
    add(length) {
      const path = `/v1/files/upload-${cluster.files.size + 1}`;
      cluster.files.set(path, { length, chunks: [], offset: 0 });
      return path;
    },
    bytes: (path) => Buffer.concat(cluster.files.get(path).chunks),
    sent: () => cluster.log.reduce((sum, { bytes }) => sum + bytes, 0),
    async close() {
      for (const server of cluster.servers) {
        server.close();
        server.closeAllConnections();
      }
    },
  };
  for (let node = 0; node < nodes; node += 1) await addNode(cluster, node);
  cluster.urls = cluster.servers.map((server) => `http://127.0.0.1:${server.address().port}`);
  cluster.clients = cluster.urls.map((url) => `${url.replace("http", "ws")}/v1/connect`);
  return cluster;
}

async function addNode(cluster, node) {
  const server = createServer((request, response) => answer(cluster, node, request, response));
  const sockets = new WebSocketServer({ server });
  sockets.on("connection", (socket) => talk(cluster, socket));
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(undefined)));
  cluster.servers.push(server);
}

const statusOf = (file, { offset }) => (!file ? 404 : offset >= 0 && offset !== file.offset ? 409 : 0);

function answer(cluster, node, request, response) {
  const { method, url } = request;
  const entry = { node, method, url, offset: Number(request.headers["upload-offset"]), bytes: 0 };
  const length = Number(request.headers["content-length"]);
  cluster.log.push(entry);
  response.setHeader("access-control-allow-origin", "*");
  response.setHeader("access-control-allow-methods", "*");
  response.setHeader("access-control-allow-headers", "*");
  response.setHeader("access-control-expose-headers", "Upload-Offset, Upload-Length");
  if (method === "OPTIONS") return response.end();
  const file = cluster.files.get(url);
  const fault = cluster.fault({ ...entry, length });
  const [status, headers] =
    typeof fault === "number" ? [fault] : Array.isArray(fault) ? fault : [statusOf(file, entry)];
  if (status) {
    request.resume();
    return request.on("end", () => response.writeHead(status, headers).end());
  }
  if (method === "DELETE") cluster.files.delete(url);
  request.on("data", (chunk) => {
    const taken = chunk.subarray(0, (fault?.cutAfter ?? Infinity) - entry.bytes);
    entry.bytes += taken.length;
    file.chunks.push(taken);
    file.offset += taken.length;
    if (taken.length < chunk.length || entry.bytes === fault?.cutAfter) request.socket.destroy();
  });
  request.on("end", () => {
    const headers = { "upload-offset": file.offset, "upload-length": file.length };
    if (method === "GET") response.writeHead(200).end(cluster.bytes(url));
    else response.writeHead(method === "HEAD" ? 200 : 204, headers).end();
  });
}

const OWN = {
  login: (cluster) => {
    const { user, now } = cluster.service;
    return { type: "hello", user, node: 1, epoch: 1, time_ms: now, limits: LIMITS };
  },
  resume: (cluster) => cluster.service.resume({}),
  upload: (cluster, { size }) => ({ type: "file_address", url: cluster.add(size), until_ms: Date.now() + 86_400_000 }),
  download: (cluster, { file }) => ({
    type: "file_address",
    url: `/v1/get/${file}`,
    until_ms: cluster.service.now + 600_000,
  }),
  change_password: () => ({ type: "done" }),
  ping: () => ({ type: "pong" }),
};

/** Messages that everybody has name their files by ids. */
const named = (frame) => JSON.stringify(frame).replace(/("(file|thumbnail)":")\/v1\/files\//g, "$1");

function talk(cluster, socket) {
  socket.on("message", (text) => {
    const frame = JSON.parse(text);
    cluster.asked.push(frame);
    const own = Object.hasOwn(OWN, frame.type) ? OWN[frame.type](cluster, frame) : cluster.service.answer(frame);
    socket.send(named({ re: frame.id, ...own }));
    for (const told of cluster.service.told.splice(0)) socket.send(named(told));
  });
  socket.on("error", () => {});
}
