// @ts-check
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const CLIENT = fileURLToPath(new URL("../../", import.meta.url));
export const TYPESCRIPT = join(CLIENT, "node_modules/typescript/bin/tsc");

/**
 * Returns a directory outside the checkout with the packed client and server packages.
 *
 * @param {Pick<import("node:test").TestContext, "after">} t
 * @param {Record<string, string>} [more] The folders of other packages, by their names.
 */
export function installPacked(t, more) {
  const directory = mkdtempSync(join(tmpdir(), "campanile-packed-"));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const [name, folder] of Object.entries({ client: "js", server: "node", ...more })) {
    const installed = join(directory, "node_modules/@campanile", name);
    mkdirSync(installed, { recursive: true });
    const pack = ["pack", "--json", "--pack-destination", directory];
    const packed = execFileSync("npm", pack, { cwd: join(CLIENT, folder), encoding: "utf8", stdio: "pipe" });
    // Scripts of the package print before it.
    const [{ filename }] = JSON.parse(packed.slice(packed.indexOf("[\n")));
    execFileSync("tar", ["-xzf", join(directory, filename), "-C", installed, "--strip-components", "1"]);
  }
  symlinkSync(join(CLIENT, "node_modules/@types"), join(directory, "node_modules/@types"));
  return directory;
}
