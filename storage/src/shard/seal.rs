//! Moves old history from sled into segments, and merges state segments.
//!
//! **Invariant:** records leave sled only behind the record that names their segment. A crash in between leaves them in
//! both places, and the next step moves them again.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use chat::state::history::is_history;

use super::log::LogShared;
use super::state::{StateShared, StateStore};
use crate::disk::{RecordDatabase, Write};
use crate::error::{StorageError, WriterError};
use crate::history::log::{LogSegment, SealedRecords, read_recent};
use crate::history::{
    Change, MergedChanges, SegmentAge, StateSegment, StateSegmentWriter, due_merge, skip_other_space,
};
use crate::key;
use crate::limits::{
    LOG_SEGMENT_BYTES, LOG_SEGMENT_SPAN, REMOVE_KEYS, SEGMENT_MERGE_MS, SEGMENT_MERGE_RETRY_MS, SEGMENT_SEAL_MS,
    STATE_SEGMENT_MAX_RECORDS, STATE_SEGMENT_RECORDS,
};
use crate::memory::StateLayout;
use crate::writer::WriterWork;

/// The amounts of a shard's history that are worth a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SegmentSizes {
    pub log_bytes: usize,
    pub state_records: usize,
}

impl Default for SegmentSizes {
    fn default() -> Self {
        Self { log_bytes: LOG_SEGMENT_BYTES, state_records: STATE_SEGMENT_RECORDS }
    }
}

impl StateStore {
    /// Writes at most one segment of the log and one of the state. Returns true if there may be more to do. Waits for
    /// the disk: for the blocking pool.
    pub fn seal_history(&self, sizes: SegmentSizes, now_ms: u64) -> Result<bool, StorageError> {
        let state = &self.0;
        let Some(lock) = state.log.segments_lock.try_lock().filter(|_| state.shared.writes_segments()) else {
            return Ok(false);
        };
        state.shared.queue.check_open()?;
        let of_log = state.log.seal(sizes.log_bytes);
        let of_state = state.seal(sizes.state_records, now_ms);
        drop(lock);
        self.sweep_segments()?;
        Ok(of_log? | of_state?)
    }

    /// Removes the files of segments that were replaced or never finished. For the blocking pool.
    pub fn sweep_segments(&self) -> Result<(), StorageError> {
        let log = &self.0.log;
        let Some(_lock) = log.segments_lock.try_lock() else { return Ok(()) };
        // After a failure, sled may show changes that are not durable.
        log.shared.queue.check_open()?;
        if !log.needs_sweep.swap(false, Ordering::Relaxed) {
            return Ok(());
        }
        log.shared.disk.sweep_segments(log.shard).inspect_err(|_| log.request_sweep())
    }
}

impl LogShared {
    pub(super) fn request_sweep(&self) {
        self.needs_sweep.store(true, Ordering::Relaxed);
    }

    /// Moves the oldest purged records out of sled, if they fill a segment or belong into an existing one.
    fn seal(&self, full_bytes: usize) -> Result<bool, StorageError> {
        let disk = &self.shared.disk;
        let Some(unpurged) = self.bounds().purged.map(|purged| purged.index + 1) else { return Ok(false) };
        let mut from = 0;
        while from < unpurged
            && let Some(first) =
                disk.first_key(key::log_range(self.shard, from..unpurged))?.and_then(|key| key::log_index(&key))
        {
            match LogSegment::at_or_after(disk, self.shard, first)? {
                Some(segment) if segment.span.contains(&first) => {
                    if self.rewrite_segment(&segment, |_| true)? {
                        return Ok(true);
                    }
                    from = segment.span.end;
                }
                next => return self.seal_new(first..unpurged, next, full_bytes),
            }
        }
        Ok(false)
    }

    /// Begins a segment with the first of `purged`, if there are enough records or `next` leaves no room for more.
    fn seal_new(&self, purged: Range<u64>, next: Option<LogSegment>, full_bytes: usize) -> Result<bool, StorageError> {
        let Range { start: first, end: unpurged } = purged;
        let limit = next.map_or(u64::MAX, |next| next.span.start).min(first + LOG_SEGMENT_SPAN);
        // Counting reads the records, so it is not repeated while nothing is purged.
        let mut too_small = self.too_small_to_seal.lock();
        if *too_small == purged {
            return Ok(false);
        }
        let records = read_recent(&self.shared.disk, self.shard, first..limit.min(unpurged), full_bytes)?;
        let is_full = limit <= unpurged || records.values().map(Vec::len).sum::<usize>() >= full_bytes;
        let Some((last, _)) = records.last_key_value().filter(|_| is_full) else {
            *too_small = purged;
            return Ok(false);
        };
        self.store_segment(first..last + 1, &records, None)?;
        self.evict(records.into_keys().collect()).map(|()| true)
    }

