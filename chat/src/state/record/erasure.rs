//! Records of erasures, which exist until every node has destroyed the user's key.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::erasure::{Erased, ErasedCounts};
use crate::ids::{AppId, NodeId, UserId};
use crate::ledger::Subject;
use crate::state::key::Space;
use crate::stored;

/// The erasure of a user. The user is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    pub asked_ms: u64,
    /// The start of the erasure. The user can cancel it before.
    pub begun_ms: Option<u64>,
    /// The counters, once conversations have removed their records of the user.
    pub gone: Option<ErasedCounts>,
}

/// A session of the user has asked for the [`Erasure`], and so neither the app nor staff. The user is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OwnErasure {
    pub request: Uuid,
}

impl OwnErasure {
    pub fn new(request: Uuid) -> Self {
        Self { request }
    }
}

/// A pending erasure. The time of its request is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasureDue {
    pub app: AppId,
    pub user: UserId,
}

/// The certificate of an erasure. Times are Unix milliseconds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The number in the ledger.
    pub number: u64,
    pub at_ms: u64,
    pub erased: Erased,
    /// Nodes that have destroyed the key, and the times of their reports.
    pub purged: Vec<(NodeId, u64)>,
    /// Nodes that have not reported the destruction yet.
    pub pending: Vec<NodeId>,
    /// Nodes that were removed from the cluster before they reported it, and when.
    pub left: Vec<(NodeId, u64)>,
}

/// A certificate that waits for a node. Its number is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateOpen {
    pub subject: Subject,
}

stored! {
    Erasure in Erasure: ERASURE { asked_ms: G2, begun_ms: G2, gone: G1 } => USER_INDEX.erased(ByOwnRule);
    OwnErasure in OwnErasure: ERASURE { request: G2 } => USER_INDEX.erased(ByOwnRule);
    ErasureDue in ErasureDue: ERASURE { app: G1, user: G3 } => USER_INDEX.erased(ByOwnRule);
    Certificate in Certificate: LEDGER {
        number: G1, at_ms: G1, erased: G1, purged: G1, pending: G1, left: G1,
    } => LEDGER;
    CertificateOpen in CertificateOpen: LEDGER { subject: G1 } => LEDGER;
}
