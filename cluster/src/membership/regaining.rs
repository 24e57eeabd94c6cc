//! Brings back a node that has lost data (ADR 177). It has forgotten its votes and the entries that it acknowledged. In
//! each shard it therefore answers no leader until a majority has confirmed one without it, and votes only once it has
//! what that leader had committed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use futures_util::future::join_all;
use tokio::time::sleep;

use crate::context::ClusterInner;
use crate::identity::Regaining;
use crate::peer::PEER_TIMEOUT;
use crate::peer::hello::PROTOCOL_8;
use crate::peer::message::{PeerRequest, Response};
use crate::replica::Replica;

const INTERVAL: Duration = Duration::from_millis(250);

pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let identity = &inner.peers.identity;
    let shards = || (0..=inner.shards).map(ShardId);
    let mut compared = BTreeSet::new();
    loop {
        sleep(INTERVAL).await;
        if !identity.may_regain() {
            compared.clear();
            continue;
        }
        compare_logs(&inner, &mut compared).await;
        // Every majority of two nodes includes the other one, which has forgotten nothing.
        let is_pair = identity.known_nodes().max(inner.member_table().members.len()) <= 2;
        if !is_pair {
            let open = shards().filter(|shard| !identity.has_regained(*shard));
            join_all(open.map(|shard| step(&inner, shard))).await;
        }
        if (is_pair || shards().all(|shard| identity.has_regained(shard))) && identity.end_loss() {
            tracing::warn!(event = "data_regained", "this node has caught up, and votes again");
        }
    }
}

/// Returns whether the node had lost data or had another history.
pub(crate) fn accept_loss(inner: &ClusterInner) -> bool {
    let identity = &inner.peers.identity;
    if identity.has_lost_data() {
        // The operator may accept the loss on a majority at once, which must not pass over a node that has kept its data.
        let reports = inner.reports();
        for (shard, applied) in reports.values().flat_map(|report| &report.condition.applied) {
            if let Some(replica) = inner.replica(*shard) {
                replica.surviving_index.fetch_max(*applied, Ordering::Relaxed);
            }
        }
    }
    let was_apart = identity.end_keeping_apart();
    let is_accepted = identity.end_loss() || was_apart;
    if is_accepted {
        tracing::warn!(event = "data_loss_accepted", "an operator accepted the loss of data: this node votes again");
    }
    is_accepted
}

/// The node may have gone on with others before it learned of its loss. That history can have the same leaders and terms
/// as the first one, so that Raft would take the two for one.
async fn compare_logs(inner: &ClusterInner, compared: &mut BTreeSet<(NodeId, ShardId)>) {
    for (node, report) in inner.reports().into_iter().filter(|(node, _)| *node != inner.node) {
        for (shard, applied) in &report.condition.applied {
            let Some(replica) = inner.replica(*shard).filter(|_| !compared.contains(&(node, *shard))) else { continue };
            if inner.compare_history(&replica, node, replica.applied_index().min(*applied)).await.is_err() {
                break;
            }
            compared.insert((node, *shard));
        }
    }
}

async fn step(inner: &ClusterInner, shard: ShardId) -> Option<()> {
    let identity = &inner.peers.identity;
    let Some(active) = inner.active_leader(shard) else {
        return if shard == ShardId::META { follow_unknown_leader(inner).await } else { None };
    };
    let is_member = ask_is_member(inner, active.node, shard).await?;
    let next = match identity.regaining(shard) {
        _ if !is_member => Regaining::Done,
        Some(Regaining::Following { leader, term, through }) if leader == active.node => {
            let replica = inner.replica(shard)?;
            let has_all =
                replica.leader() == Some(leader) && replica.term() >= term && replica.applied_index() >= through;
            has_all.then_some(Regaining::Done)?
        }
        _ => {
            let through = ask_committed(inner, active.node, shard).await?;
            Regaining::Following { leader: active.node, term: active.term, through }
        }
    };
    identity.set_regaining(shard, next);
    Some(())
}

/// The leader may have joined after everything that this node still knows. Only its entries name it, so a peer asks it.
async fn follow_unknown_leader(inner: &ClusterInner) -> Option<()> {
    for peer in inner.peers.all().into_iter().filter(|peer| peer.hello().version >= Some(PROTOCOL_8)) {
        if let Ok(Response::Confirmed { leader, term, through }) =
            peer.call(PeerRequest::ConfirmLeader, PEER_TIMEOUT).await
        {
            inner.peers.identity.set_regaining(ShardId::META, Regaining::Following { leader, term, through });
            return Some(());
        }
    }
    None
}

/// Answers [`PeerRequest::ConfirmLeader`].
pub(crate) async fn confirm_leader(inner: &ClusterInner, replica: &Replica) -> Option<Response> {
    let shard = replica.shard;
    let active = inner.active_leader(shard)?;
    let through = if active.node == inner.node {
        replica.read_index(true).await.ok()?
    } else {
        ask_is_member(inner, active.node, shard).await?;
        ask_committed(inner, active.node, shard).await?
    };
    Some(Response::Confirmed { leader: active.node, term: active.term, through })
}

/// The leader asks a majority for this answer. Its heartbeat also shows it which entries are missing here.
async fn ask_is_member(inner: &ClusterInner, leader: NodeId, shard: ShardId) -> Option<bool> {
    let answer = inner.call_peer(leader, PeerRequest::IsMember { shard }).await;
    if let Ok(Response::IsMember(is_member)) = answer { Some(is_member) } else { None }
}

async fn ask_committed(inner: &ClusterInner, leader: NodeId, shard: ShardId) -> Option<u64> {
    let answer = inner.call_peer(leader, PeerRequest::ReadIndex { shard }).await;
    if let Ok(Response::ReadIndex(index)) = answer { Some(index) } else { None }
}
