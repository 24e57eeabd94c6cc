//! The ledger of destroyed keys, and the state of each node's vault. Subjects are keyed hashes that only nodes with a
//! vault can resolve.

use serde::{Deserialize, Serialize};

use crate::ids::NodeId;

/// A user or a whole app, as a keyed hash. Without a vault it is not possible to tell who it is, or whether the subject
/// exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Subject {
    pub app: u64,
    /// Without a user, the subject is the whole app.
    pub user: Option<u64>,
}

impl Subject {
    /// The `app` of all subjects that stand for the key of a withdrawn consent, and not for a user.
    pub const WITHDRAWALS: u64 = 0;
}

/// Commands for user keys (metadata shard).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeysCommand {
    /// Destroys these keys permanently on every node. The outcome's seq is the length of the ledger: a node that has
    /// purged this many entries is done. Subjects that are already in the ledger change nothing.
    Destroy { subjects: Vec<Subject> },
    /// Asks this node to create a new generation of keys. The outcome's seq is its number. Only one generation is
    /// created at a time: rejected with `LimitReached` until every node has the previous one, unless its creator was
    /// removed.
    Renew { node: NodeId },
    /// Reports a node's vault: the keys of the ledger's first `purged` subjects are destroyed, and `generation` is its
    /// newest generation. Once every node has a generation, new data is sealed with it.
    Report { node: NodeId, purged: u64, generation: u32 },
}

impl KeysCommand {
    /// An upper bound of the encoded bytes.
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Destroy { subjects } => 16 + subjects.len() * 20,
            Self::Renew { .. } | Self::Report { .. } => 32,
        }
    }
}
