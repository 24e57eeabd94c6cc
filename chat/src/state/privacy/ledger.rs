//! The ledger of destroyed keys, and the generation of keys that seals new data ([`crate::ledger`]).

use super::certificate;
use crate::command::Outcome;
use crate::erasure::Erased;
use crate::errors::ErrorCode;
use crate::ids::NodeId;
use crate::ledger::{KeysCommand, Subject};
use crate::level::since;
use crate::limits;
use crate::state::overlay::{ApplyResult, Overlay, done, made, require};
use crate::state::record::{
    Certificate, CertificateOpen, DestroyedSubject, LedgerHead, LedgerPlace, NodeState, NodeVault,
};
use crate::state::view::View;
use crate::state::{key, roster};

pub(crate) fn apply<V: View>(work: &mut Overlay<'_, V>, command: &KeysCommand) -> ApplyResult<Outcome, V> {
    match command {
        KeysCommand::Destroy { subjects } => destroy(work, subjects),
        KeysCommand::Renew { node } => renew(work, *node),
        KeysCommand::Report { node, purged, generation } => report(work, *node, *purged, *generation),
    }
}

fn head<V: View>(work: &Overlay<'_, V>) -> ApplyResult<LedgerHead, V> {
    Ok(work.load(&key::ledger_head())?.unwrap_or_default())
}

pub(crate) fn destroy<V: View>(work: &mut Overlay<'_, V>, subjects: &[Subject]) -> ApplyResult<Outcome, V> {
    require((1..=limits::LEDGER_SUBJECTS).contains(&subjects.len()), ErrorCode::InvalidField)?;
    let before = head(work)?;
    let mut length = before.length;
    for subject in subjects {
        let key = key::ledger_place(*subject);
        if work.load::<LedgerPlace>(&key)?.is_none() {
            length += 1;
            work.store(key, &LedgerPlace { number: length });
            work.store(key::ledger_entry(length), &DestroyedSubject { subject: *subject, at_ms: work.time_ms });
        }
    }
    if length > before.length {
        work.store(key::ledger_head(), &LedgerHead { length, ..before });
    }
    Ok(Outcome::Applied { seq: length, duplicate: length == before.length })
}

fn renew<V: View>(work: &mut Overlay<'_, V>, node: NodeId) -> ApplyResult<Outcome, V> {
    roster::require_node(work, node, &[NodeState::Active])?;
    let before = head(work)?;
    if before.newest > before.generation {
        if before.maker == node {
            return Ok(Outcome::Applied { seq: before.newest.into(), duplicate: true });
        }
        // A removed node takes the generation that it created with it. That number is never used.
        let is_there = roster::present_nodes(work)?.iter().any(|(present, _)| *present == before.maker);
        require(!is_there, ErrorCode::LimitReached)?;
    }
    let newest = before.newest + 1;
    work.store(key::ledger_head(), &LedgerHead { newest, maker: node, ..before });
    Ok(made(newest.into()))
}

fn report<V: View>(work: &mut Overlay<'_, V>, node: NodeId, purged: u64, generation: u32) -> ApplyResult<Outcome, V> {
    roster::require_node(work, node, &[NodeState::Joining, NodeState::Active, NodeState::Leaving])?;
    let head = head(work)?;
    // A vault never loses a generation. A node without the current generation could not read new data. It may have more
    // generations than were requested here, if the cluster was restored from a backup.
    require(purged <= head.length && generation >= head.generation, ErrorCode::InvalidField)?;
    let key = key::node_vault(node);
    let vault = NodeVault { purged, generation };
    let is_unchanged = work.load::<NodeVault>(&key)? == Some(vault);
    if !is_unchanged {
        work.store(key, &vault);
        update_generation(work)?;
        certificate::record_purge(work, node, purged)?;
    }
    Ok(done(is_unchanged))
}

/// Selects the newest generation that every node has. It never returns to an older one.
pub(crate) fn update_generation<V: View>(work: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
    let before = head(work)?;
    let mut common = u32::MAX;
    for (node, _) in roster::present_nodes(work)? {
        let vault = work.load::<NodeVault>(&key::node_vault(node))?;
        common = common.min(vault.map_or(0, |vault| vault.generation));
    }
    if common > before.generation && common < u32::MAX {
        let newest = before.newest.max(common);
        work.store(key::ledger_head(), &LedgerHead { generation: common, newest, ..before });
    }
    Ok(())
}

