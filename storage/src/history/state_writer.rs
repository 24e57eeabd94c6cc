//! Writes a [`StateSegment`], with one section in memory at a time.

use std::sync::Arc;

use chat::ids::ShardId;
use chat::state::history::conversation_prefix;

use super::block::BlockWriter;
use super::filter::{self, FilterHash};
use super::state::{BlockPlace, SegmentAge, StateSegment, StateSegmentRecord, block_context};
use crate::cipher::SealContext;
use crate::disk::{NewSegmentFile, RecordDatabase};
use crate::error::StorageError;
use crate::key;
use crate::limits::{SEGMENT_BLOCK_BYTES, SEGMENT_SECTION_BLOCKS};

pub(crate) struct StateSegmentWriter<'a> {
    disk: &'a RecordDatabase,
    shard: ShardId,
    file: NewSegmentFile,
    block: BlockWriter,
    index: BlockWriter,
    hashes: Vec<FilterHash>,
    sections: BlockWriter,
    changes: u64,
}

impl<'a> StateSegmentWriter<'a> {
    pub(crate) fn create(disk: &'a RecordDatabase, shard: ShardId) -> Result<Self, StorageError> {
        Ok(Self {
            disk,
            shard,
            file: disk.segment_files.create(shard)?,
            block: BlockWriter::default(),
            index: BlockWriter::default(),
            hashes: Vec::new(),
            sections: BlockWriter::default(),
            changes: 0,
        })
    }

    /// Adds a change. Keys must come in order.
    pub(crate) fn add(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), StorageError> {
        let new_conversation = conversation_prefix(key).filter(|prefix| !self.block.last_key.starts_with(prefix));
        self.hashes.extend(new_conversation.into_iter().chain([key]).map(|key| self.disk.hash_key(key)));
        self.block.add(key, value);
        self.changes += 1;
        if self.block.bytes.len() >= SEGMENT_BLOCK_BYTES {
            self.end_block()?;
        }
        if self.index.changes >= SEGMENT_SECTION_BLOCKS { self.end_section() } else { Ok(()) }
    }

    /// Makes the file durable. It is a leftover until sled has [`StateSegment::insertion`].
    pub(crate) fn finish(mut self, generation: u32, age: SegmentAge) -> Result<Arc<StateSegment>, StorageError> {
        if self.block.changes > 0 {
            self.end_block()?;
        }
        if self.index.changes > 0 {
            self.end_section()?;
        }
        let sections = std::mem::take(&mut self.sections);
        let record = StateSegmentRecord { age, changes: self.changes, sections: self.write(&sections)? };
        let key = key::state_segment(self.shard, generation, age.number, self.file.finish()?);
        StateSegment::open(self.disk, self.shard, key, record)
    }

    fn end_block(&mut self) -> Result<(), StorageError> {
        let block = std::mem::take(&mut self.block);
        let place = self.write(&block)?;
        self.index.add(&block.last_key, Some(&place.to_bytes()));
        Ok(())
    }

    fn end_section(&mut self) -> Result<(), StorageError> {
        let index = std::mem::take(&mut self.index);
        let mut value = self.write(&index)?.to_bytes();
        let lines = filter::build(&std::mem::take(&mut self.hashes));
        value.extend((lines.len() as u32).to_be_bytes());
        self.sections.add(&index.last_key, Some(&value));
        self.file.append(lines.as_flattened())
    }

    fn write(&mut self, block: &BlockWriter) -> Result<BlockPlace, StorageError> {
        let offset = self.file.end();
        let sealed = self.disk.sealer.seal(&SealContext::bytes(&block_context(self.file.id(), offset)), &block.bytes);
        self.file.append(&sealed)?;
        Ok(BlockPlace { offset, len: sealed.len() as u32 })
    }
}
