//! The cluster's nodes in the metadata shard: join tokens, members, and the voters of each shard.

use super::{checkpoint, level, turn};
use crate::command::{ClusterCommand, NodeFacts, Outcome};
use crate::errors::ErrorCode;
use crate::ids::{NodeId, ShardId};
use crate::level::PLACEMENT;
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, made, require};
use crate::state::privacy::{certificate, ledger};
use crate::state::record::{ClusterSettings, JoinToken, Node, NodeCertificate, NodeState, Placement, Record, Roster};
use crate::state::roster::{founders, initial_roster, present_nodes, require_node, roster};
use crate::state::view::View;

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &ClusterCommand) -> ApplyResult<Outcome, V> {
    store_founders(overlay)?;
    match command {
        ClusterCommand::AddJoinToken { secret, expires_ms, uses } => add_token(overlay, secret, *expires_ms, *uses),
        ClusterCommand::JoinNode { secret, key, facts } => join(overlay, secret, key, facts),
        ClusterCommand::DescribeNode { node, facts } => describe(overlay, *node, facts),
        ClusterCommand::PromoteNode { node } => promote(overlay, *node),
        ClusterCommand::RemoveNode { node } => remove(overlay, *node),
        ClusterCommand::ForgetNode { node } => forget(overlay, *node),
        ClusterCommand::Place { shard, voters } => place_shard(overlay, *shard, voters),
        ClusterCommand::Rebalance { wanted, replicas } => rebalance(overlay, *wanted, *replicas),
        ClusterCommand::DescribeBuild { node, level, version } => level::describe(overlay, *node, *level, version),
        ClusterCommand::SetLevel { level } => level::set(overlay, *level),
        ClusterCommand::RenewCertificate { node, since_s } => renew_certificate(overlay, *node, *since_s),
        ClusterCommand::WithdrawJoinTokens => withdraw_tokens(overlay),
        ClusterCommand::TakeTurn { node, for_ms } => turn::take(overlay, *node, *for_ms),
        ClusterCommand::EndTurn { node } => turn::end(overlay, *node),
        ClusterCommand::KeepCheckpoint { checkpoint } => checkpoint::keep(overlay, checkpoint),
        ClusterCommand::Keys { command } => ledger::apply(overlay, command),
        ClusterCommand::Erased { erased } => ledger::add_certificate(overlay, erased),
        ClusterCommand::Found { .. }
        | ClusterCommand::FoundAt { .. }
        | ClusterCommand::RegisterApp { .. }
        | ClusterCommand::App { .. }
        | ClusterCommand::Incident { .. }
        | ClusterCommand::Staff { .. }
        | ClusterCommand::Provider { .. }
        | ClusterCommand::Mutes { .. }
        | ClusterCommand::Deferred { .. }
        | ClusterCommand::Notice { .. }
        | ClusterCommand::Disclosure { .. }
        | ClusterCommand::Restored { .. } => Err(ApplyError::Rejected(ErrorCode::Internal)),
        ClusterCommand::BeginEpoch { .. } | ClusterCommand::Access { .. } | ClusterCommand::PassNotice { .. } => {
            Err(ApplyError::Rejected(ErrorCode::Internal))
        }
    }
}

/// Stores the first nodes of the cluster, before the first command about nodes.
fn store_founders<V: View>(overlay: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
    if overlay.load::<Roster>(&key::roster())?.is_some() {
        return Ok(());
    }
    let Some(settings) = overlay.load::<ClusterSettings>(&key::cluster_settings())? else { return Ok(()) };
    for (id, node) in founders(&settings) {
        overlay.store(key::node(id), &node);
    }
    overlay.store(key::roster(), &initial_roster(&settings));
    Ok(())
}

/// Removes the nodes of the original cluster after a restore. Their ids are not reused.
pub(crate) fn reset<V: View>(overlay: &mut Overlay<'_, V>, settings: &ClusterSettings) -> ApplyResult<(), V> {
    let before = overlay.load::<Roster>(&key::roster())?;
    let of_nodes = [key::nodes(), key::builds(), key::node_certificates(), key::checkpoints(), key::node_vaults()];
    for prefix in of_nodes.into_iter().chain([key::placements(), key::join_tokens()]) {
        for (key, _) in overlay.scan(&prefix, usize::MAX)? {
            overlay.remove(key);
        }
    }
    overlay.remove(key::turn());
    for (id, node) in founders(settings) {
        overlay.store(key::node(id), &node);
    }
    let roster = initial_roster(settings);
    let before = before.unwrap_or(roster);
    overlay.store(key::roster(), &Roster { next: roster.next.max(before.next), replicas: before.replicas, ..roster });
    Ok(())
}

