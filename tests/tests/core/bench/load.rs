//! A small load by the harness's event loop on three real processes: everything that is checked and measured is there.
//!
//! `campanile-bench group --spawn 3 --groups 4 --members 5 --senders 2 --window 1` is the same, larger.

use std::time::Duration;

use anyhow::{Context, Result};
use bench::engine::{Load, LoadPhase, Loop};
use bench::progress::Progress;
use bench::run::RunPlan;
use bench::run::subject::SystemUnderTest;
use bench::run::summarize::summarize;
use bench::spawn::SpawnOptions;
use bench::summary::Summary;
use bench::workload::Shape;

/// A second of load, over TLS; half way all connections are cut.
#[test]
fn a_load_is_measured_and_every_promise_checked() -> Result<()> {
    let spawn = SpawnOptions { nodes: 3, shards: 4, tls: true };
    let mut subject = SystemUnderTest::spawn(spawn, Progress::Silent)?;
    let pace = Some(Loop::Closed { window: 1 });
    let second = Duration::from_secs(1);
    let mut load = Load::steady(pace, Duration::from_millis(200), second, tests::DEADLINE);
    load.phases.push(LoadPhase { begin: second / 2, cut: 1.0, ..LoadPhase::of(pace) });
    let plan = RunPlan::new("group", Shape::groups(4, 5, 2), load);
    let measured = subject.run(&plan, None, Progress::Silent);
    let described = subject.described();
    subject.stop(false, Progress::Silent)?;
    check(&summarize(&plan, described, 1, measured?))
}

/// `campanile-bench connect --login-rate`, with more accounts than the admin listener accepts connections at once.
#[test]
fn a_storm_of_logins_is_measured() -> Result<()> {
    let mut subject = SystemUnderTest::spawn(SpawnOptions { nodes: 1, shards: 2, tls: false }, Progress::Silent)?;
    let mut shape = Shape::groups(1, 5, 1);
    let first = shape.users;
    shape.users += 60;
    let second = Duration::from_secs(1);
    let load = Load::steady(Some(Loop::Closed { window: 1 }), second / 5, second, tests::DEADLINE);
    let mut plan = RunPlan::new("connect", shape, Load { logins_per_s: Some(60.0), ..load });
    plan.first = first;
    plan.accounts_first = true;
    // Without events to read back, the head of the history must still match the acks.
    plan.read_back = 0;
    let measured = subject.run(&plan, None, Progress::Silent);
    let described = subject.described();
    subject.stop(false, Progress::Silent)?;
    let summary = summarize(&plan, described, 1, measured?);
    assert_eq!(summary.checks.broken(), 0, "{:?}", summary.checks);
    assert!(summary.latencies.get("login").context("no login latencies")?.count > 0);
    Ok(())
}

fn check(summary: &Summary) -> Result<()> {
    let checks = &summary.checks;
    assert_eq!((checks.broken(), summary.exit_code), (0, 0), "{checks:?} {:?}", summary.counts.errors);
    assert_eq!((checks.histories_equal, checks.digests_equal), (Some(true), Some(true)));
    assert_eq!((summary.counts.connections, summary.counts.reconnects), (20, 20));
    let latency = |name: &str| summary.latencies.get(name).with_context(|| format!("no {name} latencies"));
    let ack = latency("ack")?;
    let delivery = latency("delivery")?;
    assert!(ack.count > 0 && delivery.count == ack.count * 5, "{} acks, {} deliveries", ack.count, delivery.count);
    let counts = &summary.counts;
    assert_eq!((counts.sent, counts.acked), (ack.count, ack.count));
    assert_eq!((counts.delivered, counts.expected_deliveries), (delivery.count, delivery.count));
    let in_phases = summary.phases.iter().filter_map(|phase| phase.latencies.get("ack")).map(|ack| ack.count);
    assert_eq!(in_phases.sum::<u64>(), ack.count);
    assert_eq!(latency("reconnect")?.count, 20);
    assert_eq!(summary.servers.len(), 3);
    assert!(summary.servers.iter().all(|server| server.rss_end_bytes > 0));
    assert!(summary.system.tls && summary.generator.worker_cpu_shares.len() == 1);
    Ok(())
}
