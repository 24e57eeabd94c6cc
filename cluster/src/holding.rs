//! Starts and removes replicas while the node runs, so that they follow the placement in the metadata shard.
//!
//! A replica is removed once the leader of its shard says that this node is no member any more. Until then it counts.
//! The node subscribes to another replica before the removal, and switches to a new local replica once that has caught
//! up. A replica that a backup is reading is removed after the backup, because no other copy has its records of that
//! moment.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;
use chat::limits;
use openraft::async_runtime::watch::WatchReceiver;
use storage::ShardRemoval;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use crate::callbacks::ApplyListener;
use crate::context::ClusterInner;
use crate::jobs::Job;
use crate::maintenance::{repair, shard_level};
use crate::membership::placement::first_voters;
use crate::outbox;
use crate::peer::message::{PeerRequest, Response};
use crate::remote::subscription;
use crate::replica::{Replica, ReplicaOptions};
use crate::roster::MemberTable;
use crate::start_error::StartError;
use crate::storage_work::blocking;

/// Interval of the placement check.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Time limit for copies of a replica that is to be removed.
const COPY_TIMEOUT: Duration = Duration::from_millis(limits::REMOVED_REPLICA_COPY_MS);

/// For each shard, the time since which its removal has been waiting for copies.
type WaitingRemovals = BTreeMap<ShardId, Instant>;

pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let mut timer = inner.jobs.on_change(Job::Replicas, CHECK_INTERVAL);
    let mut waiting = WaitingRemovals::new();
    loop {
        let mut round = timer.next().await;
        let table = inner.member_table();
        // Nothing changes before the cluster's founding, or while this node is being removed from the cluster.
        if table.roster.is_none() || table.member(inner.node).is_none() {
            continue;
        }
        waiting.retain(|shard, _| !table.is_placed_on(*shard, inner.node));
        for shard in (1..=inner.shards).map(ShardId) {
            match (inner.replica(shard), table.is_placed_on(shard, inner.node)) {
                (None, true) if awaits_placement(&inner, &table, shard) => {}
                (None, true) => {
                    if let Err(error) = start_replica(&inner, shard).await {
                        round.fail(&error);
                        tracing::error!(event = "replica_failed", %shard, %error, "cannot start the replica of a shard that was placed here");
                    }
                }
                (Some(replica), true) if !inner.event_streams.reads_locally(shard) => {
                    try_switch_to_local(&inner, &replica)
                }
                // It may be the only copy of its messages.
                (Some(replica), false) if inner.peers.identity.is_kept_apart(replica.shard) => {}
                (Some(replica), false) => remove_replica(&inner, &replica, &mut waiting).await,
                (Some(_), true) | (None, false) => {}
            }
        }
    }
}

/// The shard has begun on other founders of a large cluster, which is about to be recorded.
fn awaits_placement(inner: &ClusterInner, table: &MemberTable, shard: ShardId) -> bool {
    !table.placements.contains_key(&shard)
        && first_voters(&inner.configured_members, inner.founding_level, shard).is_some()
}

/// Starts the background tasks of a replica.
pub(crate) fn spawn_replica_tasks(inner: &Arc<ClusterInner>, replica: &Arc<Replica>) {
    let tasks: [AbortHandle; 5] = [
        tokio::spawn(wake_jobs(inner.clone(), replica.clone())).abort_handle(),
        tokio::spawn(shard_level::run(inner.clone(), replica.clone())).abort_handle(),
        tokio::spawn(outbox::run(inner.clone(), replica.clone())).abort_handle(),
        tokio::spawn(repair::run(inner.clone(), replica.clone())).abort_handle(),
        tokio::spawn(watch_leadership(inner.clone(), replica.clone())).abort_handle(),
    ];
    inner.held_shards.add_tasks(replica.shard, tasks.into());
}

/// Starts an empty replica, which its leader fills.
async fn start_replica(inner: &Arc<ClusterInner>, shard: ShardId) -> Result<(), StartError> {
    tracing::info!(event = "replica_begins", %shard, "a shard was placed on this node");
    let replica = Replica::start(ReplicaOptions {
        node: inner.node,
        shard,
        founders: None,
        timing: inner.timing,
        engine: &inner.engine,
        peers: inner.peers.clone(),
        shard_copies: inner.shard_copies.clone(),
        feature_levels: inner.feature_levels.clone(),
        clock: &inner.clock,
        event_streams: inner.event_streams.clone(),
        shared_delay: inner.shared_delay.clone(),
        disk_pace: inner.disk_pace.clone(),
    });
    let replica = Arc::new(replica.await?);
    inner.held_shards.insert(replica.clone());
    spawn_replica_tasks(inner, &replica);
    Ok(())
}

