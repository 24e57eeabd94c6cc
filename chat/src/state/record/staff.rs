//! Records of staff accounts. The account's name is in the key.
//!
//! None is about a user, so erasures, holds, users' copies and exports leave them alone. Backups have them all.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::{AppId, KeyId};
use crate::muting::{RuleMute, RuleTrial};
use crate::staff::{RootHashes, StaffLogout, StaffRole};
use crate::state::key::Space;
use crate::stored;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StaffAccount {
    pub roles: BTreeSet<StaffRole>,
    pub app: Option<AppId>,
    pub hash: [u8; 32],
    pub created_ms: u64,
    pub expires_ms: u64,
    /// The approximate time of the last use. 0 if it was never used.
    pub seen_ms: u64,
    /// The creator of the account.
    pub by: String,
}

/// An account that waits for its person at a provider. It keeps its name, its second factor and its link to a
/// directory, until the person logs in or the root account has it forgotten.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClosedStaff {
    pub provider: KeyId,
    /// As in [`super::ProvidedStaff`].
    pub subject: String,
    /// The person is refused until staff allow the return.
    pub is_revoked: bool,
}

/// The recent logouts at the provider in the key. The next one drops those whose tickets have expired.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StaffLogouts {
    pub logouts: Vec<StaffLogout>,
}

/// What the last replacement of the root token has set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RootSecrets {
    /// `None` after a restore: the new cluster has a token of its own.
    pub hashes: Option<RootHashes>,
    /// Tickets, passes and links need it besides the cluster's key. A disk from before does not have it.
    pub seed: [u8; 32],
}

/// A root token that no node accepts, even if its configuration still has it. Its hash is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetiredRoot {
    pub since_ms: u64,
}

stored! {
    ClosedStaff in ClosedStaff: STAFF { provider: G2, subject: G2, is_revoked: G2 } => STAFF;
    StaffLogouts in StaffLogouts: STAFF { logouts: G2 } => STAFF;
    RootSecrets in RootSecrets: STAFF { hashes: G1, seed: G1 } => STAFF;
    RetiredRoot in RetiredRoot: STAFF { since_ms: G1 } => STAFF;
    StaffAccount in Staff: STAFF {
        roles: G2, app: G1, hash: G1, created_ms: G1, expires_ms: G1, seen_ms: G2, by: G2,
    } => STAFF;
    RuleMute in RuleMute: INCIDENT { rule: G1, owner: G2, since_ms: G1, until_ms: G1, words: G3 } => CASES;
    RuleTrial in RuleTrial: INCIDENT { trial: G1, owner: G2, since_ms: G1, words: G3 } => CASES;
}
