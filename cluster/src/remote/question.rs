//! Requests to other nodes about shards that this node reads from their replicas.
//!
//! **Reads of a shard never go back in time.** Each response names the last entry that the replica had applied. All
//! later reads on this node show at least that entry, whichever replica they use, the local one included. A client that
//! has seen a cursor, a ban or an unread count never sees an older one afterwards.

use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use tokio::time::Instant;

use crate::context::ClusterInner;
use crate::peer::connection::{CallError, PeerAnswer};
use crate::peer::message::{PeerRequest, Response};

impl ClusterInner {
    /// Sends a request to a node that holds the shard. All reads of such shards go through this function.
    pub(crate) async fn call_for_shard(
        &self,
        shard: ShardId,
        node: NodeId,
        request: PeerRequest,
        deadline: Duration,
    ) -> Result<Response, CallError> {
        let connection = self.peer_connection(node).ok_or(CallError::Unreachable)?;
        self.subscriptions.count_remote_request();
        let answer = connection.call_with_position(request, deadline).await;
        self.subscriptions.unresponsive_nodes.record_call(node, answer.as_ref().err().copied(), Instant::now());
        let PeerAnswer { response, applied } = answer?;
        if let Some(applied) = applied {
            // Waits only if this node has just switched to its own replica.
            self.wait_applied(shard, applied).await.map_err(|_| CallError::NoAnswer)?;
        }
        Ok(response)
    }

    /// The lowest entry that reads of the shard must show.
    pub(crate) fn min_read_index(&self, shard: ShardId) -> u64 {
        self.subscriptions.min_index(shard).max(self.event_streams.notified_index(shard))
    }
}
