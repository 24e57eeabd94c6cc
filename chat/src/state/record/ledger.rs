//! Records of destroyed keys and of the nodes' vaults.

use serde::{Deserialize, Serialize};

use crate::ids::NodeId;
use crate::ledger::Subject;
use crate::state::key::Space;
use crate::stored;

/// The state of the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerHead {
    /// The number of subjects.
    pub length: u64,
    /// The generation of keys that seals new data.
    pub generation: u32,
    /// The newest requested generation, and the node that creates it.
    pub newest: u32,
    pub maker: NodeId,
}

impl Default for LedgerHead {
    fn default() -> Self {
        Self { length: 0, generation: 1, newest: 1, maker: 0 }
    }
}

/// An entry of the ledger. Its number, from 1, is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DestroyedSubject {
    pub subject: Subject,
    pub at_ms: u64,
}

/// The number of a subject's entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerPlace {
    pub number: u64,
}

/// The reported state of a node's vault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeVault {
    /// The keys of this many first entries of the ledger are destroyed.
    pub purged: u64,
    /// The newest generation in the vault.
    pub generation: u32,
}

stored! {
    LedgerHead in LedgerHead: OPERATION { length: G1, generation: G1, newest: G1, maker: G1 } => LEDGER;
    DestroyedSubject in LedgerEntry: LEDGER { subject: G1, at_ms: G1 } => LEDGER;
    LedgerPlace in LedgerPlace: LEDGER { number: G1 } => LEDGER;
    NodeVault in NodeVault: OPERATION { purged: G1, generation: G1 } => CLUSTER;
}
