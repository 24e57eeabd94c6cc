//! Reads less than a whole backup: the little that has changed, or what damage has left of it.

use std::collections::BTreeSet;

use bytes::Bytes;
use chat::ids::ShardId;

use super::error::{BackupError, FileDamage};
use super::gaps::{FoundMessage, GapSearch};
use super::manifest::SHARED_FORMAT;
use super::parts::{ChunkEntry, PartRange, SharedPart};
use super::{AUDIT_PART, Backup};
use crate::history::{Change, MergedChanges};
use crate::limits::BACKUP_SEARCH_MESSAGES;
use crate::record::{LogRecord, SnapshotChunk};

/// Some entries of a shard's log.
#[derive(Debug, Clone, Default)]
pub struct EntrySelection {
    /// All from this index on.
    pub from: u64,
    pub earlier: BTreeSet<u64>,
}

impl EntrySelection {
    pub(super) fn has_any(&self, first: u64, last: u64) -> bool {
        last >= self.from || self.earlier.range(first..=last).next().is_some()
    }
}

impl Backup {
    /// As [`Self::follow`], but it may leave out messages of other entries, and does not look for gaps.
    pub fn follow_entries(
        &self,
        shard: ShardId,
        entries: &EntrySelection,
        mut found: impl FnMut(FoundMessage<'_>) -> bool,
    ) -> Result<(), BackupError> {
        let Some(reader) = self.shard(shard).filter(|_| self.manifest.format == SHARED_FORMAT) else {
            return self.follow(shard, found).map(drop);
        };
        let (layers, mut ranges): (Vec<_>, Vec<_>) = self.parts_of(shard).partition(|part| part.log.is_none());
        ranges.retain(|part| part.log.as_ref().is_some_and(|range| entries.has_any(range.first, range.last)));
        if ranges.is_empty() {
            return Ok(());
        }
        let mut read_index = |search: &mut GapSearch| {
            let floors = self.files.merge(shard.0, layers.iter().map(|part| &part.floors[..]).collect());
            let pages = self.files.merge(shard.0, layers.iter().map(|part| &part.pages[..]).collect());
            floors.chain(pages).try_for_each(|pair| pair.map(|pair| search.read_pairs(&[pair])))
        };
        let mut search = GapSearch::new(BACKUP_SEARCH_MESSAGES, reader.position()).within(entries.clone());
        read_index(&mut search)?;
        for record in ranges.iter().flat_map(|part| self.files.items::<LogRecord>(shard.0, &part.chunks)) {
            if !search.take_chunk(&SnapshotChunk::Records(vec![record?]), &mut read_index, &mut found)? {
                break;
            }
        }
        Ok(())
    }

    /// Passes on the pairs of a shard's state. It may leave out those that are the history of a conversation.
    pub fn read_current_state(&self, shard: ShardId, mut take: impl FnMut(&Bytes, &Bytes)) -> Result<(), BackupError> {
        // Only history is in segments, and the first layer is the state outside of them.
        if let Some(layer) = self.parts_of(shard).next() {
            let mut pairs = self.files.merge(shard.0, vec![&layer.chunks]);
            return pairs.try_for_each(|pair| pair.map(|(key, value)| take(&key, &value)));
        }
        let Some(mut reader) = self.shard(shard) else { return Ok(()) };
        while let Some(SnapshotChunk::State(pairs)) = reader.next_chunk()? {
            pairs.iter().for_each(|(key, value)| take(key, value));
        }
        Ok(())
    }

    /// Returns those of the log records that the backup has.
    pub fn log_records(&self, shard: ShardId, indexes: &BTreeSet<u64>) -> Result<Vec<LogRecord>, BackupError> {
        let mut found = Vec::new();
        let is_wanted = |record: &LogRecord| indexes.contains(&record.position.index);
        if self.manifest.format == SHARED_FORMAT {
            let has_any = |range: &PartRange| indexes.range(range.first..=range.last).next().is_some();
            let parts = self.parts_of(shard).filter(|part| part.log.as_ref().is_some_and(has_any));
            for record in parts.flat_map(|part| self.files.items::<LogRecord>(shard.0, &part.chunks)) {
                found.extend(Some(record?).filter(is_wanted));
            }
        } else if let Some(mut reader) = self.shard(shard) {
            while let Some(chunk) = reader.next_chunk()? {
                if let SnapshotChunk::Records(records) = chunk {
                    found.extend(records.into_iter().filter(is_wanted));
                }
            }
        }
        Ok(found)
    }

    /// Returns the changes of a state segment in key order, if the backup has that very segment.
    pub fn segment(&self, shard: ShardId, id: u128) -> Option<impl Iterator<Item = Result<Change, BackupError>>> {
        let part = self.parts_of(shard).find(|part| part.log.is_none() && part.id == format!("{id:032x}"))?;
        let lists = [&part.floors, &part.pages, &part.chunks];
        Some(MergedChanges::new(lists.map(|chunks| self.files.items(shard.0, chunks)).into()))
    }

    /// Returns the pairs of a shard's state in key order. There are none in format 1.
    pub fn state(&self, shard: ShardId) -> impl Iterator<Item = Result<(Bytes, Bytes), BackupError>> {
        self.files.state(shard.0, &self.manifest.parts)
    }

    fn parts_of(&self, shard: ShardId) -> impl Iterator<Item = &SharedPart> {
        self.manifest.parts.iter().filter(move |part| part.shard == shard.0)
    }

    /// True if [`Self::leave_out`] has left out history in the state of the shard. Its index must then be completed.
    pub fn lacks_history(&self, shard: ShardId) -> bool {
        self.left_out.iter().any(|part| part.shard == shard.0 && part.log.is_none())
    }

    /// Reads on without a damaged chunk. The messages in one of a log become gaps. With one of an audit log, all logs of
    /// that node go, because they could not be verified. Returns false for a chunk with other state than history, and in
    /// format 1.
    pub fn leave_out(&mut self, damage: &FileDamage) -> bool {
        let has_it = |part: &SharedPart| part.all_chunks().any(|chunk| chunk.file(part.shard) == damage.file);
        let Some(place) = self.manifest.parts.iter().position(has_it) else {
            return self.left_out.iter().any(has_it);
        };
        let parts = &mut self.manifest.parts;
        let lost = if parts[place].log.is_some() {
            place..place + 1
        } else if parts[place].shard == AUDIT_PART.0 {
            // The last part of a node's logs is their list, which has no id.
            let is_of_same_node = |part: &&SharedPart| part.shard == AUDIT_PART.0 && !part.id.is_empty();
            let before = parts[..place].iter().rev().take_while(is_of_same_node).count();
            let behind = parts[place..].iter().take_while(is_of_same_node).count();
            place - before..parts.len().min(place + behind + 1)
        } else {
            let part = &mut parts[place];
            let is_damaged = |chunk: &mut ChunkEntry| chunk.file(part.shard) == damage.file;
            let mut chunks: Vec<_> = part.pages.extract_if(.., is_damaged).collect();
            // Only segments have an id.
            if !part.id.is_empty() {
                chunks.extend(part.chunks.extract_if(.., is_damaged));
            }
            let is_history = !chunks.is_empty();
            self.left_out.extend(is_history.then(|| SharedPart { shard: part.shard, chunks, ..SharedPart::default() }));
            return is_history;
        };
        self.left_out.extend(parts.drain(lost));
        true
    }
}
