//! More nodes than replicas, and people on all of them: nodes that hold a shard fail while the others listen to them.

use std::time::Duration;

use anyhow::Result;
use bench::engine::{Load, Loop};
use bench::progress::Progress;
use bench::run::RunPlan;
use bench::run::failover::{FailureKind, Kills, leaders};
use bench::run::subject::SystemUnderTest;
use bench::run::summarize::summarize;
use bench::spawn::SpawnOptions;
use bench::workload::Shape;

const NODES: u16 = 5;
const EVERY: Duration = Duration::from_secs(5);

/// A leader dies, one stands still, one no longer reaches another node.
fn failures() -> Kills {
    let one = |how| leaders(how, 1, EVERY, Duration::from_secs(3));
    let mut all: Kills = [FailureKind::Kill, FailureKind::Freeze, FailureKind::Cut].into_iter().flat_map(one).collect();
    (0..).zip(&mut all).for_each(|(number, kill)| kill.at += EVERY * number);
    all
}

/// `campanile-bench failover --spawn 7`, with `--freeze` and with `--cut`, is the same, longer.
#[test]
fn nodes_that_listen_to_one_that_fails_miss_nothing_and_hear_nothing_twice() -> Result<()> {
    let options = SpawnOptions { nodes: NODES, shards: 8, tls: true };
    let mut subject = SystemUnderTest::spawn_apart(options, Progress::Silent)?;
    let pace = Some(Loop::Open { per_second: 100.0 });
    // A node fails once the one before is back, which takes its time on a busy machine.
    let load = Load::steady(pace, Duration::from_millis(500), EVERY * 7, Duration::from_secs(60));
    let load = Load { log_acks: true, ..load };
    let mut plan = RunPlan::new("failover", Shape::groups(8, 10, 2), load);
    plan.logins = plan.shape.users as usize;
    plan.ends_with_failures = true;
    let measured = subject.run(&plan, Some(&failures()), Progress::Silent);
    let described = subject.described();
    subject.stop(false, Progress::Silent)?;
    let summary = summarize(&plan, described, 1, measured?);
    let checks = &summary.checks;
    assert_eq!((checks.broken(), summary.exit_code), (0, 0), "{checks:?} {:?}", summary.counts.errors);
    assert_eq!((checks.histories_equal, checks.digests_equal), (Some(true), Some(true)), "{checks:?}");
    Ok(())
}
