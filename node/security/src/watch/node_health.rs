//! Signals of a node about its own health: elections, values that cannot be opened, failed logs. Pure.

use std::collections::BTreeMap;

use chat::ids::{NodeId, ShardId};
use cluster::ClusterStatus;

use super::signals::of_node;
use crate::detect::{Kind, Signal};

/// Consecutive checks with a damaged replica before it is reported. Repairs take time.
const STUCK_CHECKS: u32 = 60;

/// Checks before elections count. Nodes that start together elect more than once, above all on a busy machine, and then
/// move the leadership to the preferred node.
const SETTLING_CHECKS: u32 = 60;

/// The state of a shard at the last check.
#[derive(Debug, Clone, Copy, Default)]
struct ShardHealth {
    checks: u32,
    term: u64,
    damaged: u64,
    stuck: u32,
}

#[derive(Debug, Default)]
pub struct NodeHealth {
    shards: BTreeMap<ShardId, ShardHealth>,
    log_failed: bool,
    unopened: u64,
}

impl NodeHealth {
    /// The signals since the last check, a second ago. `unopened`: users' values that could not be opened since the
    /// node started.
    pub fn check(&mut self, node: NodeId, status: &ClusterStatus, log_failed: bool, unopened: u64) -> Vec<Signal> {
        let mut signals = Vec::new();
        if log_failed && !std::mem::replace(&mut self.log_failed, log_failed) {
            signals.push(of_node(Kind::LogProblem, node, Some("logging_disabled"), None));
        }
        let count = unopened - std::mem::replace(&mut self.unopened, unopened);
        if count > 0 {
            signals.push(Signal { count, ..of_node(Kind::AeadFailure, node, None, None) });
        }
        for shard_status in &status.shards {
            if !shard_status.held {
                // The replica may come back with another history.
                self.shards.remove(&shard_status.shard);
                continue;
            }
            let health = self.shards.entry(shard_status.shard).or_default();
            let terms = if health.checks < SETTLING_CHECKS { 0 } else { shard_status.term.saturating_sub(health.term) };
            // One lost file is no sign of ransomware, however many records it had.
            let damaged = shard_status.integrity.found - shard_status.integrity.same_file;
            let damages = damaged.saturating_sub(health.damaged);
            let differs = shard_status.integrity.quarantined && shard_status.integrity.stuck.is_some();
            let stuck = if differs { health.stuck + 1 } else { 0 };
            let checks = health.checks.saturating_add(1);
            *health = ShardHealth { checks, term: shard_status.term, damaged, stuck };
            let shard = shard_status.shard.to_string();
            let counted = [
                (terms, Kind::RaftAnomaly, Some("term_jump")),
                (damages, Kind::AeadFailure, None),
                (u64::from(stuck == STUCK_CHECKS), Kind::RaftAnomaly, Some("state_divergence")),
            ];
            for (count, kind, reason) in counted.into_iter().filter(|(count, ..)| *count > 0) {
                signals.push(Signal { count, ..of_node(kind, node, reason, Some(shard.clone())) });
            }
        }
        signals
    }
}

#[cfg(test)]
mod tests {
    use cluster::{Integrity, ShardStatus};

    use super::*;

    fn status(term: u64, integrity: Integrity) -> ClusterStatus {
        let shard = ShardStatus {
            shard: ShardId(1),
            takes_writes: true,
            held: true,
            leader: None,
            voters: Vec::new(),
            learners: Vec::new(),
            preferred: None,
            term,
            last: 0,
            applied: 0,
            failed: None,
            diverged: None,
            integrity,
            purged: 0,
            snapshots: 0,
            lag: Vec::new(),
        };
        let cluster = String::new();
        let peers = Vec::new();
        let scrub = Default::default();
        let clock = Default::default();
        ClusterStatus {
            cluster,
            node: 1,
            level: 4,
            supported: 4,
            copies: 3,
            peers,
            shards: vec![shard],
            scrub,
            clock,
            recovery: None,
        }
    }

    #[test]
    fn what_is_new_is_told_once_and_a_repair_has_its_time() {
        let mut health = NodeHealth::default();
        let mut check = |term, integrity, failed| {
            let signals = health.check(1, &status(term, integrity), failed, 0);
            signals.into_iter().map(|signal| (signal.kind, signal.count)).collect::<Vec<_>>()
        };
        let damaged = |found| Integrity { found, ..Integrity::default() };
        assert_eq!(check(7, damaged(3), false), [(Kind::AeadFailure, 3)], "earlier elections do not count");
        let begins: Vec<_> =
            (8..7 + u64::from(SETTLING_CHECKS)).flat_map(|term| check(term, damaged(3), false)).collect();
        assert_eq!(begins, [], "elections after the start do not count");
        assert_eq!(
            check(68, damaged(4), true),
            [(Kind::LogProblem, 1), (Kind::RaftAnomaly, 2), (Kind::AeadFailure, 1)]
        );
        assert_eq!(check(68, damaged(4), true), []);
        assert_eq!(check(68, Integrity { same_file: 900, ..damaged(904) }, true), [], "a lost file counts once");
        let stuck = || Integrity { quarantined: true, stuck: Some("no answer".to_owned()), ..damaged(4) };
        let all: Vec<_> = (0..2 * STUCK_CHECKS).flat_map(|_| check(68, stuck(), true)).collect();
        assert_eq!(all, [(Kind::RaftAnomaly, 1)]);
        let counts = [3, 3, 5].map(|unopened| health.check(1, &status(68, damaged(4)), true, unopened));
        assert_eq!(counts.map(|signals| signals.iter().map(|signal| signal.count).sum::<u64>()), [3, 0, 2]);
    }
}
