//! What imports remember.

use uuid::Uuid;

use super::load::load;
use crate::ids::{AppId, ClientMsgId, ConversationId};
use crate::state::key;
use crate::state::record::{ImportedHistory, ImportedId, ImportedPerson};
use crate::state::view::View;

/// `None` if no import has added anything to the conversation.
pub fn imported_history<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
) -> Result<Option<ImportedHistory>, V::Error> {
    load(view, &key::imported_history(app, conversation))
}

pub fn imported_id<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    id: ClientMsgId,
) -> Result<Option<ImportedId>, V::Error> {
    load(view, &key::imported_id(app, conversation, id))
}

pub fn imported_person<V: View>(view: &V, app: &AppId, source_id: Uuid) -> Result<Option<ImportedPerson>, V::Error> {
    load(view, &key::imported_person(app, source_id))
}
