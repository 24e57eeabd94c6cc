//! Users' requests, erasures, and the records of who read or changed their data.

use std::net::IpAddr;

use chat::ids::{AppId, NodeId, UserId};
use chat::privacy::RequestState;
use chat::wire::privacy::RightItem;
use serde::{Deserialize, Serialize};
use storage::audit::copies::LogGap;
use utoipa::ToSchema;

/// A request that needs a response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenRequest {
    pub app: AppId,
    pub user: UserId,
    #[serde(flatten)]
    pub item: RightItem,
}

/// `PUT /v1/privacy/requests/APP/USER/ID`: changes the state of a request.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestUpdate {
    pub state: RequestState,
    /// The reason, for the user. Required for a refusal.
    #[serde(default)]
    pub reason: String,
}

/// The corrected data. What is missing stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Correction {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Empty to have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail_address: Option<String>,
    /// A note for the user.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

/// The progress of a user's erasure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = Stage)]
pub enum ErasureStage {
    /// No erasure is requested.
    None,
    /// The erasure is requested. Logins are refused, and the erasure can still be cancelled.
    Waiting,
    /// The waiting time is over, but the user's data is on legal hold.
    Held,
    /// The erasure has begun and cannot be cancelled.
    Begun,
    /// The user's key is destroyed on all nodes, except those that the certificate names.
    Erased,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ErasureInfo {
    pub stage: ErasureStage,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asked_ms: Option<u64>,
    /// The erasure can be cancelled until this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_until_ms: Option<u64>,
    /// Identifies the user in the certificate.
    pub commitment: String,
    /// A JWT, signed by the service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Instruction {
    pub time_ms: u64,
    /// The node and the position of the record in its admin log.
    pub node: NodeId,
    pub sequence: u64,
    pub by: String,
    pub ip: IpAddr,
    pub verb: String,
    pub subject: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Instructions {
    /// The newest first.
    pub instructions: Vec<Instruction>,
    /// The nodes of this cluster that have `gaps`.
    pub missing: Vec<NodeId>,
    /// The periods of which records may be missing.
    pub gaps: Vec<LogGap>,
}

/// A read of a user's data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataRead {
    pub time_ms: u64,
    /// The node that has the record.
    pub node: NodeId,
    /// The account of staff, or the API key.
    pub by: String,
    /// A stable name, such as `user.read`.
    pub verb: String,
    /// The reason that was given. Not every read needs one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// Number of users whose data was read together with this user's, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub people: Option<u64>,
    /// The copy was for an authority.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_authority: bool,
}

impl DataRead {
    /// Returns what the user may know. Laws often forbid to tell users that an authority has asked for their data: the
    /// ledger of disclosures has these copies, for the staff that decides about it. Staff writes reasons for its own
    /// use, and they may name other users or a court. A place in the list of blocks would hint at a legal hold.
    pub fn for_the_user(self) -> Option<Self> {
        let is_told = !self.for_authority && !matches!(self.verb.as_str(), "disclosure.read" | "security.read_blocks");
        is_told.then(|| Self { reason: String::new(), ..self })
    }
}

/// Returns the reader's action, as a phrase.
pub fn read_phrase(verb: &str) -> &str {
    match verb {
        "user.read" => "the account was opened",
        "user.takeover" => "a way into the account was changed",
        "user.list" | "identity.list" => "the account was in a list",
        "log.read" => "records of logins and use were read",
        "log.search" => "the data was searched",
        "request.read" => "requests about the data were read",
        "incident.list" | "incident.read" | "incident.export" | "evidence.export" => "an incident was read",
        "group.list" | "group.read" => "members of a group were read",
        "disclosure.copy" | "export.copy" => "a copy was made",
        "security.read_blocks" => "restrictions were read",
        "disclosure.read" => "the list of disclosures was read",
        "erasure.read" => "the state of an erasure was read",
        "api.use" => "a backend read the account or its messages",
        "webhook.texts" | "filter.texts" => "messages were sent to a backend",
        // An author must not learn of a report: in a private conversation, that would name the reporter.
        "response.read" | "review.read" => "the data was shown to staff",
        other => other,
    }
}

/// Who looked at a user's data, the newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataReads {
    pub reads: Vec<DataRead>,
    /// The nodes of this cluster that have `gaps`.
    pub missing: Vec<NodeId>,
    /// The periods of which records may be missing.
    pub gaps: Vec<LogGap>,
    /// There is more up to this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub more_until_ms: Option<u64>,
}
