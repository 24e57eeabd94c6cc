//! Limits the age of the state by which downloads are allowed. A page shows many pictures at once, so a read barrier
//! counts for a while. A node that is cut off passes none, and stops serving files whose rights may have ended.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::limits;
use futures_util::future::try_join_all;
use parking_lot::Mutex;

use super::{DownloadGrant, FileService};

const MAX_AGE: Duration = Duration::from_millis(limits::FILE_RIGHTS_AGE_MS);

/// For each shard, the start of the last barrier that it passed.
#[derive(Default)]
pub(super) struct RecentBarriers(Mutex<HashMap<ShardId, Instant>>);

impl RecentBarriers {
    /// Runs `barrier` unless the shard has passed one recently.
    async fn pass<E>(
        &self,
        shard: ShardId,
        now: Instant,
        barrier: impl Future<Output = Result<u64, E>>,
    ) -> Result<(), E> {
        let is_recent = self.0.lock().get(&shard).is_some_and(|started| now.duration_since(*started) < MAX_AGE);
        if !is_recent {
            barrier.await?;
            self.0.lock().insert(shard, now);
        }
        Ok(())
    }
}

impl FileService {
    /// Returns once this node has a recent state of the app, the user and the conversation of a download.
    pub(crate) async fn await_recent_rights(&self, grant: &DownloadGrant) -> Result<(), ErrorCode> {
        let cluster = self.cluster()?;
        let DownloadGrant { app, user, conversation, .. } = grant;
        let shards = [ShardId::META, cluster.home_shard(app, user), cluster.conversation_shard(app, conversation)];
        let now = Instant::now();
        // The futures of barriers are large.
        let pass = |shard| Box::pin(self.0.recent_barriers.pass(shard, now, cluster.read_barrier(shard)));
        try_join_all(shards.map(pass)).await.map(drop).map_err(|_| ErrorCode::Unavailable)
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn a_barrier_counts_for_its_shard_and_for_a_while() {
        let barriers = RecentBarriers::default();
        let start = Instant::now();
        let passes = |shard: u16, after: Duration, barrier: Result<u64, ()>| {
            barriers.pass(ShardId(shard), start + after, ready(barrier)).now_or_never().unwrap().is_ok()
        };
        assert!(!passes(1, Duration::ZERO, Err(())));
        assert!(passes(1, Duration::ZERO, Ok(7)));
        assert!(passes(1, MAX_AGE / 2, Err(())), "the leader is not asked");
        assert!(!passes(2, MAX_AGE / 2, Err(())));
        assert!(!passes(1, MAX_AGE, Err(())));
    }
}
