//! Copies of a user's data and exports of an app, which two people approve.

use chat::ids::{AppId, UserId};
use chat::limits;
use node_base::operator_error::OperatorRefusal;
use security::evidence::age::AgeRecipient;
use serde::{Deserialize, Serialize};

/// The user, the requested data, the recipient and the reason. Sealed in the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DisclosureRequest {
    pub app: AppId,
    pub user: UserId,
    /// Should contain no more than necessary.
    pub parts: Vec<ArchivePart>,
    pub reason: String,
    /// The number of a ticket or of a court case.
    pub case: String,
    /// `None` if the data is for staff, or for the user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<OutsideAuthority>,
    /// The copy is for the user, who has asked for it in another way than in the app, such as by letter.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_person: bool,
    /// Keys (`age1…`) that can open the copy. Without any, the copy is not encrypted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<String>,
}

/// An authority, and the law that entitles it to the data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutsideAuthority {
    pub name: String,
    pub law: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewDisclosure {
    pub wanted: DisclosureRequest,
    /// Time for which copies can be made after the approval.
    pub for_ms: u64,
}

/// The state of a disclosure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DisclosureStage {
    /// Waits for the approval of a second person.
    Waits,
    Open,
    Over,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisclosureInfo {
    pub number: u64,
    pub stage: DisclosureStage,
    pub asked_by: String,
    pub asked_ms: u64,
    pub for_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed_by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_by: Option<String>,
    /// `None` for an export, or if another cluster has sealed the request.
    pub wanted: Option<DisclosureRequest>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub export: Option<ExportRequest>,
    pub copies: Vec<CopyInfo>,
}

/// A copy that was made. An export whose download is not complete has no bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyInfo {
    pub by: String,
    pub at_ms: u64,
    pub sha256: String,
    pub bytes: u64,
}

fn parse_readers(readers: &[String]) -> Result<Vec<AgeRecipient>, OperatorRefusal> {
    if readers.len() > limits::EVIDENCE_RECIPIENTS {
        return Err(OperatorRefusal::invalid(format!("readers: at most {}", limits::EVIDENCE_RECIPIENTS)));
    }
    let readers: Result<Vec<AgeRecipient>, _> = readers.iter().map(|reader| reader.parse()).collect();
    readers.map_err(|error| OperatorRefusal::invalid(format!("readers: {error}")))
}

impl DisclosureRequest {
    pub fn check(&self) -> Result<Vec<AgeRecipient>, OperatorRefusal> {
        if self.parts.is_empty() || self.reason.trim().is_empty() || self.case.trim().is_empty() {
            return Err(OperatorRefusal::invalid("parts, reason and case are required"));
        }
        let readers = parse_readers(&self.readers)?;
        if self.authority.is_some() && self.for_person {
            return Err(OperatorRefusal::invalid("for_person: a copy is either for an authority or for the user"));
        }
        if self.authority.is_some() && readers.is_empty() {
            return Err(OperatorRefusal::invalid("readers: copies for an authority need its key"));
        }
        Ok(readers)
    }

    /// Returns who gets the copy: `authority`, `person` or `staff`.
    pub fn audience(&self) -> &'static str {
        match (&self.authority, self.for_person) {
            (Some(_), _) => "authority",
            (None, true) => "person",
            (None, false) => "staff",
        }
    }
}

/// What the second person agrees to. Sealed in the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExportRequest {
    pub app: AppId,
    pub reason: String,
    /// Keys (`age1…`) that can open the export, at least one.
    pub readers: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewExport {
    pub wanted: ExportRequest,
    /// Time in which the download can begin after the approval.
    pub for_ms: u64,
}

/// `POST /v1/exports/erased`. The response lists those of the users who were erased or have asked for it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ErasedQuery {
    pub app: AppId,
    pub users: Vec<UserId>,
}

impl ExportRequest {
    pub fn check(&self) -> Result<Vec<AgeRecipient>, OperatorRefusal> {
        if self.reason.trim().is_empty() || self.readers.is_empty() {
            return Err(OperatorRefusal::invalid("an export needs a reason, and the key of a reader"));
        }
        parse_readers(&self.readers)
    }
}

/// Kinds of data. Any new data about users must be added to one of these, or to a new one: docs/operate/data-map.md.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ArchivePart {
    Profile,
    Contacts,
    Groups,
    Messages,
    Devices,
    Consents,
    Requests,
    /// Records from the audit logs of all nodes: logins and usage.
    #[serde(rename = "logins")]
    Records,
    /// Who looked at the user's data.
    Readers,
}

impl ArchivePart {
    pub const ALL: [Self; 9] = [
        Self::Profile,
        Self::Contacts,
        Self::Groups,
        Self::Messages,
        Self::Devices,
        Self::Consents,
        Self::Requests,
        Self::Records,
        Self::Readers,
    ];

    /// Returns what people read of it, a phrase of `Language::text`.
    pub fn title(self) -> &'static str {
        match self {
            Self::Profile => "Account and profile",
            Self::Contacts => "Contacts, blocks and notes",
            Self::Groups => "Conversations",
            Self::Messages => "messages that the user sent, with their files",
            Self::Devices => "Devices",
            Self::Consents => "Consents",
            Self::Requests => "Requests about the data",
            Self::Records => "Logins",
            Self::Readers => "Who looked at the data",
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Profile => "profile",
            Self::Contacts => "contacts",
            Self::Groups => "groups",
            Self::Messages => "messages",
            Self::Devices => "devices",
            Self::Consents => "consents",
            Self::Requests => "requests",
            Self::Records => "logins",
            Self::Readers => "readers",
        }
    }
}