    /// Writes a segment again, with the records for which `keep` returns true. Repaired ones come from sled.
    /// Returns false and keeps the file if one cannot be read: it may be the only copy, and the error may pass.
    pub(super) fn rewrite_segment(&self, old: &LogSegment, keep: impl Fn(u64) -> bool) -> Result<bool, StorageError> {
        let disk = &self.shared.disk;
        let unpurged = self.bounds().purged.map_or(0, |purged| purged.index + 1);
        let recent = read_recent(disk, self.shard, old.span.start..old.span.end.min(unpurged), usize::MAX)?;
        let moved = recent.keys().copied().collect();
        let is_needed = old.indexes(old.span.clone()).any(&keep);
        let mut records = if is_needed { old.read(disk, old.span.clone(), usize::MAX)? } else { SealedRecords::new() };
        records.extend(recent);
        records.retain(|index, _| keep(*index));
        if records.values().any(Vec::is_empty) {
            return Ok(false);
        }
        self.store_segment(old.span.clone(), &records, Some(old))?;
        old.remove_file(disk);
        self.evict(moved).map(|()| true)
    }

    /// Durable on return. The caller holds `segments_lock`.
    pub(super) fn store_segment(
        &self,
        span: Range<u64>,
        records: &SealedRecords,
        replaced: Option<&LogSegment>,
    ) -> Result<(), StorageError> {
        let disk = &self.shared.disk;
        self.request_sweep();
        let mut writes = Vec::new();
        if !records.is_empty() {
            writes.push(LogSegment::write(disk, self.shard, span, records)?.insertion(disk));
        }
        writes.extend(replaced.map(LogSegment::removal));
        self.shared.submit_and_wait(WriterWork::Writes(writes))
    }

    pub(super) fn evict(&self, indexes: Vec<u64>) -> Result<(), StorageError> {
        indexes.chunks(REMOVE_KEYS).try_for_each(|some| {
            let removals = some.iter().map(|index| Write::remove(key::log(self.shard, *index)));
            self.shared.submit_and_wait(WriterWork::Writes(removals.collect()))
        })
    }
}

impl StateShared {
    /// Merges segments, or else moves history out of sled, if that is due.
    fn seal(&self, full_records: usize, now_ms: u64) -> Result<bool, StorageError> {
        let segments = self.segments();
        let sizes: Vec<u64> = segments.iter().map(|segment| segment.change_count()).collect();
        let hides_too_long =
            segments.iter().rev().skip(1).any(|newer| newer.age().oldest_ms.abs_diff(now_ms) >= SEGMENT_MERGE_MS);
        let due = hides_too_long.then_some(segments.len()).or_else(|| due_merge(&sizes, full_records as u64));
        // A merge that lacks space or meets damage must not keep new history in sled.
        let mut failed_ms = self.merge_failed_ms.lock();
        if let Some(count) =
            due.filter(|_| failed_ms.is_none_or(|failed_ms| failed_ms.abs_diff(now_ms) >= SEGMENT_MERGE_RETRY_MS))
        {
            return self.merge(&segments, count).map(|()| true).inspect_err(|_| *failed_ms = Some(now_ms));
        }
        let newest = segments.first().map(|newest| newest.age());
        let is_late = newest.is_some_and(|newest| newest.newest_ms.abs_diff(now_ms) >= SEGMENT_SEAL_MS);
        let full_records = if is_late { 1 } else { full_records };
        if self.memory.has_plain_keys() || self.memory.layout.read().history_writes < full_records {
            return Ok(false);
        }
        // Many writes replace a record, so fewer records than writes are enough.
        self.seal_recent(full_records.div_ceil(2), now_ms).map(|_| true)
    }