/// Certifies an erasure and adds the destroyed key to the ledger. The outcome's seq is its number in the ledger.
pub(crate) fn add_certificate<V: View>(work: &mut Overlay<'_, V>, erased: &Erased) -> ApplyResult<Outcome, V> {
    let key = key::certificate(erased.subject);
    if let Some(stored) = work.load::<Certificate>(&key)? {
        return Ok(Outcome::Applied { seq: stored.number, duplicate: true });
    }
    require(erased.generations.len() <= limits::CERTIFIED_GENERATIONS, ErrorCode::InvalidField)?;
    destroy(work, &[erased.subject])?;
    let number = work.load::<LedgerPlace>(&key::ledger_place(erased.subject))?.map_or(0, |place| place.number);
    let at_ms = work.time_ms;
    let mut purged = Vec::new();
    let mut pending = Vec::new();
    for (node, _) in roster::present_nodes(work)? {
        // The key may have been destroyed before the erasure. A node does not report that a second time.
        let has_purged = work.level >= since::PROMISES
            && work.load::<NodeVault>(&key::node_vault(node))?.is_some_and(|vault| vault.purged >= number);
        if has_purged {
            purged.push((node, at_ms));
        } else {
            pending.push(node);
        }
    }
    let is_complete = pending.is_empty() && !purged.is_empty();
    work.store(key, &Certificate { number, at_ms, erased: erased.clone(), purged, pending, left: Vec::new() });
    if !is_complete {
        work.store(key::certificate_open(number), &CertificateOpen { subject: erased.subject });
    }
    Ok(Outcome::Applied { seq: number, duplicate: false })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::state::query;
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    fn three() -> Shard {
        let mut meta = Shard::default();
        let nodes = (1..=3).map(|node| (node, format!("node-{node}:1"))).collect();
        let cluster = "c".to_owned();
        let level = crate::level::NEWEST;
        let found = ClusterCommand::FoundAt { cluster, shards: 1, stream_epoch: 1, nodes, level };
        assert_eq!(meta.one(Command::Cluster(found)), ok(0));
        meta
    }

    fn act(meta: &mut Shard, command: KeysCommand) -> Outcome {
        meta.one(Command::Cluster(ClusterCommand::Keys { command }))
    }

    fn subject(user: u64) -> Subject {
        Subject { app: 7, user: Some(user) }
    }

    #[test]
    fn the_ledger_is_dense_and_has_everybody_once() {
        let mut meta = three();
        let destroy = |meta: &mut Shard, users: &[u64]| {
            act(meta, KeysCommand::Destroy { subjects: users.iter().copied().map(subject).collect() })
        };
        assert_eq!(destroy(&mut meta, &[]), rejected(ErrorCode::InvalidField));
        assert_eq!(destroy(&mut meta, &[5, 6, 5]), ok(2));
        assert_eq!(destroy(&mut meta, &[6]), duplicate(2));
        assert_eq!(act(&mut meta, KeysCommand::Destroy { subjects: vec![Subject { app: 7, user: None }] }), ok(3));
        assert_eq!(destroy(&mut meta, &[6, 4]), ok(4));
        let all = query::ledger(&meta.state, 0, 10).unwrap().erased;
        assert_eq!(all, [subject(5), subject(6), Subject { app: 7, user: None }, subject(4)]);
        assert_eq!(query::ledger(&meta.state, 2, 1).unwrap().erased, all[2..3]);
        assert_eq!(query::ledger_head(&meta.state).unwrap(), LedgerHead { length: 4, ..LedgerHead::default() });
    }

    #[test]
    fn the_last_erasures_are_found_among_withdrawals() {
        let mut meta = three();
        let withdrawal = |user| Subject { app: Subject::WITHDRAWALS, user: Some(user) };
        for (user, key) in [(6, 0), (4, u64::MAX), (5, 9)] {
            act(&mut meta, KeysCommand::Destroy { subjects: vec![subject(user), withdrawal(key)] });
        }
        let page = query::ledger(&meta.state, 1, 3).unwrap();
        assert_eq!((page.erased, page.withdrawn), (vec![subject(4)], vec![withdrawal(0), withdrawal(u64::MAX)]));
        for limit in 0..5 {
            let newest: Vec<_> = [5, 4, 6].into_iter().take(limit).map(subject).collect();
            assert_eq!(query::last_erased(&meta.state, limit).unwrap(), newest);
        }
    }

    #[test]
    fn a_generation_seals_once_every_node_has_it() {
        let mut meta = three();
        let report = |meta: &mut Shard, node, purged, generation| {
            let outcome = act(meta, KeysCommand::Report { node, purged, generation });
            (outcome, query::ledger_head(&meta.state).unwrap().generation)
        };
        let renew = |meta: &mut Shard, node| act(meta, KeysCommand::Renew { node });
        assert_eq!((renew(&mut meta, 1), renew(&mut meta, 1)), (ok(2), duplicate(2)));
        assert_eq!(renew(&mut meta, 2), rejected(ErrorCode::LimitReached), "one at a time");
        assert_eq!(report(&mut meta, 1, 0, 2), (ok(0), 1));
        assert_eq!(report(&mut meta, 1, 0, 2), (duplicate(0), 1));
        assert_eq!(report(&mut meta, 2, 0, 2), (ok(0), 1), "node 3 has not reported");
        assert_eq!(report(&mut meta, 2, 1, 2), (rejected(ErrorCode::InvalidField), 1), "there is nothing to purge");
        assert_eq!(report(&mut meta, 9, 0, 2), (rejected(ErrorCode::InvalidField), 1), "there is no such node");
        assert_eq!(report(&mut meta, 3, 0, 2), (ok(0), 2));
        assert_eq!(
            report(&mut meta, 1, 0, 1),
            (rejected(ErrorCode::InvalidField), 2),
            "a vault cannot lose the current generation"
        );
    }

    #[test]
    fn who_is_gone_holds_no_generation_up() {
        let mut meta = three();
        let leave = |meta: &mut Shard, node| {
            for command in [ClusterCommand::RemoveNode { node }, ClusterCommand::ForgetNode { node }] {
                assert_eq!(meta.one(Command::Cluster(command)), ok(0));
            }
        };
        let report = |node, generation| KeysCommand::Report { node, purged: 0, generation };
        assert_eq!(act(&mut meta, KeysCommand::Renew { node: 3 }), ok(2));
        leave(&mut meta, 3);
        assert_eq!(act(&mut meta, KeysCommand::Renew { node: 1 }), ok(3), "only the removed node had the second one");
        assert_eq!(act(&mut meta, report(1, 3)), ok(0));
        assert_eq!(query::ledger_head(&meta.state).unwrap().generation, 1);
        leave(&mut meta, 2);
        assert_eq!(query::ledger_head(&meta.state).unwrap().generation, 3, "the last node without it was removed");
        assert_eq!(query::vaults(&meta.state).unwrap().len(), 1);
    }
}
