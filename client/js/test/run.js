// @ts-check
// Runs the JavaScript tests of one part with `node:test`, and prints the command that repeats each failure.
//
//     node client/js/test/run.js clients|browser [JOURNEY | FILE [NAME]]
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { run } from "node:test";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";
import { isFullSize } from "./node.js";

const CLIENT = fileURLToPath(new URL("../..", import.meta.url));
/** A file that takes longer hangs. */
const DEADLINE_MS = (isFullSize ? 60 : 15) * 60_000;
/** These files write or read the generated types and `dist`, so they run one after the other. */
const PACKING = /\/(package|apps|commonjs|frameworks|guide|marketplace|unread)\.test\.js$/;
/** These files take longest. They start first, so that no lane is busy alone at the end. */
const LONG =
  /\/(livekit|faults|guards|handlers|answers|look|people|team-layout|audience|first-minute|office|console|moderation)\.test\.js$/;
/** A file belongs to the first journey that matches. */
const JOURNEYS = Object.entries({
  "chat-page": /^js\/test\/page\//,
  calls: /^js\/test\/clinic\//,
  console: /^js\/test\/(console|identity)\//,
  rest: /./,
});

/** @param {string} folder @returns {string[]} */
function findTestFiles(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return /^(node_modules|target|\..*)$/.test(entry.name) ? [] : findTestFiles(path);
    return path.endsWith(".test.js") ? [path] : [];
  });
}

/** A file belongs to `browser` if it or its imports start a browser, or a network for a relay. @param {string} file */
function partOf(file) {
  const reached = new Set([file]);
  for (const path of reached) {
    const text = readFileSync(path, "utf8");
    if (/\/(chromium|firefox)\.js"|"unshare"/.test(text)) return "browser";
    for (const [, name] of text.matchAll(/(?:from |import\()"(\.[^"]*)"/g)) {
      const imported = join(dirname(path), name);
      if (imported.includes("/test/") && existsSync(imported)) reached.add(imported);
    }
  }
  return "clients";
}

/** @param {string} file @param {string} [name] */
function repeatCommand(file, name) {
  const scale = isFullSize ? `JOURNEY_SCALE=${process.env.JOURNEY_SCALE} ` : "";
  const quoted = name ? ` '${name.replaceAll("'", "'\\''")}'` : "";
  return `${scale}tests/run ${partOf(file)} client/${file}${quoted}`;
}

/**
 * Prints each test of a file as it ends. A subtest is a step of its parent's story, and is counted and repeated with it.
 * @param {string} file @param {string | undefined} only A name, or a part of it.
 * @param {{ passed: number, repeats: string[], seconds: Map<string, number> }} results
 */
async function runFile(file, only, results) {
  const testNamePatterns = only?.replace(/[^\w ]/g, ".");
  const begun = process.uptime();
  let unfinished = 0;
  for await (const { type, data } of run({ files: [resolve(file)], timeout: DEADLINE_MS, testNamePatterns })) {
    if (type === "test:stdout" || type === "test:stderr") process.stdout.write(data.message);
    if (type === "test:diagnostic" && data.file) console.log(`     ${data.message}`);
    if (type === "test:enqueue" && !data.name.endsWith(file)) unfinished += 1;
    if (type !== "test:pass" && type !== "test:fail") continue;
    // Node reports the file itself if it crashes or has no test, and Node 20 reports other names as skipped.
    const isFile = data.name.endsWith(file);
    if (!isFile) unfinished -= 1;
    if (type === "test:pass" && (isFile || data.skip === "test name does not match pattern")) continue;
    const hasPassed = type === "test:pass" && !data.skip && !data.todo;
    const { duration_ms, error = "A test may not be skipped." } = data.details;
    const seconds = (duration_ms / 1_000).toFixed(1).padStart(6);
    console.log(`${hasPassed ? "ok  " : "FAIL"} ${seconds} s  ${file}: ${"> ".repeat(data.nesting)}${data.name}`);
    if (!hasPassed) console.log(inspect(error.cause ?? error));
    if (data.nesting > 0 && !data.skip && !data.todo) continue;
    if (hasPassed) results.passed += 1;
    else results.repeats.push(repeatCommand(file, isFile || data.nesting > 0 ? undefined : data.name));
  }
  results.seconds.set(file, process.uptime() - begun);
  if (unfinished <= 0) return;
  console.log(`FAIL ${file} has ended before ${unfinished} of its tests`);
  results.repeats.push(repeatCommand(file));
}

const [part, choice, name] = process.argv.slice(2);
const chosenFile = choice && relative(CLIENT, choice);
process.chdir(CLIENT);
const files = findTestFiles(".").filter((file) => {
  const journey = JOURNEYS.find(([, pattern]) => pattern.test(file))?.[0];
  return file === chosenFile || file === choice || ((!choice || choice === journey) && partOf(file) === part);
});
const others = files.filter((file) => !PACKING.test(file));
others.sort((a, b) => Number(LONG.test(b)) - Number(LONG.test(a)));
const batches = [files.filter((file) => PACKING.test(file)), ...others.map((file) => [file])].values();
/** @type {Parameters<typeof runFile>[2]} */
const results = { passed: 0, repeats: [], seconds: new Map() };
async function runBatches() {
  for (const batch of batches) for (const file of batch) await runFile(file, name, results);
}
// Each call of `run` leaves listeners on the process.
process.setMaxListeners(0);
// Browsers keep a core busy, while the other tests mostly wait. The journeys have bounds on time.
const lanes = part === "clients" && !isFullSize ? 4 : 2;
await Promise.all(Array.from({ length: lanes }, runBatches));

const { passed, repeats, seconds } = results;
console.log("\nThe longest files:");
for (const [file, took] of [...seconds].sort(([, a], [, b]) => b - a).slice(0, 10))
  console.log(`${took.toFixed(1).padStart(11)} s  ${file}`);
console.log(`\n${part}, JavaScript: ${passed} passed, ${repeats.length} failed, in ${Math.round(process.uptime())} s`);
for (const command of repeats) console.log(`To repeat: ${command}`);
if (passed + repeats.length === 0) console.log("No test matches. Those of the journeys need JOURNEY_SCALE=10.");
process.exitCode = passed > 0 && repeats.length === 0 ? 0 : 1;
