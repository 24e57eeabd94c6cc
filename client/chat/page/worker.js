// @ts-check
// /worker.js: opens the page without a network. It keeps code, and never anything of a user.
//
// Versions cannot mix: the page names its files by their hashes, and a worker takes over only when it has the page and all files of
// its own version. Tabs that are open by then find their files in the cache of the version before.

import "./push-worker.js";

/** scripts/bundle.js writes it. @type {{ version: string, files: string[] }} */
const { version, files } = /** @type {any} */ (globalThis).BUNDLE;
const worker = /** @type {any} */ (globalThis);
/** The page's address. @type {string} */
const PAGE = worker.registration.scope;
/** Several services may share an origin, each under its path. */
const PREFIX = `campanile-code ${PAGE} `;
const CACHE = PREFIX + version;
const OLDER_VERSIONS = 2;
/** During an upgrade, a load balancer may ask a node of the other version. */
const ATTEMPTS = 8;
const ANY_ENCODING = { ignoreVary: true };

/** Whether it is the page of this version. @param {Response} response */
async function isOwnPage(response) {
  const named = (await response.clone().text()).match(/(?<=")page\/[\w.-]+/g);
  return response.ok && Boolean(named?.every((name) => files.includes(name)));
}

/** Not a 404, and not the login page of a proxy. @param {Response} response */
const isCode = (response) => response.ok && /javascript|css/.test(response.headers.get("content-type") ?? "");

/** @param {string} url @param {(response: Response) => boolean | Promise<boolean>} fits */
async function download(url, fits) {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const response = await fetch(url, { cache: attempt ? "reload" : "default" });
    // A body that nobody reads would hold its connection.
    if (await fits(response)) return new Response(await response.arrayBuffer(), response);
  }
  throw new Error(`the service does not have this version of ${url}`);
}

/** @param {string} url */
const file = async (url) => (await caches.match(url, ANY_ENCODING)) ?? download(url, isCode);

/** If it fails, the version before goes on, and the browser tries again later. */
async function install() {
  const responses = new Map();
  // One at a time, so that a slow network has room for messages.
  for (const name of files) responses.set(PAGE + name, await file(PAGE + name));
  responses.set(PAGE, await download(PAGE, isOwnPage));
  const cache = await caches.open(CACHE);
  for (const [url, response] of responses) await cache.put(url, response);
  await worker.skipWaiting();
}

async function activate() {
  const older = (await caches.keys()).filter((name) => name.startsWith(PREFIX) && name !== CACHE);
  for (const name of older.slice(0, -OLDER_VERSIONS)) await caches.delete(name);
  await worker.clients.claim();
}

/** The page's Content-Security-Policy names the cluster's nodes, which change without a new version. */
async function refreshPage() {
  const response = await fetch(PAGE, { cache: "no-cache", redirect: "manual" });
  const cache = await caches.open(CACHE);
  if (await isOwnPage(response)) return cache.put(PAGE, response);
  // No worker will replace this one if a proxy asks for its login, or if the service went back to a release without one.
  const asksForLogin = response.type === "opaqueredirect" || response.status === 401;
  if (asksForLogin || (response.ok && (await fetch(location.href)).status === 404))
    await cache.delete(PAGE, ANY_ENCODING);
}

/** @param {Request} request */
const page = async (request) => (await caches.match(PAGE, { ...ANY_ENCODING, cacheName: CACHE })) ?? fetch(request);

worker.addEventListener("install", (/** @type {any} */ event) => event.waitUntil(install()));
worker.addEventListener("activate", (/** @type {any} */ event) => event.waitUntil(activate()));
worker.addEventListener("fetch", (/** @type {any} */ event) => {
  const { request } = event;
  const { origin, pathname, searchParams } = new URL(request.url);
  const url = origin + pathname;
  if (request.method !== "GET") return;
  if (url.startsWith(`${PAGE}page/`)) return event.respondWith(file(url));
  // Only the node knows who may frame the page.
  if (url !== PAGE || searchParams.has("from")) return;
  event.respondWith(page(request));
  if (request.mode === "navigate") event.waitUntil(refreshPage().catch(() => {}));
});
