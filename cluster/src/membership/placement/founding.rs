//! The first voters of a large cluster's shards. Pure.
//!
//! The founders of a small cluster all vote in every shard, until the planner has chosen among them. That costs elections
//! and heartbeats between all pairs of nodes for each shard, which a large cluster cannot afford.

use chat::ids::{NodeId, ShardId};
use chat::limits::REPLICAS_DEFAULT;

use crate::roster::Peer;

/// Up to this many founders all vote at first.
const SMALL_CLUSTER: usize = 9;
/// The shards of a cluster that was founded below this level have begun on all founders, as their first entries say.
const FEW_FIRST_VOTERS: u16 = 8;

/// Returns the founders that begin an empty shard, its preferred leader first. `None` if all of them do.
pub(crate) fn first_voters(founders: &[Peer], founding_level: u16, shard: ShardId) -> Option<Vec<NodeId>> {
    let mut nodes: Vec<NodeId> = founders.iter().map(|peer| peer.id).collect();
    nodes.sort_unstable();
    let is_large = nodes.len() > SMALL_CLUSTER && founding_level >= FEW_FIRST_VOTERS;
    let first = usize::from(shard.0).checked_sub(1).filter(|_| is_large)?;
    Some(nodes.into_iter().cycle().skip(first).take(usize::from(REPLICAS_DEFAULT)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_data_shards_of_a_large_cluster_begin_with_few_voters() {
        let voters = |nodes, level, shard| {
            let founders: Vec<_> = (1..=nodes).rev().map(|id| Peer { id, address: String::new() }).collect();
            first_voters(&founders, level, ShardId(shard))
        };
        assert_eq!([voters(9, 8, 1), voters(10, 7, 1), voters(10, 8, 0)], [None, None, None]);
        assert_eq!([voters(10, 8, 1), voters(10, 8, 20)], [Some(vec![1, 2, 3]), Some(vec![10, 1, 2])]);
    }
}
