//! Groups that users can find by name.

use bytes::Bytes;

use super::load::load;
use crate::ids::{AppId, ConversationId, GroupId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::record::{FindableGroup, FindableHead, Record};
use crate::state::view::View;

/// Returns true if the group's owner allows users to find it.
pub fn is_findable<V: View>(view: &V, app: &AppId, group: &ConversationId) -> Result<bool, V::Error> {
    Ok(view.get(&key::findable_group(app, group))?.is_some())
}

/// A number that changes whenever [`findable_names`] does.
pub fn findable_version<V: View>(view: &V, app: &AppId) -> Result<u64, V::Error> {
    Ok(load::<V, FindableHead>(view, &key::findable_head(app))?.unwrap_or_default().version)
}

/// The app's groups in this shard that a search may find, with their names.
pub fn findable_names<V: View>(view: &V, app: &AppId) -> Result<Vec<(GroupId, String)>, V::Error> {
    let prefix = key::findable_groups(app);
    let parse = |(key, value): &(Bytes, Bytes)| {
        let ConversationId::Group(group) = key::conversation_of(key.get(prefix.len()..)?)? else { return None };
        let FindableGroup { name, needs_invite } = FindableGroup::from_bytes(value);
        (!needs_invite).then_some((group, name))
    };
    Ok(view.scan(&prefix, None, limits::FINDABLE_GROUPS)?.iter().filter_map(parse).collect())
}

/// Returns true if the user's request to join the group has no answer yet.
pub fn has_asked_to_join<V: View>(
    view: &V,
    app: &AppId,
    group: &ConversationId,
    user: &UserId,
) -> Result<bool, V::Error> {
    Ok(view.get(&key::join_request(app, group, user))?.is_some())
}
