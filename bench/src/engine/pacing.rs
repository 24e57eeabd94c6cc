//! Schedules the messages of an open loop: evenly or along a ramp, regardless of earlier messages. Pure.

/// The schedule of one worker.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pacing {
    begin_us: u64,
    per_second: f64,
    /// Seconds after the beginning until the rate changes, and its change in each second from then on.
    steady_s: f64,
    ramp: f64,
    scheduled: u64,
}

impl Pacing {
    pub(crate) fn new(begin_us: u64, per_second: f64) -> Self {
        Self { begin_us, per_second, steady_s: 0.0, ramp: 0.0, scheduled: 0 }
    }

    pub(crate) fn with_ramp(self, from_us: u64, ramp: f64) -> Self {
        Self { steady_s: from_us.saturating_sub(self.begin_us) as f64 / 1e6, ramp, ..self }
    }

    /// `u64::MAX` if a falling rate reaches zero before.
    pub(crate) fn next_us(&self) -> u64 {
        let Self { begin_us, per_second, steady_s, ramp, scheduled } = *self;
        let on_ramp = scheduled as f64 - per_second * steady_s;
        if ramp == 0.0 || on_ramp <= 0.0 {
            return begin_us + (scheduled as f64 * 1e6 / per_second) as u64;
        }
        let squared_rate = per_second * per_second + 2.0 * ramp * on_ramp;
        if squared_rate < 0.0 {
            return u64::MAX;
        }
        let mean_rate = per_second.midpoint(squared_rate.sqrt());
        begin_us + ((steady_s + on_ramp / mean_rate) * 1e6) as u64
    }

    /// The index and the due time of the next message, if it is due by now.
    pub(crate) fn due(&mut self, now_us: u64) -> Option<(u64, u64)> {
        let due_us = self.next_us();
        (due_us <= now_us).then(|| {
            self.scheduled += 1;
            (self.scheduled - 1, due_us)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ramp_begins_after_the_warm_up_and_may_start_or_end_at_zero() {
        for (rate, ramp, expected) in
            [(100.0, 100.0, [100, 150, 250]), (0.0, 100.0, [1, 50, 150]), (100.0, -50.0, [100, 75, 25])]
        {
            let mut pacing = Pacing::new(0, rate).with_ramp(1_000_000, ramp);
            let mut due_until = |now_us| std::iter::from_fn(|| pacing.due(now_us)).count();
            let seconds = [999_999, 1_999_999, 2_999_999].map(&mut due_until);
            assert!(seconds.iter().zip(expected).all(|(due, expected)| due.abs_diff(expected) <= 1), "{seconds:?}");
            assert!(ramp > 0.0 || due_until(60_000_000) <= 1);
        }
    }

    #[test]
    fn a_rate_is_kept_without_drift_though_it_was_not_polled_for_a_while() {
        let mut pacing = Pacing::new(1_000_000, 3_000.0);
        assert_eq!(pacing.due(999_999), None);
        assert_eq!(pacing.due(1_000_000), Some((0, 1_000_000)));
        assert_eq!((pacing.due(1_000_332), pacing.next_us()), (None, 1_000_333));
        let mut last = (0, 0);
        while let Some(due) = pacing.due(11_000_000) {
            last = due;
        }
        assert_eq!(last, (30_000, 11_000_000));
    }
}
