//! Keys of polls and their votes.

use bytes::Bytes;

use super::space::{ConversationPart, Space, of_app, of_cluster};
use crate::ids::{AppId, ConversationId, UserId};

/// The polls of a conversation, in the order of their seqs.
pub(crate) fn polls(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Poll, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn poll(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::Poll, &[ConversationPart::new(conversation).get()], &seq.to_be_bytes())
}

/// The seq in a poll's key.
pub(crate) fn parse_poll(key: &[u8]) -> Option<u64> {
    key.last_chunk().copied().map(u64::from_be_bytes)
}

pub(crate) fn ballots(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::Ballot, &[ConversationPart::new(conversation).get(), &seq.to_be_bytes()], b"")
}

pub(crate) fn ballot(app: &AppId, conversation: &ConversationId, seq: u64, user: &UserId) -> Bytes {
    let conversation = ConversationPart::new(conversation);
    of_app(app, Space::Ballot, &[conversation.get(), &seq.to_be_bytes()], user.as_str().as_bytes())
}

/// Polls of all apps that need the shard's leader, ordered by time.
pub(crate) fn polls_due() -> Bytes {
    of_cluster(Space::PollDue, b"")
}

pub(crate) fn poll_due(at_ms: u64, app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_cluster(Space::PollDue, &[&at_ms.to_be_bytes()[..], &poll(app, conversation, seq)[..]].concat())
}
