// A node whose wall clock a journey can move, by the library of `faketime`. Under that library, Dart's timers never
// fire. So the phone keeps the real time, and `engine/tests/steps/queue.rs` moves its clock.
import { execFileSync } from "node:child_process";
import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startService } from "./service.js";

export async function startServiceWithClock() {
  const folder = mkdtempSync(join(tmpdir(), "campanile-clock-"));
  process.on("exit", () => rmSync(folder, { recursive: true }));
  const file = join(folder, "ahead");
  let aheadDays = 0;

  function passDays(days) {
    aheadDays += days;
    // The node must not read half of it.
    writeFileSync(`${file}.new`, `+${aheadDays}d`);
    renameSync(`${file}.new`, file);
  }

  passDays(0);
  const clock = {
    LD_PRELOAD: execFileSync("faketime", ["-m", "-f", "+0", "printenv", "LD_PRELOAD"], { encoding: "utf8" }).trim(),
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_NO_CACHE: "1",
    FAKETIME_DONT_FAKE_MONOTONIC: "1",
  };
  Object.assign(process.env, clock);
  const service = await startService({ nodes: 1, now: () => Date.now() + aheadDays * 86_400_000 });
  for (const name of Object.keys(clock)) delete process.env[name];
  return { ...service, passDays };
}
