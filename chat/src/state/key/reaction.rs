//! Keys of the reactions that do not fit into the record of their message.

use bytes::Bytes;

use super::space::{ConversationPart, Space, of_app};
use crate::ids::{AppId, ConversationId, UserId};
use crate::limits;

pub(crate) fn further_reactions(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::FurtherReactions, &[ConversationPart::new(conversation).get()], &seq.to_be_bytes())
}

pub(crate) fn reactor_pages(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::ReactorPage, &[ConversationPart::new(conversation).get(), &seq.to_be_bytes()], b"")
}

/// The page that has the user's further reactions to the message at `seq`.
pub(crate) fn reactor_page(app: &AppId, conversation: &ConversationId, seq: u64, user: &UserId) -> Bytes {
    let page = blake3::hash(user.as_str().as_bytes()).as_bytes()[0] % limits::REACTOR_PAGES;
    of_app(app, Space::ReactorPage, &[ConversationPart::new(conversation).get(), &seq.to_be_bytes()], &[page])
}
