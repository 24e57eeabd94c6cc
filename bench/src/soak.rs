//! Sends many messages into a cluster that keeps few of them: memory and disk of the nodes must not grow with the
//! number sent. The nodes compact their databases in turn meanwhile. The clients of a compacting node move to another
//! one and return.

use std::fs::OpenOptions;
use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent, ClientOptions, Events, Tls};
use chat::ids::{AppId, DeviceId, GroupId, UserId};
use chat::wire::Target;
use futures_util::{StreamExt, stream};
use node_auth::signer::TokenSigner;
use node_control::local::LocalCluster;
use node_control::retention::{IdWindowChange, RetentionChange, RetentionLimits, RetentionStatus, RetentionTarget};
use serde::Serialize;
use uuid::Uuid;

use crate::panics::PanicSearch;
use crate::progress::Progress;
use crate::run::machine::bytes_below;
use crate::unfinished;
use crate::usage::WatchedProcess;

const READY_WITHIN: Duration = Duration::from_secs(60);
const STOP_WITHIN: Duration = Duration::from_secs(20);
/// Polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Growth below this counts as flat: 64 MiB for each of three nodes.
const SLACK_BYTES: u64 = 192 << 20;
/// Time limit after the last message for deleting expired events.
const SETTLE_WITHIN: Duration = Duration::from_secs(120);

#[derive(Debug, Clone)]
pub struct SoakOptions {
    pub nodes: u16,
    pub shards: u16,
    /// Groups, each with one sender and one listener.
    pub groups: u16,
    pub messages: u64,
    /// Events that each group keeps.
    pub keep: u64,
    /// Sends in flight per sender.
    pub window: usize,
    pub text_bytes: usize,
    /// Milliseconds for which message ids are remembered after the message was deleted.
    pub id_window_ms: u64,
    pub samples: u64,
}

/// Totals of all nodes, after `messages` were sent.
#[derive(Debug, Clone, Serialize)]
pub struct SoakSample {
    pub messages: u64,
    pub elapsed_ms: u64,
    pub resident_bytes: u64,
    pub disk_bytes: u64,
    /// Bytes of keys and values in the databases, without those of a node that is compacting.
    pub live_bytes: u64,
    /// Events in all groups.
    pub kept_events: u64,
    /// Compaction turns of all nodes so far.
    pub turns: u64,
}

/// The verdict on the samples: true where a figure does not grow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Flat {
    pub memory: bool,
    pub disk: bool,
    /// No more events are kept at the end than the retention allows.
    pub kept: bool,
}

impl Flat {
    /// From the middle third of the run to the last, nothing may grow by more than a quarter. A database grows until it
    /// is compacted, so peaks are compared: they are alike whenever the nodes compact. `keep`: events that all groups
    /// may keep.
    pub fn of(samples: &[SoakSample], keep: u64) -> Option<Self> {
        let last = samples.last()?;
        let third = samples.len() / 3;
        let middle = &samples[third..samples.len() - third];
        let end = &samples[samples.len() - third..];
        let peak = |samples: &[SoakSample], of: fn(&SoakSample) -> u64| samples.iter().map(of).max();
        let flat = |of: fn(&SoakSample) -> u64| {
            let before = peak(middle, of)?;
            let after = peak(end, of)?;
            Some(after <= before + (before / 4).max(SLACK_BYTES))
        };
        Some(Self {
            memory: flat(|sample| sample.resident_bytes)?,
            disk: flat(|sample| sample.disk_bytes)?,
            kept: last.kept_events <= keep,
        })
    }
}

/// Sends everything and samples the nodes on the way. A failed send ends the run.
pub async fn run(options: &SoakOptions, progress: Progress) -> Result<Vec<SoakSample>> {
    let dir = tempfile::tempdir()?;
    let mut cluster = LocalCluster::init(&dir.path().join("cluster"), options.nodes, options.shards, 0)?;
    for node in cluster.nodes() {
        let config = cluster.dir().join(format!("node-{node}/campanile.toml"));
        OpenOptions::new().append(true).open(config)?.write_all(short_intervals().as_bytes())?;
    }
    cluster.start_all()?;
    cluster.wait_all_ready(READY_WITHIN).await?;
    let mut samples = Vec::new();
    let ended = load(&cluster, options, progress, &mut samples).await;
    cluster.stop_all(STOP_WITHIN).await;
    unfinished::with_stop(unfinished::keep(samples, ended), PanicSearch::new(cluster.dir()).check())
}

