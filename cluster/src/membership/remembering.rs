//! Stores what this node knows about its own and its peers' data directories (`crate::identity`). The same write shows
//! whether the disk still answers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use storage::{Engine, StorageError};
use tokio::time::{Instant, timeout};

use crate::context::ClusterInner;
use crate::identity::Identity;
use crate::storage_work::blocking;

/// Peers notice that a directory went back in time if it lacks about this much.
const INTERVAL: Duration = Duration::from_secs(1);
/// Interval of the writes while nothing changes.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

pub(crate) async fn store(identity: &Identity, engine: &Engine) -> Result<(), StorageError> {
    let pending = identity.record().map_err(|error| StorageError::Source { reason: error.to_string() })?;
    let engine = engine.clone();
    let bytes = pending.bytes.clone();
    blocking(move || engine.save_peer_record(&bytes)).await?;
    identity.on_stored(pending);
    Ok(())
}

pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let identity = &inner.peers.identity;
    let mut log_ends = Vec::new();
    let mut stored = Instant::now();
    let mut checkpoints = BTreeMap::new();
    loop {
        let _ = timeout(INTERVAL, identity.urgent.notified()).await;
        let ends: Vec<_> = inner.replicas().into_iter().map(|replica| replica.log.bounds().last).collect();
        if ends != log_ends {
            log_ends = ends;
            identity.advance();
        }
        if identity.has_changed() || stored.elapsed() >= IDLE_INTERVAL || inner.disk_pace.last() >= INTERVAL {
            if inner.disk_pace.measure(store(identity, &inner.engine)).await.is_err() {
                // The engine is closed, or has failed and ends the process.
                return;
            }
            stored = Instant::now();
            // After a crash, no leader tells such a replica that its last entries were committed.
            for replica in inner.replicas().iter().filter(|replica| identity.is_kept_apart(replica.shard)) {
                let state = replica.state.clone();
                let applied = state.applied().position;
                if checkpoints.insert(replica.shard, applied) != Some(applied) {
                    // A failure of the engine ends this task at the next store.
                    let _ = blocking(move || state.checkpoint()).await;
                }
            }
        }
    }
}
