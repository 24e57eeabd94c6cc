//! The maintenance slot, and the check whether this node can stop for a while. A node that compacts its database stops.
//! Clients must not notice, so only one node may do that at a time. The metadata shard records whose turn it is.

use std::collections::BTreeSet;
use std::sync::Arc;

use chat::command::{ClusterCommand, Command, Outcome};
use chat::errors::ErrorCode;
use chat::ids::{NodeId, ShardId};
use chat::limits::{CLOCK_APART_MS, TURN_MS_MAX};
use chat::state::record::Turn;
use futures_util::future::join_all;

use crate::context::ClusterInner;
use crate::membership::placement;
use crate::proposal::ProposeError;

/// The reason why this node cannot stop now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotNow {
    #[error("shard {shard} has no majority without this node")]
    Needed { shard: ShardId },
    #[error("node {node} cannot be reached")]
    Unreachable { node: NodeId },
    #[error("node {node} is stopping, or temporarily cannot lead shards")]
    Resting { node: NodeId },
    #[error("node {node} does not have all of shard {shard} yet")]
    Behind { shard: ShardId, node: NodeId },
    #[error("shard {shard} has no leader that answers, or its voters are being changed")]
    Unsettled { shard: ShardId },
    #[error("node {node} holds the maintenance slot")]
    Taken { node: NodeId },
    #[error("the maintenance slot was not granted: {}", code.name())]
    Refused { code: ErrorCode },
    #[error("the maintenance slot was not granted: {0}")]
    Undecided(ProposeError),
}

/// A shard in which this node votes.
#[derive(Debug, Clone, PartialEq, Eq)]
struct VotedShard {
    shard: ShardId,
    /// All voters, this node included.
    voters: BTreeSet<NodeId>,
    joint: bool,
}

/// The state of the other nodes, as the connections show it.
struct PeerView<'a> {
    own: NodeId,
    connected: &'a dyn Fn(NodeId) -> bool,
    leaving: &'a dyn Fn(NodeId) -> bool,
}

impl PeerView<'_> {
    /// Returns the first obstacle that this node can see by itself.
    fn obstacle(&self, seen: &VotedShard) -> Option<NotNow> {
        let shard = seen.shard;
        if seen.joint {
            return Some(NotNow::Unsettled { shard });
        }
        let others = || seen.voters.iter().copied().filter(|node| *node != self.own);
        if others().count() < seen.voters.len() / 2 + 1 {
            return Some(NotNow::Needed { shard });
        }
        let mut others = others();
        others.find_map(|node| match ((self.connected)(node), (self.leaving)(node)) {
            (false, _) => Some(NotNow::Unreachable { node }),
            (true, true) => Some(NotNow::Resting { node }),
            (true, false) => None,
        })
    }
}

/// Checks that every shard in which this node votes keeps working without it: all other voters must be connected and up
/// to date.
pub(crate) async fn can_go(inner: &Arc<ClusterInner>) -> Result<(), NotNow> {
    let seen = voted_shards(inner)?;
    let behind = join_all(seen.iter().map(|seen| placement::lagging_members(inner, seen.shard))).await;
    for (VotedShard { shard, voters, .. }, behind) in seen.into_iter().zip(behind) {
        let behind = behind.ok_or(NotNow::Unsettled { shard })?;
        if let Some(node) = voters.into_iter().find(|node| behind.contains(node)) {
            return Err(NotNow::Behind { shard, node });
        }
    }
    Ok(())
}

/// Takes the slot for this node, for `for_ms` at most.
pub(crate) async fn take(inner: &ClusterInner, for_ms: u64) -> Result<(), NotNow> {
    let command = Command::Cluster(ClusterCommand::TakeTurn { node: inner.node, for_ms });
    let proposed = inner.submit(ShardId::META, command).await.map_err(NotNow::Undecided)?;
    match proposed.outcome {
        Outcome::Applied { .. } => Ok(()),
        Outcome::Rejected(code) => {
            inner.wait_applied(ShardId::META, proposed.index).await.map_err(NotNow::Undecided)?;
            let turn_holder = inner.maintenance_turn().filter(|_| code == ErrorCode::LimitReached);
            if let Some(turn) = turn_holder.filter(|turn| is_endless(turn, inner.clock.now_ms())) {
                let command = Command::Cluster(ClusterCommand::EndTurn { node: turn.node });
                inner.submit(ShardId::META, command).await.map_err(NotNow::Undecided)?;
            }
            Err(turn_holder.map_or(NotNow::Refused { code }, |turn| NotNow::Taken { node: turn.node }))
        }
    }
}

