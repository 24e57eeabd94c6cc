//! Refuses made-up API keys and staff tokens cheaply. A node that does not know a key may only be behind the node that
//! made it, so it catches up first. All unknown keys of a moment share that one request to the leader.

use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::limits;
use cluster::{Cluster, ShardView};
use storage::StorageError;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

const INTERVAL: Duration = Duration::from_millis(limits::UNKNOWN_KEY_INTERVAL_MS);

/// The last attempt to catch up.
#[derive(Clone, Copy)]
struct CatchUp {
    started: Instant,
    result: Result<(), ErrorCode>,
}

#[derive(Default)]
pub(crate) struct UnknownKeys(Mutex<Option<CatchUp>>);

impl UnknownKeys {
    /// Returns true if the cluster certainly does not have the key that `is_known` looks for in the metadata shard.
    /// Otherwise the caller still has to check the key behind an access barrier: it may be revoked.
    pub(crate) async fn is_unknown(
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
        Box::pin(self.catch_up(barrier)).await?;
        Ok(is_missing())
    }

    /// Returns the result of an attempt that started after this call. Runs `attempt` only if no other call has run one.
    async fn catch_up(&self, attempt: impl Future<Output = Result<(), ErrorCode>>) -> Result<(), ErrorCode> {
        let asked = Instant::now();
        let mut last = self.0.lock().await;
        match *last {
            Some(CatchUp { started, result }) if started > asked => return result,
            Some(CatchUp { started, .. }) => sleep_until(started + INTERVAL).await,
            None => {}
        }
        let started = Instant::now();
        let result = attempt.await;
        *last = Some(CatchUp { started, result });
        result
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures_util::future::join_all;

    use super::*;

    #[tokio::test]
    async fn many_unknown_keys_share_a_request_and_none_gets_an_older_answer() {
        let keys = UnknownKeys::default();
        let requests = Cell::new(0);
        let attempt = async |result: Result<(), ErrorCode>| {
            requests.set(requests.get() + 1);
            tokio::task::yield_now().await;
            result
        };
        let started = Instant::now();
        let results = join_all((0..25).map(|_| keys.catch_up(attempt(Ok(()))))).await;
        assert!(results.iter().all(Result::is_ok));
        assert_eq!(requests.get(), 2, "one for the first key, and one for those that came while it ran");
        assert_eq!(keys.catch_up(attempt(Err(ErrorCode::Unavailable))).await, Err(ErrorCode::Unavailable));
        assert!(started.elapsed() >= 2 * INTERVAL);
    }
}