/// Settings with intervals that suit a run of minutes.
fn short_intervals() -> &'static str {
    "\n[storage]\ncompact_pause = \"1m\"\n\
     [retention]\nsweep_every = \"2s\"\npurge_every = \"2s\"\ncollect_every = \"3s\"\nlog_keep_entries = 20000\n"
}

async fn load(
    cluster: &LocalCluster,
    options: &SoakOptions,
    progress: Progress,
    samples: &mut Vec<SoakSample>,
) -> Result<()> {
    let app = AppId::new(node_control::init::MAIN_APP)?;
    let admin = cluster.admin(1)?;
    let policy = Some(RetentionLimits { max_age_ms: None, max_count: Some(options.keep) });
    admin.call(&RetentionChange { app: app.clone(), conversation: None, policy }).await?;
    admin.call(&IdWindowChange { app: app.clone(), window_ms: options.id_window_ms }).await?;
    let connect = SoakConnector {
        signer: TokenSigner::new(app, cluster.app_key_pem())?,
        tls: Tls::from_ca_pem(cluster.ca_pem())?,
    };
    let sent = Arc::new(AtomicU64::new(0));
    let taken = Arc::new(AtomicU64::new(0));
    let begun = Instant::now();
    let mut senders = tokio::task::JoinSet::new();
    let mut listeners = tokio::task::JoinSet::new();
    let mut groups = Vec::new();
    for n in 0..options.groups {
        let node = u64::from(n % options.nodes) + 1;
        let (listener, events) = connect.client(cluster, node, &format!("listener{n}")).await?;
        let (sender, own) = connect.client(cluster, node, &format!("sender{n}")).await?;
        let group = GroupId(Uuid::now_v7());
        sender.create_group(group, "soak", vec![UserId::new(format!("listener{n}"))?]).await?;
        groups.push(group);
        listeners.spawn(listen(listener, events));
        listeners.spawn(listen(sender.clone(), own));
        senders.spawn(send(sender, group, options.clone(), taken.clone(), sent.clone()));
    }
    let step = (options.messages / options.samples.max(1)).max(1);
    loop {
        let messages = sent.load(Ordering::Relaxed);
        let all = messages >= options.messages;
        if all {
            settle(cluster, &groups, options.keep * groups.len() as u64).await?;
        }
        if messages >= step * (samples.len() as u64 + 1) || all {
            let sample = sample(cluster, &groups, messages, begun).await?;
            progress.print_line(&sample.to_string());
            samples.push(sample);
        }
        while let Some(done) = senders.try_join_next() {
            done.context("a sender's task failed")??;
        }
        if let Some(ended) = listeners.try_join_next() {
            ended.context("a listener's task failed")??;
        }
        if all {
            return Ok(());
        }
        ensure!(!senders.is_empty(), "the senders ended before everything was sent");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

struct SoakConnector {
    signer: TokenSigner,
    tls: Tls,
}

impl SoakConnector {
    async fn client(&self, cluster: &LocalCluster, node: u64, name: &str) -> Result<(Client, Events)> {
        let credentials = self.signer.credentials(&UserId::new(name)?)?;
        // Its own node first, the next ones while that is away.
        let mut urls = cluster.client_urls();
        urls.rotate_left(cluster.nodes().iter().position(|other| *other == node).unwrap_or(0));
        let options = ClientOptions::new(urls, self.tls.clone(), credentials, DeviceId::new(format!("{name}-1"))?);
        Ok(Client::connect(options).await?)
    }
}

async fn send(
    client: Client,
    group: GroupId,
    options: SoakOptions,
    taken: Arc<AtomicU64>,
    sent: Arc<AtomicU64>,
) -> Result<()> {
    let text = "x".repeat(options.text_bytes.max(1));
    let more = || taken.fetch_add(1, Ordering::Relaxed) < options.messages;
    let mut sends = stream::iter(std::iter::from_fn(|| more().then_some(())))
        .map(|()| client.send_text(Target::Group(group), text.clone()))
        .buffer_unordered(options.window);
    while let Some(done) = sends.next().await {
        done?;
        sent.fetch_add(1, Ordering::Relaxed);
    }
    Ok(())
}

/// Receives events and fails if one is missing. After a resync it continues at the seq that the node names.
async fn listen(client: Client, mut events: Events) -> Result<()> {
    let mut next = 0;
    while let Some(event) = events.next().await {
        match event {
            ClientEvent::Event(event) => {
                ensure!(next == 0 || event.seq == next, "received event {}, expected {next}", event.seq);
                next = event.seq + 1;
            }
            ClientEvent::MustResync { next_seq, .. } => next = next_seq,
            _ => {}
        }
    }
    drop(client);
    Ok(())
}

/// Events that the groups have now.
async fn kept(cluster: &LocalCluster, groups: &[GroupId]) -> Result<u64> {
    let mut kept = 0;
    for group in groups {
        let of =
            RetentionTarget { app: AppId::new(node_control::init::MAIN_APP)?, conversation: Some((*group).into()) };
        let status = retention_status(cluster, &of).await?;
        kept += (status.head.unwrap_or(0) + 1).saturating_sub(status.oldest_seq.unwrap_or(1));
    }
    Ok(kept)
}

/// Tries the nodes until one answers: a node may be away, and a shard may be without a leader for a moment.
async fn retention_status(cluster: &LocalCluster, of: &RetentionTarget) -> Result<RetentionStatus> {
    let begun = Instant::now();
    loop {
        for node in cluster.nodes() {
            match cluster.admin(node)?.retention(of).await {
                Ok(status) => return Ok(status),
                Err(error) => ensure!(begun.elapsed() < READY_WITHIN, "no node answers: {error}"),
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Waits until expired events are deleted, at most for [`SETTLE_WITHIN`]. The last sample shows the result.
async fn settle(cluster: &LocalCluster, groups: &[GroupId], keep: u64) -> Result<()> {
    let begun = Instant::now();
    while kept(cluster, groups).await? > keep && begun.elapsed() < SETTLE_WITHIN {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

async fn sample(cluster: &LocalCluster, groups: &[GroupId], messages: u64, begun: Instant) -> Result<SoakSample> {
    let mut resident_bytes = 0;
    let mut live_bytes = 0;
    let mut turns = 0;
    for node in cluster.nodes() {
        let pid = cluster.pid(node).with_context(|| format!("node {node} is not running"))?;
        resident_bytes += WatchedProcess { name: format!("node {node}"), pid }.usage()?.resident_bytes;
        if let Ok(status) = cluster.admin(node)?.status().await {
            live_bytes += status.storage.live_bytes;
        }
        let log = std::fs::read_to_string(cluster.log(node)).unwrap_or_default();
        turns += log.matches("compaction_turn\"").count() as u64;
    }
    Ok(SoakSample {
        messages,
        elapsed_ms: begun.elapsed().as_millis() as u64,
        resident_bytes,
        disk_bytes: bytes_below(cluster.dir()),
        live_bytes,
        kept_events: kept(cluster, groups).await?,
        turns,
    })
}

impl std::fmt::Display for SoakSample {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { messages, elapsed_ms, resident_bytes, disk_bytes, live_bytes, kept_events, turns } = self;
        let resident = resident_bytes >> 20;
        let disk = disk_bytes >> 20;
        let live = live_bytes >> 20;
        let seconds = elapsed_ms / 1_000;
        write!(f, "{messages:>10} messages {seconds:>5} s {resident:>6} MiB memory {disk:>6} MiB disk ")?;
        write!(f, "{live:>6} MiB live {kept_events:>7} kept {turns:>3} turns")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(resident_mib: u64, disk_mib: u64, kept_events: u64) -> SoakSample {
        let resident_bytes = resident_mib << 20;
        let disk_bytes = disk_mib << 20;
        SoakSample { messages: 0, elapsed_ms: 0, resident_bytes, disk_bytes, live_bytes: 0, kept_events, turns: 0 }
    }

    #[test]
    fn what_is_compacted_in_turn_is_flat_and_what_grows_is_not() {
        let disk = |of: &dyn Fn(u64) -> u64| {
            let samples: Vec<SoakSample> = (0..20).map(|n| sample(1, of(n), 1)).collect();
            Flat::of(&samples, 1).map(|flat| flat.disk)
        };
        assert_eq!(disk(&|n| 1_000 + n % 7 * 500), Some(true), "a saw");
        assert_eq!(disk(&|n| 1_000 + n % 7 * 500 + n * 1_000), Some(false), "a saw on a slope");
        assert_eq!(disk(&|n| n * 500), Some(false), "a slope");
    }

    #[test]
    fn a_quarter_more_in_the_last_third_is_growth() {
        let flat = |last| Flat::of(&[sample(1, 1, 1), sample(1_000, 1_000, 10_000), last], 500);
        let all = Flat { memory: true, disk: true, kept: true };
        assert_eq!(flat(sample(1_250, 1_250, 500)), Some(all));
        assert_eq!(flat(sample(1_251, 1_250, 500)), Some(Flat { memory: false, ..all }));
        assert_eq!(flat(sample(1_250, 1_300, 501)), Some(Flat { disk: false, kept: false, ..all }));
        assert_eq!(Flat::of(&[], 1), None);
    }
}