/// Returns the slot, if this node has it.
pub(crate) async fn end(inner: &ClusterInner) -> Result<(), ProposeError> {
    let command = Command::Cluster(ClusterCommand::EndTurn { node: inner.node });
    inner.submit(ShardId::META, command).await.map(drop)
}

/// Returns whether the slot ends later than is possible, because it was taken with a wrong clock.
fn is_endless(turn: &Turn, now_ms: u64) -> bool {
    turn.until_ms > now_ms.saturating_add(TURN_MS_MAX + CLOCK_APART_MS)
}

/// Returns the shards in which this node votes, or the first obstacle that it can see by itself.
fn voted_shards(inner: &ClusterInner) -> Result<Vec<VotedShard>, NotNow> {
    let connected = |node| inner.connected(node);
    let leaving = |node| !inner.may_lead(node);
    let peer_view = PeerView { own: inner.node, connected: &connected, leaving: &leaving };
    let seen: Vec<VotedShard> = inner
        .replicas()
        .iter()
        .map(|replica| {
            let members = replica.members();
            VotedShard { shard: replica.shard, voters: members.voters, joint: members.joint }
        })
        .filter(|seen| seen.voters.contains(&inner.node))
        .collect();
    seen.iter().find_map(|seen| peer_view.obstacle(seen)).map_or(Ok(seen), Err)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn obstacle(voters: &[NodeId], connected: &[NodeId], leaving: &[NodeId]) -> Option<NotNow> {
        let connected = |node| connected.contains(&node);
        let leaving = |node| leaving.contains(&node);
        let peer_view = PeerView { own: 1, connected: &connected, leaving: &leaving };
        peer_view.obstacle(&VotedShard { shard: ShardId(3), voters: voters.iter().copied().collect(), joint: false })
    }

    #[test]
    fn a_node_goes_only_if_a_majority_stays() {
        let needed = Some(NotNow::Needed { shard: ShardId(3) });
        assert_eq!(obstacle(&[1], &[], &[]), needed);
        assert_eq!(obstacle(&[1, 2], &[2], &[]), needed);
        assert_eq!(obstacle(&[1, 2, 3], &[2, 3], &[]), None);
        assert_eq!(obstacle(&[1, 2, 3, 4], &[2, 3, 4], &[]), None);
    }

    #[test]
    fn everybody_else_must_be_there_and_not_about_to_go() {
        assert_eq!(obstacle(&[1, 2, 3], &[2], &[]), Some(NotNow::Unreachable { node: 3 }));
        assert_eq!(obstacle(&[1, 2, 3], &[2, 3], &[3]), Some(NotNow::Resting { node: 3 }));
        let all = (1..=5).collect::<Vec<NodeId>>();
        assert_eq!(obstacle(&all, &[2, 3, 5], &[]), Some(NotNow::Unreachable { node: 4 }), "a majority is not enough");
    }

    #[test]
    fn a_turn_that_a_wrong_clock_gave_holds_up_no_node() {
        let turn = |until_ms| Turn { node: 2, since_ms: 0, until_ms };
        let latest = 1_000 + TURN_MS_MAX + CLOCK_APART_MS;
        assert!(!is_endless(&turn(latest), 1_000) && is_endless(&turn(latest + 1), 1_000));
    }

    #[test]
    fn no_node_goes_while_the_voters_are_being_changed() {
        let yes = |_| true;
        let no = |_| false;
        let peer_view = PeerView { own: 1, connected: &yes, leaving: &no };
        let seen = VotedShard { shard: ShardId(3), voters: [1, 2, 3].into(), joint: true };
        assert_eq!(peer_view.obstacle(&seen), Some(NotNow::Unsettled { shard: ShardId(3) }));
    }
}
