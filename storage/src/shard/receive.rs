//! Writes the history in another node's copy straight into segments, so that it never fills sled.

use std::sync::Arc;

use chat::state::history::is_history;

use super::state::{StateShared, StateStore};
use crate::disk::Write;
use crate::error::StorageError;
use crate::history::log::{SealedRecords, end_of_segments};
use crate::history::{SegmentAge, StateSegmentWriter};
use crate::key;
use crate::limits::{LOG_SEGMENT_BYTES, LOG_SEGMENT_SPAN, STATE_SEGMENT_RECORDS};
use crate::memory::{StateLayout, StatePair};
use crate::record::{self, LogRecord};

/// Takes the log records of a copy for an empty replica. They are committed, so each full segment is kept even if the
/// copy breaks off, and the next copy goes on behind it.
pub struct RecordReceiver {
    state: Arc<StateShared>,
    generation: u32,
    waiting: Vec<LogRecord>,
    bytes: usize,
}

impl StateStore {
    /// Returns none if the log is not empty, or if the directory has an older format.
    pub fn record_receiver(&self) -> Option<RecordReceiver> {
        let state = self.0.clone();
        let is_possible = state.shared.writes_segments() && state.log.bounds().last.is_none();
        is_possible.then(|| RecordReceiver { generation: state.generation(), state, waiting: Vec::new(), bytes: 0 })
    }

    /// Returns the index up to which a copy for this replica needs no log records.
    pub fn has_records_through(&self) -> Result<Option<u64>, StorageError> {
        let received = end_of_segments(&self.0.shared.disk, self.0.shard)?.checked_sub(1);
        Ok(received.max(self.applied().position.map(|position| position.index)))
    }
}

impl RecordReceiver {
    /// Adds records, which come in order. Waits for the disk: for the blocking pool.
    pub fn add(&mut self, records: Vec<LogRecord>) -> Result<(), StorageError> {
        let log = self.state.log.clone();
        let _lock = log.segments_lock.lock();
        self.add_locked(records)
    }

    pub(super) fn add_locked(&mut self, records: Vec<LogRecord>) -> Result<(), StorageError> {
        for record in records {
            let index = record.position.index;
            if self.waiting.last().is_some_and(|last| index <= last.position.index) {
                return Err(StorageError::Source { reason: format!("log record {index} is out of place") });
            }
            let is_too_far = self.waiting.first().is_some_and(|first| index - first.position.index >= LOG_SEGMENT_SPAN);
            if is_too_far || self.bytes >= LOG_SEGMENT_BYTES {
                self.store()?;
            }
            self.bytes += record.size_hint();
            self.waiting.push(record);
        }
        Ok(())
    }

    /// Returns the records that did not fill a segment. They are installed with the state.
    pub fn into_rest(self) -> Vec<LogRecord> {
        self.waiting
    }

    fn store(&mut self) -> Result<(), StorageError> {
        let StateShared { shard, shared, log, .. } = &*self.state;
        // If the shard was removed meanwhile, the earlier segments are gone.
        if self.state.generation() != self.generation {
            return Err(StorageError::Replaced { shard: *shard });
        }
        let start = end_of_segments(&shared.disk, *shard)?;
        let mut records = SealedRecords::new();
        for record in self.waiting.drain(..).filter(|record| record.position.index >= start) {
            let index = record.position.index;
            let write = record::encode_with(&record, |plain| shared.disk.seal(key::log(*shard, index), plain));
            records.extend(write.value.map(|sealed| (index, sealed)));
        }
        self.bytes = 0;
        let (Some((first, _)), Some((last, _))) = (records.first_key_value(), records.last_key_value()) else {
            return Ok(());
        };
        log.store_segment(*first..last + 1, &records, None)
    }
}

/// Takes the pairs of a staged state. A little history goes to sled, as on the other node, and the rest into one
/// segment. The caller holds `segments_lock`.
pub(super) struct PairReceiver<'a> {
    state: &'a StateShared,
    generation: u32,
    layout: StateLayout,
    history_records: usize,
    segment: Option<StateSegmentWriter<'a>>,
}

impl<'a> PairReceiver<'a> {
    pub(super) fn new(state: &'a StateShared, generation: u32) -> Self {
        let layout = StateLayout::empty(state.shard, generation, state.shared.encrypts_keys());
        Self { state, generation, layout, history_records: 0, segment: None }
    }

    /// Adds pairs, which come in order. Returns the writes for sled.
    pub(super) fn add(&mut self, mut pairs: Vec<StatePair>) -> Result<Vec<Write>, StorageError> {
        let shared = &self.state.shared;
        self.history_records += pairs.iter().filter(|(key, _)| is_history(key)).count();
        let is_worth = self.history_records > STATE_SEGMENT_RECORDS / 2;
        if self.segment.is_none() && is_worth && shared.writes_segments() && !self.layout.has_plain_keys() {
            self.state.log.request_sweep();
            self.segment = Some(StateSegmentWriter::create(&shared.disk, self.state.shard)?);
        }
        if let Some(segment) = &mut self.segment {
            pairs
                .extract_if(.., |(key, _)| is_history(key))
                .try_for_each(|(key, value)| segment.add(&key, Some(&value)))?;
        }
        Ok(self.layout.append(&shared.disk, &pairs))
    }

    /// Returns the layout, and the last writes for sled.
    pub(super) fn finish(mut self) -> Result<(StateLayout, Vec<Write>), StorageError> {
        self.layout
            .segments
            .extend(self.segment.map(|writer| writer.finish(self.generation, SegmentAge::default())).transpose()?);
        let writes = self.layout.segments.iter().map(|segment| segment.insertion(&self.state.shared.disk)).collect();
        Ok((self.layout, writes))
    }
}
