//! The distinct values that a rule has counted for one key.

/// Each value with the last time it was seen, sorted by value. Most keys have one value, for which a tree would take ten
/// times the memory.
#[derive(Debug, Clone, Default)]
pub(super) struct SeenValues(Vec<(Box<str>, u64)>);

impl SeenValues {
    /// Adds a value or renews it. If there are `limit` others, the one that was seen longest ago is dropped.
    pub(super) fn record(&mut self, value: &str, at_ms: u64, limit: usize) {
        if let Ok(index) = self.0.binary_search_by(|(known, _)| (**known).cmp(value)) {
            let (_, last_ms) = &mut self.0[index];
            *last_ms = at_ms.max(*last_ms);
            return;
        }
        if self.0.len() >= limit
            && let Some(oldest) = (0..self.0.len()).min_by_key(|index| self.0[*index].1)
        {
            self.0.remove(oldest);
        }
        if self.0.is_empty() {
            self.0.reserve_exact(1);
        }
        let index = self.0.partition_point(|(known, _)| **known < *value);
        self.0.insert(index, (value.into(), at_ms));
    }

    /// Keeps the values of the window that ends at `now_ms`.
    pub(super) fn keep_window(&mut self, now_ms: u64, window_ms: u64) {
        self.0.retain(|(_, at_ms)| at_ms.saturating_add(window_ms) > now_ms);
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(value, _)| &**value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_distinct_and_sorted_and_the_oldest_makes_room() {
        let mut values = SeenValues::default();
        for (value, at_ms) in [("c", 10), ("a", 20), ("b", 30), ("c", 40), ("c", 15)] {
            values.record(value, at_ms, 3);
        }
        assert_eq!(values.iter().collect::<Vec<_>>(), ["a", "b", "c"]);
        // Signals of other nodes arrive late.
        values.record("d", 5, 3);
        assert_eq!(values.iter().collect::<Vec<_>>(), ["b", "c", "d"]);
        values.keep_window(50, 20);
        assert_eq!(values.iter().collect::<Vec<_>>(), ["c"]);
    }
}
