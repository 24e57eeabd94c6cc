//! Kills the node that leads the busiest shard while messages are sent, and starts it again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use chat::ids::{NodeId, ShardId};
use node_control::status::NodeStatus;

use super::options::{ReplayError, ReplayOptions};
use super::report::KillReport;
use super::run::ReplayRun;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;

/// Interval of the check of the number of acks.
const POLL_INTERVAL: std::time::Duration = std::time::Duration::from_millis(5);

/// The killed node with its shards.
#[derive(Debug, Clone)]
pub(super) struct KilledLeader {
    node: NodeId,
    busiest: ShardId,
    /// The shards that the node led.
    led: Vec<ShardId>,
    /// The shards that the run sends to.
    busy: BTreeSet<ShardId>,
    acked: u64,
}

impl KilledLeader {
    pub(super) fn report(self, pause_ms: u64, shard_pauses: &[(ShardId, u64)]) -> KillReport {
        // A shard without sends cannot show a pause.
        let measured = |shard: &ShardId| self.led.contains(shard) && self.busy.contains(shard);
        let pauses_ms: BTreeMap<u16, u64> =
            shard_pauses.iter().filter(|(shard, _)| measured(shard)).map(|(shard, ms)| (shard.0, *ms)).collect();
        KillReport {
            node: self.node,
            busiest_shard: self.busiest.0,
            after_acks: self.acked,
            moved_shards: self.led.len(),
            longest_pause_ms: pauses_ms.values().copied().max().unwrap_or(0).max(pause_ms),
            pause_ms,
            moved_shard_pauses_ms: pauses_ms,
        }
    }
}

pub(super) async fn kill_leader(
    options: &ReplayOptions,
    target: &ClusterAccess,
    run: &ReplayRun,
    cluster: &mut Option<Spawned>,
) -> Result<Option<KilledLeader>, ReplayError> {
    let (Some(percent), Some(cluster)) = (options.kill_leader_at, cluster) else { return Ok(None) };
    let threshold = run.plan.messages.len() as u64 * u64::from(percent) / 100;
    let acked = || run.tallies.acked.load(Ordering::Relaxed);
    while acked() < threshold {
        if run.tallies.has_sending_ended.load(Ordering::Relaxed) {
            return Err(ReplayError::Unhealthy("too few acks to reach the moment of the kill".to_owned()));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let busiest = busiest_shard(run);
    let Some(admin) = target.admins.first() else { return Ok(None) };
    let status = admin.status().await.map_err(|e| ReplayError::Unhealthy(format!("no status: {e}")))?;
    let node = leader(&status, busiest)
        .ok_or_else(|| ReplayError::Unhealthy(format!("shard {busiest} has no leader to kill")))?;
    let killed = KilledLeader {
        node,
        busiest,
        led: led_by(&status, node),
        busy: run.groups.iter().map(|g| g.shard).collect(),
        acked: acked(),
    };
    run.meters.watch_pauses(run.now_us());
    cluster.kill(node)?;
    let led = killed.led.len();
    options
        .progress
        .print_line(&format!("killed node {node}, which led shard {busiest} and {} others", led.saturating_sub(1)));
    tokio::time::sleep(options.restart_after).await;
    cluster.restart(node).await?;
    options.progress.print_line(&format!("node {node} is back"));
    Ok(Some(killed))
}

/// The shard with most of the plan's messages.
fn busiest_shard(run: &ReplayRun) -> ShardId {
    let mut messages: BTreeMap<ShardId, u64> = BTreeMap::new();
    for message in &run.plan.messages {
        *messages.entry(run.groups[message.group as usize].shard).or_default() += 1;
    }
    messages.into_iter().max_by_key(|(_, count)| *count).map_or(ShardId(1), |(shard, _)| shard)
}

fn leader(status: &NodeStatus, shard: ShardId) -> Option<NodeId> {
    status.cluster.shards.iter().find(|s| s.shard == shard).and_then(|s| s.leader)
}

fn led_by(status: &NodeStatus, node: NodeId) -> Vec<ShardId> {
    status.cluster.shards.iter().filter(|s| s.leader == Some(node)).map(|s| s.shard).collect()
}
