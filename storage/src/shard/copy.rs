//! A copy of a shard at one applied position that can be read slowly. The state is copied into a spool at once, so that
//! it is pinned only for that time. Log records do not change and are read on demand. Until the copy is dropped, no log
//! record is removed, and the shard stays on this node.

use std::sync::Arc;

use chat::ids::ShardId;
use serde::{Deserialize, Serialize};

use super::copies::CopyGuard;
use super::digest::PairHasher;
use super::log::LogShared;
use super::state::{PinnedState, StateShared, StateStore};
use crate::error::StorageError;
use crate::limits::{CHUNK_BYTES, RECORDS_CHUNK_BYTES};
use crate::record::{AppliedPosition, SnapshotChunk};
use crate::spool::{SpoolReader, Spools};

/// The position at which a shard was copied, with the digest of its state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardCut {
    pub shard: ShardId,
    pub applied: AppliedPosition,
    /// The digest of the state, as in [`crate::StateDigest`].
    pub digest: [u8; 32],
    /// The number of state records.
    pub records: u64,
}

/// The copy: state chunks in key order, then the existing log records in index order.
pub struct ShardCopy {
    cut: ShardCut,
    pairs: SpoolReader,
    log: Arc<LogShared>,
    next_record: u64,
    copy_guard: CopyGuard,
    /// The state, if it needs a checkpoint before the log is read.
    unsynced: Option<Arc<StateShared>>,
}

/// A shard at one applied position, before it is copied. Later changes stay in memory meanwhile.
pub struct PinnedShard {
    pub(super) state: Arc<StateShared>,
    pub(super) pinned: PinnedState,
    pub(super) copy_guard: CopyGuard,
}

impl PinnedShard {
    /// The last entry that the copy will have.
    pub fn index(&self) -> u64 {
        self.pinned.applied.position.map_or(0, |position| position.index)
    }

    /// True if later changes have filled their memory, so that writes wait for the copy.
    pub fn delays_writes(&self) -> bool {
        !self.state.memory.has_room()
    }

    /// Copies the state. Reads all of it: for the blocking pool. The checkpoint is left to the reader, because it waits
    /// for other pins, and the caller may hold pins that others wait for.
    pub fn copy(self, spools: &Spools) -> Result<ShardCopy, StorageError> {
        let Self { state, pinned, copy_guard } = self;
        copy_guard.check()?;
        let (cut, pairs) =
            copy_pairs(state.shard, pinned, spools)?.ok_or(StorageError::Replaced { shard: state.shard })?;
        Ok(ShardCopy { cut, pairs, log: state.log.clone(), next_record: 0, copy_guard, unsynced: Some(state) })
    }
}

impl StateStore {
    /// Pins the shard for a copy, without reading the disk.
    pub fn pin_for_copy(&self) -> PinnedShard {
        let copy_guard = CopyGuard::begin(&self.0);
        PinnedShard { state: self.0.clone(), pinned: self.0.pin(), copy_guard }
    }

    /// Copies the state. Reads all of it: for the blocking pool.
    pub fn copy(&self, spools: &Spools) -> Result<ShardCopy, StorageError> {
        let copy_guard = CopyGuard::begin(&self.0);
        loop {
            copy_guard.check()?;
            if let Some((cut, pairs)) = copy_pairs(self.0.shard, self.0.pin(), spools)? {
                // A follower may have applied entries that are not durable in its own log yet.
                self.0.checkpoint()?;
                return Ok(ShardCopy {
                    cut,
                    pairs,
                    log: self.0.log.clone(),
                    next_record: 0,
                    copy_guard,
                    unsynced: None,
                });
            }
        }
    }
}

/// Returns none if another state was installed meanwhile.
fn copy_pairs(
    shard: ShardId,
    mut pinned: PinnedState,
    spools: &Spools,
) -> Result<Option<(ShardCut, SpoolReader)>, StorageError> {
    let mut spool = spools.begin()?;
    let mut digest = PairHasher::default();
    let mut pairs = Vec::new();
    let mut bytes = 0;
    for pair in pinned.pairs() {
        let (key, value) = pair?;
        digest.add(&key, &value);
        bytes += key.len() + value.len();
        pairs.push((key, value));
        if bytes > CHUNK_BYTES {
            spool.add(&SnapshotChunk::State(std::mem::take(&mut pairs)))?;
            bytes = 0;
        }
    }
    if !pairs.is_empty() {
        spool.add(&SnapshotChunk::State(pairs))?;
    }
    if pinned.is_replaced() {
        return Ok(None);
    }
    let applied = pinned.applied.clone();
    let digest = digest.finish(applied.position);
    let cut = ShardCut { shard, applied, digest: digest.digest, records: digest.records };
    Ok(Some((cut, spool.finish()?)))
}

impl ShardCopy {
    pub fn cut(&self) -> &ShardCut {
        &self.cut
    }

    /// Returns the next chunk, or none at the end. Fails if records of the copy were removed. For the blocking pool.
    pub fn next_chunk(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
        if let Some(chunk) = self.pairs.next_chunk()? {
            return Ok(Some(chunk));
        }
        if let Some(state) = self.unsynced.take() {
            self.copy_guard.check()?;
            state.checkpoint()?;
        }
        let Some(last) = self.cut.applied.position else { return Ok(None) };
        let records = self.log.read_stored(self.next_record, last.index, RECORDS_CHUNK_BYTES)?;
        self.copy_guard.check()?;
        let Some(newest) = records.last() else { return Ok(None) };
        self.next_record = newest.position.index + 1;
        Ok(Some(SnapshotChunk::Records(records)))
    }
}
