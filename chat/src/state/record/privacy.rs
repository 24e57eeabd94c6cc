//! Records of privacy policies, consent and data protection requests.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::UserId;
use crate::limits;
use crate::privacy::{FieldGroup, FieldGroups, PolicyDocument, RequestState, Right};
use crate::sealed::{SealedText, sealed_len};
use crate::state::key::Space;
use crate::stored;

/// The newest versions of an app's policy, oldest first. At most [`crate::limits::POLICY_DOCUMENTS`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policies {
    pub documents: Vec<PublishedPolicy>,
    /// The newest version that covers more data than the previous one.
    pub material: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedPolicy {
    pub document: PolicyDocument,
    pub published_ms: u64,
}

impl Policies {
    pub fn newest(&self) -> Option<&PolicyDocument> {
        self.documents.last().map(|published| &published.document)
    }
}

/// The last agreement of a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agreement {
    pub version: u32,
    pub sha256: [u8; 32],
    /// Only optional groups, because the others need no consent.
    pub groups: FieldGroups,
    /// The language in which the document was shown.
    pub language: String,
    pub time_ms: u64,
}

/// The current consent of a user. Without a record, there is no consent to optional groups.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consent {
    /// The number of changes so far.
    pub number: u32,
    pub agreed: Option<Agreement>,
    pub child: bool,
    /// The time since which no optional data is collected, at the user's request.
    pub restricted_ms: Option<u64>,
    /// The keys that seal the data of granted groups. Without its key, the data is unreadable.
    pub keys: Vec<GroupKey>,
}

/// The key of one group of one user's data.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupKey {
    pub group: FieldGroup,
    pub key: [u8; 32],
}

impl std::fmt::Debug for GroupKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GroupKey({})", self.group.name())
    }
}

impl Consent {
    /// The groups that may be collected now under the app's policy.
    pub fn collected(&self, policies: &Policies) -> FieldGroups {
        let Some(agreed) = self.agreed.as_ref().filter(|agreed| agreed.version >= policies.material) else {
            return FieldGroups::REQUIRED;
        };
        if self.restricted_ms.is_some() {
            return FieldGroups::REQUIRED;
        }
        let granted = FieldGroups::REQUIRED.or(agreed.groups);
        let child = self.child || policies.newest().is_some_and(|document| document.children);
        if child { granted.and(FieldGroups::OF_CHILDREN) } else { granted }
    }

    /// Returns true if the consent is suspended until the user agrees to the newest material version.
    pub fn is_parked(&self, policies: &Policies) -> bool {
        self.agreed.as_ref().is_some_and(|agreed| agreed.version < policies.material)
    }

    pub fn key(&self, group: FieldGroup) -> Option<&[u8; 32]> {
        self.keys.iter().find(|key| key.group == group).map(|key| &key.key)
    }
}

/// A change of a user's consent, which is kept as proof.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsentLine {
    pub time_ms: u64,
    /// The version that applied to the user from then on. 0 if there was none.
    pub version: u32,
    pub sha256: [u8; 32],
    pub groups: FieldGroups,
    pub language: String,
    pub child: bool,
}

/// A data protection request of a user. Its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RightRequest {
    pub right: Right<SealedText>,
    pub due_ms: u64,
    /// Oldest first, at least one. At most [`crate::limits::REQUEST_STEPS`].
    pub steps: Vec<RequestStep>,
    pub link: Option<ArchiveLink>,
}

impl RightRequest {
    pub fn state(&self) -> RequestState {
        self.steps.last().map_or(RequestState::Received, |step| step.state)
    }

    /// Returns true for a copy of the user's data that is ready, and that the user has not fetched yet.
    pub fn is_waiting_copy(&self) -> bool {
        self.right == Right::Access && matches!(self.state(), RequestState::Verified | RequestState::Running)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestStep {
    pub state: RequestState,
    pub time_ms: u64,
    pub reason: SealedText,
}

/// The link to an archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchiveLink {
    /// A hash of the link's secret.
    pub secret: [u8; 32],
    pub until_ms: u64,
}

/// A pending request. Its deadline is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestDue {
    pub user: UserId,
    pub id: Uuid,
}

const _: () = {
    let words = sealed_len(limits::REQUEST_WORDS_BYTES, 1);
    let steps = limits::REQUEST_STEPS * (sealed_len(limits::REQUEST_WORDS_BYTES / 2, 1) + 16);
    assert!(steps + words + 1024 < limits::VALUE_BYTES, "a request is one value");
};

stored! {
    Policies in Policies: APP { documents: G1, material: G1 } => APP_SETTINGS;
    Consent in Consent: CONSENT {
        number: G1, agreed: G3, child: G4, restricted_ms: G2, keys: G1,
    } => CONSENTS.erased(ByUserKey);
    ConsentLine in ConsentLine: CONSENT {
        time_ms: G2, version: G1, sha256: G1, groups: G2, language: G2, child: G4,
    } => CONSENTS;
    RightRequest in RightRequest: REQUESTS { right: G4, due_ms: G1, steps: G3, link: G1 } => REQUESTS.preserved();
    RequestDue in RequestDue: REQUESTS { user: G3, id: G1 } => USER_INDEX.erased(ByOwnRule);
}
