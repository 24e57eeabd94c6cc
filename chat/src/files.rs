//! Metadata of uploaded files. It is stored outside the state, on the nodes that have the file (`storage::files`). Each
//! message with the file is listed as a reference.

use serde::{Deserialize, Serialize};

use crate::ids::{AppId, ClientMsgId, ConversationId, UserId};
use crate::stored;

/// The order of fields is the format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileFacts {
    pub app: AppId,
    /// The uploader. The file counts towards this user's storage limit.
    pub owner: UserId,
    /// Size in bytes before sealing.
    pub size: u64,
    /// Unix milliseconds.
    pub made_ms: u64,
    /// True once the upload is complete.
    pub is_whole: bool,
    /// True if the file's parts are in the configured bucket and not on this node.
    pub in_bucket: bool,
    /// References by messages with the file, which may not have been sent yet: only the first ones. Storage keeps
    /// further ones beside this record.
    pub named_by: Vec<NamedBy>,
}

/// A reference by a message. The conversation has the message's current state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedBy {
    pub conversation: ConversationId,
    pub author: UserId,
    pub message: ClientMsgId,
    /// The time when the message was about to be sent, Unix milliseconds.
    pub at_ms: u64,
}

impl NamedBy {
    /// Returns true if both references are from the same message.
    pub fn is_same_message(&self, other: &Self) -> bool {
        (&self.conversation, &self.author, self.message) == (&other.conversation, &other.author, other.message)
    }
}

stored! {
    FileFacts: FILE { app: G1, owner: G3, size: G1, made_ms: G2, is_whole: G1, in_bucket: G1, named_by: G3 } => FILES;
    NamedBy: FILE { conversation: G3, author: G3, message: G1, at_ms: G2 } => FILES;
}
