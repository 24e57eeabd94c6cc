//! Keys of groups that users can find by name.

use bytes::Bytes;

use super::space::{ConversationPart, Space, of_app};
use crate::ids::{AppId, ConversationId};

pub(crate) fn findable_groups(app: &AppId) -> Bytes {
    of_app(app, Space::FindableGroup, &[], b"")
}

pub(crate) fn findable_group(app: &AppId, group: &ConversationId) -> Bytes {
    of_app(app, Space::FindableGroup, &[], ConversationPart::new(group).get())
}

pub(crate) fn findable_head(app: &AppId) -> Bytes {
    of_app(app, Space::FindableHead, &[], b"")
}
