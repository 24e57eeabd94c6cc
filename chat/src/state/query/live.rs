//! Live rooms, and the rights of their viewers.

use super::load::load;
use crate::errors::ErrorCode;
use crate::group::{GroupSettings, Role};
use crate::ids::{AppId, ConversationId, GroupId, UserId};
use crate::permission::Permission;
use crate::state::groups::live;
use crate::state::key;
use crate::state::overlay::{ApplyError, CommandScope, Overlay};
use crate::state::record::{Conversation, LiveRoom, Member};
use crate::state::view::View;
use crate::wire::WatchedRoom;

/// Returns none unless the conversation is live now.
pub fn live_room<V: View>(view: &V, app: &AppId, conversation: &ConversationId) -> Result<Option<LiveRoom>, V::Error> {
    match conversation {
        ConversationId::Group(_) => load(view, &key::live_room(app, conversation)),
        ConversationId::Private(..) => Ok(None),
    }
}

/// Returns true for a member who has only written in the group while it was live, and has not joined it.
pub fn is_live_writer<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<bool, V::Error> {
    let is_group = matches!(conversation, ConversationId::Group(_));
    Ok(is_group && view.get(&key::live_writer(app, conversation, user))?.is_some())
}

/// The user's membership, or the one that a first message in a live room would store. The refusals are `NotAMember`
/// and, only in a live room, `Banned`.
pub fn member_or_newcomer<V: View>(
    view: &V,
    (app, conversation): (&AppId, &ConversationId),
    user: &UserId,
    now_ms: u64,
) -> Result<Result<Member, ErrorCode>, V::Error> {
    if let Some(member) = load(view, &key::member(app, conversation, user))? {
        return Ok(Ok(member));
    }
    match live::newcomer(&Overlay::new(view, 0, now_ms), &CommandScope { app, conversation, actor: user }) {
        Ok(member) => Ok(Ok(member)),
        Err(ApplyError::Rejected(code)) => Ok(Err(code)),
        Err(ApplyError::View(error)) => Err(error),
    }
}

/// The room as a user sees it, or a guest if there is no user. The refusals are `NotLive` and `Banned`.
pub fn watched_room<V: View>(
    view: &V,
    app: &AppId,
    group: GroupId,
    user: Option<&UserId>,
    now_ms: u64,
) -> Result<Result<WatchedRoom, ErrorCode>, V::Error> {
    let id = ConversationId::Group(group);
    // A node without the shard requests all three at once if no error ends the function between them.
    let live = live_room(view, app, &id);
    let record = load::<V, Conversation>(view, &key::conversation(app, &id));
    let settings = load::<V, GroupSettings>(view, &key::group_settings(app, &id));
    let (Some(live), Some(record), Some(settings)) = (live?, record?.filter(|record| record.members > 0), settings?)
    else {
        return Ok(Err(ErrorCode::NotLive));
    };
    let mut room = WatchedRoom::new(group, record.name.unwrap_or_default(), live.rate);
    if let Some(user) = user {
        let role = match member_or_newcomer(view, (app, &id), user, now_ms)? {
            Ok(member) => member.role,
            Err(ErrorCode::NotAMember) => return Ok(Err(ErrorCode::NotLive)),
            Err(code) => return Ok(Err(code)),
        };
        room.may_send = role >= settings.rights.send || settings.grants(user, Permission::Speak);
        room.may_moderate = role >= Role::Admin || settings.grants(user, Permission::Moderate);
    }
    room.admins = settings.admins.into_iter().collect();
    room.announcement = settings.announcement;
    room.slow_mode_ms = settings.slow_mode_ms;
    Ok(Ok(room))
}
