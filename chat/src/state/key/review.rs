//! Keys of apps' filters, and of messages that wait for review.

use bytes::Bytes;
use uuid::Uuid;

use super::space::{ConversationPart, Space, conversation_of, of_app};
use super::split_part;
use crate::ids::{AppId, ClientMsgId, ConversationId, KeyId, UserId};

/// Metadata shard.
pub(crate) fn filters(app: &AppId) -> Bytes {
    of_app(app, Space::Filter, &[], b"")
}

/// Metadata shard.
pub(crate) fn filter(app: &AppId, id: &KeyId) -> Bytes {
    of_app(app, Space::Filter, &[], id.as_str().as_bytes())
}

/// All held messages of the app in this shard.
pub(crate) fn all_held(app: &AppId) -> Bytes {
    of_app(app, Space::HeldMessage, &[], b"")
}

/// The held messages of one author in one conversation.
pub(crate) fn held_of(app: &AppId, conversation: &ConversationId, author: &UserId) -> Bytes {
    of_app(app, Space::HeldMessage, &parts(&ConversationPart::new(conversation), author), b"")
}

pub(crate) fn held(app: &AppId, conversation: &ConversationId, author: &UserId, id: ClientMsgId) -> Bytes {
    of_app(app, Space::HeldMessage, &parts(&ConversationPart::new(conversation), author), id.0.as_bytes())
}

/// The held messages of one author in one conversation that came from the app's backend.
pub(crate) fn held_from_backend_of(app: &AppId, conversation: &ConversationId, author: &UserId) -> Bytes {
    of_app(app, Space::HeldFromBackend, &parts(&ConversationPart::new(conversation), author), b"")
}

pub(crate) fn held_from_backend(app: &AppId, conversation: &ConversationId, author: &UserId, id: ClientMsgId) -> Bytes {
    of_app(app, Space::HeldFromBackend, &parts(&ConversationPart::new(conversation), author), id.0.as_bytes())
}

/// All reports of the app's users in this shard.
pub(crate) fn all_reports(app: &AppId) -> Bytes {
    of_app(app, Space::MessageReport, &[], b"")
}

/// The reports of one user in one conversation.
pub(crate) fn reports_of(app: &AppId, conversation: &ConversationId, by: &UserId) -> Bytes {
    of_app(app, Space::MessageReport, &parts(&ConversationPart::new(conversation), by), b"")
}

pub(crate) fn report(app: &AppId, conversation: &ConversationId, by: &UserId, seq: u64) -> Bytes {
    of_app(app, Space::MessageReport, &parts(&ConversationPart::new(conversation), by), &seq.to_be_bytes())
}

/// The messages that all users have reported in one conversation.
pub(crate) fn reported_in(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::ReportedMessage, &[ConversationPart::new(conversation).get()], b"")
}

/// The messages that one user has reported in one conversation.
pub(crate) fn reported_messages(app: &AppId, conversation: &ConversationId, by: &UserId) -> Bytes {
    of_app(app, Space::ReportedMessage, &parts(&ConversationPart::new(conversation), by), b"")
}

pub(crate) fn reported_message(app: &AppId, conversation: &ConversationId, by: &UserId, seq: u64) -> Bytes {
    of_app(app, Space::ReportedMessage, &parts(&ConversationPart::new(conversation), by), &seq.to_be_bytes())
}

/// The open reports of one user in all conversations of this shard.
pub(crate) fn open_reports(app: &AppId, by: &UserId) -> Bytes {
    of_app(app, Space::OpenReport, &[by.as_str().as_bytes()], b"")
}

pub(crate) fn open_reports_in(app: &AppId, conversation: &ConversationId, by: &UserId) -> Bytes {
    of_app(app, Space::OpenReport, &[by.as_str().as_bytes(), ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn open_report(app: &AppId, conversation: &ConversationId, by: &UserId, seq: u64) -> Bytes {
    let conversation = ConversationPart::new(conversation);
    of_app(app, Space::OpenReport, &[by.as_str().as_bytes(), conversation.get()], &seq.to_be_bytes())
}

/// The app's reviews in this shard, in the order of time.
pub(crate) fn review_orders(app: &AppId) -> Bytes {
    of_app(app, Space::ReviewOrder, &[], b"")
}

/// `review` is the key of a held message or a report.
pub(crate) fn review_order(app: &AppId, time_ms: u64, review: &[u8]) -> Bytes {
    of_app(app, Space::ReviewOrder, &[], &[&time_ms.to_be_bytes()[..], review].concat())
}

/// The time and the review's key in a key of the index that begins with `prefix`.
pub(crate) fn parse_review_order<'k>(key: &'k [u8], prefix: &[u8]) -> Option<(u64, &'k [u8])> {
    let (time, review) = key.strip_prefix(prefix)?.split_first_chunk::<8>()?;
    Some((u64::from_be_bytes(*time), review))
}

pub(crate) fn review_indexing(app: &AppId) -> Bytes {
    of_app(app, Space::ReviewIndexing, &[], b"")
}

fn parts<'a>(conversation: &'a ConversationPart, user: &'a UserId) -> [&'a [u8]; 2] {
    [conversation.get(), user.as_str().as_bytes()]
}

/// The conversation, author and id in a held message's key that begins with `prefix`.
pub(crate) fn parse_held(key: &[u8], prefix: &[u8]) -> Option<(ConversationId, UserId, ClientMsgId)> {
    let (conversation, user, rest) = parse(key, prefix)?;
    Some((conversation, user, ClientMsgId(Uuid::from_slice(rest).ok()?)))
}

/// The conversation, user and seq in a report's key that begins with `prefix`.
pub(crate) fn parse_report(key: &[u8], prefix: &[u8]) -> Option<(ConversationId, UserId, u64)> {
    let (conversation, user, rest) = parse(key, prefix)?;
    Some((conversation, user, u64::from_be_bytes(rest.try_into().ok()?)))
}

fn parse<'k>(key: &'k [u8], prefix: &[u8]) -> Option<(ConversationId, UserId, &'k [u8])> {
    let (conversation, rest) = split_part(key.strip_prefix(prefix)?)?;
    let (user, rest) = split_part(rest)?;
    Some((conversation_of(conversation)?, UserId::new(std::str::from_utf8(user).ok()?).ok()?, rest))
}
