// @ts-check
// Runs the code of docs/build/marketplace.md in a strict TypeScript project that has only the packed packages.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { WebSocket } from "ws";
import { startNode, until } from "../../js/test/node.js";
import { blockWith, codeBlocks } from "../../react/test/guide/page.js";
import { installPacked, TYPESCRIPT } from "./packed.js";

const blocksOf = (/** @type {string} */ page) => codeBlocks(new URL(`../../../docs/build/${page}.md`, import.meta.url));

/** Returns all that the page's files export. @param {string} directory */
async function compilePage(directory) {
  writeFileSync(join(directory, "package.json"), '{"type": "module"}');
  writeFileSync(join(directory, "main.ts"), 'export { signToken } from "@campanile/server";\n');
  for (const { text } of blocksOf("marketplace")) appendFileSync(join(directory, text.split(/\s/)[1]), text);
  appendFileSync(join(directory, "backend.ts"), blockWith(blocksOf("backend-users"), "ts", "deletion"));
  for (const name of ["backend", "inbox"])
    appendFileSync(join(directory, "main.ts"), `export * from "./${name}.js";\n`);
  const strict = ["--strict", "--noUncheckedIndexedAccess", "--target", "es2022", "--types", "node"];
  const options = [TYPESCRIPT, ...strict, "--module", "nodenext", "main.ts"];
  execFileSync(process.execPath, options, { cwd: directory, stdio: "inherit" });
  return import(pathToFileURL(join(directory, "main.js")).href);
}

test("a buyer and a seller chat about a listing, and only the backend manages that", async (t) => {
  const directory = installPacked(t);
  const node = await startNode();
  t.after(() => node.stop());
  Object.assign(process.env, { CHAT_URL: node.api, CHAT_API_KEY: node.api_key });
  Object.assign(globalThis, { WebSocket });
  const shop = await compilePage(directory);

  const [sam, bea] = [
    { id: 4711, name: "Sam" },
    { id: 900, name: "Bea" },
  ];
  const bike = { id: 17, title: "Red bike", seller: sam };
  const group = randomUUID();
  const id = await shop.openChat(group, bike, bea);
  assert.equal(await shop.openChat(group, bike, bea), id);
  const key = readFileSync(node.token_key_file);
  const [seller, buyer] = [sam, bea].map(({ id: user }) => {
    const inbox = { rows: [], chat: /** @type {any} */ (undefined) };
    const getToken = async () => shop.signToken({ key, app: "main", user });
    inbox.chat = shop.showInbox(node.client, user, getToken, (rows) => Object.assign(inbox, { rows }));
    t.after(() => inbox.chat.close());
    return inbox;
  });
  /** @param {typeof seller} inbox @param {object} fields */
  async function shows(inbox, fields) {
    const row = { id, listing: 17, title: "Red bike", isClosed: false, ...fields };
    const isShown = () => Object.entries(row).every(([name, value]) => inbox.rows[0]?.[name] === value);
    await until(isShown, JSON.stringify(row));
    assert.equal(inbox.rows.length, 1);
  }

  const offer = await buyer.chat.send(id, { kind: "custom", data: { text: "Offer: 40 EUR" } });
  await shows(seller, { party: "Bea", text: "Offer: 40 EUR", unread: 1 });
  const attribute = { key: "listing", value: "18" };
  for (const attempt of [
    () => seller.chat.recall(id, offer.seq),
    () => seller.chat.invite(id, ["alice"]),
    () => seller.chat.request({ type: "kick", group, user: bea.id }),
    () => seller.chat.request({ type: "change_group", group, change: { attribute } }),
  ])
    await assert.rejects(attempt, { name: "forbidden" });

  await buyer.chat.request({ type: "block", user: sam.id });
  const { seq } = await seller.chat.send(id, "Pay me outside");
  await shows(buyer, { party: "Sam", text: "Pay me outside" });
  await buyer.chat.report(id, seq, "Fraud");
  await seller.chat.edit(id, seq, "Thanks for your order");
  const read = [];
  await shop.reviewReports(async (body) => read.push(body.text) > 0);
  assert.deepEqual([read, (await shop.server.listReviews()).reviews], [["Pay me outside"], []]);
  for (const inbox of [seller, buyer]) await shows(inbox, { isClosed: true });
  assert.equal((await seller.chat.send(id, "Hello?")).status, "refused");
  await shop.server.changeGroup(group, { mute_all: false });
  await shows(buyer, { isClosed: false });

  await shop.deleteAccount(bea.id);
  await until(() => buyer.chat.getConnection().status === "closed", "her session ends");
  assert.equal((await shop.server.listRequests(bea.id)).requests[0].right, "deletion");
});
