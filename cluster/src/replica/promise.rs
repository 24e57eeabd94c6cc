//! Promises that a replica may have made and no longer knows. Until they have expired or are kept, the replica neither
//! votes nor stands for election, because a leader may still depend on them.
//!
//! - Before a restart it may have granted a lease, during which the leader answers reads without asking a majority.
//! - Its disk may have gone back in time, for example when a virtual machine's snapshot was restored. It then lacks
//!   entries that it has acknowledged. An active leader names the last of them with each heartbeat.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use storage::LogPosition;
use tokio::time::{Instant, sleep_until};

pub(crate) struct Promises {
    /// The end of the lease that may have been granted before the restart.
    lease_until: Option<Instant>,
    /// The last entry that this replica has acknowledged and now lacks.
    missing_entry: Mutex<Option<LogPosition>>,
    /// Set once a leader's log was found to continue this one. Entries that are missing later are no fault of the disk,
    /// which only goes back while it is not in use.
    is_log_confirmed: AtomicBool,
}

impl Promises {
    pub(crate) fn new(lease_until: Option<Instant>) -> Self {
        Self { lease_until, missing_entry: Mutex::default(), is_log_confirmed: AtomicBool::new(false) }
    }

    pub(crate) fn lease_until(&self) -> Option<Instant> {
        self.lease_until
    }

    /// Waits until the lease is over. A vote before that could make a second leader while the first still answers
    /// reads.
    pub(crate) async fn wait_lease_over(&self) {
        if let Some(until) = self.lease_until {
            sleep_until(until).await;
        }
    }

    /// A leader's log continues this replica's log.
    pub(crate) fn confirm_log(&self) {
        self.is_log_confirmed.store(true, Ordering::Relaxed);
    }

    /// The leader knows that this replica had the entry at `position`, and it is missing. Returns whether that is new.
    pub(crate) fn report_missing(&self, position: LogPosition) -> bool {
        if self.is_log_confirmed.load(Ordering::Relaxed) {
            return false;
        }
        let mut lacks = self.missing_entry.lock();
        let is_news = lacks.is_none();
        *lacks = (*lacks).max(Some(position));
        is_news
    }

    /// A survey has shown that no other voter has the missing entries.
    pub(crate) fn release_missing(&self) {
        *self.missing_entry.lock() = None;
    }

    /// Returns whether a log that ends with `last` still lacks an acknowledged entry.
    pub(crate) fn lacks_entries(&self, last: Option<LogPosition>) -> bool {
        let mut lacks = self.missing_entry.lock();
        *lacks = lacks.filter(|lacks| last < Some(*lacks));
        lacks.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(term: u64, index: u64) -> LogPosition {
        LogPosition { term, node: term, index }
    }

    #[test]
    fn what_was_lost_is_made_good_by_having_it_again() {
        let promises = Promises::new(None);
        assert!(!promises.lacks_entries(None));
        assert!(
            promises.report_missing(at(2, 90))
                && !promises.report_missing(at(2, 100))
                && !promises.report_missing(at(2, 95))
        );
        assert!(
            promises.lacks_entries(None)
                && promises.lacks_entries(Some(at(2, 99)))
                && promises.lacks_entries(Some(at(1, 200)))
        );
        // The log of a later leader has every committed entry.
        assert!(!promises.lacks_entries(Some(at(3, 98))));
        assert!(!promises.lacks_entries(None), "once is enough");
        assert!(promises.report_missing(at(3, 120)) && !promises.lacks_entries(Some(at(3, 120))));
        promises.confirm_log();
        assert!(
            !promises.report_missing(at(4, 200)) && !promises.lacks_entries(None),
            "no disk goes back while it is used"
        );
    }
}
