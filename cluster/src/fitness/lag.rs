//! Measures how long a replica takes to apply what another node has applied. A number of entries would not tell a busy
//! shard from a stuck one. Pure, and counted in checks.

/// A replica that has not reached its target after this many checks has a symptom.
const LATE: u32 = 4;
/// A replica that has needed this many keeps the symptom until it reaches another target in time.
const VERY_LATE: u32 = 8;

#[derive(Debug, Default)]
pub(super) struct Lag {
    /// An entry that was committed, and the checks since that became known.
    target: Option<(u64, u32)>,
    was_very_late: bool,
    pub(super) has_caught_up: bool,
}

impl Lag {
    /// Returns whether the replica is behind.
    pub(super) fn check(&mut self, applied: u64, committed: u64) -> bool {
        let (target, checks) =
            self.target.map_or((committed, 0), |(target, checks)| (target.min(committed), checks.saturating_add(1)));
        self.target = Some((target, checks));
        if applied >= target {
            self.was_very_late = checks >= VERY_LATE && applied < committed;
            self.has_caught_up |= checks < LATE || applied >= committed;
            self.target = (applied < committed).then_some((committed, 0));
        }
        self.was_very_late || applied < target && checks >= LATE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A thousand entries are committed for each check. Returns the checks at which the replica was behind.
    fn behind(applied: impl Fn(u64) -> u64) -> Vec<u64> {
        let mut lag = Lag::default();
        (0..30).filter(|check| lag.check(applied(*check) * 1_000, check * 1_000)).collect()
    }

    #[test]
    fn a_replica_is_behind_by_time_and_not_by_entries() {
        assert_eq!(behind(|check| check.saturating_sub(3)), Vec::<u64>::new());
        assert_eq!(behind(|check| check.saturating_sub(10)), (5..30).collect::<Vec<_>>());
        assert_eq!(behind(|check| if (10..20).contains(&check) { 9 } else { check }), (14..20).collect::<Vec<_>>());
    }
}
