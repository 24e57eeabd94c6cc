//! One shard's Raft log: the newest records are in memory, the others in sled or in segments.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::ShardId;
use parking_lot::Mutex;

use crate::disk::{self, RecordDatabase, Write};
use crate::error::StorageError;
use crate::history;
use crate::history::log::SegmentCursor;
use crate::key::{self, meta};
use crate::limits::{DAMAGED_TAIL_RECORDS, LOG_TAIL_BYTES};
use crate::record::{self, LogPosition, LogRecord, StateMarker};

/// The bounds of a log. Records up to `purged` no longer belong to Raft, but stay readable with
/// [`crate::LogStore::get`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LogBounds {
    pub purged: Option<LogPosition>,
    /// The last record, or `purged` if there is none after it.
    pub last: Option<LogPosition>,
}

/// The log that readers and the storage thread share.
pub(crate) struct LogMemory {
    pub(crate) shard: ShardId,
    contents: Mutex<LogContents>,
}

#[derive(Default)]
struct LogContents {
    bounds: LogBounds,
    /// The first index of the log: an empty log can start anywhere.
    first: u64,
    /// The newest records, including all that are not yet in sled.
    tail: BTreeMap<u64, Arc<LogRecord>>,
    tail_bytes: usize,
    /// Records below this index are in sled.
    written: u64,
    /// Incremented by truncations: a report about records from before one does not change `written`.
    epoch: u64,
    vote: Option<Bytes>,
    /// The last position of the longest log of this shard that this node has removed.
    vote_floor: Option<LogPosition>,
    committed: Option<LogPosition>,
    committed_changed: bool,
    /// Indexes of damaged records behind the last one whose position is known, in order.
    damaged_tail: Vec<u64>,
}

/// Appended records. Reports to the log that sled has the records below `through`.
pub(crate) struct AppendedEntries {
    pub(crate) log: Arc<LogMemory>,
    pub(crate) through: u64,
    pub(crate) epoch: u64,
}

impl LogMemory {
    pub(crate) fn open(disk: &RecordDatabase, shard: ShardId) -> Result<Self, StorageError> {
        let purged: Option<LogPosition> = disk.load(&key::named(shard, meta::PURGED))?;
        let saved = disk.load::<Option<LogPosition>>(&key::named(shard, meta::COMMITTED))?.flatten();
        let marker: StateMarker = disk.load(&key::named(shard, meta::APPLIED))?.unwrap_or_default();
        let LogEnd { last: last_stored, damaged_tail } = find_end(disk, shard, &[marker.applied.position, saved])?;
        let last = [purged, last_stored].into_iter().flatten().max_by_key(|position| position.index);
        // The committed position is stored with records that come before it, and a power cut may lose the one that it
        // refers to. Raft applies up to it when it starts, and fails without that record. It learns the committed
        // position again.
        let committed = saved.filter(|saved| last.is_some_and(|last| saved.index <= last.index));
        let first = disk.first_key(key::log_range(shard, 0..u64::MAX))?.and_then(|key| key::log_index(&key));
        let contents = LogContents {
            bounds: LogBounds { purged, last },
            first: first.unwrap_or_default(),
            written: last.map_or(0, |last| last.index + 1),
            vote: disk.load(&key::named(shard, meta::VOTE))?,
            vote_floor: disk.load(&key::named(shard, meta::VOTE_FLOOR))?,
            committed,
            committed_changed: committed != saved,
            damaged_tail,
            ..LogContents::default()
        };
        Ok(Self { shard, contents: Mutex::new(contents) })
    }

    /// Marks the records below `through` as written to sled.
    pub(crate) fn mark_written(&self, through: u64, epoch: u64) {
        let mut contents = self.contents.lock();
        if contents.epoch == epoch {
            contents.written = contents.written.max(through);
            contents.evict();
        }
    }

    /// True if the record at `index` is in sled, or does not exist.
    pub(crate) fn is_written(&self, index: u64) -> bool {
        let contents = self.contents.lock();
        index < contents.written || !contents.tail.contains_key(&index)
    }

