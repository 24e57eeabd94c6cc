//! Refuses made-up API keys and staff tokens cheaply. A node that does not know a key may only be behind the node that
//! made it, so it catches up first. All unknown keys of a moment share that one request to the leader.

use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::limits;
use cluster::{Cluster, ShardView};
use node_base::shared_barrier::SharedBarrier;
use storage::StorageError;

const INTERVAL: Duration = Duration::from_millis(limits::UNKNOWN_KEY_INTERVAL_MS);

#[derive(Default)]
pub struct UnknownKeys(SharedBarrier);

impl UnknownKeys {
    /// Returns true if the cluster certainly does not have the key that `is_known` looks for in the metadata shard.
    /// Otherwise the caller still has to check the key behind an access barrier: it may be revoked.
    pub async fn is_unknown(
        &self,
        cluster: &Cluster,
        is_known: impl Fn(&ShardView) -> Result<bool, StorageError>,
    ) -> Result<bool, ErrorCode> {
        // The caller's own check reports a replica that cannot be read.
        let is_missing = || {
            let meta = cluster.applied(ShardId::META).and_then(|_| cluster.view(ShardId::META));
            meta.is_some_and(|meta| matches!(is_known(&meta), Ok(false)))
        };
        if !is_missing() {
            return Ok(false);
        }
        let barrier = async { cluster.read_barrier(ShardId::META).await.map(drop).map_err(|_| ErrorCode::Unavailable) };
        // This is rare, and its future is large.
        Box::pin(self.0.pass(Duration::ZERO, INTERVAL, barrier)).await?;
        Ok(is_missing())
    }
}
