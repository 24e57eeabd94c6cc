// Fuzzing of parsers: examples are cut, combined and modified, in the same way for each seed. CAMPANILE_CASES is the
// number of cases, and CAMPANILE_SEED the seed of the first one.
import { numbers } from "./core/numbers.js";

const CASES = Number(process.env.CAMPANILE_CASES ?? 1_500);
const FIRST_SEED = Number(process.env.CAMPANILE_SEED ?? 1);
/** Lengths and counts with a meaning. */
const LENGTHS = ["0", "1", "7", "8", "ffff", "7fffffff", "ffffffff"].map((hex) =>
  Buffer.from(hex.padStart(8, "0"), "hex"),
);

function mangled(examples, seed) {
  const random = numbers(seed);
  const below = (limit) => Math.floor(random() * limit);
  const pick = (list) => list[below(list.length)];
  const anyEnd = (bytes) => bytes.subarray(below(bytes.length + 1));
  let input = pick(examples);
  for (let left = 1 + below(4); left > 0; left -= 1) {
    const at = below(input.length + 1);
    const rest = pick([
      () => [],
      () => [anyEnd(input)],
      () => [anyEnd(pick(examples)).subarray(0, 1 + below(16)), input.subarray(at)],
      () => [pick(LENGTHS), input.subarray(at + 4)],
      () => [Buffer.of(input[at] ^ (1 << below(8))), input.subarray(at + 1)],
    ]);
    input = Buffer.concat([input.subarray(0, at), ...rest()]);
  }
  return input;
}

/** Runs `check` for every example and its modifications. The examples are all texts or all buffers. */
export async function eachMangled(examples, check) {
  for (const example of examples) await check(example);
  const buffers = examples.map((example) => Buffer.from(example));
  for (let seed = FIRST_SEED; seed < FIRST_SEED + CASES; seed += 1) {
    const input = mangled(buffers, seed);
    try {
      await check(typeof examples[0] === "string" ? input.toString() : input);
    } catch (cause) {
      throw new Error(`${cause}: repeat this case with CAMPANILE_SEED=${seed} CAMPANILE_CASES=1`, { cause });
    }
  }
}
