//! The placement of replicas (ADR 101). Every node has a replica of the metadata shard. Every other shard has
//! replicas on the nodes that vote in it. The metadata shard stores the voters, and its leader maintains them:
//!
//! - [`plan`] calculates the target placement, with the shards' weights from [`weight`],
//! - [`absence`] finds nodes that are gone for longer than a restart takes,
//! - [`settle`] moves a shard to its target, on the shard's leader,
//! - [`run`] calls both repeatedly, so that a new leader continues the work.

mod absence;
mod founding;
mod plan;
mod preview;
pub(crate) mod settle;
mod weight;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chat::command::{ClusterCommand, Command};
use chat::ids::{NodeId, ShardId};
use chat::level;
use chat::state::record::{NodeState, Roster};
use futures_util::future::join_all;
use tokio::time::Instant;

use self::absence::Absences;
pub(crate) use self::founding::first_voters;
pub(crate) use self::plan::quorum_size as copies;
use self::plan::{Candidate, Voters};
pub use self::preview::{NodeShare, PlacementPlan, PlannedMove, PlannedNode};
use self::settle::ShardTarget;
use self::weight::Weights;
use crate::context::ClusterInner;
use crate::jobs::Job;
use crate::load::{ShardLoad, ShardLoads};
use crate::peer::PEER_TIMEOUT;
use crate::peer::message::{PeerRequest, Response};
use crate::proposal::ProposeError;
use crate::roster::{ClusterMember, MemberTable};

/// Interval of the placement check. As long as nothing has to change, it only uses local data.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum number of shards that are being copied to another node.
const MOVES_MAX: usize = 4;
/// Maximum number of shards that are being changed without a copy.
const CHANGES_MAX: usize = 16;

/// Maintains the placement while this node leads the metadata shard.
pub(crate) async fn run(inner: Arc<ClusterInner>, replace_after: Duration) {
    let mut timer = inner.jobs.on_change(Job::Placement, CHECK_INTERVAL);
    let mut state = PlacementState::default();
    loop {
        let mut round = timer.next().await;
        let leads = inner.replica(ShardId::META).is_some_and(|meta| meta.leader() == Some(inner.node));
        if !leads {
            state = PlacementState::default();
            continue;
        }
        update_absences(&inner, &mut state, replace_after);
        if let Err(error) = check_placement(&inner, &mut state).await {
            round.fail(&error);
            tracing::debug!(%error, "placement check failed, will retry");
        }
    }
}

/// State that is kept from one check to the next.
#[derive(Default)]
struct PlacementState {
    /// Shards of other nodes whose leaders have confirmed this membership.
    settled: BTreeMap<ShardId, ShardTarget>,
    /// The weights of the shards when this node started to balance them. They stay the same until that is done, because
    /// balancing with changing weights might never end.
    weights: Option<Weights>,
    absences: Absences,
    /// False until this node has checked the placement that it took over.
    has_taken_over: bool,
    /// Nodes whose votes go to others, because no peer has reached them for long.
    away: BTreeSet<NodeId>,
}

/// Finds nodes that no peer has reached for `replace_after`.
fn update_absences(inner: &ClusterInner, state: &mut PlacementState, replace_after: Duration) {
    let active = inner.member_table().in_state(NodeState::Active);
    let is_missing = |node: &NodeId| !inner.connected(*node) && !inner.peer_reach.contains(*node);
    let missing = active.iter().copied().filter(is_missing).collect();
    let mut away = state.absences.update(Instant::now(), &active, &missing, replace_after);
    if !away.is_empty()
        && let Some(turn) = inner.maintenance_turn()
        && turn.until_ms > inner.clock.now_ms()
    {
        // It compacts its database, which can take hours.
        away.remove(&turn.node);
    }
    for node in away.difference(&state.away) {
        tracing::warn!(
            event = "node_away",
            node,
            "no peer can reach the node: other nodes replace it as a voter, if there are enough"
        );
    }
    state.away = away;
}

