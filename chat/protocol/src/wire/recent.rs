//! The list of recent conversations: the latest activity comes first, with the data to display each entry.

use serde::{Deserialize, Serialize};

use super::event::WireEvent;
use super::request::is_default;
use crate::arrangement::Shelf;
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
}
