//! Real channel logs replayed on three processes, with the busiest shard's leader killed on the way.
//!
//! `campanile-bench replay LOGS --spawn 3 --kill-leader-at 50%` is the whole of it.

use std::time::Duration;

use anyhow::{Context, Result};
use bench::replay::{ReplayOptions, ReplayTarget, run};
use bench::spawn::SpawnOptions;
use tests::figures::bound;
use tests::sentences::channel_files;
use tests::sized;

/// Writes go on this soon after a leader's death.
const PAUSE: Duration = Duration::from_secs(3);
/// A shorter log is repeated, so that messages are on their way at the kill.
const LOG_BYTES: usize = 50_000;

#[tokio::test(flavor = "multi_thread")]
async fn every_member_has_every_message_once_and_in_order_though_a_leader_is_killed() -> Result<()> {
    let logs = tempfile::tempdir()?;
    for (number, path) in channel_files(3).iter().enumerate() {
        let log = std::fs::read(path)?;
        std::fs::write(logs.path().join(format!("{number}.txt")), log.repeat(LOG_BYTES.div_ceil(log.len())))?;
    }
    let shards = sized(4, 16) as u16;
    let mut options =
        ReplayOptions::new(logs.path().to_owned(), ReplayTarget::Spawn(SpawnOptions { nodes: 3, shards, tls: true }));
    options.kill_leader_at = Some(50);
    let report = run(options).await?;
    assert!(report.passed(), "{:?}", report.violations);
    assert_eq!((report.acked, report.unknown, report.not_sent), (report.messages as u64, 0, 0));
    assert!(report.messages > 0 && report.deliveries > report.acked);
    let kill = report.kill.context("a leader was killed")?;
    bound("the longest pause of writes after a leader's kill", Duration::from_millis(kill.longest_pause_ms), ..PAUSE)
}
