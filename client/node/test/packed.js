// @ts-check
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const CLIENT = fileURLToPath(new URL("../../", import.meta.url));
export const TYPESCRIPT = join(CLIENT, "node_modules/typescript/bin/tsc");

/**
 * Returns a directory outside the checkout with the packed client and server packages. The tests of one run share the packed files
 * in the directory CAMPANILE_PACKS.
 *
 * @param {Pick<import("node:test").TestContext, "after">} t
 * @param {Record<string, string>} [more] The folders of other packages, by their names.
 */
export function installPacked(t, more) {
  const directory = mkdtempSync(join(tmpdir(), "campanile-packed-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const packs = process.env.CAMPANILE_PACKS ?? directory;
  const fileOf = (/** @type {string} */ name) =>
    readdirSync(packs).find((file) => file.startsWith(`campanile-${name}-`));
  const folders = Object.entries({ client: "js", server: "node", ...more });
  const missing = folders.flatMap(([name, folder]) => (fileOf(name) ? [] : ["--workspace", folder]));
  if (missing.length)
    execFileSync("npm", ["pack", "--pack-destination", packs, ...missing], { cwd: CLIENT, stdio: "pipe" });
  for (const [name] of folders) {
    const installed = join(directory, "node_modules/@campanile", name);
    mkdirSync(installed, { recursive: true });
    execFileSync("tar", ["-xzf", join(packs, `${fileOf(name)}`), "-C", installed, "--strip-components", "1"]);
  }
  symlinkSync(join(CLIENT, "node_modules/@types"), join(directory, "node_modules/@types"));
  return directory;
}
