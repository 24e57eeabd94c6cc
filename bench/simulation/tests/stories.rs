//! Simulations succeed whatever faults they have, and injected bugs are found.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use simulation::{Bug, ClusterKind, Options, SimulationResult, acked_apart, lose_two_in_turn, simulate};

/// Number of seeds in a test run. Each takes a second or two without optimisations.
const SEEDS: u64 = 6;
/// The same for clusters that grow and shrink.
const SHARDED_SEEDS: u64 = 10;
/// Number of seeds within which each bug is found.
const PATIENCE: u64 = 3;
/// The same for bugs that few simulations reach.
const RARE_SEEDS: u64 = 400;

/// Runs the simulations of `seeds` on two threads, until `enough` returns true.
fn run_seeds(seeds: std::ops::Range<u64>, options: Options, enough: impl Fn(u64, &SimulationResult) -> bool + Sync) {
    let next = AtomicU64::new(seeds.start);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    if enough(seed, &simulate(seed, options)) {
                        next.store(seeds.end, Ordering::Relaxed);
                    }
                }
            });
        }
    });
}

#[test]
fn whatever_happens_nothing_acknowledged_is_lost_doubled_or_moved() {
    run_seeds(0..SEEDS, Options::default(), |seed, story| {
        assert!(story.broken.total() == 0, "campanile-bench simulate --seed {seed}: {:#?}", story.wrong);
        false
    });
}

#[test]
fn clusters_grow_and_shrink_and_everybody_sees_everything_once() {
    let sharded = Options { kind: ClusterKind::Sharded, ..Options::default() };
    let backups = AtomicU64::new(0);
    run_seeds(0..SHARDED_SEEDS, sharded, |seed, story| {
        assert!(story.broken.total() == 0, "campanile-bench simulate --sharded --seed {seed}: {:#?}", story.wrong);
        backups.fetch_add(story.backups, Ordering::Relaxed);
        false
    });
    assert!(backups.into_inner() > SHARDED_SEEDS, "hardly any backup was made");
    assert_eq!(simulate(1, sharded), simulate(1, sharded), "the same seed tells the same story");
}

#[test]
fn two_of_five_nodes_that_die_in_turn_stop_nothing_and_get_work_when_they_return() {
    assert_eq!(lose_two_in_turn(1), Vec::<String>::new());
}

#[test]
fn stories_that_once_ended_badly_end_well() {
    // These seeds found bugs. A leader that had transferred its leadership kept sending for its quiet shard, so that no
    // other node was elected. A user sent messages while the replicas were compared.
    const FOUND: [u64; 2] = [3_494, 19_724];
    for seed in FOUND {
        let story = simulate(seed, Options::default());
        assert!(story.broken.total() == 0, "campanile-bench simulate --seed {seed}: {:#?}", story.wrong);
    }
}

#[test]
fn the_same_seed_tells_the_same_story() {
    let traced = Options { traced: true, ..Options::default() };
    for seed in [1, 2] {
        let first = simulate(seed, traced);
        let second = simulate(seed, traced);
        if let Some(at) = first.trace.iter().zip(&second.trace).position(|(one, other)| one != other) {
            panic!("seed {seed}: step {at} was {}, then {}", first.trace[at], second.trace[at]);
        }
        assert!(first == second && first.trace.len() > 10_000, "seed {seed}");
    }
}

/// An entry takes one round trip. If the next one waited until the followers know that it is committed, only about 410
/// messages would be acked.
#[test]
fn an_entry_waits_only_for_the_one_before_it_to_be_on_disks() {
    let acked = acked_apart(1, Duration::from_millis(40));
    assert!(acked > 480, "{acked} messages");
}

#[test]
fn planted_mistakes_are_found() {
    // The other bugs take more simulations than a test run has time for: use `examples/tell.rs`.
    let soon = [
        Bug::AckBeforeFlush,
        Bug::LostTruncation,
        Bug::ForgottenIds,
        Bug::CheckpointAhead,
        Bug::VoteNotKept,
        Bug::RetryTakenAsNew,
    ];
    for bug in soon {
        let found = AtomicU64::new(0);
        run_seeds(0..PATIENCE, Options { planted: Some(bug), ..Options::default() }, |seed, story| {
            let is_found = story.broken.total() > 0;
            if is_found {
                println!("{bug:?}: seed {seed}: {}", story.wrong.first().map_or("", String::as_str));
                found.fetch_add(1, Ordering::Relaxed);
            }
            is_found
        });
        assert!(found.into_inner() > 0, "{bug:?} is not found in {PATIENCE} stories");
    }
}

#[test]
fn planted_mistakes_with_files_are_found() {
    // Few simulations have nodes that leave at the right moment for these bugs. So each search begins at a seed that found
    // its bug. Later changes may need another seed: the next ones are tried, too.
    for (bug, first) in [(Bug::FilesLeftBehind, 168), (Bug::FileNamesDropped, 26), (Bug::FileNamedOnce, 22)] {
        let found = AtomicU64::new(0);
        let options = Options { kind: ClusterKind::Sharded, planted: Some(bug), ..Options::default() };
        run_seeds(first..first + RARE_SEEDS, options, |seed, story| {
            let is_found = story.broken.total() > 0;
            if is_found {
                println!("{bug:?}: seed {seed}");
            }
            found.fetch_add(u64::from(is_found), Ordering::Relaxed);
            is_found
        });
        assert!(found.into_inner() > 0, "{bug:?} is not found in {RARE_SEEDS} stories");
    }
}
