//! `perf` samples three nodes under load.

use std::time::Duration;

use anyhow::Result;
use bench::budget;
use bench::engine::{Load, Loop};
use bench::progress::Progress;
use bench::run::RunPlan;
use bench::run::subject::SystemUnderTest;
use bench::spawn::SpawnOptions;
use bench::workload::Shape;

/// `campanile-bench group --budget`. It fails if a step's functions were renamed.
#[test]
fn a_budget_finds_the_steps_of_a_message() -> Result<()> {
    let subject = SystemUnderTest::spawn(SpawnOptions { nodes: 3, shards: 2, tls: false }, Progress::Silent)?;
    let second = Duration::from_secs(1);
    let load = Load::steady(Some(Loop::Closed { window: 16 }), second, 3 * second, Duration::from_secs(30));
    let measured = budget::measure(&subject, &RunPlan::new("group", Shape::groups(4, 2, 2), load), Progress::Silent);
    subject.stop(false, Progress::Silent)?;
    let (summary, budget) = measured?;
    let budget = budget?;
    assert_eq!(summary.checks.broken(), 0, "{:?}", summary.checks);
    let steps = ["client sockets", "session", "route", "admit", "Raft", "send to peers", "decode", "index", "deliver"];
    for step in steps.into_iter().chain(["parse", "seal", "open, write JSON"]) {
        assert!(budget.step_us(step) > 0.0, "{step}\n{budget}");
    }
    Ok(())
}