/// One check: shards take their next step, nodes that have caught up or hold nothing any more are recorded as such, and
/// then more shards may start to move.
async fn check_placement(inner: &Arc<ClusterInner>, state: &mut PlacementState) -> Result<(), ProposeError> {
    let table = inner.member_table();
    // There is no placement before the cluster's founding.
    let Some(roster) = table.roster else { return Ok(()) };
    if place_on_first_voters(inner, &table).await? {
        return Ok(());
    }
    let joining: BTreeSet<NodeId> = table.in_state(NodeState::Joining);
    // A joining node first gets the metadata shard. Before placement is enabled it gets every shard.
    let is_joined = |shard: ShardId| !joining.is_empty() && (shard == ShardId::META || table.level < level::PLACEMENT);
    let mut unsettled: Vec<(ShardId, ShardTarget)> = Vec::new();
    for shard in (0..=inner.shards).map(ShardId) {
        let target = target_of(inner, &table, shard);
        let settled = is_settled(inner, shard, &target) || state.settled.get(&shard) == Some(&target);
        if !settled || is_joined(shard) {
            unsettled.push((shard, target));
        }
    }
    if joining.is_empty() {
        // Each of them has data to copy or a member to remove.
        unsettled.truncate(CHANGES_MAX);
    }
    let answers = join_all(unsettled.iter().map(|(shard, target)| settle_shard(inner, *shard, target.clone()))).await;
    let moving = answers.iter().filter(|answer| answer.as_ref().is_none_or(|(settled, _)| !settled)).count();
    let joined: Vec<_> = unsettled.iter().zip(&answers).filter(|((shard, _), _)| is_joined(*shard)).collect();
    for node in &joining {
        let has_all = |answer: &Option<(bool, BTreeSet<NodeId>)>| {
            answer.as_ref().is_some_and(|(_, behind)| !behind.contains(node))
        };
        if joined.iter().all(|(_, answer)| has_all(answer)) && inner.connected(*node) {
            tracing::info!(event = "node_active", node, "a node that joined has caught up");
            return propose(inner, ClusterCommand::PromoteNode { node: *node }).await;
        }
    }
    for ((shard, target), answer) in unsettled.into_iter().zip(answers) {
        if answer.is_some_and(|(settled, _)| settled) && inner.readable_replica(shard).is_none() {
            state.settled.insert(shard, target);
        }
    }
    for node in table.in_state(NodeState::Leaving) {
        if moving == 0 && !holds_data(inner, &table, node) && inner.peer_service.may_forget(node) {
            tracing::info!(event = "node_removed", node, "a leaving node was removed: it holds no data any more");
            return propose(inner, ClusterCommand::ForgetNode { node }).await;
        }
    }
    begin_moves(inner, state, &table, roster, moving).await
}

/// Records where the shards of a large cluster have begun. Without a placement, all members would get them. Returns false
/// if there was nothing to record.
async fn place_on_first_voters(inner: &Arc<ClusterInner>, table: &MemberTable) -> Result<bool, ProposeError> {
    let active = table.in_state(NodeState::Active);
    let place = |shard| {
        let voters = first_voters(&inner.configured_members, inner.founding_level, shard)?;
        // A restored shard has begun on all founders, and the planner chooses among those that run.
        let has_begun_there = inner.members_of(shard).len() <= voters.len();
        (has_begun_there && voters.iter().all(|node| active.contains(node)))
            .then(|| propose(inner, ClusterCommand::Place { shard, voters }))
    };
    let unplaced = (1..=inner.shards).map(ShardId).filter(|shard| !table.placements.contains_key(shard));
    let placed: Result<Vec<()>, _> = join_all(unplaced.filter_map(place)).await.into_iter().collect();
    Ok(!placed?.is_empty() && inner.member_table().placements != table.placements)
}

