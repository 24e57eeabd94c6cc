//! One shard's Raft log. Records are readable as soon as they are appended. The callback reports when they are durable.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use bytes::Bytes;
use chat::ids::ShardId;
use parking_lot::{Mutex, MutexGuard};

use crate::disk::Write;
use crate::error::StorageError;
use crate::history;
use crate::history::log::SegmentCursor;
use crate::key::{self, meta};
use crate::limits::PAYLOAD_BYTES;
use crate::memory::{LogBounds, LogMemory};
use crate::record::{self, LogPosition, LogRecord};
use crate::writer::{EngineShared, OnDurable, WriterJob, WriterWork};

/// The Raft log of one shard, which is also where its messages are stored.
#[derive(Clone)]
pub struct LogStore(pub(crate) Arc<LogShared>);

pub(crate) struct LogShared {
    pub(crate) shard: ShardId,
    pub(crate) shared: Arc<EngineShared>,
    pub(crate) memory: Arc<LogMemory>,
    /// Held while a change of the log is made and submitted, so that memory and queue have the same order. Readers
    /// never take it, because submitting may wait.
    write_lock: Mutex<()>,
    /// The same for votes: an installation holds `write_lock` for a long time, and an election must not wait for it.
    vote_lock: Mutex<()>,
    /// Held while segments of the log or the state are written or removed, and while the state is replaced. It is locked
    /// before `write_lock`.
    pub(super) segments_lock: Mutex<()>,
    /// True if segments may have been written or removed since the last sweep.
    pub(super) needs_sweep: AtomicBool,
    /// The indexes whose records were last found too few for a segment.
    pub(super) too_small_to_seal: Mutex<Range<u64>>,
}

impl LogShared {
    pub(crate) fn open(shared: Arc<EngineShared>, shard: ShardId) -> Result<Self, StorageError> {
        let memory = Arc::new(LogMemory::open(&shared.disk, shard)?);
        Ok(Self {
            shard,
            shared,
            memory,
            write_lock: Mutex::new(()),
            vote_lock: Mutex::new(()),
            segments_lock: Mutex::new(()),
            needs_sweep: AtomicBool::new(true),
            too_small_to_seal: Mutex::default(),
        })
    }

    /// Prevents appends, truncations and purges while the guard exists.
    pub(crate) fn lock_writes(&self) -> MutexGuard<'_, ()> {
        self.write_lock.lock()
    }

    /// Prevents changes of the vote while the guard exists.
    pub(crate) fn lock_votes(&self) -> MutexGuard<'_, ()> {
        self.vote_lock.lock()
    }

    pub(crate) fn bounds(&self) -> LogBounds {
        self.memory.bounds()
    }

    pub(crate) fn get(&self, index: u64) -> Result<Option<Arc<LogRecord>>, StorageError> {
        self.memory.get(&self.shared.disk, index, &mut SegmentCursor::default())
    }

    /// Returns the write of the committed position if it has changed since the last call.
    pub(crate) fn take_committed_write(&self) -> Option<Write> {
        self.memory.take_committed_write(&self.shared.disk)
    }

    /// Removes all records after `last`, which is known to exist. The caller must hold [`LogShared::lock_writes`].
    pub(crate) fn truncate_locked(&self, last: Option<LogPosition>) -> Result<(), StorageError> {
        let writes = self.memory.truncate(last);
        self.shared.submit_and_wait(WriterWork::Writes(writes))
    }

    /// Returns the indexes of the stored records in `range`, without reading a segment's file.
    pub(crate) fn stored_indexes(&self, range: Range<u64>) -> Result<Vec<u64>, StorageError> {
        history::log::indexes(&self.shared.disk, self.shard, range)
    }

    /// Returns the stored records with index `from..=through`, up to about `max_bytes`, and at least one if
    /// there is any.
    pub(crate) fn read_stored(
        &self,
        from: u64,
        through: u64,
        max_bytes: usize,
    ) -> Result<Vec<LogRecord>, StorageError> {
        self.memory.read_stored(&self.shared.disk, from, through, max_bytes)
    }
}

impl LogStore {
    pub fn bounds(&self) -> LogBounds {
        self.0.bounds()
    }

    /// Appends records directly after the last one; an empty log can start anywhere. They are readable on return.
    /// `durable` is called once they survive a power cut, in the order of the appends. Waits while the queue is full.
    pub fn append(&self, records: Vec<Arc<LogRecord>>, durable: OnDurable) -> Result<(), StorageError> {
        let log = &self.0;
        let writes = self.seal_records(&records)?;
        let _lock = log.lock_writes();
        log.shared.queue.check_open()?;
        let entries = log.memory.append(&records)?;
        log.shared.queue.push(WriterJob { work: WriterWork::Append { writes, entries }, done: Some(durable) })
    }

    /// True if [`LogStore::append`] would wait now, because the queue is full or a longer change of the log is in
    /// progress.
    pub fn would_wait(&self) -> bool {
        self.0.write_lock.is_locked() || self.0.shared.queue.is_full()
    }

    /// Seals the records in the calling thread, because all shards share the storage thread.
    fn seal_records(&self, records: &[Arc<LogRecord>]) -> Result<Vec<Write>, StorageError> {
        let log = &self.0;
        let seal = |record: &Arc<LogRecord>| {
            let len = record.payload.len();
            if len > PAYLOAD_BYTES {
                return Err(StorageError::TooLarge { what: "a log record's payload", len, max: PAYLOAD_BYTES });
            }
            let key = key::log(log.shard, record.position.index);
            Ok(record::encode_with(record.as_ref(), |plain| log.shared.disk.seal(key, plain)))
        };
        records.iter().map(seal).collect()
    }

