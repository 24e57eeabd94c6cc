//! Keys of full lists, and of conversations that left them.

use bytes::Bytes;

use super::space::{Space, StackKey, of_cluster};
use crate::ids::{AppId, ConversationId, UserId};

/// Full lists of all apps in this home shard.
pub(crate) fn crowded_lists() -> Bytes {
    of_cluster(Space::CrowdedList, b"")
}

pub(crate) fn crowded_list(app: &AppId, user: &UserId) -> Bytes {
    // Ids have no colon.
    of_cluster(Space::CrowdedList, &[app.as_str().as_bytes(), b":", user.as_str().as_bytes()].concat())
}

pub(crate) fn unlisted(app: &AppId, conversation: &ConversationId) -> StackKey {
    StackKey::of_conversation(app, Space::Unlisted, conversation)
}
