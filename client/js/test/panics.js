// @ts-check
// A panic of a node fails the program that started it, whether or not a test notices anything.
import { readFileSync } from "node:fs";

/** The logs that are still there, and have shown no panic. @type {Set<string>} */
const watched = new Set();
// Tests that end by `process.exit`, or by a failure, do not stop their nodes.
process.on("exit", () => {
  for (const log of watched) check(log);
});

/**
 * Watches a log to which every start of a node appends. Call `end` before the log is removed.
 * @param {string} log
 */
export function watchForPanics(log) {
  watched.add(log);
  return {
    check: () => check(log),
    end() {
      check(log);
      watched.delete(log);
    },
  };
}

/**
 * An exception would skip the test's other clean-ups, and a browser that is left open keeps the test running.
 * @param {string} log
 */
function check(log) {
  const panic = watched.has(log) && /^.*panicked at.*(\n[^{\n].*){0,20}/m.exec(readFileSync(log, "utf8"));
  if (!panic) return;
  watched.delete(log);
  console.error(`FAIL ${process.argv[1]}: a node has panicked, in ${log}:\n${panic[0]}`);
  process.exitCode = 1;
}
