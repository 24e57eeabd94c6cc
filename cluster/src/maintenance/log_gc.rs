//! Garbage collection of the log: removes records that contain no kept message. Each node does this for itself.
//!
//! The first step marks all entries in use: a walk over the index of the shard's conversations finds the entries that
//! contain kept messages. The second step removes the records that Raft has purged ([`super::log_purge`]) and that are
//! not marked. Both work in small steps with pauses. Entries that are committed meanwhile follow the range of the pass,
//! and messages that are deleted meanwhile stay marked until the next pass, so outdated marks do no harm. The state
//! behind the marks is made durable before any removal, so that no replay restores an index of removed records.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::ShardId;
use chat::state::walk;
use storage::{LogStore, StorageError};

use super::housekeeping::Housekeeping;
use crate::context::ClusterInner;
use crate::jobs::Job;
use crate::replica::Replica;
use crate::storage_work::{PAUSE, blocking};

/// Index pages that are read at once.
const PAGES: usize = 128;
/// Maximum number of entries in a pass. The marks need an eighth of that in bytes.
const PASS_ENTRIES: u64 = 32 * 1024 * 1024;
/// A pass is worthwhile once this many entries were purged since the last one.
const PURGED_MIN: u64 = 64;
/// A shard without deletions is skipped this many times, because there is little to remove.
const IDLE_INTERVALS: u32 = 24;
/// Limits for one step: ranges and records that are removed, and entries that are checked.
const RANGES_PER_STEP: usize = 8;
const RECORDS_PER_STEP: usize = 512;
const ENTRIES_PER_STEP: u64 = 1024 * 1024;

/// The progress of the collection in a shard.
#[derive(Default, Clone)]
struct CollectedThrough {
    /// The start of the next pass. 0 for the beginning of the log.
    next: u64,
    /// The last purged entry, and the last entry that deleted messages, at the last pass.
    purged: u64,
    last_trim: u64,
    /// The marks of the last pass over the same entries. Entries that were not marked then are already removed.
    marks: Option<Arc<EntryMarks>>,
    /// Number of intervals without a pass.
    idle: u32,
}

/// One mark for each entry from `first` on.
struct EntryMarks {
    first: u64,
    bits: Vec<u64>,
}

impl EntryMarks {
    fn new(first: u64, last: u64) -> Self {
        let words = (last - first) / 64 + 1;
        Self { first, bits: vec![0; usize::try_from(words).unwrap_or_default()] }
    }

    fn bit_position(&self, index: u64) -> Option<(usize, u64)> {
        let at = index.checked_sub(self.first)?;
        Some((usize::try_from(at / 64).ok()?, 1 << (at % 64)))
    }

    fn mark(&mut self, index: u64) {
        if let Some((word, bit)) = self.bit_position(index)
            && let Some(bits) = self.bits.get_mut(word)
        {
            *bits |= bit;
        }
    }

    /// Returns whether the entry is marked. Entries outside of the range count as marked.
    fn has(&self, index: u64) -> bool {
        let word = self.bit_position(index).and_then(|(word, bit)| Some(self.bits.get(word)? & bit));
        word.is_none_or(|bit| bit != 0)
    }
}

pub(crate) async fn run(inner: Arc<ClusterInner>, housekeeping: Housekeeping) {
    let mut timer = inner.jobs.every(Job::LogCollection, housekeeping.collect_every);
    let mut done: BTreeMap<ShardId, CollectedThrough> = BTreeMap::new();
    loop {
        let mut round = timer.next().await;
        for replica in &inner.replicas() {
            let before = done.entry(replica.shard).or_default();
            match collect_shard(replica, before.clone()).await {
                Ok(after) => *before = after,
                Err(error) => {
                    round.fail(&error);
                    tracing::warn!(shard = %replica.shard, %error, "log garbage collection failed, will retry");
                }
            }
        }
    }
}

