//! Removes a shard that other nodes have: its state and its log are deleted from this node. Its vote stays, so that
//! this node never votes twice if it gets the shard again. So does the position of its last log record, so that this
//! node does not vote for a candidate that lacks entries it had acknowledged.
//!
//! **Invariant:** one atomic write makes the shard empty. Log records that exist after it are removed by this function
//! or by recovery.

use super::copies::ShardRemoval;
use super::install::remove_range;
use crate::disk::Write;
use crate::error::StorageError;
use crate::key::{self, meta};
use crate::memory::{LogAfterInstall, StagedSnapshot, StateLayout};
use crate::record::{AppliedPosition, StateMarker};
use crate::writer::WriterWork;

impl ShardRemoval {
    /// Removes all data of the shard except its vote. Nothing may be applied or appended meanwhile. Waits for the disk:
    /// for the blocking pool.
    pub fn run(self) -> Result<(), StorageError> {
        let state = &self.0;
        let shard = self.0.shard;
        let _installing = state.installing.lock();
        let _segments = state.log.segments_lock.lock();
        let _lock = state.log.lock_writes();
        let old = state.generation();
        let generation = old.wrapping_add(1);
        // An earlier staged state may not have been removed.
        state.remove_generation(generation)?;
        let staged = StagedSnapshot {
            state: state.memory.clone(),
            marker: StateMarker { generation, applied: AppliedPosition::default() },
            layout: StateLayout::empty(shard, generation, state.shared.encrypts_keys()),
            log: LogAfterInstall::Removed,
        };
        state.shared.submit_and_wait(WriterWork::InstallSnapshot(Box::new(staged)))?;
        state.remove_generation(old)?;
        let write = |writes| state.shared.submit_and_wait(WriterWork::Writes(writes));
        remove_range(&state.shared.disk, key::log_range(shard, 0..u64::MAX), write)?;
        remove_range(&state.shared.disk, key::log_segments_from(shard, 0), write)?;
        state.shared.disk.sweep_segments(shard)?;
        write(vec![Write::remove(key::named(shard, meta::LEAVING))])
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use bytes::Bytes;
    use chat::ids::ShardId;

    use crate::record::{LogPayload, LogPosition, LogRecord};
    use crate::{
        AppliedPosition, DirectoryIdentity, Engine, EngineOptions, LogStore, NodeKey, ShardCopy, SnapshotChunk,
        SnapshotSource, StorageError,
    };

    const SHARD: ShardId = ShardId(3);

    fn options(dir: &Path) -> EngineOptions {
        EngineOptions {
            dir: dir.join("data"),
            node_key: NodeKey::from_bytes([7; 32]),
            identity: DirectoryIdentity { cluster: "c".to_owned(), node: 1, name: "one".to_owned() },
            cache_bytes: 8 * 1024 * 1024,
        }
    }

    fn create(dir: &Path) -> Engine {
        Engine::create(&options(dir)).unwrap();
        Engine::open(options(dir)).unwrap()
    }

    fn position(index: u64) -> LogPosition {
        LogPosition { term: 1, node: 1, index }
    }

    fn append(log: &LogStore, from: u64, to: u64) {
        let payload = || LogPayload::Batch(Bytes::from_static(b"said"));
        let record = |index| Arc::new(LogRecord { position: position(index), payload: payload() });
        let (sender, durable) = std::sync::mpsc::sync_channel(1);
        log.append((from..=to).map(record).collect(), Box::new(move |result| sender.send(result).unwrap())).unwrap();
        durable.recv().unwrap().unwrap();
    }

    /// A shard with one pair of state and the records 0 to 40.
    fn fill(engine: &Engine) {
        append(&engine.log(SHARD).unwrap(), 0, 40);
        let applied = AppliedPosition { position: Some(position(40)), membership: Bytes::from_static(b"members") };
        let state = engine.state(SHARD).unwrap();
        state.apply([(Bytes::from_static(b"key"), Some(Bytes::from_static(b"value")))], applied).unwrap();
        state.checkpoint().unwrap();
    }

    #[test]
    fn nothing_is_left_but_the_vote_and_the_shard_can_begin_again() {
        let dir = tempfile::tempdir().unwrap();
        let engine = create(dir.path());
        fill(&engine);
        let log = engine.log(SHARD).unwrap();
        let state = engine.state(SHARD).unwrap();
        log.save_vote(Bytes::from_static(b"vote")).unwrap();
        log.purge(position(20)).unwrap();
        log.save_committed(Some(position(40))).unwrap();
        state.begin_removal().unwrap().run().unwrap();
        let is_empty = |log: &LogStore, state: &crate::StateStore| {
            assert_eq!((log.bounds(), log.committed().unwrap()), Default::default());
            assert_eq!((log.get(30).unwrap(), log.first_stored().unwrap()), (None, None));
            assert_eq!((state.get(b"key").unwrap(), state.applied()), (None, AppliedPosition::default()));
            assert_eq!(log.vote().unwrap(), Some(Bytes::from_static(b"vote")));
            assert_eq!(log.vote_floor(), Some(position(40)));
        };
        is_empty(&log, &state);
        drop((log, state));
        engine.close();
        let engine = Engine::open(options(dir.path())).unwrap();
        let log = engine.log(SHARD).unwrap();
        let state = engine.state(SHARD).unwrap();
        is_empty(&log, &state);
        append(&log, 90, 95);
        let applied = AppliedPosition { position: Some(position(95)), membership: Bytes::new() };
        state.apply([(Bytes::from_static(b"key"), Some(Bytes::from_static(b"later")))], applied).unwrap();
        state.checkpoint().unwrap();
        assert_eq!(log.read(0, 96, usize::MAX).unwrap().len(), 6);
        drop((log, state));
        engine.close();
        let engine = Engine::open(options(dir.path())).unwrap();
        assert_eq!(engine.state(SHARD).unwrap().get(b"key").unwrap(), Some(Bytes::from_static(b"later")));
        engine.close();
    }

    /// Counts the remaining log records of a copy.
    fn records(copy: &mut ShardCopy) -> Result<usize, StorageError> {
        let mut records = 0;
        while let Some(chunk) = copy.next_chunk()? {
            records += if let SnapshotChunk::Records(chunk) = chunk { chunk.len() } else { 0 };
        }
        Ok(records)
    }

    #[test]
    fn a_shard_is_removed_after_its_copy_was_read_or_the_reader_is_told() {
        let dir = tempfile::tempdir().unwrap();
        let engine = create(dir.path());
        fill(&engine);
        let state = engine.state(SHARD).unwrap();
        let mut copy = state.copy(&engine.spools()).unwrap();
        assert!(matches!(copy.next_chunk(), Ok(Some(SnapshotChunk::State(_)))));
        assert!(matches!(state.begin_removal(), Err(StorageError::BeingCopied { .. })));
        assert_eq!(records(&mut copy).unwrap(), 41);
        drop(copy);

        // A reader that is interrupted by the removal gets an error instead of incomplete data.
        let mut late = state.copy(&engine.spools()).unwrap();
        let mut snapshot = state.snapshot();
        assert!(matches!(snapshot.next(), Ok(Some(SnapshotChunk::State(_)))));
        state.end_copies();
        let removal = state.begin_removal().unwrap();
        assert!(matches!(state.copy(&engine.spools()), Err(StorageError::Removed { .. })), "it is about to go");
        removal.run().unwrap();
        assert!(matches!(records(&mut late), Err(StorageError::Removed { .. })));
        assert!(matches!(snapshot.next(), Err(StorageError::Removed { .. })));

        // Copies that were ended early are not counted twice.
        drop((late, snapshot));
        let empty = state.copy(&engine.spools()).unwrap();
        assert!(state.is_copied() && empty.cut().applied.position.is_none());
    }
}
