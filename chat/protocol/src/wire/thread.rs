//! Threads: answers to a message, apart from the main stream of their conversation.

use serde::{Deserialize, Serialize};

use super::event::WireEvent;
use crate::ids::{ConversationId, UserId};

/// The answers to a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ThreadSummaryForm))]
pub struct ThreadSummary {
    /// Recalled and expired answers keep their place, so they count.
    pub count: u64,
    pub last_seq: u64,
    pub last_ms: u64,
    /// Missing if the caller has hidden the last answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_from: Option<UserId>,
}

/// A thread as one member sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ThreadItem {
    pub conversation: ConversationId,
    /// The `seq` of the first message.
    pub thread: u64,
    /// The first message. Missing if it is deleted, or from a time that the caller may not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<WireEvent>,
    /// The number of answers.
    pub count: u64,
    /// The last answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<WireEvent>,
    pub following: bool,
    /// The caller has read the answers up to this `seq`. This and the following numbers are 0 unless `following`.
    pub read: u64,
    /// The number of unread answers of other users.
    pub unread: u64,
    /// The number of unread answers that mention the caller or all members.
    pub mentions: u64,
}
