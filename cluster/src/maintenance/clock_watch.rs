//! Watches the node's clock: compares it with those of the other nodes, evaluates it every second, and acts on the
//! result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use chat::limits::CLOCK_ASK_MS;
use chat::state::query;
use storage::StorageError;
use tokio::time::Instant;

use crate::clock::status::{ClockState, ClockStatus};
use crate::clock::{Clock, stamps};
use crate::context::ClusterInner;
use crate::context::leaving::LeaveReason;
use crate::leadership::transfer;
use crate::membership::drain;
use crate::peer::connection::PeerConnection;
use crate::peer::message::{PeerRequest, Response};
use crate::storage_work::blocking;

/// Interval of the evaluation.
const EVALUATION_INTERVAL: Duration = Duration::from_secs(1);
/// Timeout for another node's time. The node is asked again later.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
const REQUEST_INTERVAL: Duration = Duration::from_millis(CLOCK_ASK_MS);
/// Interval at which the time is stored. A node that restarts quickly finds no gap.
const SAVE_INTERVAL: Duration = Duration::from_secs(20);
/// Time limit for the transfer of leadership. The balance of leaders does the rest.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let clock = inner.clock.clone();
    match load_history(&inner).await {
        Ok((founded_ms, newest_ms)) => clock.set_history(founded_ms, newest_ms),
        Err(error) => tracing::warn!(%error, "cannot read the time of the newest log entry"),
    }
    let mut ticks = inner.jobs.ticks.every(EVALUATION_INTERVAL);
    let mut asked = BTreeMap::new();
    let mut written = None;
    let mut last_state = ClockState::Right;
    loop {
        tokio::select! {
            _ = ticks.tick() => {}
            () = clock.wait_changed() => {}
        }
        let others: BTreeSet<NodeId> = inner.member_table().ids().filter(|node| *node != inner.node).collect();
        request_clocks(&inner, &others, &mut asked);
        let status = clock.evaluate(&others);
        if status.state != last_state {
            last_state = status.state;
            log_status(&status);
            apply_state(&inner, last_state == ClockState::Off).await;
        }
        if written.is_none_or(|at: Instant| at.elapsed() >= SAVE_INTERVAL) {
            written = Some(Instant::now());
            let clock = clock.clone();
            // Not awaited, because the next write replaces it.
            tokio::task::spawn_blocking(move || {
                if let Err(error) = clock.save() {
                    tracing::debug!(%error, "cannot store the time for the next start");
                }
            });
        }
    }
}

/// The founding time of the cluster and the time of the newest log entry, as far as this node has them.
async fn load_history(inner: &Arc<ClusterInner>) -> Result<(u64, Option<u64>), StorageError> {
    let inner = inner.clone();
    blocking(move || {
        let meta =
            inner.replica(ShardId::META).map(|meta| query::cluster_settings(&meta.view())).transpose()?.flatten();
        let newest = inner.replicas().iter().filter_map(|replica| stamps::newest_time_ms(&replica.log)).max();
        Ok((meta.map_or(0, |settings| settings.founded_ms), newest))
    })
    .await
}

/// Asks the nodes that are due, and those that have connected since.
fn request_clocks(inner: &ClusterInner, others: &BTreeSet<NodeId>, asked: &mut BTreeMap<NodeId, Instant>) {
    for node in others {
        let Some(connection) = inner.peer_connection(*node).filter(PeerConnection::connected) else {
            asked.remove(node);
            continue;
        };
        if asked.get(node).is_none_or(|at| at.elapsed() >= REQUEST_INTERVAL) {
            asked.insert(*node, Instant::now());
            tokio::spawn(request_clock(inner.clock.clone(), *node, connection));
        }
    }
}

async fn request_clock(clock: Clock, node: NodeId, connection: PeerConnection) {
    let asked_ms = clock.running_ms();
    if let Ok(Response::Clock { unix_ms, sure }) = connection.call(PeerRequest::Clock, RESPONSE_TIMEOUT).await {
        clock.on_peer_clock(node, (asked_ms, clock.running_ms()), unix_ms, sure);
    }
}

fn log_status(status: &ClockStatus) {
    let ahead_ms = status.ahead_ms;
    let why = status.complaint().unwrap_or_default();
    match status.state {
        ClockState::Right => tracing::info!(event = "clock_right", "the clock is correct again"),
        ClockState::Off => tracing::error!(event = "clock_off", ahead_ms, "{why}"),
        ClockState::Apart => tracing::warn!(event = "clock_apart", ahead_ms, "{why}"),
        ClockState::Jumped => tracing::warn!(event = "clock_jumped", ahead_ms, "{why}"),
    }
}

/// A node with a wrong clock leads no shard, as long as another node can.
async fn apply_state(inner: &Arc<ClusterInner>, off: bool) {
    if drain::update_leaving(inner, LeaveReason::ClockOff, off).await && off {
        let inner = inner.clone();
        tokio::spawn(async move { transfer::transfer_all(&inner, TRANSFER_TIMEOUT).await });
    }
}
