//! One shard's replicated state: memtables over a generation of records in sled.
//!
//! Applied changes are visible at once and reach sled in checkpoints, each atomic with its marker. After a crash the
//! state is that of the last checkpoint. Raft then applies the later entries of its log again, which is durable before
//! a request is acknowledged.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::ShardId;
use parking_lot::{Condvar, Mutex, MutexGuard, RwLock};

use super::cache::Cache;
use super::layout::{Memtable, StateLayout, StatePair};
use super::log::LogMemory;
use super::merge::StateRange;
use super::scans::ScanCache;
use crate::disk::{RecordDatabase, Write};
use crate::error::{StorageError, WriterError};
use crate::history::{Change, existing};
use crate::key::{self, meta};
use crate::limits::{
    CHECKPOINT_BYTES, CHECKPOINT_MIN_WORK, CHECKPOINT_MS, KEPT_CHANGES_BYTES, MEMTABLE_BYTES, STATE_CACHE_BYTES,
};
use crate::record::{self, AppliedPosition, StateMarker};

/// The state that readers and the storage thread share.
pub(crate) struct StateMemory {
    pub(crate) shard: ShardId,
    log: Arc<LogMemory>,
    contents: Mutex<StateContents>,
    /// The keys of the valid generation's records. Locked after `contents`.
    pub(crate) layout: RwLock<StateLayout>,
    /// Notified when a checkpoint has freed memory.
    not_full: Condvar,
}

/// The writes of one checkpoint, frozen.
struct FrozenMemtable {
    writes: Memtable,
    applied: AppliedPosition,
    bytes: usize,
}

#[derive(Default)]
struct StateContents {
    generation: u32,
    applied: AppliedPosition,
    /// The active memtable: applied and not yet frozen.
    active: Memtable,
    active_bytes: usize,
    /// Entries and writes since the last freeze, which a restart would repeat.
    active_work: usize,
    /// True if anything was applied since the last freeze, even without writes.
    changed: bool,
    /// Frozen memtables that are not yet in sled, oldest first.
    frozen: Vec<Arc<FrozenMemtable>>,
    /// The number of `frozen` memtables that the storage thread may write: it froze them before it drained the queue,
    /// which contains the log records that they depend on. A copy freezes, too, at any time.
    ready: usize,
    /// The last memtables that reached sled, oldest first, for [`StateMemory::changes_since`].
    written: VecDeque<Arc<FrozenMemtable>>,
    /// The memtables together have all changes behind this entry.
    changes_from: u64,
    /// Recently used values from sled. The memtables are newer.
    cache: Cache,
    /// Incremented by checkpoints and installations. A value that was read from sled before the last one may be
    /// outdated.
    cache_epoch: u64,
    scans: ScanCache,
    /// Incremented by every visible change of the state.
    version: u64,
    /// The number of copies in progress. Meanwhile frozen memtables stay in memory, so that the part of the state in
    /// sled does not change.
    pins: usize,
    /// True if the storage thread knows that there are changes.
    announced: bool,
    urgent: bool,
}

/// The memtables of the state at one moment, merged.
pub(crate) struct PinnedMemtable {
    pub(crate) generation: u32,
    pub(crate) memtable: Memtable,
    pub(crate) applied: AppliedPosition,
}

/// A staged generation of state records that replaces the state. Also says what happens to the log.
pub(crate) struct StagedSnapshot {
    pub(crate) state: Arc<StateMemory>,
    pub(crate) marker: StateMarker,
    pub(crate) layout: StateLayout,
    pub(crate) log: LogAfterInstall,
}

/// The log after the installation of another state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LogAfterInstall {
    /// The log does not change: only the state was rebuilt.
    Unchanged,
    /// The log continues after the state, which came in another node's snapshot.
    Purged,
    /// The log is removed with the state, because the shard leaves this node.
    Removed,
}

