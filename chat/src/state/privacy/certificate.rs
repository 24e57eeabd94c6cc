//! Certificates of erasures (metadata shard): the removed data, and the time at which each node destroyed the key. They
//! contain no names.

use crate::ids::NodeId;
use crate::limits;
use crate::state::overlay::{ApplyResult, Overlay};
use crate::state::record::{Certificate, CertificateOpen, Record};
use crate::state::view::View;
use crate::state::{key, roster};

/// Records that the node has destroyed the keys of the ledger's first `through` entries.
pub(crate) fn record_purge<V: View>(overlay: &mut Overlay<'_, V>, node: NodeId, through: u64) -> ApplyResult<(), V> {
    update_open(overlay, |certificate, time_ms| {
        let was_pending = certificate.number <= through && certificate.pending.contains(&node);
        if was_pending {
            certificate.pending.retain(|pending| *pending != node);
            certificate.purged.push((node, time_ms));
        }
        was_pending
    })
}

/// Marks nodes that were removed from the cluster. They cannot confirm the destruction any more, and the certificate
/// states that.
pub(crate) fn drop_removed_nodes<V: View>(overlay: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
    let present: Vec<NodeId> = roster::present_nodes(overlay)?.into_iter().map(|(node, _)| node).collect();
    update_open(overlay, |certificate, time_ms| {
        let (pending, removed) = certificate.pending.iter().partition(|node| present.contains(node));
        let removed: Vec<NodeId> = removed;
        certificate.pending = pending;
        certificate.left.extend(removed.iter().map(|node| (*node, time_ms)));
        !removed.is_empty()
    })
}

/// Updates the certificates that wait for a node.
fn update_open<V: View>(
    overlay: &mut Overlay<'_, V>,
    mut change: impl FnMut(&mut Certificate, u64) -> bool,
) -> ApplyResult<(), V> {
    for (open, value) in overlay.scan(&key::certificates_open(), limits::CERTIFICATES_OPEN)? {
        let key = key::certificate(CertificateOpen::from_bytes(&value).subject);
        let Some(mut certificate) = overlay.load::<Certificate>(&key)? else { continue };
        if !change(&mut certificate, overlay.time_ms) {
            continue;
        }
        if certificate.pending.is_empty() {
            overlay.remove(open);
        }
        overlay.store(key, &certificate);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::GroupMessages;
    use crate::command::{ClusterCommand, Command};
    use crate::erasure::{Erased, ErasedCounts};
    use crate::errors::ErrorCode;
    use crate::ledger::{KeysCommand, Subject};
    use crate::state::query;
    use crate::state::testing::{Shard, app, duplicate, ok, rejected};

    fn three() -> Shard {
        let mut meta = Shard::default();
        let nodes = (1..=3).map(|node| (node, format!("node-{node}:1"))).collect();
        let cluster = "c".to_owned();
        let level = crate::level::NEWEST;
        meta.one(Command::Cluster(ClusterCommand::FoundAt { cluster, shards: 1, stream_epoch: 1, nodes, level }));
        meta
    }

    fn gone(user: u64) -> Command {
        let subject = Subject { app: 7, user: Some(user) };
        let gone = ErasedCounts { records: 9, conversations: 2, messages: 300 };
        let generations = vec![1];
        let copies_end_ms = 99_000;
        let erased = Erased {
            subject,
            app: app(),
            asked_ms: 1,
            begun_ms: 2,
            gone,
            generations,
            copies_end_ms,
            group_messages: GroupMessages::Erased,
        };
        Command::Cluster(ClusterCommand::Erased { erased: Box::new(erased) })
    }

    fn report(node: NodeId, purged: u64) -> Command {
        Command::Cluster(ClusterCommand::Keys { command: KeysCommand::Report { node, purged, generation: 1 } })
    }

    fn certificate(meta: &Shard, user: u64) -> Certificate {
        query::certificate(&meta.state, Subject { app: 7, user: Some(user) }).unwrap().unwrap()
    }

    #[test]
    fn a_certificate_waits_for_no_node_that_has_destroyed_the_key_before() {
        let mut meta = three();
        let subjects = [5, 6].map(|user| Subject { app: 7, user: Some(user) }).to_vec();
        meta.one(Command::Cluster(ClusterCommand::Keys { command: KeysCommand::Destroy { subjects } }));
        for command in [report(1, 2), report(2, 2), report(3, 1), gone(5), gone(6)] {
            meta.one(command);
        }
        let first = certificate(&meta, 5);
        assert_eq!((first.purged.len(), first.pending), (3, vec![]));
        assert_eq!(certificate(&meta, 6).pending, [3]);
        meta.one(report(3, 2));
        assert!(meta.state.scan(&key::certificates_open(), None, 9).unwrap().is_empty());
    }

    #[test]
    fn a_certificate_names_every_node_with_when_its_key_was_gone() {
        let mut meta = three();
        assert_eq!((meta.one(gone(5)), meta.one(gone(6)), meta.one(gone(5))), (ok(1), ok(2), duplicate(1)));
        assert_eq!(certificate(&meta, 5).pending, [1, 2, 3]);
        assert_eq!(meta.one(report(2, 1)), ok(0));
        let first = certificate(&meta, 5);
        let second = certificate(&meta, 6);
        assert_eq!((first.purged, first.pending, second.pending), (vec![(2, 5_000)], vec![1, 3], vec![1, 2, 3]));
        assert_eq!((meta.one(report(1, 2)), meta.one(report(2, 2))), (ok(0), ok(0)));
        assert_eq!(certificate(&meta, 6).purged, [(1, 6_000), (2, 7_000)]);

        // The last node never returns, so it cannot confirm that its key is destroyed.
        for command in [ClusterCommand::RemoveNode { node: 3 }, ClusterCommand::ForgetNode { node: 3 }] {
            assert_eq!(meta.one(Command::Cluster(command)), ok(0));
        }
        let first = certificate(&meta, 5);
        assert_eq!((first.pending, first.left), (vec![], vec![(3, 9_000)]));
        assert_eq!(query::ledger(&meta.state, 0, 9).unwrap().erased.len(), 2);
        let Command::Cluster(ClusterCommand::Erased { mut erased }) = gone(8) else { unreachable!() };
        erased.generations = vec![1; limits::CERTIFIED_GENERATIONS + 1];
        assert_eq!(meta.one(Command::Cluster(ClusterCommand::Erased { erased })), rejected(ErrorCode::InvalidField));
    }
}
