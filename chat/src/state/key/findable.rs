//! Keys of groups that users can find by name, and that backends find by an attribute.

use bytes::Bytes;

use super::space::{ConversationPart, Space, of_app};
use crate::ids::{AppId, ConversationId, GroupId};

pub(crate) fn findable_groups(app: &AppId) -> Bytes {
    of_app(app, Space::FindableGroup, &[], b"")
}

pub(crate) fn findable_group(app: &AppId, group: &ConversationId) -> Bytes {
    of_app(app, Space::FindableGroup, &[], ConversationPart::new(group).get())
}

pub(crate) fn findable_head(app: &AppId) -> Bytes {
    of_app(app, Space::FindableHead, &[], b"")
}

pub(crate) fn attribute_indexing(app: &AppId) -> Bytes {
    of_app(app, Space::AttributeIndexing, &[], b"")
}

/// Without a group, the prefix of all groups that have the attribute with this value.
pub(crate) fn group_by_attribute(app: &AppId, (name, value): (&str, &str), group: Option<GroupId>) -> Bytes {
    let mut hasher = blake3::Hasher::new();
    let hash =
        hasher.update(&(name.len() as u64).to_be_bytes()).update(name.as_bytes()).update(value.as_bytes()).finalize();
    let group = group.as_ref().map_or(&[][..], |group| group.0.as_bytes());
    of_app(app, Space::GroupByAttribute, &[&hash.as_bytes()[..16]], group)
}
