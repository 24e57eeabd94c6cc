//! Moves one shard to its target voters, one step at a time: learners are added first, then voters are added, the
//! leadership is transferred, voters are removed, and finally members. Each step only depends on the current state, so
//! that a new leader continues where the previous one stopped.

use std::collections::BTreeSet;

use chat::ids::{NodeId, ShardId};
use openraft::ChangeMembers;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::RaftError;

use crate::context::ClusterInner;
use crate::leadership::transfer::{LAG_MAX, applies_entries};
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::PeerConnection;
use crate::peer::message::{PeerFailure, PeerRequest, Response};
use crate::replica::Replica;

/// The target membership of a shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ShardTarget {
    /// In the order in which they should lead. Empty if the voters must not change.
    pub(crate) voters: Vec<NodeId>,
    /// All nodes with a replica.
    pub(crate) members: BTreeSet<NodeId>,
}

/// The current membership of a shard, as its leader knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CurrentShard {
    pub(crate) leader: NodeId,
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) members: BTreeSet<NodeId>,
    /// A change of voters has started and is not finished.
    pub(crate) joint: bool,
    /// Members that lack at most a few entries.
    pub(crate) up_to_date: BTreeSet<NodeId>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PlacementStep {
    /// The target is reached.
    Settled,
    /// A new voter does not have all entries yet, or no voter can take over.
    Wait,
    AddLearner(NodeId),
    SetVoters(BTreeSet<NodeId>),
    HandOver(NodeId),
    RemoveMembers(BTreeSet<NodeId>),
}

pub(crate) fn next_step(current: &CurrentShard, target: &ShardTarget) -> PlacementStep {
    if let Some(node) = target.members.iter().find(|node| !current.members.contains(node)) {
        return PlacementStep::AddLearner(*node);
    }
    let voters: BTreeSet<NodeId> = target.voters.iter().copied().collect();
    if current.joint {
        // The change in progress comes first, because no other can start before it is finished.
        return PlacementStep::SetVoters(current.voters.clone());
    }
    if !voters.is_empty() && voters != current.voters {
        let added: BTreeSet<NodeId> = voters.difference(&current.voters).copied().collect();
        if !added.is_subset(&current.up_to_date) {
            return PlacementStep::Wait;
        }
        if !added.is_empty() {
            return PlacementStep::SetVoters(&current.voters | &voters);
        }
        if !voters.contains(&current.leader) {
            let successor = target.voters.iter().find(|node| current.up_to_date.contains(node));
            return successor.map_or(PlacementStep::Wait, |node| PlacementStep::HandOver(*node));
        }
        return PlacementStep::SetVoters(voters);
    }
    let gone: BTreeSet<NodeId> =
        current.members.difference(&target.members).filter(|node| !current.voters.contains(node)).copied().collect();
    if gone.is_empty() { PlacementStep::Settled } else { PlacementStep::RemoveMembers(gone) }
}

fn current_shard(inner: &ClusterInner, replica: &Replica) -> CurrentShard {
    let metrics = replica.raft.metrics().borrow_watched().clone();
    let membership = metrics.membership_config.membership();
    let last = metrics.last_log_index.unwrap_or(0);
    let matched = metrics.replication.unwrap_or_default();
    let up_to_date = |node: &NodeId| {
        *node == inner.node || matched.get(node).is_some_and(|at| at.map_or(0, |id| id.index) + LAG_MAX >= last)
    };
    let members: BTreeSet<NodeId> = membership.nodes().map(|(node, _)| *node).collect();
    CurrentShard {
        leader: inner.node,
        voters: membership.get_joint_config().last().cloned().unwrap_or_default(),
        joint: membership.get_joint_config().len() > 1,
        up_to_date: members.iter().copied().filter(up_to_date).collect(),
        members,
    }
}

/// Takes the next step of a shard that this node leads. Returns the members that lack entries.
pub(crate) async fn serve(inner: &ClusterInner, replica: &Replica, target: ShardTarget) -> Response {
    if replica.leader() != Some(inner.node) {
        return Response::Failed(PeerFailure::NotLeader { leader: replica.leader() });
    }
    // Only one change at a time. The caller asks again.
    let Ok(_changing) = replica.membership_lock.try_lock() else { return Response::Failed(PeerFailure::Overloaded) };
    let mut current = current_shard(inner, replica);
    let mut step = next_step(&current, &target);
    let behind = target.members.difference(&current.up_to_date).copied().collect();
    while let PlacementStep::HandOver(to) = step
        && !applies_entries(inner, to, replica).await
    {
        current.up_to_date.remove(&to);
        step = next_step(&current, &target);
    }
    // An election may have begun while the successors were asked.
    if replica.leader() != Some(inner.node) {
        return Response::Failed(PeerFailure::NotLeader { leader: replica.leader() });
    }
    let settled = step == PlacementStep::Settled;
    if !matches!(step, PlacementStep::Settled | PlacementStep::Wait) {
        tracing::info!(event = "placement", shard = %replica.shard, ?step, "changing the members of the shard");
    }
    if let PlacementStep::RemoveMembers(gone) = &step
        && !detach_members(inner, replica, gone).await
    {
        return Response::Settled { settled: false, behind };
    }
    match apply_step(replica, step).await {
        Ok(()) => Response::Settled { settled, behind },
        Err(error) => Response::Failed(PeerFailure::Fault(error)),
    }
}

