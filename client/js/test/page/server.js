// Serves the chat page as a node does, but made of the sources and with a client that has sample data alone.

import { request as ask, createServer } from "node:http";
import { connect } from "node:net";
import { extname } from "node:path";
import { fileURLToPath } from "node:url";
import { buildNodeFiles } from "../../../chat/scripts/bundle.js";

/** @type {Record<string, string>} */
const TYPES = { ".js": "text/javascript", ".css": "text/css", ".html": "text/html; charset=utf-8" };
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: blob:; media-src 'self' blob:; connect-src 'self'; base-uri 'none'; form-action 'none'; manifest-src 'self'; frame-ancestors 'none'";
const NOTICE = { policy: "https://example.org/privacy/3", cooling_off_ms: 7 * 86_400_000 };

/** @param {import("node:http").RequestListener} answer */
export async function listen(answer) {
  const server = createServer(answer);
  await new Promise((done) => server.listen(0, "127.0.0.1", () => done(undefined)));
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  return {
    server,
    url: `http://127.0.0.1:${port}`,
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** Serves texts by their paths, under a policy. @param {Map<string, string>} files @param {() => string} policy */
export const serveFiles = (files, policy) =>
  listen((request, response) => {
    const path = new URL(request.url ?? "/", "http://page").pathname.slice(1) || "index";
    const name = files.has(path) ? path : `${path}.html`;
    if (!files.has(name)) return response.writeHead(404).end();
    const headers = { "content-type": TYPES[extname(name)] ?? "text/plain", "content-security-policy": policy() };
    response.writeHead(200, headers).end(files.get(name));
  });

/** A proxy that has the node at /chat/, and nothing anywhere else. @param {string} node */
export async function underPath(node) {
  const inner = ({ url }) => (url.startsWith("/chat/") ? url.slice("/chat".length) : "/nothing");
  const way = await listen((request, response) => {
    const through = ask(
      new URL(inner(request), node),
      { method: request.method, headers: request.headers },
      (answer) => {
        answer.pipe(response.writeHead(answer.statusCode, answer.headers));
      },
    );
    request.pipe(through.on("error", () => response.destroy()));
  });
  way.server.on("upgrade", (request, socket) => {
    const through = connect(Number(new URL(node).port), "127.0.0.1");
    const headers = Object.entries(request.headers).map(([name, value]) => `${name}: ${value}\r\n`);
    through.write(`GET ${inner(request)} HTTP/1.1\r\n${headers.join("")}\r\n`);
    socket
      .on("error", () => through.destroy())
      .pipe(through.on("error", () => socket.destroy()))
      .pipe(socket);
  });
  return way;
}

/** @param {Record<string, string>} [more] other files */
export async function servePage(more = {}) {
  const files = await buildNodeFiles(fileURLToPath(new URL("fake-client.js", import.meta.url)));
  const answers = {
    "app.json": "{}",
    "v1/nodes": '{"nodes": []}',
    "v1/providers": '{"providers": []}',
    "my-data/app": JSON.stringify(NOTICE),
    ...more,
  };
  return serveFiles(new Map([...files, ...Object.entries(answers)]), () => POLICY);
}
