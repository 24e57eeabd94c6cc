//! A cluster of one grows to three and five, and shrinks to three others, while people chat. One of five nodes that was made
//! when each of them held everything is upgraded.

use std::time::Duration;

use anyhow::{Context, Error, Result, ensure};
use bench::engine::{Load, Loop};
use bench::progress::Progress;
use bench::run::RunPlan;
use bench::run::growth::{GrowthChange, up_and_down};
use bench::run::subject::SystemUnderTest;
use bench::run::summarize::summarize;
use bench::spawn::SpawnOptions;
use bench::workload::Shape;
use chat::ids::ShardId;
use storage::damage::Database;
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

#[test]
fn five_nodes_that_held_everything_are_upgraded_under_load_and_keep_their_share() -> Result<()> {
    const SHARDS: u16 = 8;
    let options = SpawnOptions { nodes: 5, shards: SHARDS, tls: true };
    let pace = Some(Loop::Open { per_second: 100.0 });
    let load = Load::steady(pace, Duration::from_millis(500), Duration::from_secs(120), Duration::from_secs(60));
    let load = Load { log_acks: true, ..load };
    let mut plan = RunPlan::new("upgrade", Shape::groups(6, 5, 2), load);
    plan.logins = plan.shape.users as usize;
    let (subject, measured) =
        SystemUnderTest::grow(options, &plan, &[GrowthChange::Upgrade], Duration::from_secs(3), Progress::Silent)?;
    let summary = summarize(&plan, subject.described(), 1, measured);
    let checks = &summary.checks;
    ensure!((checks.broken(), summary.exit_code) == (0, 0), "{checks:?} {:?}", summary.counts.errors);
    ensure!((checks.histories_equal, checks.digests_equal) == (Some(true), Some(true)), "{checks:?}");

    // What each node stores of a shard that is elsewhere is its vote.
    let SystemUnderTest::Ours { cluster, spawned: Some(spawned) } = subject else { unreachable!("it was spawned") };
    let dir = cluster.runtime.block_on(spawned.stop(true))?.context("it is kept")?;
    let mut copies = vec![0; usize::from(SHARDS) + 1];
    for node in 1..=5 {
        let database = Database::open(&dir.join(format!("cluster/node-{node}/data"))).map_err(Error::msg)?;
        let records = database.records().map_err(Error::msg)?;
        for (shard, copies) in (0..).map(ShardId).zip(&mut copies) {
            *copies += u16::from(records.iter().any(|record| record.shard == shard && record.space != "meta"));
        }
    }
    std::fs::remove_dir_all(&dir)?;
    ensure!(copies[0] == 5 && copies[1..].iter().all(|copies| *copies == 3), "{copies:?}");
    Ok(())
}
