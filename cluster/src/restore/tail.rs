//! Brings the copy of a stopped replica to the end of its log, for a backup from surviving disks (ADR 181).

use chat::command::EntryBatch;
use chat::ids::ShardId;
use storage::{AppliedPosition, LogPosition, StorageError};

use super::salvage::{StoppedShard, batch_of};
use crate::integrity::history::{COMPARED_AT_ONCE, entry_times, first_difference};
use crate::survey::exclude_each_other;

/// Elections and changes of members add entries without a time. This many of them are passed over.
const UNTIMED_ENTRIES: usize = 1_000;

impl StoppedShard {
    /// Applies all entries that the state lacks, durably. The stored commit position lags behind the acknowledgements,
    /// so this goes past it. It is only for a copy of the data directory: the majority may come back with other entries.
    pub fn apply_log(&self, shard: ShardId) -> Result<(), StorageError> {
        let view = self.view();
        let applied = self.state.applied();
        let first = applied.position.map_or(0, |position| position.index + 1);
        let end = self.log.bounds().last.map_or(0, |last| last.index + 1);
        for index in first..end {
            let (position, batch) = self.entry(shard, index)?;
            let delta = batch.map(|batch| chat::state::apply(&view, index, &batch)).transpose()?.unwrap_or_default();
            self.state.wait_for_room()?;
            // A restore gives the shard new members.
            self.state.apply(delta.writes, AppliedPosition { position: Some(position), ..applied.clone() })?;
        }
        self.state.checkpoint()
    }

    /// Returns whether the two replicas have different histories, by the checks that running nodes apply.
    pub fn contradicts(&self, other: &Self) -> Result<bool, StorageError> {
        let (Some(own_end), Some(other_end)) = (self.end(), other.end()) else { return Ok(false) };
        let (shorter, longer) = if own_end < other_end { (self, other) } else { (other, self) };
        // Entries that are not committed may differ in one history, too.
        let Some(committed) = shorter.committed()? else { return Ok(false) };
        let in_longer = longer.log.get(committed.index)?.map(|record| record.position);
        let from = committed.index.saturating_sub(COMPARED_AT_ONCE - 1);
        let [one, other] = [shorter, longer].map(|replica| entry_times(&replica.log, from, committed.index));
        Ok(exclude_each_other(committed, own_end.max(other_end))
            || committed.index > 0 && in_longer.is_some_and(|position| position != committed)
            || first_difference(&one, &other).is_some())
    }

    /// The last entry that the replica has or had.
    pub fn end(&self) -> Option<LogPosition> {
        let bounds = self.log.bounds();
        bounds.last.max(bounds.purged)
    }

    fn committed(&self) -> Result<Option<LogPosition>, StorageError> {
        Ok(self.log.committed()?.max(self.state.applied().position))
    }

    /// The time of the last entry with commands, in Unix milliseconds, if the log still has it.
    pub fn last_time_ms(&self, shard: ShardId) -> Option<u64> {
        let newest_first = (0..=self.log.bounds().last?.index).rev().take(UNTIMED_ENTRIES);
        newest_first.map_while(|index| self.entry(shard, index).ok()).find_map(|(_, batch)| Some(batch?.time_ms))
    }

    fn entry(&self, shard: ShardId, index: u64) -> Result<(LogPosition, Option<EntryBatch>), StorageError> {
        let corrupt = |what| StorageError::Corrupt { shard, space: "log", key: index.to_string(), what };
        let record = self.log.get(index)?.ok_or_else(|| corrupt("it is missing".to_owned()))?;
        let batch = batch_of(&record).map_err(|error| corrupt(error.to_string()))?;
        Ok((record.position, batch))
    }
}
