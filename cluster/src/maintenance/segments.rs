//! Moves old history from sled into segments (ADR 140). Each node does this for itself.

use std::sync::Arc;

use storage::SegmentSizes;
use tokio::time::sleep;

use super::housekeeping::Housekeeping;
use crate::context::ClusterInner;
use crate::disk_space::DiskSpace;
use crate::jobs::Job;
use crate::outside::now_ms;
use crate::replica::Replica;
use crate::storage_work::{PAUSE, blocking};

pub(crate) async fn run(inner: Arc<ClusterInner>, housekeeping: Housekeeping) {
    // Files are most often lost while a node is stopped, for example when it moves to another disk.
    for replica in &inner.replicas() {
        let state = replica.state.clone();
        let lost = blocking(move || state.lost_segments()).await.unwrap_or_else(|error| vec![error]);
        lost.iter().for_each(|error| replica.health.report(error));
    }
    loop {
        // Shards take turns, so one with years to move does not hold up the others.
        let mut has_more = false;
        for replica in &inner.replicas() {
            if step(&inner, replica).await {
                has_more = true;
                sleep(PAUSE).await;
            }
        }
        if !has_more {
            sleep(housekeeping.purge_every / 4).await;
        }
    }
}

/// Returns true if there may be more to do.
async fn step(inner: &ClusterInner, replica: &Replica) -> bool {
    let mut round = inner.jobs.round_of_part(Job::HistorySegments, &replica.shard);
    let state = replica.state.clone();
    // A move takes space at first: sled's file does not shrink until it is compacted.
    let has_space = inner.disk_space.disk_space() == DiskSpace::Ample;
    let done = blocking(move || match has_space {
        true => state.seal_history(SegmentSizes::default(), now_ms()),
        false => state.sweep_segments().map(|()| false),
    });
    done.await.unwrap_or_else(|error| {
        if !matches!(error, storage::StorageError::Closed) {
            round.fail(&error);
            let shard = replica.shard;
            tracing::warn!(event = "history_stays", %shard, %error, "cannot move old history into segments, will retry");
        }
        false
    })
}
