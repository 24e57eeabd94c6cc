//! Writes entries into a shard of a stopped node, as its leader would have done. The node is the only voter, so every
//! entry in its log is committed.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::command::{Command, EntryBatch, Outcome};
use chat::ids::ShardId;
use chat::state::View;
use storage::{
    AppliedPosition, Engine, LogPayload, LogPosition, LogRecord, LogStore, SegmentSizes, StateStore, StorageError,
};

use crate::target::unix_ms;

pub(super) struct OfflineShard {
    pub(super) id: ShardId,
    log: LogStore,
    state: StateStore,
    /// The last entry. New ones continue its term.
    last: LogPosition,
    membership: Bytes,
    /// Indexes of the entries without a message that are not collected yet, in order.
    garbage: Vec<u64>,
    /// While it is set, writes gather here, and the next maintenance puts them straight into segments.
    pub(super) bulk: Option<BulkWrites>,
}

#[derive(Default)]
pub(super) struct BulkWrites {
    records: Vec<LogRecord>,
    changes: BTreeMap<Bytes, Option<Bytes>>,
}

impl View for OfflineShard {
    type Error = StorageError;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.bulk.as_ref().and_then(|bulk| bulk.changes.get(key).cloned()).map_or_else(|| self.state.get(key), Ok)
    }

    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, StorageError> {
        let Some(bulk) = &self.bulk else { return self.state.scan(prefix, after, limit) };
        let from = after.filter(|after| *after >= prefix).map_or(Included(prefix), Excluded);
        let newer = bulk.changes.range::<[u8], _>((from, Unbounded)).take_while(|(key, _)| key.starts_with(prefix));
        let removals = newer.clone().filter(|(_, value)| value.is_none()).count();
        let stored = self.state.scan(prefix, after, limit.saturating_add(removals))?;
        let mut pairs: BTreeMap<_, _> = stored.into_iter().map(|(key, value)| (key, Some(value))).collect();
        pairs.extend(newer.map(|(key, value)| (key.clone(), value.clone())));
        Ok(pairs.into_iter().filter_map(|(key, value)| Some((key, value?))).take(limit).collect())
    }
}

impl OfflineShard {
    /// Opens the shard, and applies the entries that the node had not applied when it ended.
    pub(super) fn open(engine: &Engine, id: ShardId) -> Result<Self> {
        let log = engine.log(id)?;
        let state = engine.state(id)?;
        let AppliedPosition { position, membership } = state.applied();
        let last = position.with_context(|| format!("shard {id} has never run"))?;
        let mut shard = Self { id, log, state, last, membership, garbage: Vec::new(), bulk: None };
        while let Some(record) = shard.log.get(shard.last.index + 1)? {
            let batch: EntryBatch = match &record.payload {
                LogPayload::Blank => EntryBatch { time_ms: 0, commands: Vec::new() },
                LogPayload::Batch(bytes) => codec::decode(Kind::Entry, bytes)?,
                LogPayload::Membership(_) => bail!("shard {id} is changing its members"),
            };
            shard.apply(record.position, &batch)?;
        }
        Ok(shard)
    }

    /// Appends and applies the entries without waiting for the disk. Fails if a command is rejected.
    pub(super) fn write(&mut self, batches: &[EntryBatch]) -> Result<()> {
        if batches.is_empty() {
            return Ok(());
        }
        let mut records = Vec::with_capacity(batches.len());
        for (index, batch) in (self.last.index + 1..).zip(batches) {
            let payload = LogPayload::Batch(codec::encode(Kind::Entry, batch)?);
            records.push(LogRecord { position: LogPosition { index, ..self.last }, payload });
        }
        match &mut self.bulk {
            Some(bulk) => bulk.records.append(&mut records),
            // A failed write also fails the next checkpoint.
            None => self.log.append(records.into_iter().map(Arc::new).collect(), Box::new(|_| ()))?,
        }
        for batch in batches {
            let position = LogPosition { index: self.last.index + 1, ..self.last };
            for (outcome, command) in self.apply(position, batch)?.iter().zip(&batch.commands) {
                ensure!(matches!(outcome, Outcome::Applied { .. }), "{outcome:?}: {command:?}");
            }
            if !batch.commands.iter().any(has_body) {
                self.garbage.push(position.index);
            }
        }
        Ok(())
    }

    fn apply(&mut self, position: LogPosition, batch: &EntryBatch) -> Result<Vec<Outcome>> {
        let delta = chat::state::apply(&*self, position.index, batch)?;
        self.last = position;
        match &mut self.bulk {
            Some(bulk) => bulk.changes.extend(delta.writes),
            None => self.state.apply(delta.writes, self.applied())?,
        }
        Ok(delta.outcomes)
    }

    fn applied(&self) -> AppliedPosition {
        AppliedPosition { position: Some(self.last), membership: self.membership.clone() }
    }

    /// Does the work of a node's background tasks: purges the log, collects its garbage and seals segments.
    pub(super) fn maintain(&mut self) -> Result<()> {
        if let Some(BulkWrites { mut records, changes }) = self.bulk.take() {
            let garbage = std::mem::take(&mut self.garbage);
            records.retain(|record| garbage.binary_search(&record.position.index).is_err());
            self.state.bulk_load(&records, changes, self.applied(), unix_ms())?;
        }
        self.log.save_committed(Some(self.last))?;
        self.state.checkpoint()?;
        self.log.purge(self.last)?;
        let garbage = std::mem::take(&mut self.garbage);
        let mut next = garbage.first().copied();
        while let Some(from) = next {
            next = self.log.collect(from, self.last.index, |index| garbage.binary_search(&index).is_err())?.next;
        }
        // This waits for the removals, so that no segment gets the garbage.
        self.state.checkpoint()?;
        while self.state.seal_history(SegmentSizes::default(), unix_ms())? {}
        Ok(())
    }
}

fn has_body(command: &Command) -> bool {
    matches!(command, Command::Conversation { command, .. } if command.client_msg_id().is_some())
}
