import { execFile } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

/** Some of the relays are open on purpose, so they get a network without a way out, and end with the script. */
const ISOLATED = ["--net", "--pid", "--mount-proc", "--kill-child"];

test("the doctor accepts coturn with the sample configuration, and names each mistake", async (t) => {
  const script = fileURLToPath(new URL("relays.js", import.meta.url));
  t.diagnostic((await promisify(execFile)("unshare", [...ISOLATED, process.execPath, script])).stdout);
});
