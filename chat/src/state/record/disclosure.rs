//! Records of disclosures: copies of user data for staff and authorities.

use serde::{Deserialize, Serialize};

use crate::incident::Sealed;
use crate::state::key::Space;
use crate::stored;

/// The number of disclosures so far.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisclosureHead {
    pub last: u64,
}

/// A disclosure. Its number, from 1, is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disclosure {
    pub asked_by: String,
    pub asked_ms: u64,
    /// The time in which copies may be made after the approval.
    pub for_ms: u64,
    pub words: Sealed,
    /// The approver, and the time.
    pub agreed: Option<(String, u64)>,
    /// The person who ended it early, and the time.
    pub ended: Option<(String, u64)>,
    pub copies: Vec<DisclosedCopy>,
}

/// A copy that was made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisclosedCopy {
    pub by: String,
    pub at_ms: u64,
    pub sha256: [u8; 32],
    pub bytes: u64,
}

stored! {
    DisclosureHead in DisclosureHead: OPERATION { last: G1 } => BOOKKEEPING;
    Disclosure in Disclosure: DISCLOSURE {
        asked_by: G2, asked_ms: G1, for_ms: G1, words: G3, agreed: G2, ended: G2, copies: G2,
    } => CASES;
}
