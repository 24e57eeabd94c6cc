// Firefox, driven by WebDriver BiDi, and kept from the network: only this machine is reached.
import { spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { WebSocket } from "ws";
import { findProgram } from "./node.js";

const QUIET = {
  "app.update.enabled": false,
  "browser.shell.checkDefaultBrowser": false,
  "browser.startup.homepage_override.mstone": "ignore",
  "datareporting.policy.dataSubmissionEnabled": false,
  "network.captive-portal-service.enabled": false,
  "network.connectivity-service.enabled": false,
  "network.dns.disablePrefetch": true,
  // Nobody listens there: what is not on this machine cannot be reached.
  "network.proxy.type": 1,
  "network.proxy.http": "127.0.0.1",
  "network.proxy.http_port": 9,
  "network.proxy.ssl": "127.0.0.1",
  "network.proxy.ssl_port": 9,
  "network.trr.mode": 5,
  "toolkit.telemetry.enabled": false,
};

/** @param {Record<string, string | number | boolean>} preferences */
export async function launchFirefox(preferences) {
  const profile = await mkdtemp(join(tmpdir(), "firefox-"));
  const lines = Object.entries({ ...QUIET, ...preferences }).map(
    ([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});`,
  );
  await writeFile(join(profile, "user.js"), lines.join("\n"));
  const options = ["--headless", "--no-remote", "--remote-debugging-port", "0", "--profile", profile, "about:blank"];
  const child = spawn(findProgram("firefox", "firefox-esr"), options, {
    env: { ...process.env, HOME: profile },
    stdio: ["ignore", "ignore", "pipe"],
  });
  const ended = new Promise((resolve) => child.on("exit", resolve));
  const address = await new Promise((resolve, reject) => {
    createInterface({ input: child.stderr }).on("line", (line) => {
      const [, found] = line.match(/WebDriver BiDi listening on (ws:\S+)/) ?? [];
      if (found) resolve(found);
    });
    ended.then((code) => reject(new Error(`firefox ended with ${code}`)));
  });
  const socket = new WebSocket(`${address}/session`);
  await new Promise((resolve, reject) => socket.on("open", resolve).on("error", reject));
  const asked = new Map();
  socket.on("message", (text) => {
    const { id, type, result, message } = JSON.parse(String(text));
    const promise = asked.get(id);
    asked.delete(id);
    if (type === "error") promise?.reject(new Error(message));
    else promise?.resolve(result);
  });
  let last = 0;
  const ask = (method, params) =>
    new Promise((resolve, reject) => {
      last += 1;
      asked.set(last, { resolve, reject });
      socket.send(JSON.stringify({ id: last, method, params }));
    });
  await ask("session.new", { capabilities: { alwaysMatch: { acceptInsecureCerts: true } } });
  const { contexts } = await ask("browsingContext.getTree", {});
  const [{ context }] = contexts;
  return {
    ask,
    open: (url) => ask("browsingContext.navigate", { context, url, wait: "complete" }),
    /** What an asynchronous function of the page returns, as somebody who presses a button. */
    async evaluate(action, ...values) {
      const expression = `(${action})(...${JSON.stringify(values)}).then((value) => JSON.stringify(value ?? null))`;
      const how = { expression, target: { context }, awaitPromise: true, userActivation: true };
      const { result, exceptionDetails } = await ask("script.evaluate", how);
      if (exceptionDetails) throw new Error(exceptionDetails.text);
      return JSON.parse(result.value);
    },
    async close() {
      child.kill();
      await ended;
      await rm(profile, { recursive: true, force: true });
    },
  };
}
