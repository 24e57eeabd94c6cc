//! Counts the messages of a shard by its index pages alone, while the next shards are copied. Old pages count, too:
//! otherwise a record that the replica has lost would look like one that retention has removed.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::thread::{JoinHandle, spawn};

use chat::state::record::Slot;
use chat::state::walk::{self, EventIndexRecord};

use super::error::BackupError;
use super::log_plan::IndexBitmap;
use super::parallel::map_in_parallel;
use super::parts::{PartFiles, SharedPart};

/// The complete shards of one cut.
#[derive(Default)]
pub(super) struct MessageCounter {
    shards: Vec<Arc<CountedShard>>,
    /// It only reads, so nothing has to wait for its end.
    thread: Option<JoinHandle<()>>,
}

impl MessageCounter {
    /// Never waits, because nothing would renew the cut meanwhile. `indexes` are those of the shard's log records.
    pub(super) fn add(&mut self, files: PartFiles, shard: u16, layers: Vec<SharedPart>, indexes: IndexBitmap) {
        self.shards.push(Arc::new(CountedShard { files, shard, layers, indexes, messages: OnceLock::new() }));
        if self.thread.as_ref().is_none_or(JoinHandle::is_finished) {
            let shards = self.shards.clone();
            self.thread = Some(spawn(move || shards.iter().for_each(|shard| _ = shard.messages())));
        }
    }

    /// Counts the rest. Leaves out a shard with a message that has no log record, or with a page that cannot be read.
    pub(super) fn counts(&self) -> HashMap<u16, u64> {
        let rest: Vec<_> = self.shards.iter().filter(|shard| shard.messages.get().is_none()).collect();
        map_in_parallel(&rest, |shard| shard.messages());
        self.shards.iter().filter_map(|counted| Some((counted.shard, counted.messages()?))).collect()
    }
}

struct CountedShard {
    files: PartFiles,
    shard: u16,
    /// Newest first.
    layers: Vec<SharedPart>,
    indexes: IndexBitmap,
    messages: OnceLock<Option<u64>>,
}

impl CountedShard {
    fn messages(&self) -> Option<u64> {
        *self.messages.get_or_init(|| self.count().ok().flatten())
    }

    fn count(&self) -> Result<Option<u64>, BackupError> {
        let floors = self.files.merge(self.shard, self.layers.iter().map(|part| &part.floors[..]).collect());
        let pages = self.files.merge(self.shard, self.layers.iter().map(|part| &part.pages[..]).collect());
        let mut oldest_seqs = HashMap::new();
        let mut messages = 0;
        for pair in floors.chain(pages) {
            let (key, value) = pair?;
            let Some((app, conversation, record)) = walk::parse_event_index(&key, &value) else { continue };
            let (first_seq, slots) = match record {
                EventIndexRecord::Floor { oldest_seq } => {
                    oldest_seqs.insert((app, conversation), oldest_seq);
                    continue;
                }
                EventIndexRecord::Slots { first_seq, slots } => (first_seq, slots),
            };
            let oldest_seq: u64 = oldest_seqs.get(&(app, conversation)).copied().unwrap_or(0);
            for slot in slots.into_iter().skip(oldest_seq.saturating_sub(first_seq) as usize) {
                let (Slot::Message { log_index, .. } | Slot::Edit { log_index, .. }) = slot else { continue };
                if !self.indexes.contains(log_index) {
                    return Ok(None);
                }
                messages += 1;
            }
        }
        Ok(Some(messages))
    }
}
