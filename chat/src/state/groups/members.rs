//! Updates the records when a user becomes a member or stops being one. The caller appends the event.

use super::{admission, findable, group, writers};
use crate::errors::ErrorCode;
use crate::event::{Event, Role};
use crate::ids::UserId;
use crate::level::since;
use crate::state::key::Space;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Conversation, HiddenRead, JoinRequest, Member, MutedLeaver, Nickname};
use crate::state::threads::following;
use crate::state::view::View;
use crate::state::{key, outbox, sequence};

/// Adds `user` as a member, from the next event on.
pub(crate) fn add_member<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &mut Conversation,
    user: &UserId,
    read: u64,
) -> ApplyResult<(), V> {
    if writers::promote(overlay, scope, conversation, user)? {
        return Ok(());
    }
    let joined = conversation.head + 1;
    let mut member = Member::new(Role::Member, joined, read);
    let muted_key = key::muted_leaver(scope.app, scope.conversation, user);
    if let Some(MutedLeaver { until_ms }) = overlay.load(&muted_key)? {
        member.muted_until_ms = until_ms;
        overlay.remove(muted_key);
    }
    let request_key = key::join_request(scope.app, scope.conversation, user);
    if overlay.load::<JoinRequest>(&request_key)?.is_some() {
        overlay.remove(request_key);
    }
    sequence::store_member(overlay, scope, user, &member);
    conversation.members += 1;
    outbox::push_list_change(overlay, scope, user, joined, true)
}

/// Removes `user` from the members, from the next event on.
pub(crate) fn remove_member<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &mut Conversation,
    user: &UserId,
) -> ApplyResult<(), V> {
    if let Some(member) = sequence::member(overlay, scope, user)? {
        let mut settings = group::settings(overlay, scope)?;
        let mut until_ms = member.muted_until_ms;
        // Otherwise a user who leaves after each message could take a live room's whole rate.
        if settings.is_live() && user == scope.actor && member.role == Role::Member && member.spoke_ms > 0 {
            until_ms = until_ms.max(member.spoke_ms.saturating_add(settings.slow_mode_ms));
        }
        if until_ms > overlay.time_ms {
            overlay.store(key::muted_leaver(scope.app, scope.conversation, user), &MutedLeaver { until_ms });
        }
        if settings.remove_user(user) {
            group::store_settings(overlay, scope, &settings)?;
        }
    }
    let nickname_key = key::nickname(scope.app, scope.conversation, user);
    if overlay.load::<Nickname>(&nickname_key)?.is_some() {
        overlay.remove(nickname_key);
    }
    let hidden_read_key = key::hidden_read(scope.app, scope.conversation, user);
    if overlay.load::<HiddenRead>(&hidden_read_key)?.is_some() {
        overlay.remove(hidden_read_key);
    }
    admission::close_invites(overlay, scope, user)?;
    writers::unmark(overlay, scope, user)?;
    following::leave_all(overlay, scope, user)?;
    overlay.remove(key::member(scope.app, scope.conversation, user));
    conversation.members = conversation.members.saturating_sub(1);
    if conversation.members == 0 {
        findable::remove(overlay, scope)?;
    }
    outbox::remove_unlisted(overlay, scope, user)?;
    outbox::push_list_change(overlay, scope, user, conversation.head + 1, false)
}

/// Writers that one command removes.
pub(super) const WRITERS_AT_ONCE: usize = 500;

/// Those who only wrote in a live room leave before the group closes. If there are too many for one command, it is
/// refused for now, and its repetition goes on.
pub(crate) fn dismiss_writers<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mut conversation: Conversation,
) -> ApplyResult<Conversation, V> {
    if overlay.level < since::ACCESS_ENDS {
        return Ok(conversation);
    }
    let prefix = key::all_in(scope.app, scope.conversation, Space::LiveWriter);
    let writers = overlay.scan(&prefix, WRITERS_AT_ONCE + 1)?;
    for (key, _) in writers.iter().take(WRITERS_AT_ONCE) {
        let Some(user) = str::from_utf8(&key[prefix.len()..]).ok().and_then(|id| UserId::new(id).ok()) else {
            continue;
        };
        remove_member(overlay, &CommandScope { actor: &user, ..*scope }, &mut conversation, &user)?;
        sequence::append(overlay, scope, conversation, Event::Left { user })?;
        conversation = sequence::conversation(overlay, scope)?.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
    }
    require(writers.len() <= WRITERS_AT_ONCE, ErrorCode::Overloaded)?;
    Ok(conversation)
}
