//! Balances leadership. Each shard has a preferred leader ([`super::placement`]). Another leader hands over once the
//! preferred node has been connected and up to date for a while. A leader also hands over if another node has quick
//! links with more members, because its own writes would not reach the others, or if damage keeps it from applying entries.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};

use crate::context::ClusterInner;
use crate::leadership::transfer::{self, LAG_MAX, applies_entries};
use crate::replica::Replica;

/// Interval of the check.
const INTERVAL: Duration = Duration::from_secs(1);
/// Number of checks after which a node that reaches more members takes over.
const CHECKS_FOR_REACH: u32 = 2;
/// Number of checks after which the preferred node takes over. Gives a returning node time to settle.
const CHECKS_FOR_PREFERRED: u32 = 8;

pub(crate) async fn run(inner: Arc<ClusterInner>) {
    // The better leader of each shard, with the number of checks since it was found.
    let mut waiting: BTreeMap<ShardId, (NodeId, u32)> = BTreeMap::new();
    loop {
        inner.jobs.ticks.next(INTERVAL).await;
        if !inner.may_lead(inner.node) {
            // This node may have been elected because there was no other.
            transfer::transfer_all(&inner, INTERVAL).await;
            continue;
        }
        let mut next_waiting = BTreeMap::new();
        let reach = inner.reach_counts();
        for replica in &inner.replicas() {
            if replica.leader() == Some(inner.node)
                && !replica.health.can_lead()
                && let Some(to) = transfer::applying_successor(&inner, replica, 0).await
            {
                replica.transfer_leadership(to).await;
                continue;
            }
            let Some(BetterLeader { node: to, checks: looks }) = find_better_leader(&inner, replica, &reach) else {
                continue;
            };
            let before = waiting.get(&replica.shard).filter(|(node, _)| *node == to).map_or(0, |(_, looks)| *looks);
            // A node with an unstable connection must not move leaders back and forth.
            if before + 1 < looks || !applies_entries(&inner, to, replica).await {
                next_waiting.insert(replica.shard, (to, before + 1));
                continue;
            }
            if !replica.transfer_leadership(to).await {
                return;
            }
        }
        waiting = next_waiting;
    }
}

/// A node that should take over the leadership after that many checks in a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct BetterLeader {
    node: NodeId,
    checks: u32,
}

fn find_better_leader(
    inner: &ClusterInner,
    replica: &Replica,
    reach: &BTreeMap<NodeId, usize>,
) -> Option<BetterLeader> {
    if replica.leader() != Some(inner.node) || !inner.may_lead(inner.node) {
        return None;
    }
    let mut reach = reach.clone();
    let voters = replica.members().voters;
    reach.retain(|node, _| voters.contains(node));
    let better_leader = better_leader(inner.preferred_leader(replica.shard)?, inner.node, &reach)?;
    let (matched, last) = replica.progress();
    (last.saturating_sub(*matched.get(&better_leader.node)?) <= LAG_MAX).then_some(better_leader)
}

/// Returns the node that should lead the shard instead of `leader`, if there is one. Nodes that reach the most members
/// come first, among those the preferred leader, then the current one. `reach` contains the nodes that may lead, and
/// the number of members that each reaches.
fn better_leader(preferred: NodeId, leader: NodeId, reach: &BTreeMap<NodeId, usize>) -> Option<BetterLeader> {
    let fitness =
        |(node, reached): &(&NodeId, &usize)| (**reached, **node == preferred, **node == leader, Reverse(**node));
    let (fittest, reached) = reach.iter().max_by_key(fitness)?;
    let checks = if reach.get(&leader) < Some(reached) { CHECKS_FOR_REACH } else { CHECKS_FOR_PREFERRED };
    (*fittest != leader).then_some(BetterLeader { node: *fittest, checks })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_reaches_most_leads_and_among_those_the_preferred_one() {
        let reach = |counts: [usize; 3]| (1..).zip(counts).filter(|(_, count)| *count > 0).collect();
        let all = reach([3, 3, 3]);
        assert_eq!(better_leader(1, 1, &all), None);
        let preferred = BetterLeader { node: 1, checks: CHECKS_FOR_PREFERRED };
        assert_eq!(better_leader(1, 2, &all), Some(preferred));
        // Nodes 1 and 2 have no connection to each other.
        let third = BetterLeader { node: 3, checks: CHECKS_FOR_REACH };
        assert_eq!(better_leader(1, 1, &reach([2, 0, 3])), Some(third));
        assert_eq!(better_leader(1, 3, &reach([2, 2, 3])), None);
        // Node 1 is down.
        assert_eq!(better_leader(1, 2, &reach([0, 2, 2])), None);
        assert_eq!(better_leader(1, 3, &BTreeMap::from([(3, 1)])), None);
    }
}
