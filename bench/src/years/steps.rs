//! The measurements. Each one starts a node of its own, so that it does not depend on the success of another.

use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use campanile_client::Range;
use chat::ids::ShardId;
use futures_util::future::LocalBoxFuture;
use node_base::config::edit::ConfigText;
use node_control::client::AdminClient;
use node_control::init::ClusterLayout;
use node_control::local::{LocalCluster, PollPauses};
use node_control::retention::{RetentionChange, RetentionLimits};

use super::data::{CLUSTER, CONFIG, YEAR_MS, YearsData, unshared_bytes};
use super::options::YearsStep;
use super::population::READER_EVERY;
use super::requests;
use super::running::{FIRST, WITHIN, YearsNode};
use super::table::YearsTable;
use super::table::YearsValue::{Bytes, Count};
use crate::target::unix_ms;

/// A copy of the cluster, for steps that would change what later ones measure.
const COPY: &str = "scratch/copy";
const BACKUP_KEY: &str = "scratch/backup.key";
const USER_KEYS: &str = "scratch/people.keys";
const FIRST_BACKUP: &str = "scratch/first";
const LAST_BACKUP: &str = "scratch/last";
/// A retention pass is over once no shard has applied an entry for this long.
const QUIET: Duration = Duration::from_millis(500);
/// A node is idle if it takes less than a tenth of a core for this long.
const IDLE: Duration = Duration::from_secs(1);

pub(super) async fn run(step: YearsStep, data: &mut YearsData, table: &mut YearsTable) -> Result<()> {
    let measurement: LocalBoxFuture<'_, Result<()>> = match step {
        YearsStep::Disk => return disk(data, table),
        YearsStep::Memory => Box::pin(memory(data, table)),
        YearsStep::Kill => Box::pin(kill(data, table)),
        YearsStep::Start => Box::pin(start(data, table)),
        YearsStep::Page => Box::pin(page(data, table)),
        YearsStep::Backup => Box::pin(backup(data, table)),
        YearsStep::Restore => Box::pin(restore(data, table)),
        YearsStep::Compaction => Box::pin(compaction(data, table)),
        YearsStep::Erasure => Box::pin(erasure(data, table)),
        YearsStep::Copy => Box::pin(copy(data, table)),
        YearsStep::Search => Box::pin(search(data, table)),
        YearsStep::Retention => Box::pin(retention(data, table)),
        YearsStep::Join => Box::pin(join(data, table)),
    };
    measurement.await
}

fn disk(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    let dir = ClusterLayout::new(data.dir.join(CLUSTER)).node_dir(FIRST).join("data");
    table.add("disk", Bytes(unshared_bytes(&dir)?));
    table.add("disk: sled", Bytes(unshared_bytes(&dir.join("db"))?));
    table.add("disk: history", Bytes(unshared_bytes(&dir.join("history"))?));
    Ok(())
}

async fn memory(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    let mut node = data.start(CLUSTER).await?;
    table.add("memory after a start", Bytes(node.usage()?.resident_bytes));
    requests::write(data, &node).await?;
    requests::oldest_pages(data, &node, FIRST).await?;
    table.add("memory after writes and reads", Bytes(node.usage()?.resident_bytes));
    node.stop().await
}

async fn kill(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    let mut node = data.start(CLUSTER).await?;
    let last = requests::write(data, &node).await?;
    node.cluster.kill(FIRST)?;
    table.time("start after kill -9", node.start().await?);
    requests::check_written(&node, last).await?;
    node.stop().await
}

async fn start(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    let mut node = data.start(CLUSTER).await?;
    node.stop().await?;
    table.time("start after a clean stop", node.start().await?);
    node.stop().await
}

async fn page(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    let mut node = data.start(CLUSTER).await?;
    let times = requests::oldest_pages(data, &node, FIRST).await?;
    table.time("oldest page: median", times[times.len() / 2]);
    table.time("oldest page: slowest", times[times.len() - 1]);
    node.stop().await
}

async fn backup(data: &mut YearsData, table: &mut YearsTable) -> Result<()> {
    table.time("first backup", create_backup(data, FIRST_BACKUP, "").await?);
    table.add("first backup: bytes", Bytes(unshared_bytes(&data.dir.join(FIRST_BACKUP))?));
    let messages = data.filled.messages;
    data.fill(messages + messages.div_ceil(100))?;
    let base = format!("--base {FIRST_BACKUP}");
    table.time("backup after 1 %", create_backup(data, LAST_BACKUP, &base).await?);
    table.add("backup after 1 %: new bytes", Bytes(unshared_bytes(&data.dir.join(LAST_BACKUP))?));
    // The restore has to work without it.
    data.remove(FIRST_BACKUP)
}

async fn create_backup(data: &YearsData, to: &str, flags: &str) -> Result<Duration> {
    if !data.dir.join(BACKUP_KEY).exists() {
        data.campanile(&format!("backup key new {BACKUP_KEY}")).await?;
    }
    let mut node = data.start(CLUSTER).await?;
    settle(&node).await?;
    let begun = Instant::now();
    data.campanile(&format!("backup create --config {CONFIG} --key {BACKUP_KEY} --to {to} {flags}")).await?;
    let took = begun.elapsed();
    data.campanile(&format!("keys copy --config {CONFIG} --key {BACKUP_KEY} {USER_KEYS}")).await?;
    node.stop().await?;
    Ok(took)
}

