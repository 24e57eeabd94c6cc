//! Messages sent again and again under their ids, over two nodes at once, while leaders are killed: each is there once, where it
//! was told to be.
//!
//! `campanile-bench retries --count 100000 --kills 10` is the whole of it.

use anyhow::{Result, ensure};
use bench::progress::Progress;
use bench::retries;
use bench::spawn::{SpawnOptions, Spawned};
use tests::sized;

const KILLS: u32 = 2;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_is_there_once_however_often_it_is_sent() -> Result<()> {
    let mut cluster = Spawned::start(SpawnOptions { nodes: 3, shards: 8, tls: true }).await?;
    let count = sized(1_200, 3_000) as u64;
    let retries = retries::run(&mut cluster, count, KILLS, Progress::Silent).await?;
    cluster.stop(false).await?;
    ensure!(retries.passed() && retries.kills == KILLS, "{retries:?}");
    ensure!(retries.retries >= count && retries.messages >= count / 10, "{retries:?}");
    Ok(())
}
