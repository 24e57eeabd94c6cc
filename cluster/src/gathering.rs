//! The delay in which commands gather for a shard's next entry, in addition to the time of the entry before it.
//!
//! An entry costs nearly the same whatever its size. While processors have spare time, an entry takes as long as the
//! disks and the network need, and the next one follows at once. Any additional time was spent waiting for processors.
//! Fewer and larger entries then leave more time for other work. All clients are served sooner, although commands
//! gather for twice as long as the entry has waited.
//!
//! The delays of a node's shards end together where they can. Their entries then share one sync of each disk and one
//! write to each peer.
//!
//! Read positions and drafts are many times as frequent as messages, and no user waits for them. While several users
//! change theirs, they wait for the next other command, or for [`POSITIONS_DELAY`].

use std::time::Duration;

use chat::command::{Command, ConversationCommand, MarksChange, UserCommand};
use chat::ids::UserId;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::write_pause::WritePause;

/// Entries with fewer commands say nothing about the load.
const COMMANDS_MIN: usize = 4;
/// The shortest wait that is worth a timer.
const WAIT_MIN: Duration = Duration::from_millis(1);
const DELAY_MAX: Duration = Duration::from_millis(100);
/// Milliseconds of delay for each millisecond that the last entry waited for processors.
const DELAY_FACTOR: u32 = 2;
/// A shard waits up to this many times its own delay in order to propose together with others.
const JOIN_FACTOR: u32 = 2;
pub(crate) const POSITIONS_DELAY: Duration = Duration::from_millis(400);
/// A position waits only if that of another user has come within this time.
const POSITIONS_RECENT: Duration = Duration::from_secs(2);

/// The user whose position or draft the command changes, if it does nothing else.
pub(crate) fn reader_of(command: &Command) -> Option<&UserId> {
    use ConversationCommand::{MarkDelivered, MarkRead, MarkReadFor};
    match command {
        Command::Conversation {
            actor, command: MarkRead { .. } | MarkReadFor { .. } | MarkDelivered { .. }, ..
        } => Some(actor),
        Command::User { user, command: UserCommand::Mark { change, .. }, .. } => {
            matches!(change, MarksChange { pinned: None, muted_until_ms: None, unread: None, draft: Some(_) })
                .then_some(user)
        }
        _ => None,
    }
}

/// The last position of a shard.
#[derive(Debug, Default)]
pub(crate) struct LastReader(Option<(UserId, Instant)>);

impl LastReader {
    /// Notes a position, and returns true if others are likely to follow. A client that sends its own one after the
    /// other would only be slowed.
    pub(crate) fn is_among_others(&mut self, reader: &UserId, now: Instant) -> bool {
        let before = self.0.replace((reader.clone(), now));
        before.is_some_and(|(other, then)| other != *reader && now - then < POSITIONS_RECENT)
    }
}

#[derive(Debug)]
pub(crate) struct BatchDelay {
    /// The recent duration of an entry that waits for nothing.
    quickest: Duration,
}

impl BatchDelay {
    pub(crate) fn new() -> Self {
        Self { quickest: Duration::MAX }
    }

    /// Returns the delay before the next entry, after an entry with that many commands took that long.
    pub(crate) fn next(&mut self, commands: usize, took: Duration) -> Duration {
        // Grows slowly: disks and networks may have become slower.
        self.quickest = self.quickest.saturating_add(self.quickest / 4096).min(took);
        let waited = took - self.quickest;
        if commands < COMMANDS_MIN || waited < WAIT_MIN {
            Duration::ZERO
        } else {
            (waited * DELAY_FACTOR).min(DELAY_MAX)
        }
    }
}

/// The delays that all shards of a node share.
#[derive(Debug, Default)]
pub(crate) struct SharedDelay {
    /// The end of the running delay.
    end: Mutex<Option<Instant>>,
    positions_end: Mutex<Option<Instant>>,
    pub(crate) pause: WritePause,
}

impl SharedDelay {
    /// Returns the time until which positions wait that come now.
    pub(crate) fn positions_end(&self, now: Instant) -> Instant {
        let mut shared = self.positions_end.lock();
        let end = shared.filter(|end| *end > now).unwrap_or(now + POSITIONS_DELAY);
        *shared.insert(end)
    }

    /// Returns the end of a shard's delay that begins now.
    pub(crate) fn end(&self, now: Instant, delay: Duration) -> Instant {
        let mut shared = self.end.lock();
        match shared.filter(|end| *end > now) {
            None => *shared.insert(now + delay),
            Some(end) if end - now <= delay * JOIN_FACTOR => end,
            // One slow entry of another shard must not hold up this one.
            Some(_) => now + delay,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn entries_that_wait_for_processors_make_room_for_each_other() {
        let mut batch_delay = BatchDelay::new();
        assert_eq!(batch_delay.next(9, 30 * MS), Duration::ZERO, "nothing is known yet");
        assert_eq!(batch_delay.next(1, 3 * MS), Duration::ZERO);
        assert_eq!(batch_delay.next(9, 3 * MS + MS / 2), Duration::ZERO);
        assert!(batch_delay.next(9, 13 * MS).abs_diff(20 * MS) < MS / 10);
        assert_eq!(batch_delay.next(3, 13 * MS), Duration::ZERO, "few of them are no load");
        assert_eq!(batch_delay.next(9, 900 * MS), DELAY_MAX);
    }

    #[test]
    fn shards_end_their_delays_together_unless_one_would_wait_much_longer() {
        let shared = SharedDelay::default();
        let start = Instant::now();
        let end = |now_ms: u32, delay_ms: u32| (shared.end(start + MS * now_ms, MS * delay_ms) - start).as_millis();
        assert_eq!(end(0, 40), 40);
        assert_eq!(end(5, 2), 7, "a short delay stays short");
        assert_eq!((end(10, 15), end(30, 90)), (40, 40), "others become longer or shorter");
        assert_eq!((end(40, 20), end(41, 20)), (60, 60), "the next delay begins anew");
    }

    #[test]
    fn only_a_position_that_follows_that_of_another_user_waits() {
        let (mut last, start) = (LastReader::default(), Instant::now());
        let reads = [("ann", 0), ("ann", 1), ("bob", 2), ("ann", 9_000)];
        let waits = reads.map(|(user, at_ms)| last.is_among_others(&user.parse().unwrap(), start + MS * at_ms));
        assert_eq!(waits, [false, false, true, false]);
    }

    #[test]
    fn a_disk_that_has_become_slower_is_not_taken_for_load_for_ever() {
        let mut batch_delay = BatchDelay::new();
        batch_delay.next(9, MS);
        let entries = (0..).take_while(|_| batch_delay.next(9, 4 * MS) > Duration::ZERO).count();
        assert!((3_000..6_000).contains(&entries), "{entries}");
    }
}
