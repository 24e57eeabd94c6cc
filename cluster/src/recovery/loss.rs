//! Accepts a loss for the whole cluster: `campanile node accept-loss`.
//!
//! The nodes with another history are told first, so that none of them can be elected. Then the others resume. If a node
//! does not answer, the operator repeats the command.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::command::{ClusterCommand, Command, Outcome};
use chat::ids::{NodeId, ShardId};
use tokio::time::{Instant, sleep};

use super::{INTERVAL, collect};
use crate::context::ClusterInner;
use crate::identity::StandingEvent;
use crate::outside::chance;
use crate::peer::message::{PeerRequest, Response};
use crate::survey::{ContinuedShard, LossRefusal, Survey};

/// Time that nodes get to compare their logs, and later to elect leaders. Twice that fits into an operator's request.
const PATIENCE: Duration = Duration::from_secs(4);
/// Pause before a new epoch is proposed again.
const EPOCH_RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Returns what [`accept`] would do now.
pub(crate) async fn preview(inner: &ClusterInner) -> Result<Vec<ContinuedShard>, LossRefusal> {
    clear_survey(inner).await.plan_loss(inner.node)
}

async fn clear_survey(inner: &ClusterInner) -> Survey {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let survey = collect::survey(inner).await;
        if survey.plan_loss(inner.node) != Err(LossRefusal::Unclear) || Instant::now() >= deadline {
            return survey;
        }
        sleep(INTERVAL).await;
    }
}

pub(crate) async fn accept(inner: &ClusterInner) -> Result<Vec<ContinuedShard>, LossRefusal> {
    let survey = clear_survey(inner).await;
    let plan = survey.plan_loss(inner.node)?;
    let outsiders = |it: &ContinuedShard| {
        let undone: BTreeSet<NodeId> = it.undone.iter().flat_map(|history| &history.nodes).copied().collect();
        &undone - &it.kept.nodes
    };
    let outsiders: BTreeSet<NodeId> = plan.iter().flat_map(outsiders).collect();
    let others = survey.nodes.keys().filter(|node| !outsiders.contains(node));
    for node in outsiders.iter().chain(others).copied() {
        if node == inner.node {
            carry_out(inner, &plan);
            continue;
        }
        let answer = inner.call_peer(node, PeerRequest::AcceptLoss(plan.clone())).await;
        matches!(answer, Ok(Response::Done)).then_some(()).ok_or(LossRefusal::Unanswered(node))?;
    }
    let deadline = Instant::now() + PATIENCE;
    while plan.iter().any(|it| inner.active_leader(it.shard).is_none()) && Instant::now() < deadline {
        sleep(INTERVAL).await;
    }
    Ok(plan)
}

/// Answers [`PeerRequest::AcceptLoss`].
pub(crate) fn carry_out(inner: &ClusterInner, plan: &[ContinuedShard]) {
    let identity = &inner.peers.identity;
    for ContinuedShard { shard, kept, undone, .. } in plan {
        if kept.nodes.contains(&inner.node) {
            identity.overrule(*shard, undone.iter().flat_map(|history| &history.nodes - &kept.nodes));
            super::apply(inner, *shard, StandingEvent::LossAccepted { head: kept.head });
        } else if undone.iter().any(|history| history.nodes.contains(&inner.node)) {
            identity.keep_apart(*shard, kept.head, inner.replica(*shard).map_or(0, |it| it.applied_index()));
        }
    }
    identity.distrust(&plan.iter().flat_map(|it| &it.down).copied().collect());
    *inner.recovery.advice.lock() = None;
    tracing::warn!(target: "cluster::membership::regaining", event = "data_loss_accepted", shards = plan.len(), "an operator accepted the loss of data");
}

/// Returns once the metadata shard has a new epoch. That waits for a leader, and while the cluster is closed.
pub(crate) async fn begin_epoch(inner: &ClusterInner) {
    // Random, because the undone history may have had later epochs. Like that of a restore, it fits a signed integer.
    let epoch = 2 + (chance() * f64::from(i32::MAX - 2)) as u32;
    loop {
        let proposed = inner.submit(ShardId::META, Command::Cluster(ClusterCommand::BeginEpoch { epoch })).await;
        if proposed.is_ok_and(|proposed| matches!(proposed.outcome, Outcome::Applied { .. })) {
            return tracing::warn!(target: "cluster::membership::regaining", event = "epoch_began", epoch, "clients drop their stored messages after the loss");
        }
        sleep(EPOCH_RETRY_PAUSE).await;
    }
}
