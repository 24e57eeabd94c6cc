// @ts-check
// Every form of the console is submitted twice. The second request has only what the form then shows.

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { launch } from "../chromium.js";
import { newPage } from "../page/browser.js";
import { startCluster } from "./cluster.js";

const sources = new URL("../../../../node/server/src/operators/admin/console/", import.meta.url);
const ACME = "01936f3e-7c00-7000-8000-000000000001";
/** forms-in-page.js shows it as archived. */
const BIRCH = "01936f3e-7c00-7000-8000-000000000002";
/** The sidebar leads to the others. */
const SCREENS = [
  ...[
    "setup",
    "people/main/ann",
    `groups/main/${ACME}`,
    `groups/main/${BIRCH}`,
    "apps/main",
    "incidents/1",
    "incidents/2",
    "factor",
  ].map((path) => `#/${path}`),
  ...["authenticator", "proof", "login"],
];

/** Each line of the sources that makes a field. */
async function fieldsOfSources() {
  const lines = [];
  for (const name of await readdir(sources, { recursive: true })) {
    if (!name.endsWith(".js")) continue;
    for (const [place, line] of (await readFile(new URL(name, sources), "utf8")).split("\n").entries())
      if (/(?<!function )\bfield\(/.test(line)) lines.push(`${name}:${place + 1}`);
  }
  return lines;
}

test("no form inherits a choice from its last use", async (t) => {
  const cluster = await startCluster(process.env.CAMPANILE_BIN ?? "", 1);
  t.after(cluster.stop);
  const browser = await launch();
  t.after(() => browser.close());
  const page = await newPage(browser, { ignoreHTTPSErrors: true, locale: "en", acceptDownloads: false });
  const headers = { authorization: `Bearer ${cluster.token}` };
  /** @param {string} path @param {object} data */
  async function post(path, data) {
    const response = await page.request.post(`${cluster.console(1)}/v1${path}`, { headers, data });
    assert.ok(response.ok(), await response.text());
  }
  await post("/apps", { app: "shop", name: "Shop" });
  const users = ["ann", "bo", "cy", "di"].map((user) => ({ user, mail_address: `${user}@bell.example` }));
  for (const app of ["main", "shop"]) await post(`/apps/${app}/users/import`, { users });
  await post("/apps/main/groups", { group: ACME, name: "Acme", owner: "ann", members: ["di"] });
  await post("/apps/main/groups", { group: BIRCH, name: "Birch", owner: "ann" });
  for (const category of ["NA", "EF"])
    await post("/incidents", { id: crypto.randomUUID(), category, level: "IV", reason: category });
  await page.goto(`${cluster.console(1)}/#token=${cluster.token}`);
  const links = page.locator("#pages a");
  await links.first().waitFor();
  await page.addInitScript({ path: fileURLToPath(new URL("forms-in-page.js", import.meta.url)) });
  await page.reload();
  await links.first().waitFor();

  /** @type {string[]} */
  let tried = [];
  const pages = await links.evaluateAll((all) => all.map((link) => link.getAttribute("href") ?? ""));
  for (const screen of [...pages, ...SCREENS]) {
    await t.test(screen, async () => {
      const found = await page.evaluate((screen) => Object(window).tryForms(screen), screen);
      tried = found.tried;
      for (const { name, before, after, second, expected } of found.rows) {
        assert.deepEqual(second, expected, name);
        assert.deepEqual(after, before, name);
        assert.doesNotMatch(before.join(), /undefined/, name);
      }
    });
  }
  const untried = (await fieldsOfSources()).filter((line) => !tried.includes(line));
  assert.deepEqual(untried, [], "add the screen of these fields to SCREENS, or their state to forms-in-page.js");
});