/// Starts to move more shards, while `moving` are still on their way.
async fn begin_moves(
    inner: &Arc<ClusterInner>,
    state: &mut PlacementState,
    table: &MemberTable,
    roster: Roster,
    moving: usize,
) -> Result<(), ProposeError> {
    // A rebalancing that is under way gives every node its share anyway.
    if !std::mem::replace(&mut state.has_taken_over, true) && !roster.rebalance {
        state.absences.take_over(&table.in_state(NodeState::Active), &current_voters(inner));
    }
    if !roster.rebalance && state.absences.take_returned(Instant::now()) {
        tracing::info!(
            event = "node_returned",
            "a node is back after a long time: it gets its share of the shards again"
        );
        return propose(inner, ClusterCommand::Rebalance { wanted: true, replicas: 0 }).await;
    }
    let free_changes = CHANGES_MAX.saturating_sub(moving);
    let mut placed = current_voters(inner);
    // Without a majority no shard can change its voters. It would only use up the places of others.
    let all_shards = placed.len();
    placed.retain(|shard, _| inner.active_leader(*shard).is_some());
    let nodes = candidates(inner, table, &state.away);
    let replicas = replicas(table);
    if !roster.rebalance && !placed.iter().any(|(shard, voters)| plan::is_violated(*shard, voters, &nodes, replicas)) {
        state.weights = None;
    } else if state.weights.is_none() {
        state.weights = Some(Weights::new(&loads(inner).await));
    }
    let planned = match &state.weights {
        Some(weights) => plan::towards(&nodes, replicas, &placed, weights, roster.rebalance, free_changes.max(1)),
        None => placed.clone(),
    };
    let moves: Vec<(ShardId, Vec<NodeId>)> = planned
        .into_iter()
        .filter(|(shard, voters)| placed.get(shard) != Some(voters) || is_unplaced(table, *shard, voters))
        .collect();
    // Nodes that restart get their share once they are back.
    let is_complete = placed.len() == all_shards && nodes.iter().all(|node| node.is_connected || node.is_away);
    if moves.is_empty() && moving == 0 && roster.rebalance && is_complete {
        return propose(inner, ClusterCommand::Rebalance { wanted: false, replicas: 0 }).await;
    }
    let mut copies = moving;
    for (shard, voters) in moves.into_iter().take(free_changes) {
        let members = inner.members_of(shard);
        if !voters.iter().all(|node| members.contains(node)) {
            copies += 1;
            if copies > MOVES_MAX {
                continue;
            }
        }
        propose(inner, ClusterCommand::Place { shard, voters }).await?;
    }
    Ok(())
}

/// Returns whether the local replica shows that the shard has reached its target.
fn is_settled(inner: &ClusterInner, shard: ShardId, target: &ShardTarget) -> bool {
    let Some(there) = inner.readable_replica(shard).map(|replica| replica.members()) else { return false };
    let placed = target.voters.is_empty() || target.voters.iter().copied().collect::<BTreeSet<_>>() == there.voters;
    placed && there.members == target.members && !there.joint
}

/// Returns whether nodes besides the voters hold the shard only because it has no recorded placement yet.
fn is_unplaced(table: &MemberTable, shard: ShardId, voters: &[NodeId]) -> bool {
    let has_place = shard == ShardId::META || table.placements.contains_key(&shard);
    !has_place && table.uses_placement() && voters.len() < table.members.len()
}

/// The current voters of all shards.
fn current_voters(inner: &ClusterInner) -> Voters {
    (0..=inner.shards).map(ShardId).map(|shard| (shard, inner.voters(shard))).collect()
}

/// The target number of voters in a shard, if there are enough nodes.
fn replicas(table: &MemberTable) -> usize {
    table.roster.map_or(1, |roster| usize::from(roster.replicas))
}

/// The load of all shards, as reported by the nodes with replicas.
async fn loads(inner: &ClusterInner) -> ShardLoads {
    let mut loads = inner.local_loads();
    // Before placement is enabled every node has every shard.
    if inner.feature_levels.enabled() < level::PLACEMENT {
        return loads;
    }
    let peers = inner.peers.all();
    // A call without a connection fails at once.
    let answers = join_all(peers.iter().map(|connection| connection.call(PeerRequest::Loads, PEER_TIMEOUT))).await;
    for answer in answers {
        if let Ok(Response::Loads(theirs)) = answer {
            for (shard, load) in theirs {
                let known: &mut ShardLoad = loads.entry(shard).or_default();
                *known = known.larger(load);
            }
        }
    }
    loads
}

fn candidates(inner: &ClusterInner, table: &MemberTable, away: &BTreeSet<NodeId>) -> Vec<Candidate> {
    let active = table.members.iter().filter(|member| member.state == NodeState::Active);
    let active = active.filter(|member| !table.isolated.contains(&member.id));
    let candidate = |member: &ClusterMember| Candidate {
        id: member.id,
        zone: member.facts.zone.clone(),
        is_connected: inner.connected(member.id),
        is_away: away.contains(&member.id),
    };
    active.map(candidate).collect()
}

