//! Counts over a sliding window.

use std::collections::VecDeque;

/// Up to this number, slots are single moments. Later ones cover a 64th of the window.
const EXACT: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct SeriesSlot {
    at_ms: u64,
    n: u64,
}

/// Counts over a sliding window. They are exact up to 64 moments. Above that, counts leave the window up to a 64th of
/// it too early, so that a series has at most about 130 slots. A moment exactly `window` ago is outside.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct WindowSeries {
    slots: VecDeque<SeriesSlot>,
    total: u64,
}

impl WindowSeries {
    /// Moments may arrive slightly out of order, because some are from other nodes.
    pub(super) fn add(&mut self, at_ms: u64, n: u64, window_ms: u64) {
        self.total = self.total.saturating_add(n);
        let grain_ms = if self.slots.len() < EXACT { 0 } else { window_ms.div_ceil(EXACT as u64) };
        let index = self.slots.iter().rposition(|slot| slot.at_ms <= at_ms);
        if let Some(slot) = index.and_then(|index| self.slots.get_mut(index))
            && at_ms - slot.at_ms <= grain_ms
        {
            slot.n = slot.n.saturating_add(n);
            return;
        }
        // Most keys have one signal.
        if self.slots.is_empty() {
            self.slots.reserve_exact(1);
        }
        self.slots.insert(index.map_or(0, |index| index + 1), SeriesSlot { at_ms, n });
    }

    /// The count in the window that ends at `now_ms`.
    pub(super) fn count(&mut self, now_ms: u64, window_ms: u64) -> u64 {
        while self.slots.front().is_some_and(|slot| slot.at_ms.saturating_add(window_ms) <= now_ms) {
            let gone = self.slots.pop_front().map_or(0, |slot| slot.n);
            self.total = self.total.saturating_sub(gone);
        }
        self.total
    }

    pub(super) fn weight(&self) -> usize {
        self.slots.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_window_slides_and_its_far_end_is_outside() {
        let mut series = WindowSeries::default();
        for at_ms in [1_000, 2_000, 3_000] {
            series.add(at_ms, 1, 10_000);
        }
        assert_eq!(series.count(10_999, 10_000), 3);
        assert_eq!(series.count(11_000, 10_000), 2);
        assert_eq!(series.count(13_000, 10_000), 0);
    }

    #[test]
    fn what_comes_late_takes_its_place() {
        let mut series = WindowSeries::default();
        series.add(5_000, 1, 10_000);
        series.add(4_000, 2, 10_000);
        series.add(6_000, 4, 10_000);
        assert_eq!(series.count(14_500, 10_000), 5);
        assert_eq!(series.count(15_500, 10_000), 4);
    }

    #[test]
    fn a_flood_stays_small_and_is_counted_to_a_64th() {
        let mut series = WindowSeries::default();
        let window_ms = 64_000;
        for at_ms in 0..200_000 {
            series.add(at_ms, 1, window_ms);
            let count = series.count(at_ms, window_ms);
            assert!(count <= window_ms && count + 1_001 >= window_ms.min(at_ms), "{count} at {at_ms}");
            assert!(series.weight() <= 2 * EXACT + 2, "{} slots", series.weight());
        }
    }
}
