//! Communities of very different sizes on three real nodes: a send stores no more records in the large one, and unread counts are right.
//!
//! `campanile-bench crowds --members 10,1000,100000` also judges times and written bytes, which depend on what else the machine does.

use anyhow::{Result, ensure};
use bench::crowds;
use bench::progress::Progress;
use bench::spawn::{SpawnOptions, Spawned};
use tests::sized;

const SENDS: u32 = 100;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_send_stores_does_not_depend_on_the_members() -> Result<()> {
    let cluster = Spawned::start(SpawnOptions { nodes: 3, shards: 4, tls: true }).await?;
    let measured = crowds::run(&cluster, &[10, sized(200, 2_000)], SENDS, Progress::Silent).await?;
    cluster.stop(false).await?;
    let [small, large] = &measured[..] else { anyhow::bail!("{measured:?}") };
    // The numbers of sampled members say that there was something to look at.
    ensure!((small.sampled, large.sampled) == (9, 60) && small.unread_wrong + large.unread_wrong == 0, "{measured:?}");
    let mut records = small.records_per_send.iter().zip(&large.records_per_send);
    ensure!(records.all(|(small, large)| *small > 0.0 && *large < 2.0 * small + 2.0), "{measured:?}");
    Ok(())
}
