//! Finds out whether the app behind an open connection still runs. The system suspends an app without closing its socket.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The time that a client has to answer a ping.
const ANSWER_MS: u64 = 2_000;
/// Stands for no time.
const NEVER: u64 = 0;

/// Any thread asks, and the session answers at its ticks. Times are those of the process.
#[derive(Debug, Default)]
pub(crate) struct AwakeCheck {
    asked_ms: AtomicU64,
    /// The time of a ping that has no answer.
    pinged_ms: AtomicU64,
    is_asleep: AtomicBool,
}

impl AwakeCheck {
    /// Returns what is known now, and has the session find out anew.
    pub(super) fn ask(&self, now_ms: u64) -> bool {
        self.asked_ms.store(now_ms, Ordering::Relaxed);
        !self.is_asleep.load(Ordering::Relaxed)
    }

    /// Returns true if the client is to get a ping. One that has sent anything since the question needs none.
    pub(crate) fn tick(&self, now_ms: u64, last_received_ms: u64) -> bool {
        let waiting = Some(self.pinged_ms.load(Ordering::Relaxed)).filter(|pinged_ms| *pinged_ms > last_received_ms);
        let pings = waiting.is_none() && self.asked_ms.load(Ordering::Relaxed) > last_received_ms;
        self.pinged_ms.store(waiting.or(pings.then_some(now_ms)).unwrap_or(NEVER), Ordering::Relaxed);
        self.is_asleep.store(waiting.is_some_and(|pinged_ms| now_ms >= pinged_ms + ANSWER_MS), Ordering::Relaxed);
        pings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_is_asleep_from_an_unanswered_ping_until_it_sends_anything() {
        let check = AwakeCheck::default();
        assert!(!check.tick(1_000, 10), "nobody has asked");
        assert!(check.ask(1_500));
        assert!(!check.tick(2_000, 1_600), "it has sent a frame since");
        assert!(check.ask(2_500));
        assert_eq!([3_000, 4_000].map(|now_ms| check.tick(now_ms, 1_600)), [true, false]);
        assert!(check.ask(4_500));
        check.tick(5_000, 1_600);
        assert!(!check.ask(5_500));
        check.tick(6_000, 5_900);
        assert!(check.ask(6_500));
    }
}
