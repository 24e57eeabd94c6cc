//! Installs another node's snapshot: it is staged beside the existing data, then made valid with one atomic write.
//!
//! **Invariant:** the old state and log are complete until that write. The `installing` record is written first and
//! lists the staged data, which recovery removes when the database is opened next.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;

use super::receive::{PairReceiver, RecordReceiver};
use super::snapshot::SnapshotSource;
use super::state::{StateShared, StateStore};
use crate::disk::{RecordDatabase, Write};
use crate::error::StorageError;
use crate::history::log::{SegmentCursor, end_of_segments, get_in_segment};
use crate::key::{self, STATE_SPACES, meta};
use crate::limits::{CHUNKS_IN_QUEUE, REMOVE_KEYS, STATE_KEY_BYTES, STATE_VALUE_BYTES};
use crate::memory::{LogAfterInstall, LogBounds, StagedSnapshot, StateLayout};
use crate::record::{self, InstallInProgress, LogPosition, LogRecord, SnapshotChunk, SnapshotMeta, StateMarker};
use crate::writer::WriterWork;

/// The state that an installation has replaced. Dropping it removes its records, which takes longer the more there are.
/// If the process ends before that, recovery removes them when the database is opened next.
pub struct ReplacedState {
    state: Arc<StateShared>,
    generation: u32,
}

impl fmt::Debug for ReplacedState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ReplacedState({} of shard {})", self.generation, self.state.shard)
    }
}

impl Drop for ReplacedState {
    fn drop(&mut self) {
        // The engine may have ended.
        let _ = self.state.remove_generation(self.generation);
    }
}

impl StateStore {
    /// Replaces the state by that of the source, adds the log records that come with it and moves the log behind them.
    /// Durable on return. After an error of the source, or a crash, the old data is unchanged.
    pub fn install(&self, source: &mut dyn SnapshotSource) -> Result<ReplacedState, StorageError> {
        let state = &self.0;
        let _installing = state.installing.lock();
        let _segments = state.log.segments_lock.lock();
        let _lock = state.log.lock_writes();
        let meta = source.meta().clone();
        let old = state.generation();
        let generation = old.wrapping_add(1);
        let mut stage = InstallStage {
            state,
            generation,
            last_key: Bytes::new(),
            through: meta.applied.position,
            own_last: state.log.bounds().last,
            next_index: 0,
            pieces: 0,
        };
        stage.begin()?;
        match stage.stage_all(source, self.record_receiver()) {
            Ok(layout) => stage.install(&meta, layout)?,
            Err(error) => return stage.undo().and(Err(error)),
        }
        Ok(ReplacedState { state: state.clone(), generation: old })
    }
}

struct InstallStage<'a> {
    state: &'a Arc<StateShared>,
    generation: u32,
    /// The last state key. Keys come in order.
    last_key: Bytes,
    /// The position at which the snapshot was taken.
    through: Option<LogPosition>,
    /// The last record of this node's log. Later ones are staged.
    own_last: Option<LogPosition>,
    /// The lowest index of the next log record. Records come in order.
    next_index: u64,
    /// Write requests submitted so far.
    pieces: u32,
}