fn set_state<V: View>(overlay: &mut Overlay<'_, V>, id: NodeId, node: Node, state: NodeState) {
    let node = Node { state, since_ms: overlay.time_ms, ..node };
    overlay.store(key::node(id), &node);
}

fn renew_certificate<V: View>(overlay: &mut Overlay<'_, V>, id: NodeId, since_s: u64) -> ApplyResult<Outcome, V> {
    require_node(overlay, id, &[NodeState::Joining, NodeState::Active, NodeState::Leaving])?;
    let key = key::node_certificate(id);
    let newest_s = overlay.load::<NodeCertificate>(&key)?.map_or(0, |known| known.since_s);
    if since_s <= newest_s {
        return Ok(done(true));
    }
    overlay.store(key, &NodeCertificate { since_s });
    Ok(done(false))
}

fn add_token<V: View>(
    overlay: &mut Overlay<'_, V>,
    secret: &[u8; 32],
    expires_ms: u64,
    uses: u32,
) -> ApplyResult<Outcome, V> {
    let lifetime = expires_ms.saturating_sub(overlay.time_ms);
    require(uses > 0 && lifetime > 0 && lifetime <= limits::JOIN_TOKEN_LIFETIME_MS, ErrorCode::InvalidField)?;
    let tokens = overlay.scan(&key::join_tokens(), limits::JOIN_TOKENS)?;
    let (expired, valid): (Vec<_>, Vec<_>) =
        tokens.into_iter().partition(|(_, token)| JoinToken::from_bytes(token).expires_ms <= overlay.time_ms);
    require(valid.len() < limits::JOIN_TOKENS, ErrorCode::LimitReached)?;
    for (key, _) in expired {
        overlay.remove(key);
    }
    overlay.store(key::join_token(secret), &JoinToken { expires_ms, uses });
    Ok(done(false))
}

fn withdraw_tokens<V: View>(overlay: &mut Overlay<'_, V>) -> ApplyResult<Outcome, V> {
    let tokens = overlay.scan(&key::join_tokens(), limits::JOIN_TOKENS)?;
    let none = tokens.is_empty();
    for (key, _) in tokens {
        overlay.remove(key);
    }
    Ok(done(none))
}

fn join<V: View>(
    overlay: &mut Overlay<'_, V>,
    secret: &[u8; 32],
    public_key: &[u8; 32],
    facts: &NodeFacts,
) -> ApplyResult<Outcome, V> {
    require(facts.fits(), ErrorCode::InvalidField)?;
    let token_key = key::join_token(secret);
    let token = overlay.load::<JoinToken>(&token_key)?;
    let token = token.ok_or(ApplyError::Rejected(ErrorCode::BadCredentials))?;
    require(token.expires_ms > overlay.time_ms, ErrorCode::TokenExpired)?;
    let nodes = present_nodes(overlay)?;
    // The first attempt succeeded, but the node did not receive the response.
    if let Some((id, _)) = nodes.iter().find(|(_, node)| node.key == *public_key) {
        return Ok(Outcome::Applied { seq: *id, duplicate: true });
    }
    require(token.uses > 0, ErrorCode::BadCredentials)?;
    require(nodes.len() < nodes_max(overlay.level), ErrorCode::LimitReached)?;
    require(nodes.iter().all(|(_, node)| node.facts.peer != facts.peer), ErrorCode::IdConflict)?;
    let roster = roster(overlay)?;
    let node = Node { facts: facts.clone(), state: NodeState::Joining, since_ms: overlay.time_ms, key: *public_key };
    overlay.store(key::node(roster.next), &node);
    overlay.store(key::roster(), &Roster { next: roster.next + 1, ..roster });
    overlay.store(token_key, &JoinToken { uses: token.uses - 1, ..token });
    Ok(made(roster.next))
}

/// Before the level with placement, every node has a replica of every shard.
pub(crate) fn nodes_max(level: u16) -> usize {
    if level >= PLACEMENT { limits::NODES_MAX } else { limits::VOTERS_MAX }
}

fn describe<V: View>(overlay: &mut Overlay<'_, V>, id: NodeId, facts: &NodeFacts) -> ApplyResult<Outcome, V> {
    require(facts.fits(), ErrorCode::InvalidField)?;
    let node = require_node(overlay, id, &[NodeState::Joining, NodeState::Active, NodeState::Leaving])?;
    let same = node.facts == *facts;
    if !same {
        let node = Node { facts: facts.clone(), ..node };
        overlay.store(key::node(id), &node);
    }
    Ok(done(same))
}

fn promote<V: View>(overlay: &mut Overlay<'_, V>, id: NodeId) -> ApplyResult<Outcome, V> {
    let node = require_node(overlay, id, &[NodeState::Joining, NodeState::Active])?;
    if node.state == NodeState::Active {
        return Ok(done(true));
    }
    set_state(overlay, id, node, NodeState::Active);
    rebalance(overlay, true, 0)?;
    Ok(done(false))
}

