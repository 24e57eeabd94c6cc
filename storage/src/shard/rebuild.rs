//! Replaces a damaged state by that of another replica. The new state is staged beside the old one, compared, and
//! installed with one atomic write. The log and the vote stay as they are (ADR 16).
//!
//! **Invariant:** the old state is complete until that write. No marker refers to a staged generation, so recovery
//! removes it when the database is opened next.

use std::sync::Arc;

use bytes::Bytes;

use super::digest::{PairHasher, StateDigest};
use super::install::check_pairs;
use super::log::LogStore;
use super::receive::PairReceiver;
use super::state::{StateShared, StateStore};
use crate::error::StorageError;
use crate::history::log::LogSegment;
use crate::key::{self, meta};
use crate::memory::{LogAfterInstall, StagedSnapshot, StateLayout};
use crate::record::{self, AppliedPosition, StateMarker};
use crate::writer::WriterWork;

/// A complete state beside the valid one. Dropping it removes it unless it was installed.
pub struct StagedState {
    state: Arc<StateShared>,
    generation: u32,
    layout: Option<StateLayout>,
    applied: AppliedPosition,
    digest: StateDigest,
    installed: bool,
}

impl StateStore {
    /// Stages the pairs of another replica's state at `applied`. They come in key order, and readers do not see them
    /// yet. Nothing may be applied or installed between this call and [`StagedState::install`]. Waits for the disk: for
    /// the blocking pool.
    pub fn stage(
        &self,
        applied: AppliedPosition,
        pieces: impl Iterator<Item = Result<Vec<(Bytes, Bytes)>, StorageError>>,
    ) -> Result<StagedState, StorageError> {
        let _segments = self.0.log.segments_lock.lock();
        let state = self.0.clone();
        let generation = state.generation().wrapping_add(1);
        let digest = StateDigest { applied: applied.position, digest: [0; 32], records: 0 };
        // An earlier staged state may not have been removed.
        state.remove_generation(generation)?;
        let mut receiver = PairReceiver::new(&self.0, generation);
        let mut staged = StagedState { state, generation, layout: None, applied, digest, installed: false };
        let mut hasher = PairHasher::default();
        let mut last = Bytes::new();
        for piece in pieces {
            let pairs = piece?;
            check_pairs(&pairs, &mut last)?;
            pairs.iter().for_each(|(rest, value)| hasher.add(rest, value));
            // Waits for each piece: a whole state in the queue would block all other shards.
            self.0.shared.submit_and_wait(WriterWork::Writes(receiver.add(pairs)?))?;
        }
        let (layout, writes) = receiver.finish()?;
        self.0.shared.submit_and_wait(WriterWork::Writes(writes))?;
        staged.layout = Some(layout);
        staged.digest = hasher.finish(staged.applied.position);
        Ok(staged)
    }

    /// Writes the named records of this shard again from memory. Durable on return.
    pub fn rewrite_meta(&self) -> Result<(), StorageError> {
        LogStore(self.0.log.clone()).rewrite_meta()?;
        self.0.memory.touch();
        self.0.checkpoint()
    }
}

impl StagedState {
    /// The digest of all staged pairs.
    pub fn digest(&self) -> StateDigest {
        self.digest
    }

    /// Replaces the state by the staged one. Durable on return.
    pub fn install(mut self) -> Result<(), StorageError> {
        let old = self.state.generation();
        let marker = StateMarker { generation: self.generation, applied: self.applied.clone() };
        let Some(layout) = self.layout.take() else { return Ok(()) };
        let staged =
            StagedSnapshot { state: self.state.memory.clone(), marker, layout, log: LogAfterInstall::Unchanged };
        {
            let _segments = self.state.log.segments_lock.lock();
            // The log record that the state depends on may be in memory only. The lock waits until it has been
            // submitted.
            let _lock = self.state.log.lock_writes();
            self.state.shared.submit_and_wait(WriterWork::InstallSnapshot(Box::new(staged)))?;
        }
        self.installed = true;
        self.state.remove_generation(old)
    }
}

impl Drop for StagedState {
    fn drop(&mut self) {
        if !self.installed {
            // If the engine has ended, recovery removes it.
            let _ = self.state.remove_generation(self.generation);
        }
    }
}

impl LogStore {
    fn rewrite_meta(&self) -> Result<(), StorageError> {
        let log = &self.0;
        let shared = &self.0.shared;
        // The locks prevent changes meanwhile.
        let _segments = log.segments_lock.lock();
        let _vote_lock = log.lock_votes();
        let _lock = log.lock_writes();
        let mut writes = Vec::new();
        let mut write = |name, plain: Bytes| writes.push(shared.disk.seal(key::named(log.shard, name), &plain));
        if let Some(vote) = self.vote()? {
            write(meta::VOTE, record::encode(&vote));
        }
        if let Some(floor) = self.vote_floor() {
            write(meta::VOTE_FLOOR, record::encode(&floor));
        }
        if let Some(purged) = self.bounds().purged {
            write(meta::PURGED, record::encode(&purged));
        }
        write(meta::COMMITTED, record::encode(&self.committed()?));
        for stored in shared.disk.raw_range(key::log_segments_from(log.shard, 0)) {
            let stored = stored?;
            if shared.disk.check_raw(&stored).is_err() {
                writes.push(LogSegment::decode(&shared.disk, log.shard, &stored)?.insertion(&shared.disk));
            }
        }
        shared.submit_and_wait(WriterWork::Writes(writes))
    }
}
