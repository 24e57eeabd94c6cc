//! Linearizable reads of one shard, for work that answers with error codes.

use chat::errors::ErrorCode;
use chat::ids::ShardId;
use cluster::{Cluster, ProposeError, ShardView};
use storage::StorageError;

/// Reads the shard, wherever it is, with everything that was committed before the call. `read` may be called again, so
/// it must have no side effects.
pub async fn read_fresh<T>(
    cluster: &Cluster,
    shard: ShardId,
    read: impl Fn(&ShardView) -> Result<T, StorageError>,
) -> Result<T, ErrorCode> {
    let found = Box::pin(cluster.reading_fresh(shard, false, read)).await.map_err(barrier_failure)?;
    found.ok_or(ErrorCode::Internal)?.map_err(read_failure)
}

/// Waits until this node shows everything that was committed in the shard before the call.
pub async fn await_commits(cluster: &Cluster, shard: ShardId) -> Result<(), ErrorCode> {
    Box::pin(cluster.read_barrier(shard)).await.map(drop).map_err(barrier_failure)
}

fn barrier_failure(error: ProposeError) -> ErrorCode {
    if matches!(error, ProposeError::Overloaded) { ErrorCode::Overloaded } else { ErrorCode::Unavailable }
}

/// Data that is being repaired, or that another node has not sent, can be read soon.
pub fn read_failure(error: StorageError) -> ErrorCode {
    if error.is_repairable() {
        return ErrorCode::Unavailable;
    }
    tracing::error!(target: "node::fresh_read", %error, "cannot read a shard");
    ErrorCode::Internal
}