    /// Returns the write of the committed position if it has changed. It is written with the next records.
    pub(crate) fn take_committed_write(&self, disk: &RecordDatabase) -> Option<Write> {
        let mut contents = self.contents.lock();
        let changed = std::mem::take(&mut contents.committed_changed);
        changed.then(|| self.seal(disk, meta::COMMITTED, &contents.committed))
    }

    fn seal<T: serde::Serialize>(&self, disk: &RecordDatabase, name: &str, value: &T) -> Write {
        disk.seal(key::named(self.shard, name), &record::encode(value))
    }

    pub(crate) fn purged_write(&self, disk: &RecordDatabase, position: LogPosition) -> Write {
        self.seal(disk, meta::PURGED, &position)
    }

    pub(crate) fn bounds(&self) -> LogBounds {
        self.contents.lock().bounds
    }

    pub(crate) fn get(
        &self,
        disk: &RecordDatabase,
        index: u64,
        cursor: &mut SegmentCursor,
    ) -> Result<Option<Arc<LogRecord>>, StorageError> {
        {
            let contents = self.contents.lock();
            if contents.bounds.last.is_none_or(|last| index > last.index) {
                return Ok(None);
            }
            if let Some(record) = contents.tail.get(&index) {
                return Ok(Some(record.clone()));
            }
        }
        let key = key::log(self.shard, index);
        let plain = history::log::get(disk, self.shard, index, cursor).transpose();
        let record = plain.map(|plain| decode(&key, index, &plain?).map(Arc::new));
        record.transpose().map_err(|error| disk.damage.report(error))
    }

    /// Returns the record at `index` if it is in memory, where the newest ones are.
    pub(crate) fn cached(&self, index: u64) -> Option<Arc<LogRecord>> {
        self.contents.lock().tail.get(&index).cloned()
    }

    /// Returns the records with index `from..to_exclusive` that are not purged, as many as fit `max_bytes` of payload,
    /// and at least one if there is any.
    pub(crate) fn read(
        &self,
        disk: &RecordDatabase,
        from: u64,
        to_exclusive: u64,
        max_bytes: usize,
    ) -> Result<Vec<Arc<LogRecord>>, StorageError> {
        let (range, tail) = {
            let contents = self.contents.lock();
            let from = from.max(contents.bounds.purged.map_or(contents.first, |purged| purged.index + 1));
            let to = to_exclusive.min(contents.bounds.last.map_or(0, |last| last.index + 1));
            if from >= to {
                return Ok(Vec::new());
            }
            let mut tail = RecordBatch::new(max_bytes);
            let _ = contents.tail.range(from..to).try_for_each(|(_, record)| tail.push(record.clone()).then_some(()));
            (from..tail.records.first().map_or(to, |record| record.position.index), tail.records)
        };
        if range.is_empty() {
            // The usual case: the records were appended just now.
            return Ok(tail);
        }
        let mut batch = RecordBatch::new(max_bytes);
        let report = |error| disk.damage.report(error);
        for item in disk.range(key::log_range(self.shard, range.clone())) {
            let (key, plain) = item.map_err(report)?;
            let expected = range.start + batch.records.len() as u64;
            if key::log_index(&key) != Some(expected) {
                return Err(report(missing_record(self.shard, expected)));
            }
            if !batch.push(Arc::new(decode(&key, expected, &plain).map_err(report)?)) {
                return Ok(batch.records);
            }
        }
        let next = range.start + batch.records.len() as u64;
        if next < range.end {
            return Err(report(missing_record(self.shard, next)));
        }
        for record in tail {
            if !batch.push(record) {
                break;
            }
        }
        Ok(batch.records)
    }

    /// Returns the stored records with index `from..=through`, up to about `max_bytes`, and at least one if
    /// there is any.
    pub(crate) fn read_stored(
        &self,
        disk: &RecordDatabase,
        from: u64,
        through: u64,
        max_bytes: usize,
    ) -> Result<Vec<LogRecord>, StorageError> {
        let mut records = Vec::new();
        let mut bytes = 0;
        for (index, sealed) in history::log::read(disk, self.shard, from..through.saturating_add(1), max_bytes)? {
            let key = key::log(self.shard, index);
            let report = |error| disk.damage.report(error);
            let plain = history::log::open(disk, self.shard, index, &sealed).map_err(report)?;
            bytes += plain.len();
            if bytes > max_bytes && !records.is_empty() {
                break;
            }
            records.push(decode(&key, index, &plain).map_err(report)?);
        }
        Ok(records)
    }

