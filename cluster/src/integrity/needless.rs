//! Removes damaged log records that are no longer needed: Raft has purged them, and they contain no message that is
//! kept. The other members may have removed theirs already, so there is no replacement. The garbage collection of the
//! log (`crate::maintenance::log_gc`) would remove them later.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use chat::state::walk;
use storage::{Damage, LogStore, StateStore, StorageError};
use tokio::time::sleep;

use super::health::Health;
use super::view::ShardView;
use crate::storage_work::{PAUSE, blocking};

/// Index pages that are read at once.
const PAGES: usize = 128;

/// Removes the damaged records that are no longer needed. Returns whether the one at `index` was among them. One walk
/// over the shard's index covers all of them.
pub(super) async fn remove_unused(
    log: &LogStore,
    state: &StateStore,
    health: &Arc<Health>,
    index: u64,
) -> Result<bool, StorageError> {
    let purged = log.bounds().purged.map_or(0, |position| position.index);
    // A node that is receiving a copy of the state may still need the record.
    if index > purged || state.is_copied() {
        return Ok(false);
    }
    let mut suspects = health.damaged_records(purged);
    suspects.insert(index);
    let unused = find_unused(&ShardView::new(state.clone(), health.clone()), suspects).await?;
    if unused.is_empty() {
        return Ok(false);
    }
    // Durable first, so that no replay after a crash restores an index of removed records.
    let durable = state.clone();
    blocking(move || durable.checkpoint()).await?;
    let mut next = unused.first().copied();
    while let Some(from) = next {
        let log = log.clone();
        let dead = unused.clone();
        let step = blocking(move || log.collect(from, purged, |index| !dead.contains(&index))).await?;
        next = step.next.and_then(|next| unused.range(next..).next().copied());
    }
    unused.iter().for_each(|index| health.dropped(Damage::Log { index: *index }));
    Ok(unused.contains(&index))
}

/// Returns the records that contain no message that is kept.
async fn find_unused(view: &ShardView, mut suspects: BTreeSet<u64>) -> Result<BTreeSet<u64>, StorageError> {
    let mut after: Option<Bytes> = None;
    while !suspects.is_empty() {
        let view = view.clone();
        let piece = blocking(move || {
            let next = walk::entries_in_use(&view, after, PAGES, |index| {
                suspects.remove(&index);
            })?;
            Ok((suspects, next))
        });
        let (left, next) = piece.await?;
        suspects = left;
        match next {
            Some(next) => after = Some(next),
            None => break,
        }
        sleep(PAUSE).await;
    }
    Ok(suspects)
}
