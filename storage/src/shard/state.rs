//! One shard's replicated state, as the state machine reads and changes it. [`crate::memory`] describes how it is
//! stored.

use std::sync::Arc;
use std::sync::atomic::AtomicU32;

use bytes::Bytes;
use chat::ids::ShardId;
use parking_lot::Mutex;

use super::copies::RunningCopies;
use super::log::LogShared;
use crate::error::StorageError;
use crate::history::{Change, StateSegment};
use crate::limits::{EARLY_CHECKPOINT_RECORDS, STATE_KEY_BYTES, STATE_VALUE_BYTES};
use crate::memory::{Memtable, StateMemory, StatePair};
use crate::record::AppliedPosition;
use crate::writer::{EngineShared, WriterJob, WriterWork};

/// The replicated state of one shard.
#[derive(Clone)]
pub struct StateStore(pub(crate) Arc<StateShared>);

pub(crate) struct StateShared {
    pub(crate) shard: ShardId,
    pub(crate) shared: Arc<EngineShared>,
    pub(crate) log: Arc<LogShared>,
    pub(crate) memory: Arc<StateMemory>,
    /// Held while a snapshot is installed: one at a time.
    pub(crate) installing: Mutex<()>,
    /// Copies for other nodes and backups.
    pub(crate) copies: Mutex<RunningCopies>,
    /// The number of the next copy, which is in the keys of its chunks.
    pub(crate) next_copy: AtomicU32,
    /// The time at which a merge of segments failed last.
    pub(super) merge_failed_ms: Mutex<Option<u64>>,
}

/// The state at one moment, for reading all of it.
pub(crate) struct PinnedState {
    state: Arc<StateShared>,
    generation: u32,
    memtable: Memtable,
    pub(crate) applied: AppliedPosition,
}

impl StateShared {
    pub(crate) fn open(shared: Arc<EngineShared>, log: Arc<LogShared>) -> Result<Self, StorageError> {
        let memory = StateMemory::open(&shared.disk, log.memory.clone(), shared.encrypts_keys())?;
        Ok(Self {
            shard: log.shard,
            shared,
            log,
            memory: Arc::new(memory),
            installing: Mutex::default(),
            copies: Mutex::default(),
            next_copy: AtomicU32::new(1),
            merge_failed_ms: Mutex::default(),
        })
    }

    pub(crate) fn generation(&self) -> u32 {
        self.memory.generation()
    }

    /// Newest first.
    pub(crate) fn segments(&self) -> Vec<Arc<StateSegment>> {
        self.memory.layout.read().segments.clone()
    }

    /// True if some records have plain keys that are to be encrypted.
    pub(crate) fn has_plain_keys(&self) -> bool {
        self.shared.encrypts_keys() && self.memory.has_plain_keys()
    }

    /// Lets the storage thread encrypt plain keys in batches, if there are any.
    pub(crate) fn encrypt_keys(&self) {
        if self.has_plain_keys() {
            self.shared
                .queue
                .push_unbounded(WriterJob { work: WriterWork::EncryptKeys(self.memory.clone()), done: None });
        }
    }

    /// Pins the state for a copy: later changes stay in memory meanwhile.
    pub(crate) fn pin(self: &Arc<Self>) -> PinnedState {
        let pinned = self.memory.pin();
        PinnedState {
            state: self.clone(),
            generation: pinned.generation,
            memtable: pinned.memtable,
            applied: pinned.applied,
        }
    }

    /// Makes all applied changes durable. Waits for the disk and for copies in progress.
    pub(crate) fn checkpoint(&self) -> Result<(), StorageError> {
        self.shared.submit_and_wait(WriterWork::Checkpoint(self.memory.clone()))
    }
}