fn remove<V: View>(overlay: &mut Overlay<'_, V>, id: NodeId) -> ApplyResult<Outcome, V> {
    let node = require_node(overlay, id, &[NodeState::Joining, NodeState::Active, NodeState::Leaving])?;
    if node.state == NodeState::Leaving {
        return Ok(done(true));
    }
    let others =
        present_nodes(overlay)?.into_iter().filter(|(other, node)| *other != id && node.state == NodeState::Active);
    // Another active node must remain to take over the replicas.
    require(others.count() > 0, ErrorCode::Forbidden)?;
    set_state(overlay, id, node, NodeState::Leaving);
    Ok(done(false))
}

fn forget<V: View>(overlay: &mut Overlay<'_, V>, id: NodeId) -> ApplyResult<Outcome, V> {
    let node = require_node(overlay, id, &[NodeState::Leaving, NodeState::Removed])?;
    if node.state == NodeState::Removed {
        return Ok(done(true));
    }
    set_state(overlay, id, node, NodeState::Removed);
    overlay.remove(key::node_vault(id));
    ledger::update_generation(overlay)?;
    certificate::drop_removed_nodes(overlay)?;
    // Replicas of the removed node were moved to any node with capacity, so they are redistributed.
    rebalance(overlay, true, 0)?;
    Ok(done(false))
}

fn place_shard<V: View>(overlay: &mut Overlay<'_, V>, shard: ShardId, voters: &[NodeId]) -> ApplyResult<Outcome, V> {
    let settings = overlay.load::<ClusterSettings>(&key::cluster_settings())?;
    require(settings.is_some_and(|settings| shard.0 <= settings.shards), ErrorCode::InvalidField)?;
    require((1..=limits::VOTERS_MAX).contains(&voters.len()), ErrorCode::InvalidField)?;
    for (index, voter) in voters.iter().enumerate() {
        require(!voters[..index].contains(voter), ErrorCode::InvalidField)?;
        require_node(overlay, *voter, &[NodeState::Active])?;
    }
    let key = key::placement(shard);
    let placement = Placement { voters: voters.to_vec() };
    let same = overlay.load::<Placement>(&key)?.as_ref() == Some(&placement);
    if !same {
        overlay.store(key, &placement);
    }
    Ok(done(same))
}

