//! Prepares a node for a stop, a rest or its removal: it leads no shard any more, and its peers know that.

use std::sync::Arc;
use std::time::Duration;

use chat::state::record::NodeState;
use futures_util::future::join_all;

use crate::context::ClusterInner;
use crate::context::leaving::LeaveReason;
use crate::leadership::transfer;
use crate::peer::message::PeerRequest;

/// Timeout for notifying the peers.
const NOTIFY_TIMEOUT: Duration = Duration::from_millis(500);
/// Interval of the check whether this node must leave.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Transfers every shard that this node leads, and leads none from then on. Returns the number of shards that it still
/// leads after `within`. That is 0 unless no other node can lead them.
pub(crate) async fn resign(inner: &Arc<ClusterInner>, within: Duration) -> usize {
    update_leaving(inner, LeaveReason::Draining, true).await;
    transfer::transfer_all(inner, within).await
}

/// Adds or removes a reason to lead no shard, and notifies the peers if that changes this node's state. Returns whether
/// it did.
pub(crate) async fn update_leaving(inner: &ClusterInner, reason: LeaveReason, applies: bool) -> bool {
    let changed = inner.leaving.set_reason(inner.node, reason, applies);
    if changed {
        notify_peers(inner, inner.leaving.contains(inner.node)).await;
    }
    changed
}

/// Allows this node to lead again. The balance of leaders does the rest.
pub(crate) async fn resume_leading(inner: &Arc<ClusterInner>) {
    update_leaving(inner, LeaveReason::Draining, false).await;
}

async fn notify_peers(inner: &ClusterInner, leaving: bool) {
    let notifications = inner.peers.all().into_iter().map(|peer| async move {
        // Best effort: if the peer hands leadership back, it is transferred again.
        let _ = peer.call(PeerRequest::Leaving { leaving }, NOTIFY_TIMEOUT).await;
    });
    join_all(notifications).await;
}

/// Returns once this node is marked as leaving in the member table.
pub(crate) async fn wait_leaving(inner: &ClusterInner) {
    let mut ticker = inner.jobs.ticks.every(CHECK_INTERVAL);
    while inner.own_state() != Some(NodeState::Leaving) {
        ticker.tick().await;
    }
}