fn target_of(inner: &ClusterInner, table: &MemberTable, shard: ShardId) -> ShardTarget {
    let voters = table.placements.get(&shard).cloned().unwrap_or_default();
    // A leaving node keeps the metadata shard until it holds nothing else, so that it knows its own progress.
    let holds = |node: NodeId, state: NodeState| match state {
        NodeState::Joining | NodeState::Active => table.is_placed_on(shard, node),
        NodeState::Leaving => shard == ShardId::META || inner.voters(shard).contains(&node),
        NodeState::Removed => false,
    };
    let members = table.members.iter().filter(|member| holds(member.id, member.state)).map(|member| member.id);
    ShardTarget { members: members.collect(), voters }
}

/// Returns whether the node is a member of any shard besides the metadata shard, or votes in that one.
fn holds_data(inner: &ClusterInner, table: &MemberTable, node: NodeId) -> bool {
    (0..=inner.shards).map(ShardId).any(|shard| match inner.readable_replica(shard).map(|replica| replica.members()) {
        Some(there) if shard == ShardId::META => there.voters.contains(&node),
        Some(there) => there.members.contains(&node),
        None => target_of(inner, table, shard).members.contains(&node),
    })
}

/// Returns the members that lack entries, from the view of the shard's leader. `None` if the leader does not respond,
/// or while the membership is being changed.
pub(crate) async fn lagging_members(inner: &Arc<ClusterInner>, shard: ShardId) -> Option<BTreeSet<NodeId>> {
    let target = ShardTarget { voters: Vec::new(), ..target_of(inner, &inner.member_table(), shard) };
    let (settled, behind) = settle_shard(inner, shard, target).await?;
    settled.then_some(behind)
}

/// Makes the shard's leader take one step. Returns whether the shard has reached its target, and the members that lack
/// entries.
async fn settle_shard(
    inner: &Arc<ClusterInner>,
    shard: ShardId,
    target: ShardTarget,
) -> Option<(bool, BTreeSet<NodeId>)> {
    let leader = inner.leader(shard)?;
    let response = if leader == inner.node {
        settle::serve(inner, &*inner.replica(shard)?, target).await
    } else {
        let ShardTarget { voters, members } = target;
        inner.peer_connection(leader)?.call(PeerRequest::Settle { shard, voters, members }, PEER_TIMEOUT).await.ok()?
    };
    match response {
        Response::Settled { settled, behind } => Some((settled, behind)),
        Response::Failed(why) => {
            tracing::debug!(%shard, %why, "the shard's leader cannot change its membership now");
            None
        }
        _ => None,
    }
}

async fn propose(inner: &Arc<ClusterInner>, command: ClusterCommand) -> Result<(), ProposeError> {
    let proposed = inner.submit(ShardId::META, Command::Cluster(command)).await?;
    // The next decision must see this change.
    if let Some(replica) = inner.replica(ShardId::META) {
        replica.wait_applied(proposed.index, PEER_TIMEOUT).await?;
    }
    inner.reload_member_table();
    Ok(())
}

/// Calculates the effect of an even distribution.
pub(crate) async fn preview(inner: &ClusterInner) -> PlacementPlan {
    let table = inner.member_table();
    let placed = current_voters(inner);
    let loads = loads(inner).await;
    let nodes = candidates(inner, &table, &BTreeSet::new());
    let planned = plan::towards(&nodes, replicas(&table), &placed, &Weights::new(&loads), true, usize::MAX);
    let members = |shard| inner.members_of(shard).into_iter().collect();
    let held: BTreeMap<ShardId, BTreeSet<NodeId>> = placed.keys().map(|shard| (*shard, members(*shard))).collect();
    let has_places = table.uses_placement();
    let rebalancing = table.roster.is_some_and(|roster| roster.rebalance);
    let placement = preview::Placement { nodes: table.ids().collect(), has_places, rebalancing, loads, held };
    preview::describe(&placement, &placed, &planned)
}
