//! Runs many simulated clusters, one after the other on each core, and sums up the results.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use history_check::Broken;
use serde::Serialize;

use crate::progress::Progress;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Simulated {
    /// Number of simulated clusters.
    pub stories: u64,
    /// Killed processes, machines without power, blocked or slow links, reset connections, changed clocks.
    pub faults: u64,
    pub kills: u64,
    pub power_cuts: u64,
    /// Disk sectors and database changes that were written and lost in a power cut.
    pub lost_writes: u64,
    /// Messages that were acked.
    pub acknowledged: u64,
    pub broken: Broken,
    /// Seeds whose simulation failed, with the problems.
    pub failed: Vec<(u64, Vec<String>)>,
}

/// Simulates one cluster. The program supplies it, so that this library does not depend on the simulation.
pub type Simulator = fn(seed: u64, length: u64, sharded: bool) -> Simulated;

/// Simulates all `seeds`, each `length` times as long as usual. `sharded`: clusters whose nodes join and leave.
pub fn run(simulate: Simulator, seeds: Range<u64>, length: u64, sharded: bool, progress: Progress) -> Simulated {
    let next = AtomicU64::new(seeds.start);
    let all = Mutex::new(Simulated::default());
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    std::thread::scope(|scope| {
        for _ in 0..threads.min((seeds.end - seeds.start) as usize) {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    let story = simulate(seed, length, sharded);
                    let mut all = all.lock().unwrap_or_else(PoisonError::into_inner);
                    all.stories += 1;
                    all.faults += story.faults;
                    all.kills += story.kills;
                    all.power_cuts += story.power_cuts;
                    all.lost_writes += story.lost_writes;
                    all.acknowledged += story.acknowledged;
                    all.broken.add(&story.broken);
                    for (seed, wrong) in story.failed {
                        progress.print_line(&format!("seed {seed}: {}", wrong.join("; ")));
                        all.failed.push((seed, wrong));
                    }
                    if all.stories.is_multiple_of(1_000) {
                        progress.print_line(&format!("{} clusters, {} faults", all.stories, all.faults));
                    }
                }
            });
        }
    });
    all.into_inner().unwrap_or_else(PoisonError::into_inner)
}