/// Switches to the local replica once it has everything that was received so far.
fn try_switch_to_local(inner: &ClusterInner, replica: &Replica) {
    let shard = replica.shard;
    let is_member = replica.members().members.contains(&inner.node);
    if is_member && replica.leader().is_some() && inner.switch_to_local(replica) {
        tracing::info!(event = "replica_ready", %shard, "the shard is now read from the local replica");
    }
}

/// Removes the replica of a shard that is placed elsewhere, once this node is no member of it. Only its vote stays. All
/// steps before the removal of the records can be undone, because the shard may be placed here again.
async fn remove_replica(inner: &Arc<ClusterInner>, replica: &Arc<Replica>, waiting: &mut WaitingRemovals) {
    let shard = replica.shard;
    let leader = inner
        .subscriptions
        .leader(shard)
        .map(|leader| leader.node)
        .filter(|node| *node != inner.node)
        .or_else(|| inner.reachable_holders(shard).first().copied());
    let Some(leader) = leader else { return };
    let is_member = inner.call_peer(leader, PeerRequest::IsMember { shard }).await;
    if !matches!(is_member, Ok(Response::IsMember(false))) || !inner.switch_to_remote(shard).await {
        return;
    }
    let Some(removal) = begin_removal(replica, waiting) else { return };
    replica.health.mark_removed();
    inner.event_streams.end_subscriptions(shard);
    // A replica that has failed is already down.
    let _ = replica.raft.shutdown().await;
    inner.held_shards.remove(shard);
    match blocking(move || removal.run()).await {
        Ok(()) => {
            tracing::info!(event = "replica_ended", %shard, "the replica was removed: other nodes hold the shard")
        }
        Err(error) => {
            tracing::error!(event = "replica_stays", %shard, %error, "cannot remove the records of a shard")
        }
    }
}

/// Returns `None` while the shard is being copied. The caller tries again. A copy that takes too long is cancelled.
fn begin_removal(replica: &Replica, waiting: &mut WaitingRemovals) -> Option<ShardRemoval> {
    let shard = replica.shard;
    if let Ok(removal) = replica.state.begin_removal() {
        waiting.remove(&shard);
        return Some(removal);
    }
    let since = *waiting.entry(shard).or_insert_with(|| {
        tracing::info!(event = "replica_copied", %shard, "the shard is removed from this node once its backup is complete");
        Instant::now()
    });
    if since.elapsed() >= COPY_TIMEOUT {
        tracing::warn!(event = "copy_ended", %shard, "a backup of this shard timed out and is cancelled: removing this node's replica");
        replica.state.end_copies();
    }
    None
}

async fn wake_jobs(inner: Arc<ClusterInner>, replica: Arc<Replica>) {
    let mut seen = 0;
    while let Some(index) = replica.next_job_entry(seen).await {
        seen = index;
        inner.jobs.wake();
    }
}

/// Notifies the listener when this replica gains or loses the leadership.
async fn watch_leadership(inner: Arc<ClusterInner>, replica: Arc<Replica>) {
    let shard = replica.shard;
    let mut metrics = replica.raft.server_metrics();
    let mut leading = false;
    loop {
        let is_leader = metrics.borrow_watched().current_leader == Some(inner.node);
        if is_leader != leading {
            leading = is_leader;
            tracing::info!(event = "leadership", %shard, leading, "this node {}", if is_leader { "leads" } else { "follows" });
            if leading && !inner.event_streams.reads_locally(shard) {
                try_switch_to_local(&inner, &replica);
            }
            inner.event_streams.leadership(shard, leading);
            subscription::announce(&inner, &inner.peers.all());
            // This node now delivers the items that the previous leader has not.
            replica.outbox_filled.notify_one();
            inner.jobs.wake();
        }
        if metrics.changed().await.is_err() {
            return;
        }
    }
}
