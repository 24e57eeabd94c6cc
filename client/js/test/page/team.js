// A node with a few colleagues, who have clients, and open the chat page when a test needs it.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { WebSocket } from "ws";
import { signToken } from "../../../node/src/index.js";
import { createClient } from "../../src/index.js";
import { launch } from "../chromium.js";
import { startNode } from "../node.js";
import { enter } from "./browser.js";

/** @param {import("node:test").TestContext} t @param {Record<string, string>} names by user */
export async function startTeam(t, names) {
  const [dev, browser] = await Promise.all([startNode(), launch()]);
  const clients = {};
  t.after(async () => {
    for (const client of Object.values(clients)) client.close();
    await browser.close().then(dev.stop);
  });
  const tokenOf = (user) => signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });
  for (const [user, name] of Object.entries(names)) {
    clients[user] = createClient({ url: dev.client, user, getToken: () => tokenOf(user), WebSocket, threads: true });
    clients[user].connect();
    await clients[user].setProfile({ name });
  }
  return {
    dev,
    browser,
    clients,
    tokenOf,
    pageOf: (user, context) => enter(browser, { url: dev.page, user, token: tokenOf(user), context }),
    command: (...words) => promisify(execFile)(process.env.CAMPANILE_BIN, [...words, "--config", dev.config]),
  };
}