    /// Returns the records with index `from..to_exclusive` that are not purged, as many as fit `max_bytes` of payload,
    /// and at least one if there is any.
    pub fn read(&self, from: u64, to_exclusive: u64, max_bytes: usize) -> Result<Vec<Arc<LogRecord>>, StorageError> {
        self.0.memory.read(&self.0.shared.disk, from, to_exclusive, max_bytes)
    }

    /// Returns the record at `index` if it exists, even if it is purged.
    pub fn get(&self, index: u64) -> Result<Option<Arc<LogRecord>>, StorageError> {
        self.0.get(index)
    }

    /// As [`Self::get`], but quicker for an old record near the last one that was read with `cursor`.
    pub fn get_near(&self, index: u64, cursor: &mut SegmentCursor) -> Result<Option<Arc<LogRecord>>, StorageError> {
        self.0.memory.get(&self.0.shared.disk, index, cursor)
    }

    /// Returns the indexes of damaged records behind the last known one, in order. Their positions are unknown here.
    /// They must be resolved with [`LogStore::rewrite`] or [`LogStore::remove_damaged_tail`] before anything is
    /// appended.
    pub fn damaged_tail(&self) -> Vec<u64> {
        self.0.memory.damaged_tail()
    }

    /// Removes the damaged records behind the last known one. The caller knows that none of them was ever committed.
    /// Durable on return.
    pub fn remove_damaged_tail(&self) -> Result<(), StorageError> {
        let log = &self.0;
        let _lock = log.lock_writes();
        let damaged = self.damaged_tail();
        // Removes from the end backwards: a crash in between leaves no gap.
        let removes = damaged.iter().rev().map(|index| Write::remove(key::log(log.shard, *index)));
        log.shared.submit_and_wait(WriterWork::Writes(removes.collect()))?;
        log.memory.clear_damaged_tail();
        Ok(())
    }

    /// Replaces a damaged or missing record with the same index. Behind the last known record only the first damaged
    /// one can be replaced. The caller knows that `record` is the same one. Durable on return.
    pub fn rewrite(&self, record: &LogRecord) -> Result<(), StorageError> {
        let log = &self.0;
        let position = record.position;
        let _lock = log.lock_writes();
        let ends_log = log.memory.is_next_damaged(position.index)?;
        let write = log.shared.disk.seal(key::log(log.shard, position.index), &record::encode(record));
        log.shared.submit_and_wait(WriterWork::Writes(vec![write]))?;
        if ends_log {
            log.memory.accept_rewritten(position);
        }
        Ok(())
    }

    /// Returns the record at `index` if it is in memory, where the newest ones are.
    pub fn cached(&self, index: u64) -> Option<Arc<LogRecord>> {
        self.0.memory.cached(index)
    }

    /// Removes all records after `index`, or all records for none. Durable on return.
    pub fn truncate_after(&self, index: Option<u64>) -> Result<(), StorageError> {
        let _lock = self.0.lock_writes();
        let LogBounds { purged, last } = self.0.bounds();
        let Some(old_last) = last else { return Ok(()) };
        let keep = match (index, purged) {
            (Some(index), _) if index >= old_last.index => return Ok(()),
            (Some(index), purged) if purged.is_none_or(|purged| purged.index < index) => {
                self.0.get(index)?.map(|record| record.position)
            }
            (_, purged) => purged,
        };
        self.0.truncate_locked(keep)
    }

    /// Marks the records through `through` as no longer part of Raft's log. The messages in them stay readable.
    pub fn purge(&self, through: LogPosition) -> Result<(), StorageError> {
        let log = &self.0;
        let _lock = log.lock_writes();
        if self.bounds().purged.is_some_and(|purged| purged.index >= through.index) {
            return Ok(());
        }
        log.shared.write(vec![log.memory.purged_write(&log.shared.disk, through)])?;
        log.memory.purge(through);
        Ok(())
    }

    /// Durable on return.
    pub fn save_vote(&self, vote: Bytes) -> Result<(), StorageError> {
        let log = &self.0;
        let _lock = log.lock_votes();
        let write = log.shared.disk.seal(key::named(log.shard, meta::VOTE), &record::encode(&vote));
        log.shared.submit_and_wait(WriterWork::Writes(vec![write]))?;
        log.memory.set_vote(vote);
        Ok(())
    }

    pub fn vote(&self) -> Result<Option<Bytes>, StorageError> {
        Ok(self.0.memory.vote())
    }

    /// Returns the end of the longest log that this node had of the shard before the shard left it. A candidate whose
    /// log ends earlier may lack entries that this node has acknowledged.
    pub fn vote_floor(&self) -> Option<LogPosition> {
        self.0.memory.vote_floor()
    }

    /// Stores the committed position with the next records, or when the engine closes. Raft learns it again after a
    /// crash.
    pub fn save_committed(&self, committed: Option<LogPosition>) -> Result<(), StorageError> {
        self.0.shared.queue.check_open()?;
        self.0.memory.set_committed(committed);
        Ok(())
    }

    pub fn committed(&self) -> Result<Option<LogPosition>, StorageError> {
        Ok(self.0.memory.committed())
    }
}

#[cfg(test)]
#[path = "log_tests.rs"]
mod tests;
