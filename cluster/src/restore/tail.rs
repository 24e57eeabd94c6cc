//! Brings the copy of a stopped replica to the end of its log, for a backup from surviving disks (ADR 181).

use chat::command::EntryBatch;
use chat::ids::ShardId;
use storage::{AppliedPosition, LogPosition, StorageError};

use super::salvage::{StoppedShard, batch_of};
use crate::integrity::history::{COMPARED_AT_ONCE, is_fork};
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
        if shorter.has_fork_with(longer)? {
            return Ok(true);
        }
        // Entries that are not committed may differ in one history, too.
        let Some(committed) = shorter.committed()? else { return Ok(false) };
        longer.excludes(committed)
    }

    /// Compares the last entries, also those that were not known to be committed when the node stopped.
    fn has_fork_with(&self, longer: &Self) -> Result<bool, StorageError> {
        let last = self.log.bounds().last.map_or(0, |last| last.index);
        for index in (1..=last).rev().take(COMPARED_AT_ONCE as usize) {
            if let Some((one, other)) = self.log.get(index)?.zip(longer.log.get(index)?)
                && is_fork(&one, &other)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether this log cannot have the entry at `position`, now or later.
    pub fn excludes(&self, position: LogPosition) -> Result<bool, StorageError> {
        let in_its_place = self.log.get(position.index)?.map(|record| record.position);
        Ok([in_its_place, self.end()].into_iter().flatten().any(|own| exclude_each_other(position, own)))
    }

    /// The last entry that the replica has or had.
    pub fn end(&self) -> Option<LogPosition> {
        self.log.bounds().last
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
