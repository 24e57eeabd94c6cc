//! Keys of what imports remember.

use bytes::Bytes;
use uuid::Uuid;

use super::space::{ConversationPart, Space, of_app};
use crate::ids::{AppId, ClientMsgId, ConversationId, UserId};

pub(crate) fn imported_history(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::ImportedHistory, &[], ConversationPart::new(conversation).get())
}

pub(crate) fn imported_id(app: &AppId, conversation: &ConversationId, id: ClientMsgId) -> Bytes {
    of_app(app, Space::ImportedId, &[ConversationPart::new(conversation).get()], id.0.as_bytes())
}

pub(crate) fn imported_author(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::ImportedAuthor, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn imported_person(app: &AppId, source_id: Uuid) -> Bytes {
    of_app(app, Space::ImportedPerson, &[], source_id.as_bytes())
}