/// A node checks all conversations and collects garbage once after its start, which is no part of a nightly backup.
async fn settle(node: &YearsNode) -> Result<()> {
    loop {
        let before_us = node.usage()?.cpu_us;
        tokio::time::sleep(IDLE).await;
        if Duration::from_micros(node.usage()?.cpu_us.saturating_sub(before_us)) < IDLE / 10 {
            return Ok(());
        }
    }
}

async fn restore(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    if !data.dir.join(LAST_BACKUP).exists() {
        create_backup(data, LAST_BACKUP, "").await?;
    }
    let to = format!("--to {COPY} --nodes 1 --port {}", LocalCluster::free_port(1)?);
    let begun = Instant::now();
    data.campanile(&format!("backup restore {LAST_BACKUP} --key {BACKUP_KEY} --people {USER_KEYS} {to}")).await?;
    let node = data.start(COPY).await?;
    table.time("restore", begun.elapsed());
    requests::oldest_pages(data, &node, FIRST).await?;
    data.remove(LAST_BACKUP)
}

async fn compaction(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    let mut node = data.start(CLUSTER).await?;
    let begun = Instant::now();
    node.stop().await?;
    data.campanile(&format!("node compact --config {CONFIG}")).await?;
    node.start().await?;
    table.time("compaction, node stopped", begun.elapsed());
    requests::oldest_pages(data, &node, FIRST).await?;
    node.stop().await
}

async fn erasure(data: &mut YearsData, table: &mut YearsTable) -> Result<()> {
    let leavers = data.take_leavers(1)?;
    ensure!(!leavers.is_empty(), "no user is left to erase");
    let mut node = data.start(CLUSTER).await?;
    let begun = Instant::now();
    node.erase(&leavers).await?;
    table.time("erasure", begun.elapsed());
    node.stop().await
}

async fn copy(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    let mut node = data.start(CLUSTER).await?;
    let (took, messages) = requests::data_copy(data, &node).await?;
    table.time("data copy", took);
    table.add("data copy: messages", Count(messages));
    node.stop().await
}

async fn search(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    data.copy_cluster(COPY).await?;
    let mut node = data.start(COPY).await?;
    table.add("messages searched", Count(data.filled.messages.div_ceil(READER_EVERY)));
    table.time("first search ever", requests::search(data, &node).await?);
    node.stop().await?;
    node.start().await?;
    table.time("first search after a restart", requests::search(data, &node).await?);
    Ok(())
}

/// Deletes the oldest year, which has the same number of messages at every size.
async fn retention(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    data.copy_cluster(COPY).await?;
    let path = ClusterLayout::new(data.dir.join(COPY)).config(FIRST);
    let mut config = ConfigText::new(fs::read_to_string(&path)?);
    config.set("retention", "sweep_every", "300ms")?;
    fs::write(&path, config.into_text())?;
    let node = data.start(COPY).await?;
    let client = node.connect(FIRST, &data.population.reader).await?;
    let kept_from_ms = data.filled.first_ms + YEAR_MS;
    let policy = Some(RetentionLimits { max_age_ms: Some(unix_ms() - kept_from_ms), max_count: None });
    let begun = Instant::now();
    node.admin.set_retention(&RetentionChange { app: node.app.clone(), conversation: None, policy }).await?;
    let mut pauses = PollPauses::default();
    for group in &data.population.conversations[..data.population.reader_groups] {
        loop {
            let page = client.history(group.id.clone(), Range::After(0)).await?;
            if page.events.first().is_none_or(|event| event.time_ms >= kept_from_ms) {
                break;
            }
            pauses.pause().await;
        }
    }
    table.time("retention of the oldest year", last_write(&node).await? - begun);
    Ok(())
}

/// Waits until the shards are quiet, and returns since when they are.
async fn last_write(node: &YearsNode) -> Result<Instant> {
    let mut since = Instant::now();
    let mut before = applied(&node.admin).await?;
    let mut pauses = PollPauses::default();
    while since.elapsed() < QUIET {
        pauses.pause().await;
        let now = applied(&node.admin).await?;
        if now != before {
            before = now;
            since = Instant::now();
        }
    }
    Ok(since)
}

/// Returns the last applied entry of each shard with messages that the node has.
async fn applied(admin: &AdminClient) -> Result<BTreeMap<ShardId, u64>> {
    let shards = admin.status().await?.cluster.shards;
    let held = shards.iter().filter(|status| status.held && status.shard != ShardId::META);
    Ok(held.map(|status| (status.shard, status.applied)).collect())
}

async fn join(data: &YearsData, table: &mut YearsTable) -> Result<()> {
    data.copy_cluster(COPY).await?;
    let mut node = data.start(COPY).await?;
    let wanted = applied(&node.admin).await?;
    let begun = Instant::now();
    let joined = Box::pin(node.cluster.join("", None)).await?;
    node.cluster.start(joined)?;
    node.cluster.wait_ready(joined, WITHIN).await?;
    let admin = node.cluster.admin(joined)?;
    let mut pauses = PollPauses::default();
    for (shard, index) in wanted {
        while applied(&admin).await?.get(&shard).is_none_or(|reached| *reached < index) {
            pauses.pause().await;
        }
    }
    table.time("join", begun.elapsed());
    requests::oldest_pages(data, &node, joined).await.map(drop)
}
