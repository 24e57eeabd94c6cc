// An administrator's first day on an empty cluster of three, and what its counts show.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { request } from "node:https";
import { createRequire } from "node:module";
import { test } from "node:test";
import { launch } from "../chromium.js";
import { journeyTest } from "../node.js";
import { logIn, startCluster } from "./cluster.js";
import { DESKS } from "./officer.js";

/** @typedef {Awaited<ReturnType<typeof startCluster>>} Cluster */
/** @typedef {import("./officer.js").Desk & { page: import("playwright-core").Page, cluster: Cluster, check: (moment: string) => Promise<void> }} Day */

const binary = process.env.CAMPANILE_BIN ?? "";
const PATIENCE_MS = 120_000;
const FILE_BYTES = 1 << 20;
const STAFF = [
  "Name;E-Mail",
  "Jürgen Müller;jm@bell.example",
  "Bo Lind;bo@bell.example",
  "Eve Park;eve@",
  "Cy Tan;cy@bell.example",
  "Di Roy;di@bell.example",
];

/** @param {Day} day @returns {Promise<Record<string, string>>} The passwords. */
async function addPeople({ page, say, go, part, openDialog, submit, check }) {
  await go(page, "People");
  const one = await openDialog(page, "Create account");
  const ann = { "Full name": "Berg, Ann", Email: "ann@bell.example" };
  await submit(one, ann, "Create account");
  await one
    .getByText(say("{name} can now log in as {login}", { name: "Ann Berg", login: "ann@bell.example" }))
    .waitFor();
  // A second press must not reset her password.
  await submit(one, ann, "Create account");
  await one.getByRole("alert").getByText("ann").waitFor();
  assert.equal(await one.locator(".secret").count(), 1);
  assert.equal(await one.locator(".secret").getByTitle(say("Copy command")).count(), 0);

  const many = await openDialog(page, "Import from a spreadsheet");
  const buffer = Buffer.from(STAFF.join("\r\n"), "latin1");
  await many.locator("[type=file]").setInputFiles({ name: "staff.csv", mimeType: "text/csv", buffer });
  await submit(many, {}, "Preview");
  assert.match(await many.getByText(say("Row {row}", { row: 4 })).innerText(), /eve@/);
  await check("a preview");
  const add = many.getByRole("button", { name: say("Add {n} people", { n: 4 }) });
  const [download] = await Promise.all([page.waitForEvent("download"), add.click()]);
  await part(page, "All people").getByRole("link", { name: "Jürgen Müller" }).waitFor();
  await submit(many, {}, "Preview");
  await many.getByText(say("There are no new people in this file.")).waitFor();

  await go(page, "Settings");
  await submit(
    await openDialog(page, "Push notifications"),
    { "Contact email": "it@bell.example" },
    "Enable push notifications",
  );
  await page.getByText(say("Push notifications are enabled. Each person turns them on in the chat.")).waitFor();
  const rows = (await readFile(await download.path(), "utf8"))
    .replaceAll('"', "")
    .split("\n")
    .map((line) => line.split(";"));
  return Object.fromEntries(rows.map((cells) => [cells[0], cells[3]]));
}

/** @param {Day} day @returns {Promise<string>} The group's id. */
async function makeGroup({ page, cluster, say, go, openDialog, submit, check }) {
  await go(page, "Groups");
  const form = await openDialog(page, "New group");
  for (const name of ["Bo Lind", "Cy Tan"]) await form.getByRole("checkbox", { name }).check();
  await check("a new group");
  await submit(form, { "Group name": "Sale" }, "Create group");
  const adding = await openDialog(page, "Add members");
  await adding.getByRole("checkbox", { name: "Jürgen" }).check();
  await check("members");
  await submit(adding, {}, "Add to group");
  const row = (/** @type {string} */ hasText) => page.locator("tr", { hasText });
  await submit(await openDialog(row("Jürgen"), "Manage"), {}, "Make group admin");
  await row("Jürgen").getByText(say("group admin"), { exact: true }).waitFor();
  await submit(await openDialog(row("Cy Tan"), "Manage"), {}, "Remove from group");
  await row("Cy Tan").waitFor({ state: "detached" });
  await submit(await openDialog(page, "Rename group"), { "Group name": "Sales" }, "Save");
  await page.getByRole("heading", { name: "Sales" }).waitFor();
  assert.match(cluster.run(["group", "members", "sales"]), /\nbo .* owner.*\njm .* admin.*\n$/);
  return page.url().slice(-36);
}