fn rebalance<V: View>(overlay: &mut Overlay<'_, V>, wanted: bool, replicas: u8) -> ApplyResult<Outcome, V> {
    let before = roster(overlay)?;
    let replicas = if replicas == 0 { before.replicas } else { replicas };
    // An even number tolerates no more failures than the odd number below it.
    require(replicas % 2 == 1 && usize::from(replicas) <= limits::VOTERS_MAX, ErrorCode::InvalidField)?;
    let after = Roster { replicas, rebalance: wanted, ..before };
    if after != before {
        overlay.store(key::roster(), &after);
    }
    Ok(done(after == before))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Command;
    use crate::state::query;
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    const SECRET: [u8; 32] = [1; 32];

    fn founded() -> Shard {
        let mut meta = Shard::default();
        let nodes = vec![(1, "one:1".to_owned())];
        let found = ClusterCommand::Found { cluster: "c".to_owned(), shards: 4, stream_epoch: 1, nodes };
        assert_eq!(meta.one(Command::Cluster(found)), ok(0));
        meta
    }

    fn facts(peer: &str) -> NodeFacts {
        NodeFacts { peer: peer.to_owned(), ..NodeFacts::default() }
    }

    fn join(meta: &mut Shard, key: u8, peer: &str) -> Outcome {
        meta.one(Command::Cluster(ClusterCommand::JoinNode { secret: SECRET, key: [key; 32], facts: facts(peer) }))
    }

    fn token(meta: &mut Shard, lifetime_ms: u64, uses: u32) -> Outcome {
        let expires_ms = (meta.index + 1) * 1_000 + lifetime_ms;
        meta.one(Command::Cluster(ClusterCommand::AddJoinToken { secret: SECRET, expires_ms, uses }))
    }

    fn states(meta: &Shard) -> Vec<(NodeId, NodeState)> {
        query::nodes(&meta.state).unwrap().into_iter().map(|(id, node)| (id, node.state)).collect()
    }

    #[test]
    fn a_certificate_is_followed_by_newer_ones_alone() {
        let mut meta = Shard::founded();
        let mut renew = |node, since_s| meta.one(Command::Cluster(ClusterCommand::RenewCertificate { node, since_s }));
        assert_eq!((renew(1, 50), renew(1, 50), renew(1, 40)), (ok(0), duplicate(0), duplicate(0)));
        assert_eq!((renew(1, 60), renew(9, 60)), (ok(0), rejected(ErrorCode::InvalidField)));
        assert_eq!(query::node_certificates(&meta.state).unwrap(), [(1, NodeCertificate { since_s: 60 })]);
    }

    #[test]
    fn a_token_lets_in_as_many_as_it_says_until_it_expires() {
        let mut meta = founded();
        assert_eq!(join(&mut meta, 2, "two:1"), rejected(ErrorCode::BadCredentials));
        assert_eq!(token(&mut meta, 0, 1), rejected(ErrorCode::InvalidField));
        assert_eq!(token(&mut meta, limits::JOIN_TOKEN_LIFETIME_MS + 1, 1), rejected(ErrorCode::InvalidField));
        assert_eq!(token(&mut meta, 5_500, 1), ok(0));
        assert_eq!(join(&mut meta, 2, ""), rejected(ErrorCode::InvalidField));
        assert_eq!(join(&mut meta, 2, "one:1"), rejected(ErrorCode::IdConflict), "another node's address");
        assert_eq!(join(&mut meta, 2, "two:1"), ok(2));
        assert_eq!(join(&mut meta, 2, "two:1"), duplicate(2), "it did not receive the response");
        assert_eq!(join(&mut meta, 3, "three:1"), rejected(ErrorCode::BadCredentials), "used up");
        assert_eq!(join(&mut meta, 3, "three:1"), rejected(ErrorCode::TokenExpired));
        assert_eq!(states(&meta), [(1, NodeState::Active), (2, NodeState::Joining)]);
    }

    #[test]
    fn an_id_is_never_given_twice() {
        let mut meta = founded();
        token(&mut meta, 100_000, 10);
        assert_eq!(join(&mut meta, 2, "two:1"), ok(2));
        let act = |meta: &mut Shard, command| meta.one(Command::Cluster(command));
        assert_eq!(
            act(&mut meta, ClusterCommand::RemoveNode { node: 1 }),
            rejected(ErrorCode::Forbidden),
            "no other node remains"
        );
        assert_eq!(
            act(&mut meta, ClusterCommand::ForgetNode { node: 2 }),
            rejected(ErrorCode::Forbidden),
            "its removal has not started"
        );
        assert_eq!(act(&mut meta, ClusterCommand::PromoteNode { node: 2 }), ok(0));
        assert_eq!(act(&mut meta, ClusterCommand::RemoveNode { node: 2 }), ok(0));
        assert_eq!(act(&mut meta, ClusterCommand::PromoteNode { node: 2 }), rejected(ErrorCode::Forbidden));
        assert_eq!(act(&mut meta, ClusterCommand::ForgetNode { node: 2 }), ok(0));
        assert_eq!(act(&mut meta, ClusterCommand::ForgetNode { node: 2 }), duplicate(0));
        assert_eq!(act(&mut meta, ClusterCommand::RemoveNode { node: 9 }), rejected(ErrorCode::InvalidField));
        assert_eq!(join(&mut meta, 2, "two:1"), ok(3), "the same machine is another node");
        assert_eq!(states(&meta), [(1, NodeState::Active), (2, NodeState::Removed), (3, NodeState::Joining)]);
    }

    #[test]
    fn a_shard_is_placed_on_active_nodes_once_each() {
        let mut meta = founded();
        token(&mut meta, 100_000, 1);
        join(&mut meta, 2, "two:1");
        let place = |meta: &mut Shard, shard, voters: &[NodeId]| {
            meta.one(Command::Cluster(ClusterCommand::Place { shard: ShardId(shard), voters: voters.to_vec() }))
        };
        assert_eq!(place(&mut meta, 1, &[1, 2]), rejected(ErrorCode::Forbidden), "it has not caught up");
        meta.one(Command::Cluster(ClusterCommand::PromoteNode { node: 2 }));
        assert!(query::roster(&meta.state).unwrap().unwrap().rebalance);
        assert_eq!(place(&mut meta, 1, &[2, 1]), ok(0));
        assert_eq!(place(&mut meta, 1, &[2, 1]), duplicate(0));
        for bad in [&[][..], &[1, 1], &[7]] {
            assert_eq!(place(&mut meta, 1, bad), rejected(ErrorCode::InvalidField));
        }
        assert_eq!(place(&mut meta, 5, &[1]), rejected(ErrorCode::InvalidField), "there is no such shard");
        let placed = query::placements(&meta.state, 10).unwrap();
        assert_eq!(placed, [(ShardId(1), vec![2, 1])]);
        let even = ClusterCommand::Rebalance { wanted: true, replicas: 4 };
        assert_eq!(meta.one(Command::Cluster(even)), rejected(ErrorCode::InvalidField));
    }
}
