//! A cluster of one grows to three and five, and shrinks to three others, while people chat.

use std::time::Duration;

use anyhow::Result;
use bench::engine::{Load, Loop};
use bench::progress::Progress;
use bench::run::RunPlan;
use bench::run::growth::up_and_down;
use bench::run::subject::SystemUnderTest;
use bench::run::summarize::summarize;
use bench::spawn::SpawnOptions;
use bench::workload::Shape;
use tests::sized;

/// `campanile-bench growth --rate 500` is the same with more of everything.
#[test]
fn a_cluster_grows_and_shrinks_under_load_and_loses_nothing() -> Result<()> {
    let options = SpawnOptions { nodes: 1, shards: sized(5, 8) as u16, tls: true };
    let pace = Some(Loop::Open { per_second: 100.0 });
    // It ends with the last change.
    let load = Load::steady(pace, Duration::from_millis(500), Duration::from_secs(300), Duration::from_secs(60));
    let load = Load { log_acks: true, ..load };
    let mut plan = RunPlan::new("growth", Shape::groups(6, 5, 2), load);
    plan.logins = plan.shape.users as usize;
    let (subject, measured) =
        SystemUnderTest::grow(options, &plan, &up_and_down(1, 5, 3), Duration::from_secs(1), Progress::Silent)?;
    let described = subject.described();
    subject.stop(false, Progress::Silent)?;
    let summary = summarize(&plan, described, 1, measured);
    let checks = &summary.checks;
    assert_eq!((checks.broken(), summary.exit_code), (0, 0), "{checks:?} {:?}", summary.counts.errors);
    assert_eq!((checks.histories_equal, checks.digests_equal), (Some(true), Some(true)), "{checks:?}");
    assert!(summary.counts.reconnects > 0, "clients were sent elsewhere");
    Ok(())
}
