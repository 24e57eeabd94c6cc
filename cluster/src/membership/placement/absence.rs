//! Nodes that no peer reaches. After some minutes others get their votes, so that the next failure stops nothing. A
//! restart or an upgrade takes less time, and moves nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use tokio::time::Instant;

use super::plan::Voters;

/// A node that returns gets its share again once it has been reachable for this long.
const SETTLED_AFTER: Duration = Duration::from_secs(10);

/// The nodes that are not reached, as the leader of the metadata shard sees them. A new leader begins to count anew.
#[derive(Debug, Default)]
pub(super) struct Absences {
    missing_since: BTreeMap<NodeId, Instant>,
    /// Nodes that were away for long, and the time since which they are back.
    returned: BTreeMap<NodeId, Option<Instant>>,
}

impl Absences {
    /// Records which of the active nodes are not reached now. Returns those that have been missing for `limit`.
    pub(super) fn update(
        &mut self,
        now: Instant,
        active: &BTreeSet<NodeId>,
        missing: &BTreeSet<NodeId>,
        limit: Duration,
    ) -> BTreeSet<NodeId> {
        self.missing_since.retain(|node, _| missing.contains(node));
        self.returned.retain(|node, _| active.contains(node));
        for node in missing {
            self.missing_since.entry(*node).or_insert(now);
        }
        let is_over = |since: &Instant| now.saturating_duration_since(*since) >= limit;
        let away: BTreeSet<NodeId> =
            self.missing_since.iter().filter(|(_, since)| is_over(since)).map(|(node, _)| *node).collect();
        self.returned.extend(away.iter().map(|node| (*node, None)));
        for (node, back_since) in &mut self.returned {
            *back_since = if missing.contains(node) { None } else { Some(back_since.unwrap_or(now)) };
        }
        away
    }

    /// The leader before this one may have moved votes away from a node that is back now: often that node becomes the
    /// leader. Nodes with less than half of their share count as returned.
    pub(super) fn take_over(&mut self, active: &BTreeSet<NodeId>, placed: &Voters) {
        let votes = || placed.iter().filter(|(shard, _)| **shard != ShardId::META).flat_map(|(_, voters)| voters);
        let share = votes().count() / active.len().max(1);
        for node in active {
            if 2 * votes().filter(|voter| *voter == node).count() < share {
                self.returned.entry(*node).or_default();
            }
        }
    }

    /// Returns whether a node is back that may have lost its votes. Each return is reported once.
    pub(super) fn take_returned(&mut self, now: Instant) -> bool {
        let before = self.returned.len();
        let is_settled = |since: &Instant| now.saturating_duration_since(*since) >= SETTLED_AFTER;
        self.returned.retain(|_, back_since| !back_since.as_ref().is_some_and(is_settled));
        self.returned.len() < before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_leader_finds_a_node_that_lost_its_votes() {
        let active = BTreeSet::from([1, 2, 3, 4]);
        let has_returned = |voters: &[[NodeId; 3]]| {
            let mut absences = Absences::default();
            absences.take_over(&active, &(1..).map(ShardId).zip(voters.iter().map(Vec::from)).collect());
            let now = Instant::now();
            absences.update(now, &active, &BTreeSet::new(), Duration::MAX);
            absences.take_returned(now + SETTLED_AFTER)
        };
        assert!(has_returned(&[[2, 3, 4]; 4]));
        assert!(!has_returned(&[[2, 3, 4], [1, 3, 4], [1, 2, 4], [1, 2, 3]]));
        assert!(!has_returned(&[[2, 3, 4]]), "one shard has no vote for a fourth node");
    }

    #[test]
    fn a_restart_is_no_absence_and_who_comes_back_from_one_gets_work_again() {
        let limit = Duration::from_secs(300);
        let active = BTreeSet::from([1, 2, 3, 4]);
        let begun = Instant::now();
        let mut absences = Absences::default();
        let mut at = |seconds, missing: &[NodeId]| {
            let now = begun + Duration::from_secs(seconds);
            let away = absences.update(now, &active, &missing.iter().copied().collect(), limit);
            (away.into_iter().collect::<Vec<_>>(), absences.take_returned(now))
        };
        assert_eq!(at(0, &[4]), (vec![], false));
        assert_eq!(at(299, &[4]), (vec![], false));
        assert_eq!(at(300, &[]), (vec![], false), "it was back in time");
        assert_eq!(at(400, &[3, 4]), (vec![], false));
        assert_eq!(at(650, &[3]), (vec![], false));
        assert_eq!(at(700, &[3, 4]), (vec![3], false));
        assert_eq!(at(710, &[4]), (vec![], false), "it has just returned");
        assert_eq!(at(715, &[3, 4]), (vec![], false), "and is gone again");
        assert_eq!(at(720, &[4]), (vec![], false));
        assert_eq!(at(730, &[4]), (vec![], true));
        assert_eq!(at(740, &[4]), (vec![], false), "once is enough");
    }
}
