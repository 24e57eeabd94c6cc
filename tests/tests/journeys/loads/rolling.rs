//! Three nodes restart one after the other under load.

use std::time::Duration;

use anyhow::Result;
use bench::engine::{Load, Loop};
use bench::progress::Progress;
use bench::run::RunPlan;
use bench::run::failover::rolling;
use bench::run::subject::SystemUnderTest;
use bench::run::summarize::summarize;
use bench::spawn::SpawnOptions;
use bench::workload::Shape;

/// `campanile-bench failover --rolling --kills 9 --every 12s --rate 500` is the same, longer.
#[test]
fn a_rolling_restart_under_load_loses_nothing() -> Result<()> {
    let mut subject = SystemUnderTest::spawn(SpawnOptions { nodes: 3, shards: 4, tls: true }, Progress::Silent)?;
    let every = Duration::from_secs(7);
    let pace = Some(Loop::Open { per_second: 100.0 });
    // A node is restarted once the one before is back, which takes its time on a busy machine.
    let load = Load::steady(pace, Duration::from_millis(500), every * 7, Duration::from_secs(60));
    let load = Load { log_acks: true, ..load };
    let mut plan = RunPlan::new("failover", Shape::groups(6, 5, 2), load);
    plan.logins = plan.shape.users as usize;
    plan.ends_with_failures = true;
    let measured = subject.run(&plan, Some(&rolling(3, 3, every, Duration::from_millis(500))), Progress::Silent);
    let described = subject.described();
    subject.stop(false, Progress::Silent)?;
    let summary = summarize(&plan, described, 1, measured?);
    let checks = &summary.checks;
    assert_eq!((checks.broken(), summary.exit_code), (0, 0), "{checks:?} {:?}", summary.counts.errors);
    assert_eq!((checks.histories_equal, checks.digests_equal), (Some(true), Some(true)));
    assert!(summary.counts.reconnects > 0, "clients were sent elsewhere");
    // That a node has its clients connect elsewhere is no error. Of what they ask at most a thousandth may fail.
    let moved = |error: &str| error.contains("closed with 4000");
    let failed: u64 = summary.counts.errors.iter().filter(|(error, _)| !moved(error)).map(|(_, count)| count).sum();
    assert!(failed * 1_000 <= summary.counts.sent, "{failed} of {}: {:?}", summary.counts.sent, summary.counts.errors);
    Ok(())
}