    /// Appends records directly after the last one. They are readable on return.
    pub(crate) fn append(self: &Arc<Self>, records: &[Arc<LogRecord>]) -> Result<AppendedEntries, StorageError> {
        let mut contents = self.contents.lock();
        check_order(self.shard, contents.bounds.last, records)?;
        contents.append(records);
        let through = contents.bounds.last.map_or(0, |last| last.index + 1);
        Ok(AppendedEntries { log: self.clone(), through, epoch: contents.epoch })
    }

    /// Removes all records after `last` from memory. Returns the writes that remove them from sled, from the end
    /// backwards, so that a crash in between leaves no gap.
    pub(crate) fn truncate(&self, last: Option<LogPosition>) -> Vec<Write> {
        let mut contents = self.contents.lock();
        let first_removed = last.map_or(0, |last| last.index + 1);
        let end = contents.bounds.last.map_or(0, |last| last.index + 1);
        let removed = contents.tail.split_off(&first_removed);
        contents.tail_bytes -= removed.values().map(|record| record.payload.len()).sum::<usize>();
        contents.bounds.last = last;
        contents.written = contents.written.min(first_removed);
        contents.epoch += 1;
        (first_removed..end).rev().map(|index| Write::remove(key::log(self.shard, index))).collect()
    }

    /// Marks the records through `through` as no longer part of Raft's log, after a purge or the installation of a
    /// snapshot.
    pub(crate) fn purge(&self, through: LogPosition) {
        self.contents.lock().purge(through);
    }

    /// Clears the log. Keeps its vote and the last position that candidates must have.
    pub(crate) fn clear(&self) {
        let mut contents = self.contents.lock();
        *contents = LogContents {
            epoch: contents.epoch + 1,
            vote: contents.vote.take(),
            vote_floor: contents.vote_floor.max(contents.bounds.last),
            ..LogContents::default()
        };
    }

    /// Returns the write of the position that [`LogMemory::clear`] will keep.
    pub(crate) fn vote_floor_write(&self, disk: &RecordDatabase) -> Option<Write> {
        let contents = self.contents.lock();
        let floor = contents.vote_floor.max(contents.bounds.last);
        floor.map(|floor| self.seal(disk, meta::VOTE_FLOOR, &floor))
    }

    pub(crate) fn vote_floor(&self) -> Option<LogPosition> {
        self.contents.lock().vote_floor
    }

    /// Returns the indexes of damaged records behind the last known one.
    pub(crate) fn damaged_tail(&self) -> Vec<u64> {
        self.contents.lock().damaged_tail.clone()
    }

    /// Called when these records were removed.
    pub(crate) fn clear_damaged_tail(&self) {
        self.contents.lock().damaged_tail.clear();
    }

    /// True if `index` is that of the first damaged record behind the last known one. Fails for all others behind it.
    pub(crate) fn is_next_damaged(&self, index: u64) -> Result<bool, StorageError> {
        let contents = self.contents.lock();
        let ends_log = contents.damaged_tail.first() == Some(&index);
        if !ends_log && contents.bounds.last.is_none_or(|last| index > last.index) {
            let what = format!("cannot rewrite record {index} beyond the end of the log");
            return Err(StorageError::OutOfOrder { shard: self.shard, what });
        }
        Ok(ends_log)
    }

    /// Makes a rewritten record the last one. It was the first damaged record behind the last known one.
    pub(crate) fn accept_rewritten(&self, position: LogPosition) {
        let mut contents = self.contents.lock();
        contents.damaged_tail.remove(0);
        contents.bounds.last = Some(position);
        contents.written = position.index + 1;
    }

    pub(crate) fn vote(&self) -> Option<Bytes> {
        self.contents.lock().vote.clone()
    }

    pub(crate) fn set_vote(&self, vote: Bytes) {
        self.contents.lock().vote = Some(vote);
    }

    pub(crate) fn committed(&self) -> Option<LogPosition> {
        self.contents.lock().committed
    }

