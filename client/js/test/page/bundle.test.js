// The committed bundle, which is what nodes serve.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { buildNodeFiles, HERE, NODE_PAGE, rustModule } from "../../../chat/scripts/bundle.js";

const FIRST_PAINT_BYTES = 70_000;
const folder = join(NODE_PAGE, "built");
const names = readdirSync(folder, { recursive: true }).filter((name) => statSync(join(folder, name)).isFile());
const built = new Map(names.map((name) => [name, readFileSync(join(folder, name), "utf8")]));

test("the bundle is made of today's sources", async () => {
  const files = await buildNodeFiles();
  files.set("mod.rs", rustModule(files.keys()));
  const stale = [...new Set([...names, ...files.keys()])].filter((name) => built.get(name) !== files.get(name));
  assert.deepEqual(stale, [], "run `npm run build` in client, and commit what it writes");
});

test("the first paint needs at most 70 kB", (t) => {
  for (const entry of ["kit.js", "index.html"]) {
    const needed = [entry, ...built.get(entry).match(/page\/[\w.-]+/g)];
    const bytes = needed.reduce((sum, name) => sum + gzipSync(built.get(name), { level: 9 }).length, 0);
    t.diagnostic(`${entry}: ${bytes} bytes in ${needed.length} files`);
    assert.ok(bytes <= FIRST_PAINT_BYTES, `${entry} needs ${bytes} bytes`);
  }
});

test("no text becomes markup, and nothing comes from another host", () => {
  for (const [name, text] of built) {
    assert.doesNotMatch(text, /innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(/, name);
    assert.doesNotMatch(
      text,
      /https?:\/\/(?!www\.w3\.org\/2000\/svg|www\.openstreetmap\.org\/"|chat\.example\.org)\w/,
      name,
    );
    if (name.endsWith(".html")) assert.doesNotMatch(text, / (onclick|style)=| (src|href)="\//, name);
  }
});

test("the manual names the twenty variables of the styles", () => {
  const styles = [...built.values()].join("");
  const variables = new Set(styles.match(/(?<=--campanile-)[a-z-]+/g));
  const manual = readFileSync(join(HERE, "../../docs/build/kit.md"), "utf8");
  assert.equal(variables.size, 20);
  assert.deepEqual(
    [...variables].filter((name) => !manual.includes(`\`${name}\``)),
    [],
  );
});
