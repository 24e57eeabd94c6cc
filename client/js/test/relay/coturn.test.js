import { execFile, spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { noNode } from "../node.js";

/** Some of the relays are open on purpose, so they get a network without a way out, and end with the script. */
const ISOLATED = ["--net", "--pid", "--mount-proc", "--kill-child"];
const skip =
  noNode ||
  (spawnSync("sh", ["-c", "command -v turnserver"]).status !== 0 && "coturn is not installed") ||
  (spawnSync("unshare", [...ISOLATED, "true"]).status !== 0 && "machine: it allows no network namespace");

test("the doctor accepts coturn with the sample configuration, and names each mistake", { skip }, async (t) => {
  const script = fileURLToPath(new URL("relays.js", import.meta.url));
  t.diagnostic((await promisify(execFile)("unshare", [...ISOLATED, process.execPath, script])).stdout);
});
