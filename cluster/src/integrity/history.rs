//! Tells a replica of another history from one that is only behind or damaged (ADR 177). Raft would replace its entries
//! and a repair its state, although it may have the only copy of acknowledged messages.

use storage::{LogRecord, LogStore};

use crate::clock::stamps::{LogTimes, record_time_ms};

/// The number of entries whose times are compared in one request.
pub(crate) const COMPARED_AT_ONCE: u64 = 1_024;

/// The times of a page of entries, as far as they are stored. Two histories can have entries of the same leader and term
/// at one index, but those were written at different times.
pub(crate) fn entry_times(log: &LogStore, from: u64, last: u64) -> Vec<Option<u64>> {
    (from..=last).take(COMPARED_AT_ONCE as usize).map(|index| log.time_ms(index)).collect()
}

/// Returns the place of the first entry that both pages have with different times.
pub(crate) fn first_difference(one: &[Option<u64>], other: &[Option<u64>]) -> Option<usize> {
    one.iter().zip(other).position(|(one, other)| one.zip(*other).is_some_and(|(one, other)| one != other))
}

/// Returns whether two records have one position, but were written at different times. Raft takes them for equal. Their
/// commands are not compared, because each replica deletes expired ones at its own time.
pub(crate) fn is_fork(one: &LogRecord, other: &LogRecord) -> bool {
    one.position == other.position
        && one.payload != other.payload
        && record_time_ms(one).zip(record_time_ms(other)).is_some_and(|(one, other)| one != other)
}
