// @ts-check
// The console is served without a build step, so it has a copy of the chat page's design tokens.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

/** The variables of a style sheet's first rule, with their defaults. @param {string} path */
async function tokens(path) {
  const [rule] = (await readFile(new URL(`../../../../${path}`, import.meta.url), "utf8")).split("\n}");
  const found = [...rule.matchAll(/^ +(--[\w-]+): (.*);$/gm)];
  return new Map(found.map(([, name, value]) => [name, value.replace(/^var\(--campanile-[\w-]+, (.*)\)$/, "$1")]));
}

test("the console's design tokens equal those of the chat page", async () => {
  const ofPage = await tokens("client/chat/src/base.css");
  const ofConsole = await tokens("node/server/src/operators/admin/console/style.css");
  assert.ok(ofConsole.size > 10);
  for (const [name, value] of ofConsole) assert.equal(value, ofPage.get(name), name);
});