impl PinnedState {
    /// Returns all pairs of the state in key order.
    pub(crate) fn pairs(&mut self) -> impl Iterator<Item = Result<StatePair, StorageError>> + use<'_> {
        let memtable = std::mem::take(&mut self.memtable);
        self.state.memory.pairs(&self.state.shared.disk, memtable)
    }

    /// Returns the part of the state that is not in segments, in key order.
    pub(crate) fn recent_changes(&mut self) -> impl Iterator<Item = Result<Change, StorageError>> + use<'_> {
        let memtable = std::mem::take(&mut self.memtable);
        self.state.memory.recent_changes(&self.state.shared.disk, memtable)
    }

    /// Returns the other part, newest first. It must be taken after the recent changes were read, because records move
    /// into segments meanwhile. The segments stay readable without the pin.
    pub(crate) fn segments(&self) -> Vec<Arc<StateSegment>> {
        self.state.segments()
    }

    /// True if another generation has become the state meanwhile. Then the pairs may have gaps.
    pub(crate) fn is_replaced(&self) -> bool {
        self.state.generation() != self.generation
    }
}

impl Drop for PinnedState {
    fn drop(&mut self) {
        if self.state.memory.unpin() {
            // An engine that has ended writes no more checkpoints.
            let _ = self.state.shared.queue.announce(self.state.memory.clone());
        }
    }
}

impl StateStore {
    /// From now on, every read that meets damage in the shard's state or log calls `listener`, which must not read them.
    pub fn on_damage(&self, listener: impl Fn(&StorageError) + Send + Sync + 'static) {
        self.0.shared.disk.damage.set(self.0.shard, Box::new(listener));
    }

    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.0.memory.get(&self.0.shared.disk, key)
    }

    /// Up to `limit` pairs whose key starts with `prefix` and is greater than `after`, in order.
    pub fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, StorageError> {
        self.0.memory.scan(&self.0.shared.disk, prefix, after, limit)
    }

    /// For writes of many new records, which later ones do not replace. Commits wait for every checkpoint, so these are
    /// written in small ones.
    pub fn checkpoint_early(&self) -> Result<(), StorageError> {
        if self.0.memory.hurry(EARLY_CHECKPOINT_RECORDS) {
            self.0.shared.queue.announce(self.0.memory.clone())?;
        }
        Ok(())
    }

    /// True if [`StateStore::apply`] would not wait.
    pub fn has_room(&self) -> bool {
        self.0.memory.has_room()
    }

    /// Waits until [`StateStore::apply`] would not wait. While the state is being copied that takes until the copy is
    /// complete: for the blocking pool, so that the copy can proceed.
    pub fn wait_for_room(&self) -> Result<(), StorageError> {
        self.0.memory.wait_for_room(|| self.0.shared.queue.check_open())
    }

    /// Applies `writes`. They are visible on return and reach sled with the next checkpoint. Waits while too much is
    /// not checkpointed.
    pub fn apply(
        &self,
        writes: impl IntoIterator<Item = (Bytes, Option<Bytes>)>,
        applied: AppliedPosition,
    ) -> Result<(), StorageError> {
        let queue = &self.0.shared.queue;
        queue.check_open()?;
        let writes: Vec<_> = writes.into_iter().collect();
        for (key, value) in &writes {
            check_size("a state key", key.len(), STATE_KEY_BYTES)?;
            check_size("a state value", value.as_ref().map_or(0, Bytes::len), STATE_VALUE_BYTES)?;
        }
        if self.0.memory.apply(writes, applied, || queue.check_open())? {
            queue.announce(self.0.memory.clone())?;
        }
        Ok(())
    }

    /// Returns the position of the visible state. After opening it is that of the last checkpoint.
    pub fn applied(&self) -> AppliedPosition {
        self.0.memory.applied()
    }

    /// Makes all applied changes durable. Waits for the disk and for copies in progress.
    pub fn checkpoint(&self) -> Result<(), StorageError> {
        self.0.checkpoint()
    }
}

fn check_size(what: &'static str, len: usize, max: usize) -> Result<(), StorageError> {
    if len > max { Err(StorageError::TooLarge { what, len, max }) } else { Ok(()) }
}
