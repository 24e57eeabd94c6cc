//! The scrub: reads every stored record from time to time, slowly and in the background. A damaged record is repaired
//! as after any other read.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;
use chat::limits::{REPAIR_PATIENCE_MS, SCRUB_BYTES_PER_S, SCRUB_EVERY_MS, SCRUB_STEP_BYTES};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use storage::{Engine, ScrubCursor, ScrubbedPiece, StorageError};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};

use crate::context::ClusterInner;
use crate::outside::now_ms;
use crate::pace::time_for;

/// Time that a scrub waits for the repair of damaged records before it continues.
const REPAIR_TIMEOUT: Duration = Duration::from_millis(REPAIR_PATIENCE_MS);

/// The interval and the speed of scrubs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Scrubbing {
    /// From the start of one scrub to the start of the next. Zero for scrubs on request only.
    pub every: Duration,
    pub bytes_per_s: u64,
}

impl Default for Scrubbing {
    fn default() -> Self {
        Self { every: Duration::from_millis(SCRUB_EVERY_MS), bytes_per_s: SCRUB_BYTES_PER_S }
    }
}

/// The progress of a scrub, or its result.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScrubProgress {
    /// The current shard. `None` once the scrub has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<ShardId>,
    pub shards_done: u16,
    pub records: u64,
    /// Size of the encrypted values.
    pub bytes: u64,
    /// Records that could not be decrypted.
    pub damaged: u64,
    /// Unix milliseconds by this node's clock. 0 for never.
    pub began_ms: u64,
    pub ended_ms: u64,
    /// The error that ended the scrub early.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed: Option<String>,
}

/// A node's scrub. Shared by the task that runs it and the callers that start it or read its progress.
#[derive(Default)]
pub(crate) struct Scrub {
    requested: Notify,
    progress: Mutex<ScrubProgress>,
}

impl Scrub {
    /// Starts a scrub, unless one is in progress.
    pub(crate) fn start(&self) {
        let mut progress = self.progress.lock();
        if progress.at.is_none() {
            // Set here, so that the next caller already sees the scrub in progress.
            *progress = ScrubProgress { at: Some(ShardId::META), began_ms: now_ms(), ..ScrubProgress::default() };
            self.requested.notify_one();
        }
    }

    pub(crate) fn progress(&self) -> ScrubProgress {
        self.progress.lock().clone()
    }
}

/// Runs scrubs at the interval and on request, until the node stops.
pub(crate) async fn run(inner: Arc<ClusterInner>, scrub: Arc<Scrub>, engine: Engine, scrubbing: Scrubbing) {
    loop {
        // A restarted node does not know the time of its last scrub.
        let soon = Instant::now() + scrubbing.every / 2;
        tokio::select! {
            () = scrub.requested.notified() => {}
            () = sleep_until(soon), if !scrubbing.every.is_zero() => {
                scrub.start();
                continue;
            }
        }
        let failed =
            scrub_all(&inner, &scrub, &engine, scrubbing.bytes_per_s).await.err().map(|error| error.to_string());
        let mut progress = scrub.progress.lock();
        progress.at = None;
        progress.ended_ms = now_ms();
        progress.failed = failed;
        let ScrubProgress { records, bytes, damaged, failed, .. } = &*progress;
        tracing::info!(event = "scrub_ended", records, bytes, damaged, failed, "scrub ended");
    }
}

async fn scrub_all(inner: &ClusterInner, scrub: &Scrub, engine: &Engine, bytes_per_s: u64) -> Result<(), StorageError> {
    inner.replicas().iter().for_each(|replica| replica.health.retry());
    // A shard that cannot be read to its end keeps no other one from being checked.
    let mut result = Ok(());
    for shard in inner.replicas().iter().map(|replica| replica.shard) {
        scrub.progress.lock().at = Some(shard);
        result = result.and(scrub_shard(inner, scrub, engine, Some(shard), bytes_per_s).await);
        scrub.progress.lock().shards_done += 1;
    }
    result.and(scrub_shard(inner, scrub, engine, None, bytes_per_s).await)
}

async fn scrub_shard(
    inner: &ClusterInner,
    scrub: &Scrub,
    engine: &Engine,
    shard: Option<ShardId>,
    bytes_per_s: u64,
) -> Result<(), StorageError> {
    let mut cursor: Option<ScrubCursor> = None;
    loop {
        let engine_clone = engine.clone();
        let step =
            tokio::task::spawn_blocking(move || engine_clone.scrub(shard, cursor.as_ref(), SCRUB_STEP_BYTES)).await;
        let ScrubbedPiece { records, bytes, damaged, next } = step.map_err(|_| StorageError::Closed)??;
        {
            let mut progress = scrub.progress.lock();
            progress.records += records;
            progress.bytes += bytes;
            progress.damaged += damaged.len() as u64;
        }
        for error in &damaged {
            match shard.and_then(|shard| inner.replica(shard)) {
                Some(replica) => replica.health.report(error),
                None => rewrite_own(engine, error).await?,
            }
        }
        if let (Some(replica), false) = (shard.and_then(|shard| inner.replica(shard)), damaged.is_empty()) {
            // The list of pending damage is limited, and damage beyond it would not be repaired.
            replica.health.wait_repaired(REPAIR_TIMEOUT).await;
        }
        if next.is_none() {
            return Ok(());
        }
        cursor = next;
        sleep(time_for(bytes, bytes_per_s)).await;
    }
}

/// Writes the engine's own records again, which are also in memory.
async fn rewrite_own(engine: &Engine, error: &StorageError) -> Result<(), StorageError> {
    tracing::error!(event = "record_damaged", %error, "damaged storage engine record found: rewriting it");
    let engine = engine.clone();
    tokio::task::spawn_blocking(move || engine.rewrite_engine_records()).await.map_err(|_| StorageError::Closed)?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scrub_under_way_is_not_begun_again() {
        let scrub = Scrub::default();
        scrub.start();
        scrub.progress.lock().records = 7;
        scrub.start();
        assert_eq!((scrub.progress().records, scrub.progress().at), (7, Some(ShardId::META)));
        scrub.progress.lock().at = None;
        scrub.start();
        assert_eq!(scrub.progress().records, 0);
    }
}
