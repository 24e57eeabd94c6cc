//! Writes history straight into segments, so that a benchmark gets years of it in minutes. No node does this.

use std::collections::BTreeMap;

use bytes::Bytes;
use chat::state::history::is_history;

use super::log::LogStore;
use super::state::StateStore;
use crate::error::StorageError;
use crate::history::Change;
use crate::history::log::SealedRecords;
use crate::key;
use crate::limits::{LOG_SEGMENT_BYTES, LOG_SEGMENT_SPAN};
use crate::record::{self, AppliedPosition, LogRecord};

impl StateStore {
    /// Adds purged `records` behind the log's end, and the `changes` that lead to `applied`. Nothing else may use the
    /// shard meanwhile, and a crash leaves it unusable.
    pub fn bulk_load(
        &self,
        records: &[LogRecord],
        changes: BTreeMap<Bytes, Option<Bytes>>,
        applied: AppliedPosition,
        now_ms: u64,
    ) -> Result<(), StorageError> {
        let state = &self.0;
        let _lock = state.log.segments_lock.lock();
        let mut records = records.iter().peekable();
        while let Some(first) = records.peek().map(|record| record.position.index) {
            let mut sealed = SealedRecords::new();
            let mut bytes = 0;
            let mut end = first;
            while bytes < LOG_SEGMENT_BYTES
                && let Some(record) = records.next_if(|record| record.position.index < first + LOG_SEGMENT_SPAN)
            {
                let index = record.position.index;
                let write = state.shared.disk.seal(key::log(state.shard, index), &record::encode(record));
                bytes += write.bytes();
                end = index + 1;
                sealed.extend(write.value.map(|value| (index, value)));
            }
            state.log.store_segment(first..end, &sealed, None)?;
        }
        if let Some(last) = applied.position {
            LogStore(state.log.clone()).purge(last)?;
        }
        // A record in memory or in sled would hide a newer one in the segment.
        state.checkpoint()?;
        while state.seal_recent(1, now_ms)? > 0 {}
        let (history, others): (Vec<Change>, Vec<Change>) = changes.into_iter().partition(|(key, _)| is_history(key));
        state.add_segment(&history, now_ms)?;
        state.memory.clear_cache();
        self.apply(others, applied)
    }
}
