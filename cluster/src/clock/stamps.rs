//! The times of log entries. They never go back, with one exception: after entries with a time far in the future, the
//! next entry has the right time again. Otherwise the shard would wait until that time comes.

use chat::codec::{self, Kind};
use chat::command::EntryBatch;
use chat::limits::CLOCK_APART_MS;
use storage::{LogPayload, LogRecord, LogStore};

use super::Clock;

/// Maximum number of records without a time that are skipped. Each election writes one.
pub(crate) const LOOK_BACK: u64 = 64;

/// A shard's log, reduced to the times of its entries.
pub(crate) trait LogTimes: Send + 'static {
    /// The index of the last record.
    fn last(&self) -> Option<u64>;
    /// The time of the entry at `index`. `None` for a record without commands, and for one that cannot be read.
    fn time_ms(&self, index: u64) -> Option<u64>;
}

impl LogTimes for LogStore {
    fn last(&self) -> Option<u64> {
        self.bounds().last.map(|position| position.index)
    }

    fn time_ms(&self, index: u64) -> Option<u64> {
        record_time_ms(&*self.get(index).ok()??)
    }
}

pub(crate) fn record_time_ms(record: &LogRecord) -> Option<u64> {
    let LogPayload::Batch(bytes) = &record.payload else { return None };
    codec::decode::<EntryBatch>(Kind::Entry, bytes).ok().map(|batch| batch.time_ms)
}

/// The time of the newest entry.
pub(crate) fn newest_time_ms(log: &(impl LogTimes + ?Sized)) -> Option<u64> {
    let last = log.last()?;
    (last.saturating_sub(LOOK_BACK)..=last).rev().find_map(|index| log.time_ms(index))
}

/// Assigns times to the entries of one shard.
pub(crate) struct EntryTimestamps {
    clock: Clock,
    log: Box<dyn LogTimes>,
    /// The index of the last record that was checked, and the time of the newest entry up to it.
    newest_entry: (Option<u64>, u64),
}

impl EntryTimestamps {
    pub(crate) fn new(clock: Clock, log: impl LogTimes) -> Self {
        Self { clock, log: Box::new(log), newest_entry: (None, 0) }
    }

    pub(crate) fn next_ms(&mut self) -> u64 {
        let last = self.log.last();
        if self.newest_entry.0 != last {
            self.newest_entry = (last, newest_time_ms(&*self.log).unwrap_or(0));
        }
        time_after(self.newest_entry.1, self.clock.now_ms())
    }

    /// The entry with this time was written.
    pub(crate) fn on_written(&mut self, index: u64, time_ms: u64) {
        self.newest_entry = (Some(index), time_ms);
    }
}

/// The time of an entry that follows one of `newest_ms`.
fn time_after(newest_ms: u64, now_ms: u64) -> u64 {
    if newest_ms <= now_ms.saturating_add(CLOCK_APART_MS) { now_ms.max(newest_ms) } else { now_ms }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    /// The times of entries from index 1 on. 0 for a record without a time.
    #[derive(Clone, Default)]
    struct Log(Arc<parking_lot::Mutex<Vec<u64>>>);

    impl LogTimes for Log {
        fn last(&self) -> Option<u64> {
            u64::try_from(self.0.lock().len()).ok().filter(|len| *len > 0)
        }

        fn time_ms(&self, index: u64) -> Option<u64> {
            self.0.lock().get(usize::try_from(index).ok()?.checked_sub(1)?).copied().filter(|time_ms| *time_ms > 0)
        }
    }

    #[test]
    fn times_grow_and_come_back_from_those_of_a_wrong_clock() {
        assert_eq!((time_after(0, 1_000), time_after(900, 1_000), time_after(1_500, 1_000)), (1_000, 1_000, 1_500));
        let bound = 1_000 + CLOCK_APART_MS;
        assert_eq!((time_after(bound, 1_000), time_after(bound + 1, 1_000)), (bound, 1_000));
    }

    #[test]
    fn what_other_leaders_wrote_counts_too() {
        let log = Log::default();
        let clock = Clock::default();
        let mut stamps = EntryTimestamps::new(clock.clone(), log.clone());
        let first = stamps.next_ms();
        assert!(first <= clock.now_ms());
        let soon = clock.now_ms() + CLOCK_APART_MS / 2;
        log.0.lock().extend([first, soon, 0, 0]);
        assert_eq!(stamps.next_ms(), soon);
        log.0.lock().push(soon);
        stamps.on_written(5, soon);
        assert_eq!(stamps.next_ms(), soon);
        log.0.lock().push(soon + 400 * CLOCK_APART_MS);
        assert!(stamps.next_ms() <= clock.now_ms());
    }
}