    /// As [`Self::move_history`], while it keeps track of the writes that arrive meanwhile.
    pub(super) fn seal_recent(&self, min_records: usize, now_ms: u64) -> Result<usize, StorageError> {
        self.change_layout(|layout, _| {
            layout.written_while_moving = Some(BTreeSet::new());
            layout.history_writes = 0;
            Ok(())
        })?;
        let moved = self.move_history(min_records, now_ms);
        let left = moved.clone().unwrap_or(usize::MAX);
        self.change_layout(move |layout, _| {
            layout.written_while_moving = None;
            layout.history_writes = layout.history_writes.saturating_add(left);
            Ok(())
        })?;
        moved
    }

    /// Moves history into a new segment if sled has `min_records` of it. Returns how many records may be left.
    fn move_history(&self, min_records: usize, now_ms: u64) -> Result<usize, StorageError> {
        let mut changes: Vec<Change> = Vec::new();
        let mut next = Some(Bytes::new());
        while let Some(from) = next.take_if(|_| changes.len() < STATE_SEGMENT_MAX_RECORDS) {
            let (piece, later) = self.memory.layout.read().read_piece(&self.shared.disk, &from, None)?;
            changes.extend(piece.into_iter().filter(|(key, _)| is_history(key)));
            next = later.map(skip_other_space);
        }
        if next.is_none() && changes.len() < min_records {
            return Ok(changes.len());
        }
        self.add_segment(&changes, now_ms)?;
        for some in changes.chunks(REMOVE_KEYS) {
            let keys = some.iter().map(|(key, _)| key.clone()).collect();
            self.change_layout(move |layout, disk| layout.evict(disk, keys))?;
        }
        Ok(if next.is_some() { usize::MAX } else { 0 })
    }

    /// Writes the newest segment.
    pub(super) fn add_segment(&self, changes: &[Change], now_ms: u64) -> Result<(), StorageError> {
        let number = self.segments().first().map_or(0, |newest| newest.age().number + 1);
        let age = SegmentAge { number, oldest_ms: now_ms, newest_ms: now_ms };
        let segment = self.write_segment(changes.iter().cloned().map(Ok), age)?;
        self.change_layout(move |layout, disk| {
            disk.write(vec![segment.insertion(disk)])?;
            layout.segments.insert(0, segment);
            Ok(())
        })
    }

    /// Replaces the `count` newest segments by one.
    fn merge(&self, segments: &[Arc<StateSegment>], count: usize) -> Result<(), StorageError> {
        self.shared.disk.segment_files.check_space(segments[..count].iter().map(|segment| segment.bytes()).sum())?;
        let changes = MergedChanges::new(segments[..count].iter().map(|segment| segment.changes(&[])).collect());
        let has_older = count < segments.len();
        let needed = changes.filter(|change| has_older || !matches!(change, Ok((_, None))));
        let merged = self.write_segment(
            needed,
            SegmentAge { oldest_ms: segments[count - 1].age().oldest_ms, ..segments[0].age() },
        )?;
        self.change_layout(move |layout, disk| {
            let mut writes = vec![merged.insertion(disk)];
            writes.extend(layout.segments.splice(..count, [merged]).map(|old| old.removal()));
            disk.write_atomically(writes)
        })?;
        // The old files are removed next.
        self.shared.submit_and_wait(WriterWork::ChangeLayout(Box::new(RecordDatabase::commit)))
    }

    pub(super) fn write_segment(
        &self,
        changes: impl Iterator<Item = Result<Change, StorageError>>,
        age: SegmentAge,
    ) -> Result<Arc<StateSegment>, StorageError> {
        self.log.request_sweep();
        let mut writer = StateSegmentWriter::create(&self.shared.disk, self.shard)?;
        for (number, change) in changes.enumerate() {
            // A node that stops does not wait for a long merge.
            if number.is_multiple_of(STATE_SEGMENT_RECORDS) {
                self.shared.queue.check_open()?;
            }
            let (key, value) = change?;
            writer.add(&key, value.as_deref())?;
        }
        writer.finish(self.generation(), age)
    }

    /// Runs `change` on the storage thread, and waits for it.
    pub(super) fn change_layout(
        &self,
        change: impl FnOnce(&mut StateLayout, &RecordDatabase) -> Result<(), WriterError> + Send + 'static,
    ) -> Result<(), StorageError> {
        let memory = self.memory.clone();
        self.shared
            .submit_and_wait(WriterWork::ChangeLayout(Box::new(move |disk| change(&mut memory.layout.write(), disk))))
    }
}
