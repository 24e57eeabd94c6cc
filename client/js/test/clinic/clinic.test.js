// Runs story.js with a network and processes of its own, which all end with it.
import { execFile } from "node:child_process";
import { appendFile, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { journeyTest } from "../node.js";

const ISOLATED = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` };

journeyTest("a doctor calls a patient through a relay, with UDP blocked and the leader killed", async (t) => {
  const TMPDIR = await mkdtemp(join(tmpdir(), "clinic-"));
  t.after(() => rm(TMPDIR, { recursive: true, force: true }));
  const words = [...ISOLATED, process.execPath, fileURLToPath(new URL("story.js", import.meta.url))];
  const { stdout } = await promisify(execFile)("unshare", words, { env: { ...env, TMPDIR } });
  for (const line of stdout.trim().split("\n")) t.diagnostic(line);
  if (env.JOURNEY_FIGURES) await appendFile(env.JOURNEY_FIGURES, stdout);
});
