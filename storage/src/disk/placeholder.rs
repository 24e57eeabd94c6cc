//! Placeholders: empty values under the keys of a shard's next log records. ADR 128 has the reasons.
//!
//! sled splits a page that has more than 16 keys, and writes all its values again. With placeholders, pages split while
//! their values are empty. A record then replaces its placeholder in a page that is final, and is written once.
//!
//! **Invariant:** a placeholder never replaces a record, and to readers its key does not exist.

use std::ops::Range;

use chat::ids::ShardId;

use super::{RawRecord, RecordDatabase, Write};
use crate::error::WriterError;
use crate::key::{self, KeySpace};
use crate::limits::{PLACEHOLDER_MIN_RECORD_BYTES, PLACEHOLDERS_AHEAD};

/// No record looks like a placeholder, because a sealed value is never empty.
pub(super) fn is_placeholder(key: &[u8], value: &[u8]) -> bool {
    value.is_empty() && key::space_of(key) == Some(KeySpace::Log)
}

/// Filters the items of sled's iterators. Errors pass.
pub(crate) fn is_record<E>(item: &Result<RawRecord, E>) -> bool {
    !item.as_ref().is_ok_and(|(key, value)| is_placeholder(key, value))
}

impl RecordDatabase {
    /// Prepares the pages for log records that are about to be appended. Called on the storage thread.
    pub(crate) fn insert_placeholders(&self, appended: &[Write]) -> Result<(), WriterError> {
        let is_large = |write: &&Write| write.bytes() >= PLACEHOLDER_MIN_RECORD_BYTES;
        for write in appended.iter().filter(is_large) {
            let (Some(shard), Some(index)) = (key::shard_of(&write.key), key::log_index(&write.key)) else { continue };
            for missing in self.missing_at_end(shard, index..index + 1 + PLACEHOLDERS_AHEAD)? {
                self.db
                    .insert(key::log(shard, missing), Vec::new())
                    .map_err(WriterError::sled("writing to", &self.path))?;
            }
        }
        Ok(())
    }

    /// Returns the indexes behind the last one that has a record or a placeholder.
    fn missing_at_end(&self, shard: ShardId, indexes: Range<u64>) -> Result<Range<u64>, WriterError> {
        for index in indexes.clone().rev() {
            if self.db.get(key::log(shard, index)).map_err(WriterError::sled("reading", &self.path))?.is_some() {
                return Ok(index + 1..indexes.end);
            }
        }
        Ok(indexes)
    }
}

#[cfg(test)]
#[path = "placeholder_tests.rs"]
mod tests;
