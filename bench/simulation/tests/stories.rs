//! Simulations succeed whatever faults they have, and injected bugs are found.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use simulation::{
    Bug, ClusterKind, Options, SimulationResult, acked_apart, lose_two_in_turn, simulate, simulate_calls,
};

/// Number of seeds within which each bug is found.
const PATIENCE: u64 = 3;

/// A number of seeds, each of which takes a second or two: `usual`, or `full` with `JOURNEY_SCALE=10`.
fn sized(usual: u64, full: u64) -> u64 {
    if std::env::var("JOURNEY_SCALE").is_ok_and(|scale| scale != "1") { full } else { usual }
}

/// Runs the simulations of `seeds` on two threads.
fn run_seeds(seeds: Range<u64>, options: Options, check: impl Fn(u64, &SimulationResult) + Sync) {
    let next = AtomicU64::new(seeds.start);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    check(seed, &simulate(seed, options));
                }
            });
        }
    });
}

#[test]
fn whatever_happens_nothing_acknowledged_is_lost_doubled_or_moved() {
    run_seeds(0..sized(3, 6), Options::default(), |seed, story| {
        assert!(story.broken.total() == 0, "campanile-bench simulate --seed {seed}: {:#?}", story.wrong);
    });
}

#[test]
fn clusters_grow_and_shrink_and_everybody_sees_everything_once() {
    let sharded = Options { kind: ClusterKind::Sharded, ..Options::default() };
    let backups = AtomicU64::new(0);
    let seeds = sized(5, 10);
    run_seeds(0..seeds, sharded, |seed, story| {
        assert!(story.broken.total() == 0, "campanile-bench simulate --sharded --seed {seed}: {:#?}", story.wrong);
        backups.fetch_add(story.backups, Ordering::Relaxed);
    });
    assert!(backups.into_inner() > seeds, "hardly any backup was made");
    assert_eq!(simulate(1, sharded), simulate(1, sharded), "the same seed tells the same story");
}

#[test]
fn two_of_five_nodes_that_die_in_turn_stop_nothing_and_get_work_when_they_return() {
    assert_eq!(lose_two_in_turn(1), Vec::<String>::new());
}

#[test]
fn no_call_seats_two_devices_or_stays_open_for_ever() {
    let mut reasons = BTreeSet::new();
    for seed in 0..sized(2, 30) {
        let calls = simulate_calls(seed);
        println!("seed {seed}: {:?}, {} crossed, {} overtaken", calls.ended, calls.crossed, calls.overtaken);
        assert!(calls.wrong.is_empty(), "seed {seed}: {:#?}", calls.wrong);
        assert!(calls.crossed > 0 && calls.overtaken > 0, "seed {seed} has no races");
        reasons.extend(calls.ended.into_keys());
    }
    assert_eq!(reasons.len(), 6, "calls have only ended as {reasons:?}");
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
    for seed in 1..=sized(1, 2) {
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
        Bug::SegmentNotSynced,
    ];
    for bug in soon {
        let options = Options { planted: Some(bug), ..Options::default() };
        let is_found = (0..PATIENCE).any(|seed| simulate(seed, options).broken.total() > 0);
        assert!(is_found, "{bug:?} is not found in {PATIENCE} stories");
    }
}
