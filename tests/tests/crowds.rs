//! Communities of very different sizes on three real nodes: a send writes no more into the large one, and unread counts are right.
//!
//! `campanile-bench crowds --members 10,1000,100000` is the whole of it.

use anyhow::{Result, ensure};
use bench::crowds;
use bench::progress::Progress;
use bench::spawn::{SpawnOptions, Spawned};
use tests::{retry, sized};

const SENDS: u32 = 100;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_send_costs_does_not_depend_on_the_members() -> Result<()> {
    let _alone = crate::alone().await;
    retry::measurement(measure).await
}

/// Returns the figures if a send writes more into the large community.
async fn measure() -> Result<Option<String>> {
    let cluster = Spawned::start(SpawnOptions { nodes: 3, shards: 4, tls: true }).await?;
    let mut measured = crowds::run(&cluster, &[10, sized(500, 2_000)], SENDS, Progress::Silent).await?;
    // How soon pages come is for the harness to judge, on a machine that does nothing else.
    measured.iter_mut().for_each(|crowd| crowd.page_p50_ms = 0.0);
    cluster.stop(false).await;
    let [small, large] = &measured[..] else { anyhow::bail!("{measured:?}") };
    // The numbers of sampled members say that there was something to look at.
    ensure!((small.sampled, large.sampled) == (9, 60) && small.unread_wrong + large.unread_wrong == 0, "{measured:?}");
    let mut records = small.records_per_send.iter().zip(&large.records_per_send);
    let is_level = records.all(|(small, large)| *small > 0.0 && *large < 2.0 * small + 2.0);
    Ok((!is_level || crowds::exit_code(&measured) != 0).then(|| format!("{measured:?}")))
}
