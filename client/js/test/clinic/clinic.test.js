// Runs story.js with a network and processes of its own, which all end with it.
import { execFile, spawnSync } from "node:child_process";
import { appendFile, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { noBrowser } from "../chromium.js";
import { noFirefox } from "../firefox.js";
import { noNode } from "../node.js";

const ISOLATED = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` };
const succeeds = (program, ...words) => spawnSync(program, words, { env }).status === 0;
const missing = ["turnserver", "ip", "iptables"].find((name) => !succeeds("sh", "-c", `command -v ${name}`));
const noNetwork = missing
  ? `no ${missing} on PATH`
  : !succeeds("unshare", ...ISOLATED, "iptables", "--wait", "-S") && "machine: no network namespace with a firewall";
const skip = noNode || noBrowser || noFirefox || noNetwork;

test("a doctor calls a patient through a relay, with UDP blocked and the leader killed", { skip }, async (t) => {
  const TMPDIR = await mkdtemp(join(tmpdir(), "clinic-"));
  t.after(() => rm(TMPDIR, { recursive: true, force: true }));
  const words = [...ISOLATED, process.execPath, fileURLToPath(new URL("story.js", import.meta.url))];
  const { stdout } = await promisify(execFile)("unshare", words, { env: { ...env, TMPDIR } });
  for (const line of stdout.trim().split("\n")) t.diagnostic(line);
  if (env.JOURNEY_FIGURES) await appendFile(env.JOURNEY_FIGURES, stdout);
});