impl StateMemory {
    pub(crate) fn open(disk: &RecordDatabase, log: Arc<LogMemory>, encrypts_keys: bool) -> Result<Self, StorageError> {
        let shard = log.shard;
        let marker: StateMarker = disk.load(&key::named(shard, meta::APPLIED))?.unwrap_or_default();
        let layout = StateLayout::load(disk, shard, marker.generation, encrypts_keys)?;
        let contents = StateContents {
            generation: marker.generation,
            changes_from: marker.applied.index(),
            applied: marker.applied,
            cache: Cache::new(STATE_CACHE_BYTES),
            changed: layout.has_repairs(),
            ..StateContents::default()
        };
        Ok(Self { shard, log, contents: Mutex::new(contents), layout: RwLock::new(layout), not_full: Condvar::new() })
    }

    pub(crate) fn generation(&self) -> u32 {
        self.contents.lock().generation
    }

    pub(crate) fn is_urgent(&self) -> bool {
        self.contents.lock().urgent
    }

    /// True if a checkpoint would save a restart little work, and nothing else waits for it.
    pub(crate) fn can_skip_checkpoint(&self) -> bool {
        let contents = self.contents.lock();
        contents.active_work < CHECKPOINT_MIN_WORK && contents.frozen.is_empty() && !contents.urgent
    }

    /// Freezes the active memtable for the next checkpoint.
    pub(crate) fn freeze(&self) {
        let mut contents = self.contents.lock();
        contents.freeze();
        contents.ready = contents.frozen.len();
    }

    /// Writes the frozen memtables to sled. Called on the storage thread. Returns false while the state is being
    /// copied.
    pub(crate) fn checkpoint(&self, disk: &RecordDatabase) -> Result<bool, WriterError> {
        let (frozen, generation) = {
            let contents = self.contents.lock();
            if contents.pins > 0 {
                return Ok(false);
            }
            (contents.frozen[..contents.ready].to_vec(), contents.generation)
        };
        let Some(newest) = frozen.last() else { return Ok(true) };
        let marker = StateMarker { generation, applied: newest.applied.clone() };
        debug_assert!(
            marker.applied.position.is_none_or(|position| self.log.is_written(position.index)),
            "the storage thread freezes before it drains"
        );
        let writes = merge(&frozen, &BTreeMap::new(), unbounded());
        let due = self.layout.write().count_writes(writes.keys());
        for bucket in due {
            self.layout.write().balance(disk, &bucket, &writes)?;
        }
        let mut batch: Vec<_> = {
            let layout = self.layout.read();
            writes.iter().map(|(rest, value)| layout.write(disk, rest, value.as_ref())).collect()
        };
        batch.push(disk.seal(key::named(self.shard, meta::APPLIED), &record::encode(&marker)));
        batch.extend(self.layout.write().take_repairs());
        disk.write_atomically(batch)?;
        let mut contents = self.contents.lock();
        contents.frozen.drain(..frozen.len());
        contents.ready -= frozen.len();
        contents.keep_written(frozen);
        contents.cache_epoch += 1;
        for (key, value) in writes {
            contents.cache.put(key, value);
        }
        drop(contents);
        self.not_full.notify_all();
        Ok(true)
    }

    /// True if some records have plain keys.
    pub(crate) fn has_plain_keys(&self) -> bool {
        self.layout.read().has_plain_keys()
    }

    /// Encrypts a batch of keys. Called on the storage thread. Returns false if no plain keys are left.
    pub(crate) fn encrypt_some_keys(&self, disk: &RecordDatabase) -> Result<bool, WriterError> {
        self.layout.write().encrypt_some_keys(disk)
    }

    pub(crate) fn get(&self, disk: &RecordDatabase, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        loop {
            let (generation, cache_epoch) = {
                let mut contents = self.contents.lock();
                if let Some(value) = contents.find(key).or_else(|| contents.cache.get(key)) {
                    return Ok(value);
                }
                (contents.generation, contents.cache_epoch)
            };
            let value = self.layout.read().get(disk, key)?;
            let mut contents = self.contents.lock();
            // The records of a generation that was replaced meanwhile may be half removed.
            if contents.generation == generation {
                if contents.cache_epoch == cache_epoch {
                    contents.cache.put(Bytes::copy_from_slice(key), value.clone());
                }
                return Ok(value);
            }
        }
    }

