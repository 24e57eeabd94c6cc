//! Groups that users can find by name.

use bytes::Bytes;

use super::load::load;
use crate::group::{JoinMode, Visibility};
use crate::ids::{AppId, ConversationId, GroupId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::record::{Ban, FindableGroup, FindableHead, Record};
use crate::state::view::View;

/// Returns true if the group's owner allows users to find it.
pub fn is_findable<V: View>(view: &V, app: &AppId, group: &ConversationId) -> Result<bool, V::Error> {
    Ok(view.get(&key::findable_group(app, group))?.is_some())
}

/// The head and the oldest event of a group that the user can find, join without approval, and then read whole.
pub fn public_range<V: View>(
    view: &V,
    (app, group): (&AppId, &ConversationId),
    user: &UserId,
    now_ms: u64,
) -> Result<Option<(u64, u64)>, V::Error> {
    // Read first: a group that closes in between must not show the events behind that.
    let Some(record) = super::conversation(view, app, group)? else { return Ok(None) };
    let settings = super::group_settings(view, app, group)?;
    let is_open = settings.is_some_and(|it| it.join == JoinMode::Open && it.history == Visibility::All);
    let is_banned = load::<V, Ban>(view, &key::ban(app, group, user))?.is_some_and(|ban| ban.until_ms > now_ms);
    if !is_open || is_banned || !is_findable(view, app, group)? {
        return Ok(None);
    }
    Ok(Some((record.head, super::oldest_seq(view, app, group)?)))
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
