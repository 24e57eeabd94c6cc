//! Limits the age of the state by which downloads are allowed. A page shows many pictures at once, so they share a read
//! barrier, and it counts for a while. A node that is cut off passes none, and stops serving files whose rights may
//! have ended.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::limits;
use cluster::Cluster;
use futures_util::future::try_join_all;
use node_base::shared_barrier::SharedBarrier;
use parking_lot::Mutex;

use super::{DownloadGrant, FileService};

const MAX_AGE: Duration = Duration::from_millis(limits::FILE_RIGHTS_AGE_MS);

#[derive(Default)]
pub(super) struct RecentBarriers(Mutex<HashMap<ShardId, Arc<SharedBarrier>>>);

impl RecentBarriers {
    async fn pass(&self, cluster: &Cluster, shard: ShardId) -> Result<(), ErrorCode> {
        let shared = self.0.lock().entry(shard).or_default().clone();
        let barrier = async { cluster.read_barrier(shard).await.map(drop).map_err(|_| ErrorCode::Unavailable) };
        // The futures of barriers are large.
        shared.pass(MAX_AGE, Duration::ZERO, Box::pin(barrier)).await
    }
}

impl FileService {
    /// Returns once this node has a recent state of the app, the user and the conversation of a download.
    pub(crate) async fn await_recent_rights(&self, grant: &DownloadGrant) -> Result<(), ErrorCode> {
        let cluster = self.cluster()?;
        let DownloadGrant { app, user, conversation, .. } = grant;
        let shards = [ShardId::META, cluster.home_shard(app, user), cluster.conversation_shard(app, conversation)];
        try_join_all(shards.map(|shard| self.0.recent_barriers.pass(cluster, shard))).await.map(drop)
    }
}