/// One pass over a shard. Stops when another node starts to receive a copy, because that copy needs the records.
async fn collect_shard(replica: &Replica, mut done: CollectedThrough) -> Result<CollectedThrough, StorageError> {
    let purged = replica.log.bounds().purged.map_or(0, |position| position.index);
    let trimmed = replica.maintenance_hints().last_trim;
    // Deleted texts must also leave a shard in which nobody writes any more.
    let has_deletions = purged >= PURGED_MIN && trimmed != done.last_trim;
    let worth = done.next > 0 || has_deletions || purged >= done.purged + PURGED_MIN;
    let turn = done.next > 0 || done.marks.is_none() || trimmed != done.last_trim || done.idle >= IDLE_INTERVALS;
    if !worth || !turn || replica.state.is_copied() {
        done.idle += 1;
        return Ok(done);
    }
    let log = replica.log.clone();
    let Some(first) = blocking(move || log.first_stored()).await?.map(|first| first.max(done.next)) else {
        return Ok(done);
    };
    if first > purged {
        return Ok(CollectedThrough { purged, last_trim: trimmed, ..CollectedThrough::default() });
    }
    let last = purged.min(first.saturating_add(PASS_ENTRIES));
    let marks = Arc::new(mark(replica, first, last).await?);
    let state = replica.state.clone();
    blocking(move || state.checkpoint()).await?;

    let mut at = Some(first);
    let mut removed = 0;
    while let Some(from) = at {
        if replica.state.is_copied() {
            return Ok(done);
        }
        let sweep = Sweep { log: replica.log.clone(), marks: marks.clone(), previous_marks: done.marks.clone(), last };
        let (next, step) = blocking(move || sweep.step(from)).await?;
        at = next;
        removed += step;
        tokio::time::sleep(PAUSE).await;
    }
    if removed > 0 {
        tracing::info!(event = "records_collected", shard = %replica.shard, removed, through = last, "log records removed");
    }
    if last < purged {
        // The next pass continues where this one stopped.
        return Ok(CollectedThrough { next: last + 1, marks: None, ..done });
    }
    let marks = (done.next == 0).then_some(marks);
    Ok(CollectedThrough { next: 0, purged, last_trim: trimmed, marks, idle: 0 })
}

/// Removes the records without a mark, up to `last`.
struct Sweep {
    log: LogStore,
    marks: Arc<EntryMarks>,
    previous_marks: Option<Arc<EntryMarks>>,
    last: u64,
}

impl Sweep {
    /// Returns whether the entry is not marked and was not removed by the previous pass.
    fn is_dead(&self, index: u64) -> bool {
        !self.marks.has(index) && self.previous_marks.as_ref().is_none_or(|before| before.has(index))
    }

    /// Removes some records from `from` on. Returns the next position, or `None` at the end, and the number of removed
    /// records.
    fn step(&self, from: u64) -> Result<(Option<u64>, usize), StorageError> {
        let end = self.last.min(from.saturating_add(ENTRIES_PER_STEP));
        let mut at = from;
        let mut removed = 0;
        let mut ranges = 0;
        while at <= end && removed < RECORDS_PER_STEP && ranges < RANGES_PER_STEP {
            if !self.is_dead(at) {
                at += 1;
                continue;
            }
            let step = self.log.collect(at, self.last, |index| self.marks.has(index))?;
            at = step.next.unwrap_or(self.last + 1);
            removed += step.removed;
            ranges += 1;
        }
        Ok(((at <= self.last).then_some(at), removed))
    }
}

/// Marks the entries from `first` to `last` that contain kept messages.
async fn mark(replica: &Replica, first: u64, last: u64) -> Result<EntryMarks, StorageError> {
    let mut marks = EntryMarks::new(first, last);
    let mut after: Option<Bytes> = None;
    loop {
        let view = replica.view();
        let (back, next) = blocking(move || {
            let next = walk::entries_in_use(&view, after, PAGES, |index| marks.mark(index))?;
            Ok((marks, next))
        })
        .await?;
        marks = back;
        match next {
            Some(next) => after = Some(next),
            None => return Ok(marks),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_marked_or_was_not_looked_at_is_kept() {
        let mut marks = EntryMarks::new(100, 300);
        for index in [0, 100, 163, 164, 300, 1_000] {
            marks.mark(index);
        }
        let kept: Vec<u64> = (100..=300).filter(|index| marks.has(*index)).collect();
        assert_eq!(kept, [100, 163, 164, 300]);
        assert!(marks.has(99) && marks.has(1_000));
    }
}
