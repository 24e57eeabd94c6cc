//! Asks the connected nodes what they have of each shard, and compares this node's undecided logs with theirs.

use std::collections::BTreeMap;

use chat::ids::{NodeId, ShardId};
use futures_util::future::join_all;

use crate::clock::stamps::newest_time_ms;
use crate::context::ClusterInner;
use crate::context::recovery::LogComparison;
use crate::identity::Standing;
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::HandshakeRefusal;
use crate::peer::message::{PeerRequest, Response};
use crate::replica::Replica;
use crate::survey::{NodeSurvey, ReplicaSurvey, Survey, exclude_each_other};

pub(super) async fn survey(inner: &ClusterInner) -> Survey {
    let table = inner.member_table();
    let peers = table.peers().map(|peer| peer.id).filter(|node| *node != inner.node);
    let answers = join_all(peers.map(async |node| Some((node, ask(inner, node).await?)))).await;
    let mut nodes: BTreeMap<NodeId, NodeSurvey> = answers.into_iter().flatten().collect();
    inner.recovery.comparisons.lock().retain(|(_, node), _| nodes.contains_key(node));
    let mut replicas = inner.replicas();
    replicas.retain(|replica| inner.peers.identity.standing(replica.shard).is_undecided());
    join_all(replicas.iter().map(|replica| compare_logs(inner, replica, &nodes))).await;
    nodes.insert(inner.node, own_survey(inner));
    let refuses = |node: &NodeId| {
        // A node that runs repeats its refusal. One that has died since may only have lagged.
        inner.peer_connection(*node).map(|connection| connection.hello()).is_some_and(|hello| {
            matches!(hello.refused, Some(HandshakeRefusal::NotAMember(_)))
                && hello.refused_at.is_some_and(|at| at.elapsed() < PEER_TIMEOUT)
        })
    };
    Survey { own: inner.node, shards: inner.shards, nodes, refused_by: table.ids().filter(refuses).collect() }
}

async fn ask(inner: &ClusterInner, node: NodeId) -> Option<NodeSurvey> {
    let answer = inner.peer_connection(node)?.call(PeerRequest::Survey, PEER_TIMEOUT).await;
    if let Ok(Response::Survey(survey)) = answer { Some(*survey) } else { None }
}

/// Answers [`PeerRequest::Survey`].
pub(crate) fn own_survey(inner: &ClusterInner) -> NodeSurvey {
    let identity = &inner.peers.identity;
    let table = inner.member_table();
    let replica = |shard| match (inner.replica(shard), identity.standing(shard)) {
        (Some(replica), standing) => Some((shard, describe(inner, &replica, standing))),
        (None, Standing::Intact) => None,
        (None, standing) => Some((shard, ReplicaSurvey::empty(standing))),
    };
    NodeSurvey {
        members: table.ids().collect(),
        removed: table.removed.clone(),
        placements: table.placements.clone(),
        heard_of: identity.known_nodes(),
        reaches: inner.reachable_members(),
        other_foundings: identity.apart(),
        replicas: (0..=inner.shards).map(ShardId).filter_map(replica).collect(),
    }
}

fn describe(inner: &ClusterInner, replica: &Replica, standing: Standing) -> ReplicaSurvey {
    let applied = replica.state.applied().position;
    ReplicaSurvey {
        standing,
        applied,
        last: replica.log.bounds().last.max(applied),
        last_change_ms: newest_time_ms(&replica.log),
        voters: replica.voter_sets(),
        members: replica.members().members,
        agrees_with: match standing.is_undecided() {
            true => inner.recovery.agreements(replica.shard),
            false => BTreeMap::new(),
        },
    }
}

/// Returns whether this node's log is known to be a beginning of the leader's, or cannot be compared with it.
pub(super) fn may_follow(survey: &Survey, shard: ShardId, leader: NodeId) -> bool {
    let replica = |node| survey.nodes.get(&node)?.replicas.get(&shard).filter(|replica| replica.has_entries());
    replica(survey.own).zip(replica(leader)).is_none_or(|(own, _)| own.agrees_with.get(&leader) == Some(&true))
}

/// The node may have gone on with others before it learned of its loss. It is then kept apart, unless it agrees with the
/// leader: the other node is the stray one.
async fn compare_logs(inner: &ClusterInner, replica: &Replica, nodes: &BTreeMap<NodeId, NodeSurvey>) {
    let shard = replica.shard;
    for (node, survey) in nodes {
        if let Some(other) = survey.replicas.get(&shard) {
            compare_log(inner, replica, *node, other).await;
        }
    }
    let identity = &inner.peers.identity;
    let leader = match identity.standing(shard) {
        Standing::Following { leader, .. } => Some(leader),
        Standing::Lost => inner.active_leader(shard).map(|leader| leader.node),
        Standing::Intact | Standing::Apart => return,
    };
    let mut agreements = inner.recovery.agreements(shard).into_iter();
    if let Some((node, _)) = agreements.find(|(node, agrees)| !agrees && leader.is_none_or(|leader| leader == *node)) {
        identity.keep_apart(shard, node, replica.applied_index());
    }
}

/// A comparison reads many entries, so it is repeated only if its result can have changed.
async fn compare_log(inner: &ClusterInner, replica: &Replica, node: NodeId, other: &ReplicaSurvey) -> Option<()> {
    let key = (replica.shard, node);
    let applied = replica.state.applied().position;
    let index = applied.map_or(0, |own| own.index).min(other.applied.or(other.last).map_or(0, |its| its.index));
    let process = inner.peer_connection(node)?.hello().process;
    if inner.recovery.comparisons.lock().get(&key).is_some_and(|it| it.index == index && it.process == process) {
        return None;
    }
    let is_excluded = applied.zip(other.applied).is_some_and(|(own, other)| exclude_each_other(own, other));
    let agrees = !is_excluded && inner.find_conflict(replica, node, index).await.ok()?.is_none();
    inner.recovery.comparisons.lock().insert(key, LogComparison { process, index, agrees });
    Some(())
}
