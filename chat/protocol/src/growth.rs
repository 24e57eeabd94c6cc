//! Checks that the cost of a parser grows in a line with its input. The module is also compiled into the tests of other
//! crates. Time and memory are only judged in the journeys, which run all tests with `grows_in_a_line` in their names.

use std::time::{Duration, Instant};

/// The large input has this many times the size of the small one.
const FACTOR: u32 = 16;
/// The large input may take four times as long as a line predicts. A square would take sixteen times as long.
const TOLERANCE: u32 = 4;
/// Differences below this are noise.
const NOISE: Duration = Duration::from_millis(20);
/// Other tests slow a run down, and never speed it up. So one good run of these is proof.
const RUNS: usize = 8;
const MAX_TIME: Duration = Duration::from_secs(10);
const MAX_MEMORY_BYTES: usize = 512 << 20;
/// Memory for each byte of input, and what allocators and tables take for any input.
const MEMORY_PER_BYTE: usize = 400;
const BASE_MEMORY_BYTES: usize = 32 << 20;

/// Runs `parse` with an `input` of about `limit` bytes, and with `JOURNEY_SCALE=10` compares its cost with that of a
/// small one.
pub(crate) fn assert_linear<T>(what: &str, limit: usize, input: impl Fn(usize) -> T, mut parse: impl FnMut(&T)) {
    let large = input(limit);
    let is_journey = std::env::var("JOURNEY_SCALE").is_ok_and(|scale| scale != "1");
    if !is_journey {
        return parse(&large);
    }
    let small = input(limit / FACTOR as usize);
    let mut measure = |input: &T| {
        let started = Instant::now();
        parse(input);
        started.elapsed()
    };
    // The first run fills tables and caches.
    measure(&small);
    let before = peak_memory_bytes();
    let mut times = Vec::new();
    let is_linear = (0..RUNS).any(|_| {
        let allowed = measure(&small) * FACTOR * TOLERANCE + NOISE;
        let taken = measure(&large);
        times.push((taken, allowed));
        taken <= allowed.min(MAX_TIME)
    });
    assert!(is_linear, "{what}: the time taken and allowed for {limit} bytes: {times:?}");
    if let (Some(before), Some(after)) = (before, peak_memory_bytes()) {
        let allowed = (BASE_MEMORY_BYTES + MEMORY_PER_BYTE * limit).min(MAX_MEMORY_BYTES);
        let taken = after.saturating_sub(before);
        assert!(taken <= allowed, "{what}: {taken} bytes of memory for {limit} bytes");
    }
}

/// The most memory that this process has had. It is known on Linux, and only nextest gives each test its own process.
fn peak_memory_bytes() -> Option<usize> {
    std::env::var_os("NEXTEST")?;
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    Some(line.trim().strip_suffix("kB")?.trim().parse::<usize>().ok()? * 1_024)
}
