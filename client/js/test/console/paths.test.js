// The console only asks for what the table of admin requests has.

import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { test } from "node:test";

const root = new URL("../../../../node/", import.meta.url);
const sources = new URL("server/src/operators/admin/console/", root);

test("each path that the console calls is a row of the table", async () => {
  const table = await readFile(new URL("control/src/endpoints/table.rs", root), "utf8");
  const rows = [...table.matchAll(/^ +([A-Z]+) "\/v1(.*?)"/gm)].map(([, method, path]) => `${method} ${path}`);
  const names = (await readdir(sources, { recursive: true })).filter((name) => name.endsWith(".js"));
  const code = (await Promise.all(names.map((name) => readFile(new URL(name, sources), "utf8")))).join("");
  // Values in a path become `*`. A path may begin with one: it then continues another path.
  const plain = code.replace(/\$\{[^{}]*\}/g, "*").replace(/\$\{[^{}]*\}/g, "*");
  const calls = [
    ...plain.matchAll(/(?:\b(?:ask|may|save)\(\s*"([A-Z]+)",\s*|\b(?:get|text|scoped)\()["`](\*?\/[^"`?]*)/g),
  ];
  assert.ok(calls.length > 150);
  const unknown = calls.filter(([, method = "GET", path = ""]) => {
    // A value at the end of a word is a query. Any other value fills a parameter.
    const form = path.replace(/^\*/, ".+").replace(/(?<=\w)\*$/, "");
    const wanted = new RegExp(`^${method} ${form.replace(/[^/]*\*/g, "\\{\\w+\\}")}$`);
    return !rows.some((row) => wanted.test(row));
  });
  assert.deepEqual(
    unknown.map(([call]) => call),
    [],
  );
});
