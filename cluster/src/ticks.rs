//! Frequent timers that fire together.
//!
//! A node has dozens of checks that each run a few times a second. Waking a thread costs more than most of them, so
//! they all count their periods from one instant.

use std::time::Duration;

use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at, sleep_until};

#[derive(Debug, Clone, Copy)]
pub struct Ticks {
    origin: Instant,
}

impl Default for Ticks {
    fn default() -> Self {
        Self { origin: Instant::now() }
    }
}

impl Ticks {
    /// Ticks at once, and then at each multiple of `period`. Missed ticks count as one.
    pub fn every(self, period: Duration) -> Interval {
        let mut ticker = interval_at(self.last(period, Instant::now()), period);
        ticker.set_missed_tick_behavior(MissedTickBehavior::Skip);
        ticker
    }

    /// Waits for the next multiple of `period`.
    pub async fn next(self, period: Duration) {
        sleep_until(self.last(period, Instant::now()) + period).await;
    }

    fn last(self, period: Duration, now: Instant) -> Instant {
        now - Duration::from_nanos(((now - self.origin).as_nanos() % period.as_nanos()) as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_that_start_apart_share_their_ticks() {
        let ticks = Ticks::default();
        let ms = Duration::from_millis;
        let last = |period, at| (ticks.last(ms(period), ticks.origin + ms(at)) - ticks.origin).as_millis();
        assert_eq!([last(1_000, 0), last(1_000, 999), last(1_000, 1_000), last(1_000, 2_345)], [0, 0, 1_000, 2_000]);
        assert_eq!([last(250, 2_100), last(100, 2_099), last(500, 2_499)], [2_000; 3]);
    }
}
