//! The list of recent conversations: the latest activity comes first, with the data to display each entry.

use serde::{Deserialize, Serialize};

use super::event::WireEvent;
use super::request::is_default;
use crate::arrangement::Shelf;
use crate::errors::ErrorCode;
use crate::group::Role;
use crate::ids::ConversationId;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RecentConversation {
    pub conversation: ConversationId,
    /// The name of the group or of the other user, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The address of the other user's picture, or the group's attribute `avatar`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub avatar: Option<String>,
    /// The time of the latest activity, in Unix milliseconds.
    pub active_ms: u64,
    /// The last message that the user can read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_message: Option<WireEvent>,
    /// The number of unread messages of other users.
    pub unread: u64,
    /// The number of unread messages that mention the user or all members.
    #[serde(default, skip_serializing_if = "is_default")]
    pub mentions: u64,
    pub head: u64,
    pub read: u64,
    pub role: Role,
    pub members: u64,
    /// The part of the list that the conversation is in now.
    #[serde(default, skip_serializing_if = "is_default")]
    pub shelf: Shelf,
    /// The attributes of a group.
    #[serde(default, skip_serializing_if = "is_default")]
    pub attributes: std::collections::BTreeMap<String, String>,
    /// The other members of a group of at most five.
    #[serde(default, skip_serializing_if = "is_default")]
    pub others: Vec<crate::ids::UserId>,
    /// Present if the user may not write in the group now.
    #[serde(default, skip_serializing_if = "is_default")]
    pub read_only: Option<ReadOnly>,
    /// The read position of the other user of a private conversation, as far as that user shows it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub peer_read: u64,
}

/// Why a member may not write in a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct ReadOnly {
    /// The error that a message would get: `group_dissolved`, `muted` or `forbidden`.
    pub reason: String,
    /// The time when that ends by itself, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<u64>,
}

impl ReadOnly {
    pub fn new(reason: ErrorCode, until_ms: Option<u64>) -> Self {
        Self { reason: reason.name().to_owned(), until_ms }
    }
}

/// What is unread in one conversation, up to the event `head`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct UnreadCount {
    pub conversation: ConversationId,
    pub head: u64,
    pub unread: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub mentions: u64,
}

impl UnreadCount {
    pub fn new(conversation: ConversationId, head: u64, unread: u64, mentions: u64) -> Self {
        Self { conversation, head, unread, mentions }
    }
}
