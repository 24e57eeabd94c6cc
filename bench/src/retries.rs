//! Sends the same messages again and again with the same ids, through two nodes at once, while leaders are killed. Each
//! must have one effect, and one seq.

mod verdict;
mod writer;

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use campanile_client::Client;
use chat::ids::{NodeId, UserId};
use chat::wire::Target as To;
use tokio::task::JoinSet;

use crate::check::replicas;
use crate::progress::Progress;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::unfinished;
pub use verdict::RetriesResult;
use writer::{RetryTallies, RingWriter};

/// Users in a ring: each writes to the next.
const WRITERS: usize = 24;
/// Messages in flight per writer.
const MESSAGES_IN_FLIGHT: usize = 4;
/// Downtime of a killed node before it is restarted.
const DOWNTIME: Duration = Duration::from_millis(500);
/// Interval of the check of the number of retries.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Sends until there were `count` retries. Kills `kills` nodes on the way, each time the one that leads most shards.
pub async fn run(cluster: &mut Spawned, count: u64, kills: u32, progress: Progress) -> Result<RetriesResult> {
    let tallies = Arc::new(RetryTallies::default());
    let mut retries = RetriesResult::default();
    let ended = Box::pin(send_and_judge(cluster, count, kills, progress, &tallies, &mut retries)).await;
    retries.unknown = tallies.unknown.load(Ordering::Relaxed);
    retries.retries += tallies.retries.load(Ordering::Relaxed);
    retries.moved += tallies.moved.load(Ordering::Relaxed);
    unfinished::keep(retries, ended)
}

async fn send_and_judge(
    cluster: &mut Spawned,
    count: u64,
    kills: u32,
    progress: Progress,
    tallies: &Arc<RetryTallies>,
    retries: &mut RetriesResult,
) -> Result<()> {
    let target = ClusterAccess::new(cluster.target()?)?;
    let (writers, mut reading) = writers(&target, tallies).await?;
    let mut running = JoinSet::new();
    for writer in &writers {
        for _ in 0..MESSAGES_IN_FLIGHT {
            let writer = writer.clone();
            running.spawn(async move { writer.write().await });
        }
    }
    for kill in 1..=kills {
        enough(tallies, &mut running, count * u64::from(kill) / u64::from(kills + 1)).await?;
        let node = leader(cluster).await?;
        cluster.kill(node)?;
        retries.kills = kill;
        progress.print_line(&format!("kill {kill} of {kills}: node {node}"));
        tokio::time::sleep(DOWNTIME).await;
        cluster.restart(node).await?;
    }
    enough(tallies, &mut running, count).await?;
    tallies.stop.store(true, Ordering::Relaxed);
    while let Some(ended) = running.join_next().await {
        ended??;
    }
    *retries = RetriesResult { kills, ..verdict::judge(&target, &writers).await? };
    drop(writers);
    reading.shutdown().await;
    retries.difference = replicas::differ(&target, &[]).await.map_err(anyhow::Error::msg)?;
    Ok(())
}

/// Waits for this many retries. A writer that ends before has failed.
async fn enough(tallies: &RetryTallies, running: &mut JoinSet<Result<()>>, retries: u64) -> Result<()> {
    while tallies.retries.load(Ordering::Relaxed) < retries {
        if let Some(ended) = running.try_join_next() {
            ended??;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// The node that leads most shards, according to the first node that answers.
async fn leader(cluster: &Spawned) -> Result<NodeId> {
    for node in cluster.nodes() {
        let Ok(status) = cluster.admin(node)?.status().await else { continue };
        let mut led: BTreeMap<NodeId, usize> = BTreeMap::new();
        for leader in status.cluster.shards.iter().filter_map(|shard| shard.leader) {
            *led.entry(leader).or_default() += 1;
        }
        if let Some((leader, _)) = led.into_iter().max_by_key(|(_, shards)| *shards) {
            return Ok(leader);
        }
    }
    bail!("no node reports a leader")
}

async fn writers(target: &ClusterAccess, tallies: &Arc<RetryTallies>) -> Result<(Vec<Arc<RingWriter>>, JoinSet<()>)> {
    let names = (0..WRITERS).map(|number| UserId::new(format!("writer{number}"))).collect::<Result<Vec<_>, _>>()?;
    let mut reading = JoinSet::new();
    let mut writers = Vec::new();
    for (number, name) in names.iter().enumerate() {
        let connect = |place: usize| async move {
            let options = target.client(name, &format!("device-{place}"), number + place)?;
            Client::connect(options).await.with_context(|| format!("{name} cannot connect"))
        };
        let ((first, firsts), (second, seconds)) = tokio::try_join!(connect(0), connect(1))?;
        for mut events in [firsts, seconds] {
            reading.spawn(async move { while events.next().await.is_some() {} });
        }
        writers.push(Arc::new(RingWriter {
            devices: [first, second],
            to: To::User(names[(number + 1) % WRITERS].clone()),
            acked: Mutex::default(),
            older: Mutex::default(),
            tallies: tallies.clone(),
        }));
    }
    Ok((writers, reading))
}
