//! Reads a state segment: changes in key order, in sealed blocks.
//!
//! The file is a row of sections, then the list of them. A section is its blocks, an index with the last key and the
//! place of each, and a [`filter`] of its keys and conversations. Only the list is kept in memory, from the first read on.

use std::fmt::Display;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use bytes::{Buf, Bytes};
use chat::ids::ShardId;
use serde::{Deserialize, Serialize};

use super::block::BlockReader;
use super::filter::{self, FilterHash, LINE_BYTES};
use super::{Change, KeyRange};
use crate::cipher::{SEAL_START, SealContext, ValueSealer};
use crate::disk::{RecordDatabase, Write, corrupt, read_at};
use crate::error::{DamageListeners, SEGMENT_SPACE, StorageError};
use crate::key::{self, KeySpace, SegmentName};
use crate::medium::File;
use crate::record;

/// The place of a sealed block in its file.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct BlockPlace {
    pub(super) offset: u64,
    pub(super) len: u32,
}

impl BlockPlace {
    pub(super) fn to_bytes(self) -> Vec<u8> {
        [&self.offset.to_be_bytes()[..], &self.len.to_be_bytes()].concat()
    }

    fn take(bytes: &mut Bytes) -> Self {
        Self { offset: bytes.get_u64(), len: bytes.get_u32() }
    }

    fn end(self) -> u64 {
        self.offset + u64::from(self.len)
    }
}

/// Binds a block to its file and its place.
pub(super) fn block_context(id: u128, offset: u64) -> Vec<u8> {
    [&b"state segment"[..], &id.to_be_bytes(), &offset.to_be_bytes()].concat()
}

/// The position of a segment among the others.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct SegmentAge {
    /// Greater for newer segments.
    pub(crate) number: u64,
    /// The times at which its oldest and its newest changes left sled.
    pub(crate) oldest_ms: u64,
    pub(crate) newest_ms: u64,
}

/// The record of a segment in sled.
#[derive(Serialize, Deserialize)]
pub(super) struct StateSegmentRecord {
    pub(super) age: SegmentAge,
    pub(super) changes: u64,
    pub(super) sections: BlockPlace,
}

/// The last key of a block, and its place.
type FoundBlock = (Option<Bytes>, Option<BlockPlace>);

struct SegmentSection {
    last_key: Bytes,
    /// The filter follows it.
    index: BlockPlace,
    filter_lines: u32,
}

pub(crate) struct StateSegment {
    shard: ShardId,
    key: Vec<u8>,
    id: u128,
    record: StateSegmentRecord,
    path: PathBuf,
    /// Stays open, so a reader can finish after a merge has removed the file.
    file: Option<File>,
    sealer: ValueSealer,
    sections: OnceLock<Vec<SegmentSection>>,
    damage: DamageListeners,
}

impl StateSegment {
    /// Opens the segments of a generation, newest first, without reading them.
    pub(crate) fn open_all(
        disk: &RecordDatabase,
        shard: ShardId,
        generation: u32,
    ) -> Result<Vec<Arc<Self>>, StorageError> {
        let mut segments = Vec::new();
        for stored in disk.range(key::generation_range(shard, KeySpace::StateSegment, generation)) {
            let (key, plain) = stored?;
            let record = crate::disk::decode(&key, &plain)?;
            segments.insert(0, Self::open(disk, shard, key, record)?);
        }
        Ok(segments)
    }

    pub(super) fn open(
        disk: &RecordDatabase,
        shard: ShardId,
        key: Vec<u8>,
        record: StateSegmentRecord,
    ) -> Result<Arc<Self>, StorageError> {
        let id =
            SegmentName::in_key(&key).ok_or_else(|| corrupt(&key, "the key does not identify a file".to_owned()))?.id;
        let path = disk.segment_files.path(shard, id);
        let file = disk.segment_files.open(shard, id)?;
        let sealer = disk.sealer.clone();
        let damage = disk.damage.clone();
        Ok(Arc::new(Self { shard, key, id, record, path, file, sealer, sections: OnceLock::new(), damage }))
    }

