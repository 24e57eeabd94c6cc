//! Snapshots of a shard for another node: the state at one moment, and the log records that contain its messages.
//!
//! The state is copied when the snapshot is first read, into sealed chunks beside it; segments need no copy.
//! Sending takes as long as the
//! other node and the network need, and later changes of the state stay in memory only until the chunks are complete.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::copies::CopyGuard;
use super::state::{PinnedState, StateShared, StateStore};
use crate::disk::Write;
use crate::error::StorageError;
use crate::history::{Change, ChangeSource, MergedChanges, existing};
use crate::key;
use crate::limits::{CHUNK_BYTES, CHUNKS_IN_QUEUE, RECORDS_CHUNK_BYTES};
use crate::record::{self, AppliedPosition, SnapshotChunk, SnapshotMeta};
use crate::writer::{WriterJob, WriterWork};

/// A source of a snapshot: state chunks in key order, then log records in index order.
pub trait SnapshotSource {
    fn meta(&self) -> &SnapshotMeta;

    /// The receiver has the log records up to `index`, so they are left out.
    fn skip_records_through(&mut self, _index: u64) {}

    /// Returns the next chunk, or none at the end. An error ends the stream.
    fn next(&mut self) -> Result<Option<SnapshotChunk>, StorageError>;
}

/// A snapshot of a shard that can be read once.
pub struct Snapshot {
    meta: SnapshotMeta,
    state: Arc<StateShared>,
    generation: u32,
    state_source: StateSource,
    next_record: u64,
    copy_guard: CopyGuard,
}

/// The source of the state chunks.
enum StateSource {
    /// Pinned in memory and not copied yet.
    Memory(PinnedState),
    Chunks {
        count: u32,
        /// Those of the chunks and of the segments.
        changes: MergedChanges<ChangeSource<'static>>,
    },
}

fn snapshot_id(applied: &AppliedPosition, generation: u32) -> String {
    match applied.position {
        Some(position) => format!("{}-{}-{}-{generation}", position.term, position.node, position.index),
        None => format!("empty-{generation}"),
    }
}

/// Packs pairs into stored chunks.
struct ChunkWriter<'a> {
    state: &'a Arc<StateShared>,
    generation: u32,
    chunks: u32,
    pairs: Vec<Change>,
    bytes: usize,
}

impl<'a> ChunkWriter<'a> {
    fn new(state: &'a Arc<StateShared>, generation: u32) -> Self {
        Self { state, generation, chunks: 0, pairs: Vec::new(), bytes: 0 }
    }

    fn add(&mut self, pair: Change) -> Result<(), StorageError> {
        // The lengths in front of key and value take up to ten bytes.
        let bytes = pair.0.len() + pair.1.as_ref().map_or(0, |value| value.len()) + 10;
        if self.bytes + bytes > CHUNK_BYTES {
            self.finish()?;
        }
        self.bytes += bytes;
        self.pairs.push(pair);
        Ok(())
    }

    fn finish(&mut self) -> Result<(), StorageError> {
        if self.pairs.is_empty() {
            return Ok(());
        }
        let key = key::chunk(self.state.shard, self.generation, self.chunks);
        let plain = record::encode(&std::mem::take(&mut self.pairs));
        self.bytes = 0;
        self.chunks += 1;
        let write = vec![self.state.shared.disk.seal(key, &plain)];
        // Waits for some chunks at a time: a whole snapshot in the queue would block all other shards.
        if self.chunks.is_multiple_of(CHUNKS_IN_QUEUE) {
            self.state.shared.submit_and_wait(WriterWork::Writes(write))
        } else {
            self.state.shared.write(write)
        }
    }
}

fn read_chunks(state: Arc<StateShared>, generation: u32, count: u32) -> ChangeSource<'static> {
    let shard = state.shard;
    Box::new((0..count).flat_map(move |number| {
        match state.shared.disk.load::<Vec<Change>>(&key::chunk(shard, generation, number)) {
            Ok(Some(changes)) => changes.into_iter().map(Ok).collect(),
            Ok(None) => vec![Err(StorageError::Replaced { shard })],
            Err(error) => vec![Err(error)],
        }
    }))
}

impl Snapshot {
    fn new(state: &Arc<StateShared>) -> Self {
        let copy_guard = CopyGuard::begin(state);
        let generation = state.next_copy.fetch_add(1, Ordering::Relaxed);
        let pinned = state.pin();
        let applied = pinned.applied.clone();
        let meta = SnapshotMeta { id: snapshot_id(&applied, generation), applied };
        let state_source = StateSource::Memory(pinned);
        Self { meta, state: state.clone(), generation, state_source, next_record: 0, copy_guard }
    }

    /// Copies the state into chunks unless they exist.
    fn copy(&mut self) -> Result<(), StorageError> {
        let StateSource::Memory(pinned) = &mut self.state_source else { return Ok(()) };
        let mut writer = ChunkWriter::new(&self.state, self.generation);
        let copied = pinned.recent_changes().try_for_each(|pair| writer.add(pair?)).and_then(|()| writer.finish());
        let count = writer.chunks;
        let mut layers = vec![read_chunks(self.state.clone(), self.generation, count)];
        layers.extend(pinned.segments().iter().map(|segment| Box::new(segment.changes(&[])) as ChangeSource<'_>));
        let replaced = pinned.is_replaced();
        // Dropping the snapshot removes the chunks, also after an error.
        self.state_source = StateSource::Chunks { count, changes: MergedChanges::new(layers) };
        copied?;
        if replaced { Err(StorageError::Replaced { shard: self.state.shard }) } else { self.wait_until_written() }
    }

    /// Waits until all submitted chunks are in sled, where they can be read.
    fn wait_until_written(&self) -> Result<(), StorageError> {
        self.state.shared.submit_and_wait(WriterWork::Writes(Vec::new()))
    }

    fn records(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
        let Some(last) = self.meta.applied.position else { return Ok(None) };
        let records = self.state.log.read_stored(self.next_record, last.index, RECORDS_CHUNK_BYTES)?;
        self.copy_guard.check()?;
        let Some(newest) = records.last() else { return Ok(None) };
        self.next_record = newest.position.index + 1;
        #[cfg(feature = "simulation")]
        let records = crate::medium::cut_short(records);
        Ok(Some(SnapshotChunk::Records(records)))
    }
}

impl SnapshotSource for Snapshot {
    fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    fn skip_records_through(&mut self, index: u64) {
        self.next_record = self.next_record.max(index.saturating_add(1));
    }

    /// Returns the next chunk. The first call copies the state: for the blocking pool.
    fn next(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
        self.copy()?;
        let mut pairs = Vec::new();
        if let StateSource::Chunks { changes, .. } = &mut self.state_source {
            let mut bytes = 0;
            while bytes < CHUNK_BYTES
                && let Some((key, value)) = changes.find_map(existing).transpose()?
            {
                bytes += key.len() + value.len() + 10;
                pairs.push((key, value));
            }
        }
        if pairs.is_empty() { self.records() } else { Ok(Some(SnapshotChunk::State(pairs))) }
    }
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        if let StateSource::Chunks { count, .. } = self.state_source {
            let chunks = (0..count).map(|number| key::chunk(self.state.shard, self.generation, number));
            let work = WriterWork::Writes(chunks.map(Write::remove).collect());
            self.state.shared.queue.push_unbounded(WriterJob { work, done: None });
        }
    }
}

impl StateStore {
    /// Returns a snapshot of the current state for another node. It costs almost nothing until it is read.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot::new(&self.0)
    }
}
