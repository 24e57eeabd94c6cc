//! Removes log records that are purged and contain no message that is still referenced. Restores such records if they
//! are missing.

use super::log::LogStore;
use crate::disk::Write;
use crate::error::StorageError;
use crate::history::log::{self, LogSegment};
use crate::key;
use crate::limits::COLLECT_RECORDS;
use crate::record::{self, LogRecord};
use crate::writer::WriterWork;

/// The result of one step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Collected {
    pub removed: usize,
    /// The index at which the next step continues, or none at the end.
    pub next: Option<u64>,
}

impl LogStore {
    /// Returns the index of the first stored record, purged or not.
    pub fn first_stored(&self) -> Result<Option<u64>, StorageError> {
        Ok(log::read(&self.0.shared.disk, self.0.shard, 0..u64::MAX, 0)?.into_keys().next())
    }

    /// Removes the purged records from `from` up to `through` for which `keep` returns false. Checks a limited number
    /// of records, or one segment. The state on which `keep` is based must be durable: after a crash it must not refer to removed
    /// records. Reads keys from sled: for the blocking pool.
    pub fn collect(&self, from: u64, through: u64, keep: impl Fn(u64) -> bool) -> Result<Collected, StorageError> {
        let log = &self.0;
        let Some(purged) = log.bounds().purged else { return Ok(Collected { removed: 0, next: None }) };
        let end = through.min(purged.index).saturating_add(1);
        if from >= end {
            return Ok(Collected { removed: 0, next: None });
        }
        let _segments = log.segments_lock.lock();
        let stop = match LogSegment::at_or_after(&log.shared.disk, log.shard, from)? {
            Some(mut segment) if segment.span.contains(&from) => {
                let stop = segment.span.end.min(end);
                let keep = |index| !(from..stop).contains(&index) || keep(index);
                let mut dead = log.stored_indexes(from..stop)?;
                dead.retain(|index| !keep(*index));
                let removed = dead.len();
                if removed > 0 && !log.rewrite_segment(&segment, keep)? {
                    segment.retain(keep);
                    log.shared.write(vec![segment.insertion(&log.shared.disk)])?;
                    log.evict(dead)?;
                }
                return Ok(Collected { removed, next: (stop < end).then_some(stop) });
            }
            next => next.map_or(end, |next| next.span.start.min(end)),
        };
        let keys = log.shared.disk.keys(key::log_range(log.shard, from..stop), COLLECT_RECORDS)?;
        let next = (keys.len() == COLLECT_RECORDS).then(|| keys.last().and_then(|key| key::log_index(key))).flatten();
        let dead = |key: &Vec<u8>| key::log_index(key).is_some_and(|index| !keep(index));
        let removes: Vec<Write> = keys.into_iter().filter(dead).map(Write::remove).collect();
        let removed = removes.len();
        if removed > 0 {
            // They must be gone before the next segment is written.
            log.shared.submit_and_wait(WriterWork::Writes(removes))?;
        }
        Ok(Collected { removed, next: next.map(|last| last + 1).or((stop < end).then_some(stop)) })
    }

    /// Writes purged records again that are missing or no longer referenced. Durable on return.
    pub fn fill(&self, records: &[LogRecord]) -> Result<(), StorageError> {
        let log = &self.0;
        let _lock = log.lock_writes();
        let purged = log.bounds().purged.map_or(0, |purged| purged.index + 1);
        if let Some(record) = records.iter().find(|record| record.position.index >= purged) {
            let what = format!("cannot restore record {}: it is not purged yet", record.position.index);
            return Err(StorageError::OutOfOrder { shard: log.shard, what });
        }
        let key = |record: &LogRecord| key::log(log.shard, record.position.index);
        let seal = |record: &LogRecord| log.shared.disk.seal(key(record), &record::encode(record));
        log.shared.submit_and_wait(WriterWork::Writes(records.iter().map(seal).collect()))
    }
}
