//! Fuzzing of parsers: examples are cut, repeated, combined and modified, in the same way for each seed. The module is
//! also compiled into the tests of other crates. `CAMPANILE_CASES` is the number of cases, and `CAMPANILE_SEED` the
//! seed of the first one. `just fuzz` runs all tests with `mangled` in their names, with new seeds.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The number of cases for each parser in a build.
const DEFAULT_CASES: u64 = 4_000;
/// The maximum size of an input.
const MAX_INPUT_BYTES: usize = 128 * 1024;
/// Tokens with a meaning for parsers.
const TOKENS: [&[u8]; 16] = [
    b"\0",
    b"\xff",
    b"\"",
    b"\\",
    b"{",
    b"}",
    b"[",
    b":",
    b",",
    b"%",
    b"\n",
    b"\xe2\x80\xae",
    b"\\ud800",
    b"-1",
    b"1e999",
    b"18446744073709551616",
];

/// Xorshift: a pseudorandom sequence for each seed.
struct Xorshift(u64);

impl Xorshift {
    fn below(&mut self, limit: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % limit.max(1) as u64) as usize
    }

    fn range(&mut self, length: usize) -> Range<usize> {
        let one = self.below(length + 1);
        let other = self.below(length + 1);
        one.min(other)..one.max(other)
    }
}

/// Runs `parse` for every example and its modifications. `parse` must not panic, and returns whether it accepts the input.
/// It must accept every example: modifications of an outdated one would never get past the parser's first check.
/// For an example that is invalid on purpose, `parse` returns true as well.
pub(crate) fn each(examples: &[Vec<u8>], parse: impl FnMut(&[u8]) -> bool) {
    sample(1, examples, parse);
}

/// Runs a slow `parse` for every example, and for one in `step` of the modifications.
pub(crate) fn sample(step: usize, examples: &[Vec<u8>], mut parse: impl FnMut(&[u8]) -> bool) {
    assert!(!examples.is_empty(), "something has to be mangled");
    for (index, example) in examples.iter().enumerate() {
        assert!(parse(example), "example {index} is not accepted: {}", example.escape_ascii());
    }
    let setting = |name: &str| std::env::var(name).ok().and_then(|value| value.parse::<u64>().ok());
    let first = setting("CAMPANILE_SEED").unwrap_or(1);
    for seed in (first..first.saturating_add(setting("CAMPANILE_CASES").unwrap_or(DEFAULT_CASES))).step_by(step) {
        let mut chance = Xorshift(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let mut input = examples[chance.below(examples.len())].clone();
        for _ in 0..=chance.below(6) {
            mangle(&mut input, examples, &mut chance);
        }
        input.truncate(MAX_INPUT_BYTES);
        let result = catch_unwind(AssertUnwindSafe(|| parse(&input)));
        assert!(result.is_ok(), "repeat this case with CAMPANILE_SEED={seed} CAMPANILE_CASES=1");
    }
}

/// Runs `parse` for texts.
pub(crate) fn each_text(examples: &[&str], mut parse: impl FnMut(&str) -> bool) {
    let examples: Vec<Vec<u8>> = examples.iter().map(|example| example.as_bytes().to_vec()).collect();
    each(&examples, |input| parse(&String::from_utf8_lossy(input)));
}

fn mangle(input: &mut Vec<u8>, examples: &[Vec<u8>], random: &mut Xorshift) {
    let at = random.below(input.len() + 1);
    match random.below(8) {
        0 => input.truncate(at),
        1 => drop(input.drain(random.range(input.len()))),
        2 => {
            let part = input[random.range(input.len())].to_vec();
            input.splice(at..at, part);
        }
        3 => {
            let other = &examples[random.below(examples.len())];
            let part = other[random.range(other.len())].to_vec();
            input.splice(at..at, part);
        }
        4 => {
            let tokens = TOKENS[random.below(TOKENS.len())].repeat(1 << random.below(12));
            input.splice(at..at, tokens);
        }
        _ => {
            if let Some(byte) = input.get_mut(at) {
                *byte ^= 1 << random.below(8);
            }
        }
    }
}
