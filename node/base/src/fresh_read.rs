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
    await_commits(cluster, shard).await?;
    Box::pin(cluster.reading(shard, read)).await.ok_or(ErrorCode::Internal)?.map_err(read_failure)
}

/// Waits until this node shows everything that was committed in the shard before the call.
pub async fn await_commits(cluster: &Cluster, shard: ShardId) -> Result<(), ErrorCode> {
    match Box::pin(cluster.read_barrier(shard)).await {
        Ok(_) => Ok(()),
        Err(ProposeError::Overloaded) => Err(ErrorCode::Overloaded),
        Err(_) => Err(ErrorCode::Unavailable),
    }
}

/// Data that is being repaired, or that another node has not sent, can be read soon.
pub fn read_failure(error: StorageError) -> ErrorCode {
    if error.is_repairable() {
        return ErrorCode::Unavailable;
    }
    tracing::error!(target: "node::fresh_read", %error, "cannot read a shard");
    ErrorCode::Internal
}