    pub(crate) fn set_committed(&self, committed: Option<LogPosition>) {
        let mut contents = self.contents.lock();
        contents.committed_changed |= contents.committed != committed;
        contents.committed = committed;
    }
}

impl LogContents {
    fn evict(&mut self) {
        while self.tail_bytes > LOG_TAIL_BYTES
            && let Some(oldest) = self.tail.first_entry()
            && *oldest.key() < self.written
        {
            self.tail_bytes -= oldest.remove().payload.len();
        }
    }

    fn purge(&mut self, through: LogPosition) {
        if self.bounds.purged.is_none_or(|purged| purged.index < through.index) {
            self.bounds.purged = Some(through);
        }
        if self.bounds.last.is_none_or(|last| last.index < through.index) {
            self.bounds.last = Some(through);
        }
    }

    fn append(&mut self, records: &[Arc<LogRecord>]) {
        if let (None, Some(first)) = (self.bounds.last, records.first()) {
            self.first = first.position.index;
        }
        for record in records {
            self.tail_bytes += record.payload.len();
            self.tail.insert(record.position.index, record.clone());
            self.bounds.last = Some(record.position);
        }
    }
}

/// Collects records up to a size.
struct RecordBatch {
    records: Vec<Arc<LogRecord>>,
    bytes: usize,
    max_bytes: usize,
}

impl RecordBatch {
    fn new(max_bytes: usize) -> Self {
        Self { records: Vec::new(), bytes: 0, max_bytes }
    }

    fn push(&mut self, record: Arc<LogRecord>) -> bool {
        self.bytes += record.payload.len();
        let fits = self.bytes <= self.max_bytes || self.records.is_empty();
        if fits {
            self.records.push(record);
        }
        fits
    }
}

fn check_order(shard: ShardId, last: Option<LogPosition>, records: &[Arc<LogRecord>]) -> Result<(), StorageError> {
    let mut expected = last.map(|last| last.index + 1);
    for record in records {
        let index = record.position.index;
        if let Some(expected) = expected.filter(|expected| *expected != index) {
            return Err(StorageError::OutOfOrder {
                shard,
                what: format!("record {index} was appended, expected {expected}"),
            });
        }
        expected = Some(index + 1);
    }
    Ok(())
}

fn missing_record(shard: ShardId, index: u64) -> StorageError {
    disk::corrupt(&key::log(shard, index), "the record is missing".to_owned())
}

fn decode(key: &[u8], index: u64, plain: &[u8]) -> Result<LogRecord, StorageError> {
    let record: LogRecord = disk::decode(key, plain)?;
    if record.position.index != index || key::log_index(key) != Some(index) {
        return Err(disk::corrupt(key, format!("it contains record {}, expected {index}", record.position.index)));
    }
    Ok(record)
}

/// The last record in sled whose position is known, and the damaged ones behind it.
struct LogEnd {
    last: Option<LogPosition>,
    damaged_tail: Vec<u64>,
}

/// Searches backwards for the last record whose position is known, because it can be decrypted or because it is one of
/// `known`.
fn find_end(disk: &RecordDatabase, shard: ShardId, known: &[Option<LogPosition>]) -> Result<LogEnd, StorageError> {
    let mut damaged_tail = Vec::new();
    for checked in disk.check_records(key::log_range(shard, 0..u64::MAX)).rev() {
        let checked = checked?;
        let index = key::log_index(&checked.key).unwrap_or_default();
        let last = match checked.opened {
            Ok(()) => match disk.get(&checked.key)? {
                Some(plain) => Some(decode(&checked.key, index, &plain)?.position),
                None => None,
            },
            Err(_) => known.iter().flatten().find(|position| position.index == index).copied(),
        };
        if last.is_some() {
            damaged_tail.reverse();
            return Ok(LogEnd { last, damaged_tail });
        }
        damaged_tail.push(index);
        if damaged_tail.len() > DAMAGED_TAIL_RECORDS {
            return Err(disk::corrupt(
                &checked.key,
                format!("more than {DAMAGED_TAIL_RECORDS} records at the end of the log are damaged"),
            ));
        }
    }
    damaged_tail.reverse();
    Ok(LogEnd { last: None, damaged_tail })
}
