// The service is upgraded node by node, while a browser has the page open and kept.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { extname, join } from "node:path";
import { test } from "node:test";
import { buildWorkers, NODE_PAGE } from "../../../chat/scripts/bundle.js";
import { launch } from "../chromium.js";
import { until } from "../node.js";
import { inspect, newPage, PATIENCE_MS } from "./browser.js";
import { listen } from "./server.js";

const TYPES = { ".js": "text/javascript", ".css": "text/css", ".html": "text/html; charset=utf-8" };

/** The committed bundle, with `mark` in the name of each file. */
async function release(mark) {
  const folder = join(NODE_PAGE, "built");
  const marked = (text) => text.replace(/-[A-Z\d]{8}(?=\.(js|css))/g, `$&-${mark}`);
  const names = readdirSync(folder, { recursive: true }).filter(extname);
  const files = new Map(names.map((name) => [marked(name), marked(readFileSync(join(folder, name), "utf8"))]));
  return new Map([...files, ...(await buildWorkers(files))]);
}

/** Runs in the page: looks for a new worker, and returns what became of it. */
async function update() {
  const { installing } = await (await navigator.serviceWorker.ready).update();
  while (installing && !["activated", "redundant"].includes(installing.state))
    await new Promise((resolve) => installing.addEventListener("statechange", resolve));
  return installing?.state;
}

test("a tab has all files of one version, whichever nodes answer", async (t) => {
  const [old, next, browser] = await Promise.all([release("old"), release("new"), launch()]);
  let nodeFor = () => old;
  const balancer = await listen((request, response) => {
    const name = request.url.slice("/chat/".length) || "index.html";
    const files = nodeFor(name);
    if (!files) return response.destroy();
    const headers = { "content-type": TYPES[extname(name)] ?? "", "cache-control": "no-store" };
    response.writeHead(files.has(name) ? 200 : 404, headers).end(files.get(name));
  });
  t.after(() => browser.close().then(balancer.close));
  const first = await newPage(browser, { locale: "de" });
  const second = await first.context().newPage();
  async function versionAt(page) {
    await page.goto(`${balancer.url}/chat/`);
    await page.getByRole("button", { name: "Anmelden", disabled: false }).waitFor();
    await page.keyboard.press("a");
    return (await page.locator("script[type=module]").getAttribute("src")).slice(-6, -3);
  }
  await versionAt(first);
  await first.evaluate(() => navigator.serviceWorker.register("worker.js").then(() => navigator.serviceWorker.ready));

  // One file of the new version does not arrive.
  nodeFor = (name) => (name.includes("viewer") ? old : next);
  assert.equal(await first.evaluate(update), "redundant");
  assert.equal(await versionAt(second), "old");

  // Every other answer is of an old node.
  let turn = 0;
  nodeFor = (name) => (name === "worker.js" || turn++ % 2 ? next : old);
  await until(() => first.evaluate(update).then(() => first.locator("#update").isVisible()), "the offer", PATIENCE_MS);
  await inspect(first, "the offer to reload");

  // No network.
  nodeFor = () => undefined;
  assert.equal(await versionAt(second), "new");
  for (const [page, files] of new Map().set(first, old).set(second, next)) {
    const names = [...files.keys()].filter((name) => name.startsWith("page/"));
    assert.ok(
      await page.evaluate(
        async (all) => (await Promise.all(all.map((name) => fetch(name)))).every(({ ok }) => ok),
        names,
      ),
    );
  }
  await first.getByRole("button", { name: "Neu laden" }).click();
  await first.locator('script[type=module][src$="new.js"]').waitFor({ state: "attached" });

  // Back to a release that has no worker.
  old.delete("worker.js");
  nodeFor = () => old;
  await until(async () => (await versionAt(second).catch(() => {})) === "old", "the old page", PATIENCE_MS);
});
