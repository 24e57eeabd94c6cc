// Pages with the client in a real browser.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";

/** Serves an empty page and the client's sources. */
export async function servePages() {
  const server = createServer(async ({ url = "/" }, response) => {
    if (!url.endsWith(".js")) {
      const page = '<!doctype html><link rel="icon" href="data:,"><title>A page with a chat</title>';
      return response.setHeader("content-type", "text/html").end(page);
    }
    const source = await readFile(new URL(`../src${url}`, import.meta.url)).catch(() => "");
    response.setHeader("content-type", "text/javascript").end(source);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(undefined)));
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  return { url: `http://127.0.0.1:${port}/`, close: () => server.close() };
}

/**
 * A tab in which `user` chats with `peer`. What it heard of (`heard`) and what became of what it sent (`results`) stay in the page.
 * With `positions` it hears of every event from then on, however many it missed.
 */
export async function openTab(context, pages, options) {
  const tab = await context.newPage();
  tab.on("pageerror", (error) => console.error("in the page:", error));
  await tab.goto(pages.url);
  await startChat(tab, options);
  return tab;
}

export const startChat = (tab, options) =>
  tab.evaluate(async ({ url, user, token, peer, positions, offline, app }) => {
    const { createClient } = await import("/index.js");
    const chat = createClient({ url, user, getToken: () => token, positions, offline, app });
    Object.assign(window, { chat, peer: { user: peer }, heard: [], results: [] });
    chat.on("message", (message) => window.heard.push(message.text));
    chat.open({ user: peer });
    chat.connect();
  }, options);

/** Puts a picture into the page, as `noise`: of 1200 × 600 pixels, and hardly any smaller in a file. */
export const drawNoise = (tab) =>
  tab.evaluate(async () => {
    const canvas = new OffscreenCanvas(1200, 600);
    const context = canvas.getContext("2d");
    const noise = context.createImageData(1200, 600);
    noise.data.forEach((_, at) => {
      noise.data[at] = at % 4 === 3 ? 255 : (at * 7919) % 251;
    });
    context.putImageData(noise, 0, 0);
    window.noise = await canvas.convertToBlob({ type: "image/png" });
  });

/** Sends without waiting for the answer. */
export const send = (tab, ...texts) =>
  tab.evaluate((all) => {
    for (const text of all) window.chat.send(window.peer, text).then((result) => window.results.push(result.status));
  }, texts);

export const shown = (tab) =>
  tab.evaluate(() => window.chat.getMessages(window.peer).items.map(({ text, status }) => [text, status]));
export const isReady = (tab) =>
  tab.evaluate(() => window.chat.getConnection().status === "online" && !window.chat.getMessages(window.peer).loading);
export const status = (tab) => tab.evaluate(() => window.chat.getConnection().status);