/** Two users connect, one of them to all nodes, who sends twelve messages twice. @param {Cluster} cluster @param {Record<string, string>} passwords @param {string} group */
async function talk(cluster, passwords, group) {
  await assert.rejects(logIn(cluster.clients, "cy", passwords.cy), /password_change_required/);
  const chosen = "seven bells at noon";
  const removed = await logIn(cluster.clients, "cy", chosen, passwords.cy);
  await assert.rejects(removed.ask({ type: "join", group }), /not_a_member/);
  const { url } = await removed.ask({ type: "upload", size: FILE_BYTES });
  const headers = { "upload-offset": 0, "content-type": "application/offset+octet-stream" };
  const upload = request(new URL(url, cluster.clients.replace("wss", "https")), {
    method: "PATCH",
    headers,
    rejectUnauthorized: false,
  });
  assert.equal((await once(upload.end(Buffer.alloc(FILE_BYTES)), "response"))[0].resume().statusCode, 204);
  removed.close();
  for (const node of [0, 1, 2]) {
    const bo = await logIn(
      cluster.clients.replace(/:(\d+)/, (_, port) => `:${Number(port) + 10 * node}`),
      "bo",
      chosen,
      node === 0 ? passwords.bo : "",
    );
    for (const to of [{ group }, { user: "ann" }, { user: "di" }, { user: "jm" }]) {
      const message = { type: "send", to, client_msg_id: crypto.randomUUID(), body: { kind: "text", text: "hello" } };
      await bo.ask(message);
      assert.ok((await bo.ask(message)).duplicate);
    }
    bo.close();
  }
}

/** @param {Cluster} cluster */
function checkCounts(cluster) {
  /** @type {{ days: Record<string, number>[] }} */
  const { days } = JSON.parse(cluster.run(["app", "usage", "main", "--json"]));
  assert.equal(
    days.reduce((sum, day) => sum + day.messages, 0),
    12,
  );
  // A test that runs over midnight has its users on either day, or on both.
  if (days.length === 1) assert.deepEqual([days[0].active_users, days[0].file_bytes], [2, FILE_BYTES]);
}

/** All nodes are down at once, so that only their disks have the counts. @param {Cluster} cluster */
async function restart({ nodes, startAgain }) {
  await Promise.all(nodes.map((node) => node.kill() && once(node, "exit")));
  await Promise.all(nodes.map((_, place) => startAgain(place + 1)));
}

for (const desk of DESKS.slice(0, 2)) {
  journeyTest(
    `five people and a group without a terminal, counted once: ${desk.name}`,
    {
      timeout: 600_000,
    },
    async (t) => {
      const cluster = await startCluster(binary, 3);
      t.after(cluster.stop);
      const browser = await launch();
      t.after(() => browser.close());
      const page = await browser.newPage({ ignoreHTTPSErrors: true, ...desk.options });
      page.setDefaultTimeout(PATIENCE_MS);
      page.on("pageerror", (error) => desk.flaws.push(String(error)));
      // The link is pasted into a tab that asks for a token already.
      await page.goto(cluster.console(1));
      await page.locator("[name=token]").waitFor();
      await page.goto(`${cluster.console(1)}/#token=${cluster.token}`);
      await page.locator("#bar").waitFor();
      await page.evaluate(await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"));
      const check = async (/** @type {string} */ moment) => {
        await desk.look(page, moment);
        const found =
          "axe.run({ resultTypes: ['violations'] }).then((all) => all.violations.map((one) => one.id + one.nodes[0].html))";
        desk.flaws.push(.../** @type {string[]} */ (await page.evaluate(found)));
      };
      const day = { ...desk, page, cluster, check };
      const passwords = await addPeople(day);
      const group = await makeGroup(day);
      const headers = { authorization: `Bearer ${cluster.token}` };
      const records = await page.request.get(`${cluster.console(1)}/v1/security/log?limit=100&reason=test`, {
        headers,
      });
      assert.match(await records.text(), new RegExp(`"group.member","subject":"app=main group=${group} user=jm"`));

      await talk(cluster, passwords, group);
      checkCounts(cluster);
      await page.goto(`${cluster.console(1)}/#/apps/main`);
      await page.getByRole("img", { name: desk.say("Active users") }).waitFor();
      await page.getByText(desk.say("Show as table")).click();
      await check("usage");
      await page.goBack();
      await desk.submit(await desk.openDialog(page, "Archive group"), {}, "Archive group");
      await page.getByText(desk.say("archived"), { exact: true }).waitFor();
      await page.close();
      await restart(cluster);
      checkCounts(cluster);
      assert.deepEqual(desk.flaws, []);
    },
  );
}

test("an import whose answer was lost keeps its passwords, and a name is no formula", async () => {
  const lists = new URL("../../../../node/server/src/operators/admin/console/people/lists.js", import.meta.url);
  const { resultOf, passwordFile } = await import(lists.href);
  const exists = { created: false, problem: { name: "account_exists" } };
  assert.equal(resultOf({ result: "new", wasSent: true }, exists), "created");
  assert.equal(resultOf({ result: "new" }, exists), "kept");
  assert.equal(resultOf({ result: "new" }, { problem: { name: "overloaded", retryable: true } }), "new");
  const listed = { user: "al", name: '=A1;"', password: "p" };
  const rows = ["created", "kept", "failed"].map((result) => ({ result, listed, password_made: true }));
  assert.equal(passwordFile(rows, ";"), `\ufeffuser;name;mail address;password\n"al";"'=A1;""";"";"p"\n`);
});
