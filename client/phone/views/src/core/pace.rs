//! How fast messages leave that have waited for a connection. The service takes a user for a spammer at 101 messages in
//! 5 seconds, and at 301 in 3 minutes (rule B01).

use serde::{Deserialize, Serialize};

/// At most so many messages in so many milliseconds. The rest is room for a network that delivers in bunches, and for
/// the user's other devices.
const SHORT: (usize, u64) = (60, 5_000);
const LONG: (usize, u64) = (250, 180_000);

/// When the last messages left, oldest first. It is stored, because the service does not forget when the app restarts.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Pace(Vec<u64>);

impl Pace {
    pub(super) fn count(&mut self, now_ms: u64) {
        self.0.retain(|sent_ms| now_ms.saturating_sub(*sent_ms) <= LONG.1);
        self.0.push(now_ms);
        self.0.drain(..self.0.len().saturating_sub(LONG.0));
    }

    /// How long the next message must wait, if at all.
    pub(super) fn pause_ms(&self, now_ms: u64) -> Option<u64> {
        let free_ms = |(count, window_ms): (usize, u64)| Some(self.0.iter().nth_back(count - 1)? + window_ms);
        Some(free_ms(SHORT).max(free_ms(LONG))?.checked_sub(now_ms)? + 1)
    }

    /// A clock that was set back must not stop the outbox for that long.
    pub(super) fn set_back(&mut self, now_ms: u64) {
        self.0.iter_mut().for_each(|sent_ms| *sent_ms = now_ms.min(*sent_ms));
    }
}
