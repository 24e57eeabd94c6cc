//! Notices that a shard commits nothing any more, although its leader is answered: the disks of the others may be full.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Entries that wait longer than this show that the shard takes no writes.
const STALLED_AFTER: Duration = Duration::from_secs(5);

/// The last applied entry while others wait, and the time since which it has been the last one.
#[derive(Debug, Default)]
pub(crate) struct CommitProgress(Mutex<Option<(u64, Instant)>>);

impl CommitProgress {
    /// Returns whether entries have waited too long. `applied` is the last applied entry, `last` the end of the log.
    pub(crate) fn is_stalled(&self, now: Instant, applied: u64, last: u64) -> bool {
        let mut waiting = self.0.lock();
        if applied >= last {
            *waiting = None;
            return false;
        }
        match *waiting {
            Some((at, since)) if at == applied => now.saturating_duration_since(since) >= STALLED_AFTER,
            _ => {
                *waiting = Some((applied, now));
                false
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_that_no_follower_confirms_are_noticed_and_a_slow_disk_is_not() {
        let progress = CommitProgress::default();
        let begun = Instant::now();
        assert!(!progress.is_stalled(begun, 5, 6));
        assert!(!progress.is_stalled(begun + STALLED_AFTER, 6, 9), "it goes on");
        assert!(progress.is_stalled(begun + STALLED_AFTER * 2, 6, 9));
        assert!(!progress.is_stalled(begun + STALLED_AFTER * 3, 9, 9));
        assert!(!progress.is_stalled(begun + STALLED_AFTER * 4, 9, 10), "a new entry has its time");
    }
}
