//! Privacy policies of apps, consent of users, and data protection requests.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::limits;
use crate::sealed::SealedText;

pub use protocol::privacy::{FieldGroup, FieldGroups, RequestState, Right, is_language};

/// A version of an app's privacy policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyDocument {
    /// Greater than all earlier versions.
    pub version: u32,
    /// The hash of the text that users see.
    pub sha256: [u8; 32],
    /// The address of the text.
    pub url: String,
    /// True if this version covers more data or another purpose. Optional data is not collected until users consent
    /// again.
    pub material: bool,
    /// True if the app is for children.
    pub children: bool,
}

impl PolicyDocument {
    pub fn is_valid(&self) -> bool {
        let url = self.url.len() <= limits::POLICY_URL_BYTES && self.url.starts_with("https://");
        url && self.version > 0 && self.url.chars().all(|c| c.is_ascii_graphic())
    }
}

/// A change of a user's consent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConsentChange {
    /// Consents to this document and to exactly these groups.
    Agree {
        version: u32,
        sha256: [u8; 32],
        groups: FieldGroups,
        language: String,
        /// The user is a child. Only the app can change this back.
        child: bool,
        /// Random bytes, from which the keys of newly granted groups are derived.
        seed: [u8; 32],
    },
    /// Takes effect at once. It also makes the data that was collected for these groups unreadable.
    Withdraw { groups: FieldGroups },
    /// Set by the app, which knows whether the user is a child.
    SetChild { child: bool },
}

/// Commands for a data protection request (home shard).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RightCommand {
    /// Creates a request. Repeating it with the same id changes nothing. `verified` is true if the user has just
    /// confirmed their identity.
    Ask { id: Uuid, right: Right<SealedText>, verified: bool },
    /// Changes the state. `reason` is for the user, and is required for a refusal.
    Move { id: Uuid, to: RequestState, reason: SealedText },
    /// Creates a link to the archive, which is valid for a limited time and one download. `secret` is a hash of the
    /// link's secret.
    Link { id: Uuid, secret: [u8; 32] },
    /// Feature level 8: verifies a request for erasure that a session of the user has made, and notes its origin.
    VerifyOwnErasure { id: Uuid },
}

impl RightCommand {
    /// An upper bound of the encoded bytes.
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Ask { right: Right::Correction(words) | Right::Review(words), .. } => 32 + words.len(),
            Self::Ask { right: Right::Scope(groups), .. } => 32 + groups.len() * 4,
            Self::Ask { right: Right::Access | Right::Restriction(_) | Right::Deletion, .. } => 32,
            Self::Move { reason, .. } => 32 + reason.len(),
            Self::Link { .. } => 64,
            Self::VerifyOwnErasure { .. } => 32,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_is_where_everybody_can_read_it() {
        let document = |url: &str| PolicyDocument {
            version: 1,
            sha256: [0; 32],
            url: url.to_owned(),
            material: true,
            children: false,
        };
        assert!(document("https://example.org/privacy").is_valid());
        assert!(!document("http://example.org").is_valid() && !document("https://a b").is_valid());
    }
}
