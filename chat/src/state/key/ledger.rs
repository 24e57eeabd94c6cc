//! Keys of the ledger of destroyed keys (metadata shard).

use bytes::Bytes;

use super::space::{Space, of_cluster};
use crate::ids::NodeId;
use crate::ledger::Subject;

pub(crate) fn ledger_head() -> Bytes {
    of_cluster(Space::LedgerHead, b"")
}

pub(crate) fn ledger_entries() -> Bytes {
    of_cluster(Space::LedgerEntry, b"")
}

pub(crate) fn ledger_entry(number: u64) -> Bytes {
    of_cluster(Space::LedgerEntry, &number.to_be_bytes())
}

pub(crate) fn ledger_places() -> Bytes {
    of_cluster(Space::LedgerPlace, b"")
}

pub(crate) fn ledger_place(Subject { app, user }: Subject) -> Bytes {
    let user = user.map(u64::to_be_bytes);
    let user = user.as_ref().map_or(&[][..], |user| user);
    of_cluster(Space::LedgerPlace, &[&app.to_be_bytes(), user].concat())
}

pub(crate) fn node_vaults() -> Bytes {
    of_cluster(Space::NodeVault, b"")
}

pub(crate) fn node_vault(node: NodeId) -> Bytes {
    of_cluster(Space::NodeVault, &node.to_be_bytes())
}
