//! Disclosures: copies of a user's data for staff or an authority. One person requests a disclosure and another one
//! approves it. It is limited in time, and a permanent record has the hash of each copy. User data reaches third
//! parties in no other way. ADR 77.

use serde::{Deserialize, Serialize};

use crate::incident::Sealed;
use crate::limits;

/// A command for a disclosure (metadata shard). `by` is a member of staff.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DisclosureCommand {
    /// Requests a disclosure. The outcome's seq is its number. `words` has the user, the data, the recipient and the
    /// reason; the state never reads it.
    Ask { by: String, words: Sealed, for_ms: u64 },
    /// Approves the disclosure: copies may be made from now on, for the requested time. The requester cannot approve.
    Agree { number: u64, by: String },
    /// Ends the disclosure. It may still wait for approval.
    End { number: u64, by: String },
    /// Records a copy by its SHA-256, before the last bytes are sent.
    Given { number: u64, by: String, sha256: [u8; 32], bytes: u64 },
    /// Feature level 6. Ends the disclosure, and records that its one copy begins: the copy has no bytes so far.
    BeginExport { number: u64, by: String },
    /// Feature level 6. Completes the record of that copy, before the last bytes are sent.
    CompleteExport { number: u64, sha256: [u8; 32], bytes: u64 },
}

impl DisclosureCommand {
    pub(crate) fn size_bound(&self) -> usize {
        let words = if let Self::Ask { words, .. } = self { words.len() } else { 0 };
        words + limits::ID_BYTES + 96
    }
}