impl InstallStage<'_> {
    fn begin(&mut self) -> Result<(), StorageError> {
        let marker = self.install_marker();
        self.write(vec![marker])
    }

    fn install_marker(&self) -> Write {
        let plain = record::encode(&InstallInProgress { last: self.own_last });
        self.state.shared.disk.seal(key::named(self.state.shard, meta::INSTALLING), &plain)
    }

    /// Several requests share a commit, because none is valid before the installation, which is behind them in the
    /// queue. Waits for some at a time: a whole snapshot in the queue would block all other shards.
    fn write(&mut self, writes: Vec<Write>) -> Result<(), StorageError> {
        self.pieces += 1;
        if self.pieces.is_multiple_of(CHUNKS_IN_QUEUE) {
            self.state.shared.submit_and_wait(WriterWork::Writes(writes))
        } else {
            self.state.shared.write(writes)
        }
    }

    fn stage_all(
        &mut self,
        source: &mut dyn SnapshotSource,
        mut receiver: Option<RecordReceiver>,
    ) -> Result<StateLayout, StorageError> {
        self.drop_conflict_with_received()?;
        let mut state = PairReceiver::new(self.state, self.generation);
        while let Some(chunk) = source.next()? {
            match chunk {
                SnapshotChunk::State(pairs) => {
                    check_pairs(&pairs, &mut self.last_key)?;
                    self.write(state.add(pairs)?)?;
                }
                SnapshotChunk::Records(records) => {
                    self.check_records(&records)?;
                    match &mut receiver {
                        Some(receiver) => receiver.add_locked(records)?,
                        None => self.stage_records(&records)?,
                    }
                }
            }
        }
        let rest = receiver.map(RecordReceiver::into_rest).unwrap_or_default();
        rest.chunks(REMOVE_KEYS).try_for_each(|records| self.stage_records(records))?;
        self.drop_conflict_at_end()?;
        let (layout, writes) = state.finish()?;
        self.write(writes).map(|()| layout)
    }

    fn check_records(&mut self, records: &[LogRecord]) -> Result<(), StorageError> {
        for index in records.iter().map(|record| record.position.index) {
            if index < self.next_index || self.through.is_none_or(|through| index > through.index) {
                return Err(StorageError::Source { reason: format!("log record {index} is out of place") });
            }
            self.next_index = index + 1;
        }
        Ok(())
    }

    /// Truncates records that a former leader has appended since a copy began. They would hide the received ones.
    fn drop_conflict_with_received(&mut self) -> Result<(), StorageError> {
        let StateShared { shard, shared, log, memory, .. } = &**self.state;
        let unapplied = memory.applied().position.map_or(0, |applied| applied.index + 1);
        let end = end_of_segments(&shared.disk, *shard)?.min(self.own_last.map_or(0, |last| last.index + 1));
        for index in unapplied..end {
            let received = get_in_segment(&shared.disk, *shard, index, &mut SegmentCursor::default())?;
            if let (Some(received), Some(ours)) = (received, log.get(index)?)
                && received != record::encode(&*ours)
            {
                return self.truncate_before(index);
            }
        }
        Ok(())
    }

    fn stage_records(&mut self, records: &[LogRecord]) -> Result<(), StorageError> {
        let mut writes = Vec::with_capacity(records.len());
        for record in records {
            let index = record.position.index;
            match self.state.log.get(index)? {
                Some(ours) if ours.position == record.position => continue,
                // This node's record was never committed, because committed records are the same on all nodes.
                Some(_) => self.truncate_before(index)?,
                None => {}
            }
            let key = key::log(self.state.shard, index);
            writes.push(self.state.shared.disk.seal(key, &record::encode(record)));
        }
        self.write(writes)
    }

    /// Truncates this node's log before `index`, where it differs from the snapshot's log.
    fn truncate_before(&mut self, index: u64) -> Result<(), StorageError> {
        let LogBounds { purged, .. } = self.state.log.bounds();
        let before = match index.checked_sub(1) {
            Some(before) => self.state.log.get(before)?.map(|record| record.position),
            None => None,
        };
        self.own_last = before.or(purged);
        self.state.log.truncate_locked(self.own_last)?;
        let marker = self.install_marker();
        self.write(vec![marker])
    }

    /// Truncates a longer log if its record at the snapshot's last index is another one.
    fn drop_conflict_at_end(&mut self) -> Result<(), StorageError> {
        let Some(through) = self.through else { return Ok(()) };
        match self.state.log.get(through.index)? {
            Some(ours) if ours.position != through => self.truncate_before(through.index),
            _ => Ok(()),
        }
    }

    fn install(self, meta: &SnapshotMeta, layout: StateLayout) -> Result<(), StorageError> {
        let marker = StateMarker { generation: self.generation, applied: meta.applied.clone() };
        let staged = StagedSnapshot { state: self.state.memory.clone(), marker, layout, log: LogAfterInstall::Purged };
        self.state.shared.submit_and_wait(WriterWork::InstallSnapshot(Box::new(staged)))
    }

    fn undo(&self) -> Result<(), StorageError> {
        let shared = &self.state.shared;
        let shard = self.state.shard;
        let write = |writes| shared.submit_and_wait(WriterWork::Writes(writes));
        // Flushes the queue, so that all staged records are in the database.
        write(Vec::new())?;
        self.state.remove_generation(self.generation)?;
        remove_range(&shared.disk, staged_records(shard, self.own_last), write)?;
        write(vec![Write::remove(key::named(shard, meta::INSTALLING))])
    }
}

/// Fails if a pair is too large or out of order. `last_key` is the key of the previous pair.
pub(crate) fn check_pairs(pairs: &[(Bytes, Bytes)], last_key: &mut Bytes) -> Result<(), StorageError> {
    for (key, value) in pairs {
        if key.len() > STATE_KEY_BYTES || value.len() > STATE_VALUE_BYTES {
            return Err(StorageError::Source { reason: "a state record is over its limit".to_owned() });
        }
        if key <= last_key {
            return Err(StorageError::Source { reason: "state records are not in order".to_owned() });
        }
        last_key.clone_from(key);
    }
    Ok(())
}

impl StateShared {
    /// Removes all records of a generation that is not valid, some at a time.
    pub(crate) fn remove_generation(&self, generation: u32) -> Result<(), StorageError> {
        for space in STATE_SPACES {
            let range = key::generation_range(self.shard, space, generation);
            remove_range(&self.shared.disk, range, |writes| self.shared.submit_and_wait(WriterWork::Writes(writes)))?;
        }
        self.log.request_sweep();
        Ok(())
    }
}

/// Returns the keys of the log records that an unfinished installation may have left.
pub(crate) fn staged_records(shard: chat::ids::ShardId, last: Option<LogPosition>) -> Range<Vec<u8>> {
    key::log_range(shard, last.map_or(0, |last| last.index + 1)..u64::MAX)
}

/// Removes all records in `range`, some at a time.
pub(crate) fn remove_range<E: From<StorageError>>(
    disk: &RecordDatabase,
    mut range: Range<Vec<u8>>,
    mut write: impl FnMut(Vec<Write>) -> Result<(), E>,
) -> Result<(), E> {
    loop {
        let keys = disk.keys(range.clone(), REMOVE_KEYS)?;
        let Some(last) = keys.last() else { return Ok(()) };
        range.start = [&last[..], &[0]].concat();
        write(keys.into_iter().map(Write::remove).collect())?;
    }
}
