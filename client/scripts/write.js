// @ts-check
// Writes generated files, and leaves alone what is right already: cargo does not compile again, and two packs can run at once.

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, extname, join } from "node:path";

/** @param {string} path @param {string} text */
export function writeFile(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  const isRight = statSync(path, { throwIfNoEntry: false }) && readFileSync(path, "utf8") === text;
  if (!isRight) writeFileSync(path, text);
}

/** Also removes all other files of the folder. @param {string} folder @param {Map<string, string>} files */
export function writeFolder(folder, files) {
  for (const [name, text] of files) writeFile(join(folder, name), text);
  for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" }))
    if (extname(name) && !files.has(name)) rmSync(join(folder, name), { force: true });
}