    pub(crate) fn clear_cache(&self) {
        self.contents.lock().cache.clear();
    }

    /// Returns up to `limit` pairs with a key that starts with `prefix` and is greater than `after`, in order.
    pub(crate) fn scan(
        &self,
        disk: &RecordDatabase,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<StatePair>, StorageError> {
        // The smallest key after `k` is `k` followed by a zero byte.
        let start: Bytes = match after {
            Some(after) if after >= prefix => [after, &[0]].concat().into(),
            _ => Bytes::copy_from_slice(prefix),
        };
        let end = key::after_prefix(prefix);
        if end.as_ref().is_some_and(|end| start[..] >= end[..]) {
            return Ok(Vec::new());
        }
        // Only scans of the metadata shard are cached: there are many other shards, and they change all the time.
        let range = (self.shard == ShardId::META).then(|| (start.clone(), end.clone(), limit));
        let bounds = (Bound::Included(&start[..]), end.as_deref().map_or(Bound::Unbounded, Bound::Excluded));
        loop {
            let (generation, version, newer) = {
                let contents = self.contents.lock();
                if let Some(pairs) = range.as_ref().and_then(|range| contents.scans.get(range)) {
                    return Ok(pairs);
                }
                (contents.generation, contents.version, merge(&contents.frozen, &contents.active, bounds))
            };
            let changes =
                StateRange { prefix, start: start.clone(), skips_segments: false }.read(disk, &self.layout, newer);
            let pairs = changes.filter_map(existing).take(limit).collect::<Result<Vec<_>, _>>()?;
            let mut contents = self.contents.lock();
            if contents.generation == generation {
                if let Some(range) = range.filter(|_| contents.version == version) {
                    contents.scans.put(range, &pairs);
                }
                return Ok(pairs);
            }
        }
    }

    /// Returns the present value of at least each key that has changed behind entry `index`, and their position. Returns
    /// none if memory no longer has them all.
    pub(crate) fn changes_since(&self, index: u64) -> Option<(Memtable, AppliedPosition)> {
        let contents = self.contents.lock();
        let memtables = contents.written.iter().chain(&contents.frozen);
        let later: Vec<_> = memtables.filter(|memtable| memtable.applied.index() > index).cloned().collect();
        (contents.changes_from <= index)
            .then(|| (merge(&later, &contents.active, unbounded()), contents.applied.clone()))
    }

    /// Returns the pairs of the state in key order, from `start` on. They may be of different moments.
    pub(crate) fn pairs_from<'a>(
        &'a self,
        disk: &'a RecordDatabase,
        start: Bytes,
    ) -> impl Iterator<Item = Result<StatePair, StorageError>> + use<'a> {
        let contents = self.contents.lock();
        let newer = merge(&contents.frozen, &contents.active, (Bound::Included(&start), Bound::Unbounded));
        StateRange { start, ..StateRange::default() }.read(disk, &self.layout, newer).filter_map(existing)
    }

    /// Pins the state for a copy: later changes stay in memory until [`StateMemory::unpin`].
    pub(crate) fn pin(&self) -> PinnedMemtable {
        let mut contents = self.contents.lock();
        contents.freeze();
        contents.pins += 1;
        PinnedMemtable {
            generation: contents.generation,
            memtable: merge(&contents.frozen, &BTreeMap::new(), unbounded()),
            applied: contents.applied.clone(),
        }
    }

    /// Returns all pairs of a pinned state, in key order.
    pub(crate) fn pairs<'a>(
        &'a self,
        disk: &'a RecordDatabase,
        memtable: Memtable,
    ) -> impl Iterator<Item = Result<StatePair, StorageError>> + use<'a> {
        StateRange::default().read(disk, &self.layout, memtable).filter_map(existing)
    }

    /// Returns the changes of a pinned state that are not in segments, in key order.
    pub(crate) fn recent_changes<'a>(
        &'a self,
        disk: &'a RecordDatabase,
        memtable: Memtable,
    ) -> impl Iterator<Item = Result<Change, StorageError>> + use<'a> {
        StateRange { skips_segments: true, ..StateRange::default() }.read(disk, &self.layout, memtable)
    }

    /// Ends a copy. Returns true if it was the last one: then the caller must announce the state to the storage thread.
    pub(crate) fn unpin(&self) -> bool {
        let mut contents = self.contents.lock();
        contents.pins -= 1;
        if contents.pins == 0 {
            contents.announced = true;
            contents.urgent = true;
        }
        contents.pins == 0
    }

    pub(crate) fn has_room(&self) -> bool {
        self.contents.lock().has_room()
    }

    /// Waits until there is room. Fails as soon as `is_open` does.
    pub(crate) fn wait_for_room(&self, is_open: impl Fn() -> Result<(), StorageError>) -> Result<(), StorageError> {
        self.lock_with_room(is_open).map(drop)
    }

    fn lock_with_room(
        &self,
        is_open: impl Fn() -> Result<(), StorageError>,
    ) -> Result<MutexGuard<'_, StateContents>, StorageError> {
        let mut contents = self.contents.lock();
        while !contents.has_room() {
            self.not_full.wait_for(&mut contents, Duration::from_millis(CHECKPOINT_MS));
            is_open()?;
        }
        Ok(contents)
    }

    /// Applies changes, which are visible on return. Waits for room as [`StateMemory::wait_for_room`] does. Returns
    /// true if the caller must announce the state to the storage thread.
    pub(crate) fn apply(
        &self,
        writes: Vec<(Bytes, Option<Bytes>)>,
        applied: AppliedPosition,
        is_open: impl Fn() -> Result<(), StorageError>,
    ) -> Result<bool, StorageError> {
        let mut contents = self.lock_with_room(is_open)?;
        contents.active_work += 1 + writes.len();
        for (key, value) in writes {
            contents.insert(key, value);
        }
        contents.applied = applied;
        contents.changed = true;
        let urgent = contents.active_bytes > CHECKPOINT_BYTES && !contents.urgent;
        let must_announce = urgent || !contents.announced;
        if must_announce {
            contents.announced = true;
            contents.urgent |= urgent;
        }
        Ok(must_announce)
    }

    /// Makes the next checkpoint due if it has this many records. Returns true if the caller must announce the state.
    pub(crate) fn hurry(&self, records: usize) -> bool {
        let mut contents = self.contents.lock();
        let is_due = contents.active.len() >= records && !contents.urgent;
        contents.urgent |= is_due;
        is_due
    }

    /// Returns the position of the visible state. After opening it is that of the last checkpoint.
    pub(crate) fn applied(&self) -> AppliedPosition {
        self.contents.lock().applied.clone()
    }

    /// Makes the next checkpoint write the marker even if there are no changes.
    pub(crate) fn touch(&self) {
        self.contents.lock().changed = true;
    }
}

