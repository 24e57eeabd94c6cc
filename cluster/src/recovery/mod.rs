//! Brings back a node that has lost data, and finds the way out for shards that have stopped (ADR 177).
//!
//! In each round, a node that has a reason asks its peers what they have (`collect`), and compares its own undecided
//! logs with theirs. `crate::survey` judges the answers. Each replica that is not intact then takes its next step, and the
//! advice for operators is stored. A request that fails is repeated in the next round. `loss` carries out an operator's
//! decision.

pub(crate) mod collect;
pub(crate) mod loss;

use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use futures_util::future::join_all;

use crate::context::ClusterInner;
use crate::identity::{CommitPoint, Standing, StandingEvent};
use crate::peer::PEER_TIMEOUT;
use crate::peer::message::{PeerRequest, Response};
use crate::peer::report::{Unfit, UnfitCause};
use crate::replica::Replica;
use crate::survey::{ShardVerdict, Survey};

const INTERVAL: Duration = Duration::from_millis(250);
/// A node whose own replicas need no decision looks at the cluster only in one of this many rounds.
const ROUNDS_PER_CHECK: u64 = 4;

pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let identity = &inner.peers.identity;
    let shards = || (0..=inner.shards).map(ShardId);
    let mut had_trouble = false;
    let mut trusts_members = true;
    for round in 0u64.. {
        inner.jobs.ticks.next(INTERVAL).await;
        if std::mem::replace(&mut trusts_members, identity.counts_in(ShardId::META)) != trusts_members {
            inner.reload_member_table();
        }
        if !identity.is_stored() {
            continue;
        }
        let mut needs_survey = shards().any(|shard| identity.standing(shard).is_undecided());
        if round.is_multiple_of(ROUNDS_PER_CHECK) {
            // An ordinary election is over by the next check.
            let is_lasting = std::mem::replace(&mut had_trouble, has_trouble(&inner));
            needs_survey |= is_lasting && had_trouble;
            if !needs_survey {
                *inner.recovery.advice.lock() = None;
            }
        }
        let mut survey = None;
        if needs_survey {
            let found = survey.insert(collect::survey(&inner).await);
            *inner.recovery.advice.lock() = found.advice();
        }
        let open = shards().filter(|shard| identity.standing(*shard) != Standing::Intact);
        join_all(open.map(|shard| step(&inner, shard, survey.as_ref()))).await;
        identity.end_loss(ShardId(inner.shards));
    }
}

/// Returns whether a shard has no leader, or a node another history.
fn has_trouble(inner: &ClusterInner) -> bool {
    let is_apart = |unfit: &Unfit| unfit.cause == UnfitCause::OtherHistory;
    (0..=inner.shards).any(|shard| inner.active_leader(ShardId(shard)).is_none())
        || !inner.peers.identity.apart().is_empty()
        || inner.reports().values().any(|report| report.condition.unfit.as_ref().is_some_and(is_apart))
}

async fn step(inner: &ClusterInner, shard: ShardId, survey: Option<&Survey>) -> Option<()> {
    let identity = &inner.peers.identity;
    let standing = Some(identity.standing(shard)).filter(|standing| *standing != Standing::Apart)?;
    let event = match survey.map(|survey| survey.verdict(shard)) {
        Some(ShardVerdict::Resumes { head }) => StandingEvent::HeadFound { head },
        _ => follow_leader(inner, shard, standing).await?,
    };
    // Raft would take another history with the same terms for its own.
    if let StandingEvent::LeaderConfirmed { leader, .. } = event
        && standing == Standing::Lost
        && !collect::may_follow(survey?, shard, leader)
    {
        return None;
    }
    // A peer or an operator may have changed the standing meanwhile.
    (identity.standing(shard) == standing).then(|| apply(inner, shard, event))
}

fn apply(inner: &ClusterInner, shard: ShardId, event: StandingEvent) {
    inner.peers.identity.apply(shard, event);
    if let StandingEvent::HeadFound { head } | StandingEvent::LossAccepted { head } = event
        && let Some(replica) = inner.replica(shard).filter(|_| head == inner.node)
    {
        replica.promises.release_missing();
    }
}

async fn follow_leader(inner: &ClusterInner, shard: ShardId, standing: Standing) -> Option<StandingEvent> {
    // This needs no answer, so it also works if the leader has just died.
    if let Standing::Following { leader, target: Some(target) } = standing
        && let Some(replica) = inner.replica(shard)
        && replica.leader() == Some(leader)
        && replica.term() >= target.term
        && replica.applied_index() >= target.index
    {
        return Some(StandingEvent::CaughtUp);
    }
    let Some(active) = inner.active_leader(shard) else {
        return if shard == ShardId::META { find_unknown_leader(inner).await } else { None };
    };
    if !ask_is_member(inner, active.node, shard).await? {
        // An old replica may take itself for the only voter, so it must be removed first.
        return inner.replica(shard).is_none().then_some(StandingEvent::CaughtUp);
    }
    if matches!(standing, Standing::Following { leader, target: Some(_) } if leader == active.node) {
        return None;
    }
    let target = CommitPoint { term: active.term, index: ask_committed(inner, active.node, shard).await? };
    Some(StandingEvent::LeaderConfirmed { leader: active.node, target })
}

/// The leader may have joined after everything that this node still knows. Only its entries name it, so a peer asks it.
async fn find_unknown_leader(inner: &ClusterInner) -> Option<StandingEvent> {
    for peer in inner.peers.all() {
        if let Ok(Response::Confirmed { leader, term, through }) =
            peer.call(PeerRequest::ConfirmLeader, PEER_TIMEOUT).await
        {
            return Some(StandingEvent::LeaderConfirmed { leader, target: CommitPoint { term, index: through } });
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