/// Makes the nodes that lose their replica subscribe to others first. Nodes without a connection notice it when they
/// return.
async fn detach_members(inner: &ClusterInner, replica: &Replica, gone: &BTreeSet<NodeId>) -> bool {
    let shard = replica.shard;
    if !inner.event_streams.is_needed() || shard == ShardId::META {
        return true;
    }
    for connection in gone.iter().filter_map(|node| inner.peer_connection(*node)).filter(PeerConnection::connected) {
        match connection.call(PeerRequest::Leave { shard }, PEER_TIMEOUT).await {
            Ok(Response::Done | Response::Failed(PeerFailure::NoShard)) => {}
            _ => return false,
        }
    }
    true
}

async fn apply_step(replica: &Replica, step: PlacementStep) -> Result<(), String> {
    let change = match step {
        PlacementStep::Settled | PlacementStep::Wait => return Ok(()),
        PlacementStep::HandOver(to) => {
            replica.transfer_leadership(to).await;
            return Ok(());
        }
        PlacementStep::AddLearner(node) => ChangeMembers::AddNodes([(node, openraft::EmptyNode {})].into()),
        PlacementStep::SetVoters(voters) => ChangeMembers::ReplaceAllVoters(voters),
        PlacementStep::RemoveMembers(nodes) => ChangeMembers::RemoveNodes(nodes),
    };
    replica.renew_lease().await;
    match replica.raft.change_membership(change, true).await {
        Ok(_) => Ok(()),
        Err(RaftError::APIError(error)) => Err(error.to_string()),
        Err(RaftError::Fatal(error)) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(nodes: &[NodeId]) -> BTreeSet<NodeId> {
        nodes.iter().copied().collect()
    }

    fn wanted(voters: &[NodeId], members: &[NodeId]) -> ShardTarget {
        ShardTarget { voters: voters.to_vec(), members: set(members) }
    }

    /// Simulates the steps and returns them.
    fn walk(mut present: CurrentShard, wanted: &ShardTarget) -> Vec<PlacementStep> {
        let mut steps = Vec::new();
        loop {
            let step = next_step(&present, wanted);
            match &step {
                PlacementStep::Settled | PlacementStep::Wait => return steps,
                PlacementStep::AddLearner(node) => {
                    present.members.insert(*node);
                    present.up_to_date.insert(*node);
                }
                PlacementStep::SetVoters(voters) => {
                    assert!(voters.is_subset(&present.members), "{voters:?}");
                    assert!(!voters.is_empty() && voters.contains(&present.leader));
                    present.voters = voters.clone();
                    present.joint = false;
                }
                PlacementStep::HandOver(to) => {
                    assert!(present.voters.contains(to) && present.up_to_date.contains(to));
                    present.leader = *to;
                }
                PlacementStep::RemoveMembers(nodes) => {
                    assert!(nodes.is_disjoint(&present.voters));
                    present.members = &present.members - nodes;
                }
            }
            steps.push(step);
            assert!(steps.len() < 20, "{steps:?}");
        }
    }

    fn at(leader: NodeId, voters: &[NodeId], members: &[NodeId]) -> CurrentShard {
        CurrentShard { leader, voters: set(voters), members: set(members), joint: false, up_to_date: set(members) }
    }

    #[test]
    fn a_shard_moves_from_one_node_to_another_without_being_left_alone() {
        let steps = walk(at(1, &[1], &[1, 2]), &wanted(&[2], &[2]));
        assert_eq!(
            steps,
            [
                PlacementStep::SetVoters(set(&[1, 2])),
                PlacementStep::HandOver(2),
                PlacementStep::SetVoters(set(&[2])),
                PlacementStep::RemoveMembers(set(&[1])),
            ]
        );
    }

    #[test]
    fn a_new_member_learns_before_it_votes() {
        let mut present = at(1, &[1], &[1]);
        assert_eq!(next_step(&present, &wanted(&[1, 2], &[1, 2])), PlacementStep::AddLearner(2));
        present.members.insert(2);
        assert_eq!(next_step(&present, &wanted(&[1, 2], &[1, 2])), PlacementStep::Wait);
        assert_eq!(next_step(&present, &wanted(&[], &[1, 2])), PlacementStep::Settled, "its voters are not to change");
        present.up_to_date.insert(2);
        assert_eq!(next_step(&present, &wanted(&[1, 2], &[1, 2])), PlacementStep::SetVoters(set(&[1, 2])));
    }

    #[test]
    fn a_change_that_was_left_half_done_is_finished_first() {
        let present = CurrentShard { joint: true, ..at(1, &[1, 2], &[1, 2, 3]) };
        assert_eq!(next_step(&present, &wanted(&[1, 2, 3], &[1, 2, 3])), PlacementStep::SetVoters(set(&[1, 2])));
    }

    #[test]
    fn from_everywhere_to_everywhere_each_step_is_allowed_and_it_ends() {
        let subsets: Vec<Vec<NodeId>> =
            (1..16u64).map(|bits| (1..=4).filter(|node| bits >> (node - 1) & 1 == 1).collect()).collect();
        for from in &subsets {
            for to in &subsets {
                for leader in from {
                    walk(at(*leader, from, &[1, 2, 3, 4]), &wanted(to, to));
                }
            }
        }
    }
}