impl StagedSnapshot {
    /// Returns the writes that make the staged state valid. They are applied atomically.
    pub(crate) fn writes(&self, disk: &RecordDatabase) -> Vec<Write> {
        let shard = self.state.shard;
        let mut batch = vec![
            disk.seal(key::named(shard, meta::APPLIED), &record::encode(&self.marker)),
            Write::remove(key::named(shard, meta::INSTALLING)),
        ];
        match self.log {
            LogAfterInstall::Unchanged => {}
            LogAfterInstall::Purged => {
                let position = self.marker.applied.position;
                batch.extend(position.map(|position| self.state.log.purged_write(disk, position)));
            }
            LogAfterInstall::Removed => {
                batch.push(disk.seal(key::named(shard, meta::LEAVING), &record::encode(&())));
                batch.extend([meta::PURGED, meta::COMMITTED].map(|name| Write::remove(key::named(shard, name))));
                batch.extend(self.state.log.vote_floor_write(disk));
            }
        }
        batch
    }

    /// Installs the snapshot. Called on the storage thread between two checkpoints, so nothing of the old generation is
    /// written after it.
    pub(crate) fn install(self, disk: &RecordDatabase, writes: Vec<Write>) -> Result<(), WriterError> {
        let mut contents = self.state.contents.lock();
        disk.write_atomically(writes)?;
        contents.active.clear();
        contents.active_bytes = 0;
        contents.active_work = 0;
        contents.changed = false;
        contents.frozen.clear();
        contents.ready = 0;
        contents.written.clear();
        contents.changes_from = self.marker.applied.index();
        contents.cache.clear();
        contents.cache_epoch += 1;
        contents.version += 1;
        contents.scans.clear();
        contents.generation = self.marker.generation;
        *self.state.layout.write() = self.layout;
        contents.applied = self.marker.applied.clone();
        match (self.log, self.marker.applied.position) {
            (LogAfterInstall::Purged, Some(position)) => self.state.log.purge(position),
            (LogAfterInstall::Removed, _) => self.state.log.clear(),
            (LogAfterInstall::Unchanged | LogAfterInstall::Purged, _) => {}
        }
        Ok(())
    }
}

