// A panic in the log of a node fails the program that started it, however that node and that program end.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

const PANIC = "thread 'tokio-runtime-worker' panicked at src/jobs.rs:1:1:\nplanted";
const BEGINNING = `
  import { once } from "node:events";
  import { appendFileSync } from "node:fs";
  import { startCluster } from "./console/cluster.js";
  import { startNode } from "./node.js";
  const plant = (config) => appendFileSync(config.replace("campanile.toml", "node.log"), ${JSON.stringify(`${PANIC}\n`)});`;

for (const [name, story] of Object.entries({
  "a node that is stopped": "const node = await startNode(); plant(node.config); await node.stop();",
  "a node that is never stopped": "plant((await startNode()).config); process.exit(0);",
  "a cluster's node that is killed and started again": `
    const cluster = await startCluster(process.env.CAMPANILE_BIN, 1, "", "", 1);
    cluster.nodes[0].kill("SIGKILL");
    await once(cluster.nodes[0], "exit");
    plant(cluster.dir + "/cluster/node-1/campanile.toml");
    await cluster.startAgain(1);
    await cluster.stop();`,
})) {
  test(`the panic of ${name} is a failure`, async (t) => {
    const TMPDIR = await mkdtemp(join(tmpdir(), "panics-"));
    t.after(() => rm(TMPDIR, { recursive: true }));
    const options = { cwd: import.meta.dirname, env: { ...process.env, TMPDIR } };
    const running = promisify(execFile)(process.execPath, ["--input-type=module", "-e", BEGINNING + story], options);
    await assert.rejects(running, { code: 1, stderr: new RegExp(`a node has panicked.*\n${PANIC}`) });
  });
}
