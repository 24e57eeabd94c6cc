// Every sentence of the console, and every title that nodes tell, is there in Chinese.

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { test } from "node:test";

const root = new URL("../../../../node/", import.meta.url);
const sources = new URL("server/src/operators/admin/console/", root);

/** @param {URL} file @param {RegExp} pattern */
const found = async (file, pattern) =>
  [...(await readFile(file, "utf8")).matchAll(pattern)].flatMap((match) => match.slice(1));

async function codeOfNodes() {
  let code = "";
  for (const folder of [
    "server/src/people/",
    "server/src/operators/admin/",
    "server/src/clients/server_api/",
    "security/src/",
    "cli/src/user/import/",
    "control/src/",
  ]) {
    for (const name of await readdir(new URL(folder, root), { recursive: true }))
      if (name.endsWith(".rs")) code += await readFile(new URL(folder + name, root), "utf8");
  }
  // Rust continues a string after a backslash.
  return code.replace(/\\\n\s*/g, "");
}

test("nothing is left in English", async () => {
  const { chinese } = await import(new URL("chinese.js", sources).href);
  const files = (await readdir(sources, { recursive: true })).filter(
    (name) => name.endsWith(".js") && !name.startsWith("chinese"),
  );
  const said = await Promise.all(
    files.map(async (name) => {
      const file = new URL(name, sources);
      const one = await found(file, /\bt\(\s*"((?:[^"\\]|\\.)*)"/g);
      return [...one, ...(await found(file, /\bcounted\([^"]*"((?:[^"\\]|\\.)*)",\s*"((?:[^"\\]|\\.)*)"/g))];
    }),
  );
  const tables = ["rules.toml", "deadlines.toml"].map((name) =>
    found(new URL(`security/src/data/${name}`, root), /^title = "(.*)"$/gm),
  );
  const promises = found(new URL("control/src/claims.toml", root), /^promise = "(.*)"$/gm);
  const all = [...said, ...(await Promise.all([...tables, promises]))].flat();
  assert.ok(all.length > 400);
  assert.deepEqual(
    [...new Set(all)].filter((text) => !chinese[text]),
    [],
  );
});

test("everything that staff does has words in both languages", async () => {
  const { chinese } = await import(new URL("chinese.js", sources).href);
  const { english } = await import(new URL("english.js", sources).href);
  const acts = await found(new URL("control/src/endpoints/table.rs", root), /\("([a-z_]+\.[a-z_.-]+)"/g);
  assert.ok(acts.length > 60);
  assert.deepEqual(
    acts.filter((act) => !chinese[act] || !english[act]),
    [],
  );
});

test("the sentences that the console recognizes are still those of the nodes", async () => {
  const { ofResults } = await import(new URL("chinese/results.js", sources).href);
  const { ofEvidence } = await import(new URL("chinese/evidence.js", sources).href);
  const { ofLists } = await import(new URL("chinese/lists.js", sources).href);
  const code = await codeOfNodes();
  // Nodes put these together from single words.
  const composed = /lets in all|in force on|released on|days of at most/;
  const parts = Object.keys({ ...ofResults, ...ofEvidence, ...ofLists })
    .filter((sentence) => !composed.test(sentence))
    .flatMap((sentence) => sentence.split(/\{\w+\}/))
    .map((part) => part.replace(/^\W+|\W+$/g, ""));
  assert.deepEqual(
    parts.filter((part) => !code.includes(part.replaceAll('"', '\\"'))),
    [],
  );
});

test("sentences of nodes are translated with all their parts, and other texts stay", async () => {
  Object.defineProperty(globalThis, "localStorage", { value: { getItem: () => "zh" } });
  const { said } = await import(new URL("said.js", sources).href);
  const { t } = await import(new URL("words.js", sources).href);
  const failure = "there is no mail server: [notify.mail]; retrying for a day";
  assert.equal(
    said(`notify.user at the request of ann: 1200 notices were sent, 2 were sent before, 3 were not sent (${failure})`),
    "应 ann 的要求通知相关人员：已发送 1,200 条通知，2 条此前已发送，3 条未发送（未配置邮件服务器：[notify.mail]；将在一天内重试）",
  );
  assert.equal(said("net.block, case 7: 8 in force on 3 nodes"), "8 项措施已在 3 个节点上生效");
  assert.equal(
    said("main lets in all pages, shop lets in all installed apps, and 2 more: campanile app client add"),
    "main 允许所有页面，shop 允许所有已安装应用，另有 2 项。请在“应用”页面指定允许的客户端",
  );
  const code = await codeOfNodes();
  const reasons = [...code.matchAll(/require_app_admin\([^"{]*"(.*?)"/g)].map(([, reason]) => reason);
  const refusals = code.match(/(?<=")[^"\n]*role app_admin for app[^"]*/g);
  assert.ok(reasons.length > 5 && refusals.length > 3);
  for (const refusal of refusals)
    for (const reason of reasons)
      assert.doesNotMatch(said(refusal.replace("{reason}", reason).replace(/\{\w*\}/g, "x")), /[a-z] [a-z]/);
  for (const text of ["constructor", "a file {name} was stolen"]) assert.deepEqual([said(text), t(text)], [text, text]);
});
