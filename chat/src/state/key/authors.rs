//! Keys of the index by author.

use bytes::Bytes;

use super::space::{ConversationPart, Space, StackKey, of_app};
use crate::ids::{AppId, ConversationId};

/// The spaces whose records are indexed, in the order in which old ones are added.
pub(crate) const SPACES: [Space; 3] = [Space::DedupePage, Space::Dedupe, Space::Inline];

/// `rest` follows the conversation in the key of the indexed record. If it is empty, the result is a prefix.
pub(crate) fn entry(app: &AppId, conversation: &ConversationId, author: &str, space: u8, rest: &[u8]) -> Bytes {
    of_app(app, Space::AuthorEntry, &[ConversationPart::new(conversation).get(), author.as_bytes(), &[space]], rest)
}

pub(crate) fn indexing(app: &AppId, conversation: &ConversationId) -> StackKey {
    StackKey::of_conversation(app, Space::AuthorIndexing, conversation)
}
