import { spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { watchForPanics } from "../../../js/test/panics.js";

/**
 * `campanile dev`, on a free port if none is given. It ends with this process, however that ends.
 *
 * @param {string} binary
 * @param {NodeJS.ProcessEnv} env
 * @param {string} [port]
 */
export async function startService(binary, env, port = "0") {
  const options = ["dev", "--json", "--port", port, "--exit-with-stdin"];
  const process = spawn(binary, options, { env, stdio: ["pipe", "pipe", "inherit"] });
  const [line] = await once(createInterface({ input: process.stdout }), "line");
  const panics = watchForPanics(join(dirname(JSON.parse(line).config), "node.log"));
  const ended = once(process, "exit").then(panics.end);
  const stop = async () => {
    process.stdin.end();
    await ended;
  };
  return { ...JSON.parse(line), stop };
}
