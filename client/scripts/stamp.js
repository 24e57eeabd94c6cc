// @ts-check
// Records which sources a generated file was made of, so that tests/tidy finds it outdated without Node: `node stamp.js FILE`.
// Each line of the file has a hash, and the path of a file or folder in the checkout.

import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** Declarations of types change no output, and some are not in git. @param {string} path @returns {string[]} */
function filesOf(path) {
  if (!statSync(join(ROOT, path)).isDirectory()) return [path];
  const names = readdirSync(join(ROOT, path)).filter((name) => !name.startsWith(".") && !name.endsWith(".d.ts"));
  return names.flatMap((name) => filesOf(`${path}/${name}`));
}

/** FNV-1a of the names and contents, as in tests/tidy/tests/rules/generated.rs. @param {string} path */
function hashOf(path) {
  const files = filesOf(path).sort();
  const bytes = Buffer.concat(files.flatMap((file) => [Buffer.from(file), readFileSync(join(ROOT, file))]));
  const hash = bytes.reduce((sum, byte) => Math.imul(sum ^ byte, 0x01000193) >>> 0, 0x811c9dc5);
  return hash.toString(16).padStart(8, "0");
}

/** Updates the hashes in a file. @param {string} file */
export function stamp(file) {
  const text = readFileSync(file, "utf8").replace(/^\w+ (.+)$/gm, (_, path) => `${hashOf(path)} ${path}`);
  writeFileSync(file, text);
}

if (process.argv[1]?.endsWith("stamp.js")) stamp(process.argv[2]);
