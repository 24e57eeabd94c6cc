//! Keys of calls. All are in the shard of the call's conversation.

use bytes::Bytes;

use super::space::{ConversationPart, Space, of_app, of_cluster};
use crate::ids::{AppId, ConversationId, UserId};

/// The calls of a conversation, in the order of their seqs.
pub(crate) fn calls(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Call, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn call(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::Call, &[ConversationPart::new(conversation).get()], &seq.to_be_bytes())
}

/// The seq in a call's key.
pub(crate) fn parse_call(key: &[u8]) -> Option<u64> {
    key.last_chunk().copied().map(u64::from_be_bytes)
}

pub(crate) fn open_calls(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::OpenCall, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn open_call(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::OpenCall, &[user.as_str().as_bytes()], ConversationPart::new(conversation).get())
}

/// The open calls of all apps, ordered by the time at which they end.
pub(crate) fn calls_due() -> Bytes {
    of_cluster(Space::CallDue, b"")
}

pub(crate) fn calls_due_at(at_ms: u64) -> Bytes {
    of_cluster(Space::CallDue, &at_ms.to_be_bytes())
}

pub(crate) fn call_due(at_ms: u64, app: &AppId, conversation: &ConversationId) -> Bytes {
    [calls_due_at(at_ms), calls(app, conversation)].concat().into()
}
