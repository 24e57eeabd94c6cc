//! The digests of a replica's state. All replicas make one after the same entries, so that they can be compared.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;
use chat::limits::DIGEST_TIMEOUT_MS;
use parking_lot::Mutex;
use storage::{FrozenState, StateDigest};
use tokio::sync::watch;

use super::health::Health;

/// Time limit for making the digest of a state.
pub(crate) const DIGEST_TIMEOUT: Duration = Duration::from_millis(DIGEST_TIMEOUT_MS);
/// Number of digests that are kept for later requests.
const DIGESTS_KEPT: usize = 4;

pub(crate) type ShardHash = [u8; 32];

/// The digests of a replica, and the result of their comparison.
#[derive(Default)]
pub(crate) struct Digests {
    made: Mutex<VecDeque<(u64, StateDigest)>>,
    newest: watch::Sender<u64>,
    /// The entry after which this replica differed from the others.
    diverged: Mutex<Option<u64>>,
}

impl Digests {
    /// Makes the digest of the state after entry `index`, in the background.
    pub(crate) fn make(self: &Arc<Self>, index: u64, state: FrozenState) {
        let digests = self.clone();
        tokio::task::spawn_blocking(move || match state.digest() {
            Ok(Some(digest)) => digests.keep(index, digest),
            // Another state was installed, so there is no digest for this entry.
            Ok(None) => {}
            Err(error) => tracing::error!(%error, index, "cannot compute a digest of the state"),
        });
    }

    fn keep(&self, index: u64, digest: StateDigest) {
        let mut made = self.made.lock();
        made.push_back((index, digest));
        if made.len() > DIGESTS_KEPT {
            made.pop_front();
        }
        drop(made);
        self.newest.send_if_modified(|newest| {
            let newer = index > *newest;
            *newest = index.max(*newest);
            newer
        });
    }

    fn at(&self, index: u64) -> Option<StateDigest> {
        self.made.lock().iter().find(|(at, _)| *at == index).map(|(_, digest)| *digest)
    }

    /// Returns the digest after entry `index`, once it is made.
    pub(crate) async fn wait(&self, index: u64) -> Option<StateDigest> {
        let mut newest = self.newest.subscribe();
        let made = tokio::time::timeout(DIGEST_TIMEOUT, newest.wait_for(|newest| *newest >= index)).await;
        made.ok()?.ok()?;
        self.at(index)
    }

    /// The state was rebuilt as it is after entry `index`.
    pub(crate) fn rebuilt(&self, index: u64, digest: StateDigest) {
        *self.diverged.lock() = None;
        self.keep(index, digest);
    }

    /// Compares this replica's digest after entry `index` with the one that most replicas have.
    pub(crate) fn compare(&self, health: &Health, shard: ShardId, index: u64, agreed: ShardHash) {
        let Some(own) = self.at(index) else { return };
        let mut diverged = self.diverged.lock();
        if own.digest == agreed {
            *diverged = None;
        } else {
            tracing::error!(event = "replica_divergent", %shard, index, "this replica differs from the others");
            *diverged = Some(index);
            health.quarantine(index);
        }
    }

    pub(crate) fn diverged(&self) -> Option<u64> {
        *self.diverged.lock()
    }
}
