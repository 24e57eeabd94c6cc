//! One shard of a restored cluster.
//!
//! Every node gets the same data: the state and the messages up to the cut, the new membership, a log that is purged at
//! the cut, and after it the committed entries of the restore itself ([`RestoredShard::follow`]). The digests of the
//! shards at their cuts are therefore those of the original cluster, and all nodes continue from the same entry.

use std::collections::BTreeSet;

use chat::codec::{self, CodecError, Kind};
use chat::command::EntryBatch;
use chat::ids::{NodeId, ShardId};
use storage::{
    AppliedPosition, Engine, LogPayload, LogPosition, LogRecord, SnapshotChunk, SnapshotMeta, SnapshotSource,
    StateDigest, StorageError, Texts,
};

use super::salvage::{LostEvents, StoppedShard};
use super::view::RestoredView;
use crate::consensus::types::{MembershipRecord, RaftMembers};
use crate::peer::message::VoteRecord;

#[derive(Debug, thiserror::Error)]
pub enum ShardRestoreError {
    #[error("shard {shard} cannot be stored")]
    Storage { shard: ShardId, source: StorageError },
    #[error("cannot encode a command of shard {shard}")]
    Encode { shard: ShardId, source: CodecError },
}

/// One shard in the data directory of a node that is not running.
pub struct RestoredShard {
    pub(super) engine: Engine,
    pub(super) shard: ShardId,
    position: LogPosition,
}

impl RestoredShard {
    /// Stores the state at `position` and the log records up to there, as `next` returns them. Reads and writes all of
    /// it.
    pub fn install(
        engine: &Engine,
        shard: ShardId,
        position: LogPosition,
        members: &BTreeSet<NodeId>,
        next: impl FnMut() -> Result<Option<SnapshotChunk>, StorageError>,
    ) -> Result<Self, ShardRestoreError> {
        let stored = |source| ShardRestoreError::Storage { shard, source };
        let encoded = |source| ShardRestoreError::Encode { shard, source };
        let membership = RaftMembers::new_with_defaults(vec![members.clone()], members.clone());
        let membership = MembershipRecord::new(Some(position), &membership).encode().map_err(encoded)?;
        let applied = AppliedPosition { position: Some(position), membership };
        let id = format!("restored-{}-{}", position.term, position.index);
        let mut source = RestoreSource { meta: SnapshotMeta { applied, id }, next };
        engine.state(shard).and_then(|state| state.install(&mut source)).map_err(stored)?;
        // The next leader gets a later term than any entry has.
        let vote = VoteRecord { term: position.term, node: position.node, committed: false };
        let vote = codec::encode(Kind::Engine, &vote).map_err(encoded)?;
        engine.log(shard).and_then(|log| log.save_vote(vote)).map_err(stored)?;
        Ok(Self { engine: engine.clone(), shard, position })
    }

    /// The digest of the stored state.
    pub fn digest(&self) -> Result<StateDigest, ShardRestoreError> {
        let digest = self.engine.state(self.shard).and_then(|state| state.digest());
        digest.map_err(|source| ShardRestoreError::Storage { shard: self.shard, source })
    }

    /// A view of the state at the cut.
    pub fn view(&self) -> Result<RestoredView, ShardRestoreError> {
        let state = self.engine.state(self.shard);
        state.map(RestoredView::of).map_err(|source| ShardRestoreError::Storage { shard: self.shard, source })
    }

    /// Completes a state of which history was left out, and returns the events that are lost with it.
    pub fn salvage(&self, texts: &Texts) -> Result<Vec<LostEvents>, StorageError> {
        StoppedShard::open(&self.engine, self.shard)?.salvage(texts, true)
    }

    /// Appends an entry after the cut for each of `batches`, the same on every node. The entries are applied when the
    /// node starts.
    pub fn follow(&self, batches: &[EntryBatch]) -> Result<(), ShardRestoreError> {
        let stored = |source| ShardRestoreError::Storage { shard: self.shard, source };
        let mut records = Vec::with_capacity(batches.len());
        for (index, batch) in (self.position.index + 1..).zip(batches) {
            let payload = codec::encode(Kind::Entry, batch);
            let payload = payload.map_err(|source| ShardRestoreError::Encode { shard: self.shard, source })?;
            let position = LogPosition { index, ..self.position };
            records.push(LogRecord { position, payload: LogPayload::Batch(payload) }.into());
        }
        let Some(last) = records.last().map(|record: &std::sync::Arc<LogRecord>| record.position) else {
            return Ok(());
        };
        let log = self.engine.log(self.shard).map_err(stored)?;
        let (sender, durable) = std::sync::mpsc::sync_channel(1);
        // The caller waits for the result below.
        let answer = Box::new(move |result| drop(sender.send(result)));
        log.append(records, answer).map_err(stored)?;
        durable.recv().unwrap_or(Err(StorageError::Closed)).map_err(stored)?;
        log.save_committed(Some(last)).map_err(stored)
    }
}

struct RestoreSource<N> {
    meta: SnapshotMeta,
    next: N,
}

impl<N: FnMut() -> Result<Option<SnapshotChunk>, StorageError>> SnapshotSource for RestoreSource<N> {
    fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    fn next(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
        (self.next)()
    }
}