    /// A random number that no other content has, on any node.
    pub(crate) fn id(&self) -> u128 {
        self.id
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn age(&self) -> SegmentAge {
        self.record.age
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.record.sections.end()
    }

    pub(crate) fn change_count(&self) -> u64 {
        self.record.changes
    }

    /// Returns the write that makes the segment a part of its generation.
    pub(crate) fn insertion(&self, disk: &RecordDatabase) -> Write {
        disk.seal(self.key.clone(), &record::encode(&self.record))
    }

    pub(crate) fn removal(&self) -> Write {
        Write::remove(self.key.clone())
    }

    /// Asks the filter for a key, or for a conversation's keys from `key` on. `hash` is that of the one or the other.
    pub(crate) fn may_have(&self, key: &[u8], hash: &FilterHash) -> Result<bool, StorageError> {
        let Some(section) = self.sections()?.get(self.section_of(key)?) else { return Ok(false) };
        // A filter only saves reads, so a damaged line rules nothing out.
        let line = self.filter_lines(section, filter::line_of(hash, section.filter_lines), 1);
        Ok(line.ok().is_none_or(|line| filter::passes(&line, hash)))
    }

    /// Returns the changes from `from` on.
    pub(crate) fn changes(self: &Arc<Self>, from: &[u8]) -> SegmentChanges {
        SegmentChanges {
            segment: self.clone(),
            from: from.to_vec(),
            next_section: None,
            index: BlockReader::default(),
            block: BlockReader::default(),
        }
    }

    /// Returns all blocks in order. One that cannot be read gives the range of its keys instead.
    pub(crate) fn blocks(&self) -> impl Iterator<Item = Result<Vec<Change>, KeyRange>> {
        let sections = self.sections();
        let without_list = sections.is_err().then(|| self.search(0..self.record.sections.offset, None));
        let mut start = 0;
        let places = sections.unwrap_or_default().iter().flat_map(move |section| {
            let end = section.index.end() + u64::from(section.filter_lines) * LINE_BYTES as u64;
            self.places_in(section, std::mem::replace(&mut start, end))
        });
        let mut after = Bytes::new();
        without_list.into_iter().flatten().chain(places).map(move |(through, place)| {
            let next = through.clone().unwrap_or_default();
            let range = KeyRange { after: std::mem::replace(&mut after, next), through };
            let mut block = place.and_then(|place| self.block(place).ok()).ok_or(range)?;
            Ok(std::iter::from_fn(|| block.next_from(&[])).collect())
        })
    }

    /// Returns the blocks of the section that begins at `start`.
    fn places_in(&self, section: &SegmentSection, start: u64) -> Vec<FoundBlock> {
        let Ok(mut index) = self.block(section.index) else {
            return self.search(start..section.index.offset, Some(section.last_key.clone()));
        };
        let entries = std::iter::from_fn(|| index.next_from(&[]));
        entries.map(|(last_key, place)| (Some(last_key), place.map(|mut place| BlockPlace::take(&mut place)))).collect()
    }

    /// Finds the blocks in a part of the file without its indexes. From further damage on, the rest is one block without a
    /// place, whose last key is `through`.
    fn search(&self, mut part: Range<u64>, through: Option<Bytes>) -> Vec<FoundBlock> {
        let mut found = Vec::new();
        while !part.is_empty() {
            let Some(piece) = self.read_to_next_seal(&part) else { break };
            let filter_lines = piece.rchunks_exact(LINE_BYTES).take_while(|line| filter::is_intact(line)).count();
            // Only an index is followed by a filter.
            if filter_lines == 0 {
                let place = BlockPlace { offset: part.start, len: piece.len() as u32 };
                let Ok(mut block) = self.block(place) else { break };
                found.push((std::iter::from_fn(|| block.next_from(&[])).last().map(|(key, _)| key), Some(place)));
            }
            part.start += piece.len() as u64;
        }
        found.extend((!part.is_empty()).then_some((through, None)));
        found
    }

    fn read_to_next_seal(&self, part: &Range<u64>) -> Option<Vec<u8>> {
        let rest = part.end - part.start;
        (13..24).map(|power| rest.min(1 << power)).find_map(|length| {
            let mut bytes = self.read(part.start, length as usize).ok()?;
            let next = bytes.windows(SEAL_START.len()).skip(1).position(|window| window == SEAL_START);
            bytes.truncate(next.map(|place| place + 1).or((length == rest).then_some(bytes.len()))?);
            Some(bytes)
        })
    }

    /// Reads all of a section. Returns its bytes, or none behind the last one.
    pub(crate) fn check_section(&self, number: usize) -> Result<Option<u64>, StorageError> {
        let Some(section) = self.sections()?.get(number) else {
            // The open file and the list in memory would hide these two kinds of damage until the next start.
            if let Err(error) = File::open(&self.path)
                && error.kind() == std::io::ErrorKind::NotFound
            {
                return Err(self.damaged(error));
            }
            return self.block(self.record.sections).map(|_| None);
        };
        let mut bytes = self.filter_lines(section, 0, section.filter_lines)?.len() as u64;
        let mut index = self.block(section.index)?;
        while let Some((_, Some(mut place))) = index.next_from(&[]) {
            let place = BlockPlace::take(&mut place);
            self.block(place)?;
            bytes += u64::from(place.len);
        }
        Ok(Some(bytes))
    }

    fn sections(&self) -> Result<&[SegmentSection], StorageError> {
        if let Some(sections) = self.sections.get() {
            return Ok(sections);
        }
        let mut list = self.block(self.record.sections)?;
        let mut sections = Vec::new();
        while let Some((last_key, Some(mut value))) = list.next_from(&[]) {
            sections.push(SegmentSection {
                last_key,
                index: BlockPlace::take(&mut value),
                filter_lines: value.get_u32(),
            });
        }
        Ok(self.sections.get_or_init(|| sections))
    }

    fn section_of(&self, key: &[u8]) -> Result<usize, StorageError> {
        Ok(self.sections()?.partition_point(|section| &section.last_key[..] < key))
    }

    fn filter_lines(&self, section: &SegmentSection, first: u32, count: u32) -> Result<Vec<u8>, StorageError> {
        let lines =
            self.read(section.index.end() + u64::from(first) * LINE_BYTES as u64, count as usize * LINE_BYTES)?;
        if lines.chunks(LINE_BYTES).all(filter::is_intact) {
            Ok(lines)
        } else {
            Err(self.damaged("a filter is damaged"))
        }
    }

    fn block(&self, place: BlockPlace) -> Result<BlockReader, StorageError> {
        let sealed = self.read(place.offset, place.len as usize)?;
        let plain = self.sealer.open(&SealContext::bytes(&block_context(self.id, place.offset)), &sealed);
        plain.map(BlockReader::new).map_err(|error| self.damaged(error))
    }

    fn read(&self, offset: u64, len: usize) -> Result<Vec<u8>, StorageError> {
        read_at(self.file.as_ref(), offset, len).map_err(|error| self.damaged(error))
    }

    fn damaged(&self, why: impl Display) -> StorageError {
        let key = format!("{:032x}", self.id);
        let what = format!("{}: {why}", self.path.display());
        self.damage.report(StorageError::Corrupt { shard: self.shard, space: SEGMENT_SPACE, key, what })
    }
}

/// The changes of one segment, in key order. It reads a block at a time.
pub(crate) struct SegmentChanges {
    segment: Arc<StateSegment>,
    from: Vec<u8>,
    /// None before the first read.
    next_section: Option<usize>,
    index: BlockReader,
    block: BlockReader,
}

impl SegmentChanges {
    fn read(&mut self) -> Result<Option<Change>, StorageError> {
        loop {
            if let Some(change) = self.block.next_from(&self.from) {
                return Ok(Some(change));
            }
            if let Some((_, Some(mut place))) = self.index.next_from(&self.from) {
                self.block = self.segment.block(BlockPlace::take(&mut place))?;
                continue;
            }
            let number = self.next_section.map_or_else(|| self.segment.section_of(&self.from), Ok)?;
            let Some(section) = self.segment.sections()?.get(number) else { return Ok(None) };
            self.index = self.segment.block(section.index)?;
            self.next_section = Some(number + 1);
        }
    }
}

impl Iterator for SegmentChanges {
    type Item = Result<Change, StorageError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read().transpose()
    }
}