impl StateContents {
    fn bytes(&self) -> usize {
        self.active_bytes + self.frozen.iter().map(|memtable| memtable.bytes).sum::<usize>()
    }

    fn has_room(&self) -> bool {
        self.bytes() <= MEMTABLE_BYTES
    }

    fn keep_written(&mut self, memtables: Vec<Arc<FrozenMemtable>>) {
        self.written.extend(memtables);
        // An entry counts even without writes.
        let size = |memtable: &Arc<FrozenMemtable>| memtable.bytes + 64 * (memtable.writes.len() + 4);
        let mut bytes: usize = self.written.iter().map(size).sum();
        while bytes > KEPT_CHANGES_BYTES
            && let Some(oldest) = self.written.pop_front()
        {
            bytes -= size(&oldest);
            self.changes_from = oldest.applied.index();
        }
    }

    fn insert(&mut self, key: Bytes, value: Option<Bytes>) {
        self.version += 1;
        self.scans.invalidate(&key);
        let key_bytes = key.len();
        self.active_bytes += key_bytes + value.as_ref().map_or(0, Bytes::len);
        if let Some(replaced) = self.active.insert(key, value) {
            self.active_bytes -= key_bytes + replaced.map_or(0, |replaced| replaced.len());
        }
    }

    fn freeze(&mut self) {
        self.announced = false;
        self.urgent = false;
        self.active_work = 0;
        if !std::mem::take(&mut self.changed) {
            return;
        }
        self.frozen.push(Arc::new(FrozenMemtable {
            writes: std::mem::take(&mut self.active),
            applied: self.applied.clone(),
            bytes: std::mem::take(&mut self.active_bytes),
        }));
    }

    /// Returns the newest value of `key` in the memtables: an inner none if it was removed, an outer none if no
    /// memtable has it.
    fn find(&self, key: &[u8]) -> Option<Option<Bytes>> {
        let frozen = self.frozen.iter().rev().map(|memtable| &memtable.writes);
        std::iter::once(&self.active).chain(frozen).find_map(|writes| writes.get(key)).cloned()
    }
}

fn unbounded() -> (Bound<&'static [u8]>, Bound<&'static [u8]>) {
    (Bound::Unbounded, Bound::Unbounded)
}

/// Merges the newest writes within `bounds` into one memtable.
fn merge(frozen: &[Arc<FrozenMemtable>], active: &Memtable, bounds: (Bound<&[u8]>, Bound<&[u8]>)) -> Memtable {
    let mut newest = Memtable::new();
    for writes in frozen.iter().map(|memtable| &memtable.writes).chain([active]) {
        newest.extend(writes.range::<[u8], _>(bounds).map(|(key, value)| (key.clone(), value.clone())));
    }
    newest
}
