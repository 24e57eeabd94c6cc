//! Tells a replica of another history from one that is only behind or damaged (ADR 177). Raft would replace its entries
//! and a repair its state, although it may have the only copy of acknowledged messages.

use storage::{LogPosition, LogStore};

use crate::clock::stamps::LogTimes;

/// The number of entries whose times are compared in one request.
pub(crate) const COMPARED_AT_ONCE: u64 = 1_024;

/// Returns whether no log can have both entries. The leaders of a log's entries never go back.
pub(crate) fn exclude_each_other(one: LogPosition, other: LogPosition) -> bool {
    // Each founder writes the first entry by itself.
    if one.index == 0 || other.index == 0 {
        return false;
    }
    let by_leader = (one.term, one.node).cmp(&(other.term, other.node));
    by_leader.is_ne() && by_leader != one.index.cmp(&other.index)
}

/// The times of a page of entries, as far as they are stored. Two histories can have entries of the same leader and term
/// at one index, but those were written at different times.
pub(crate) fn entry_times(log: &LogStore, from: u64, last: u64) -> Vec<Option<u64>> {
    (from..=last).take(COMPARED_AT_ONCE as usize).map(|index| log.time_ms(index)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_leader_never_has_an_earlier_entry() {
        let at = |term, node, index| LogPosition { term, node, index };
        let applied = at(3, 2, 10);
        for same_log in [at(3, 2, 9), applied, at(3, 2, 11), at(2, 3, 9), at(3, 1, 9), at(4, 1, 11), at(9, 9, 0)] {
            assert!(!exclude_each_other(applied, same_log), "{same_log:?}");
        }
        for other_log in [at(4, 1, 10), at(4, 1, 9), at(3, 3, 10), at(2, 1, 10), at(2, 1, 11)] {
            assert!(exclude_each_other(applied, other_log), "{other_log:?}");
        }
    }
}
