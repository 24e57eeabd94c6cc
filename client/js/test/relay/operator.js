// What an operator does to set up calls.
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startNode } from "../node.js";

/** Starts a node with a new secret. @param {(secretFile: string) => string} settings */
export async function startWithSecret(settings) {
  const directory = await mkdtemp(join(tmpdir(), "campanile-"));
  const secret = randomBytes(32).toString("hex");
  const file = join(directory, "calls.secret");
  await writeFile(file, `${secret}\n`, { mode: 0o600 });
  // The doctor would otherwise try the push services of browsers, too.
  const all = `${settings(file)}\n[outbound]\nhosts = []\nproxy = ""`;
  const node = await startNode({ directory: join(directory, "node"), settings: all });
  /** @param {string[]} words @returns {Promise<string>} */
  const run = (...words) =>
    new Promise((resolve) =>
      execFile(process.env.CAMPANILE_BIN, [...words, "--config", node.config], (_, out, err) => resolve(out || err)),
    );
  return {
    ...node,
    directory,
    secret,
    run,
    /** @returns {Promise<string[]>} */
    async doctor() {
      const { findings } = JSON.parse(await run("doctor", "--outbound", "--json"));
      return findings.map(({ severity, about }) => `${severity} ${about}`);
    },
    async stop() {
      await node.stop();
      await rm(directory, { recursive: true });
    },
  };
}
