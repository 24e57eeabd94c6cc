//! Mutes and bans, and the checks of whether a member may send.

use super::group::{self, require_group};
use super::members::remove_member;
use super::{admission, pair};
use crate::command::{ConversationCommand, Outcome};
use crate::errors::ErrorCode;
use crate::event::{Event, Role};
use crate::group::GroupSettings;
use crate::ids::{ConversationId, UserId};
use crate::level::since;
use crate::limits;
use crate::permission::Permission;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::{Ban, Conversation, Member, Record};
use crate::state::view::View;
use crate::state::{key, sequence};

/// The end time of a permanent mute or ban.
const FOREVER: u64 = u64::MAX;

/// A muted member shows the group nothing new. Messages have their own check, which comes after that for repetitions.
pub(crate) fn require_not_muted<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: &ConversationCommand,
) -> ApplyResult<(), V> {
    // These have their own answers: a writer of a live room stays muted when she joins, and nobody outranks herself.
    let is_exempt = matches!(command, ConversationCommand::Join { .. })
        || matches!(command, ConversationCommand::Unmute { user } if user == scope.actor);
    if command.client_msg_id().is_some()
        || is_exempt
        || !command.is_visible_to_others()
        || overlay.level < since::ACCESS_ENDS
    {
        return Ok(());
    }
    let member = sequence::member(overlay, scope, scope.actor)?;
    require(member.is_none_or(|member| member.muted_until_ms <= overlay.time_ms), ErrorCode::Muted)
}

/// Returns the reason why the member may not send now, for messages as well as for signals. `settings` are those of a
/// group, if it has any.
pub(crate) fn refusal_to_speak(
    user: &UserId,
    member: &Member,
    settings: Option<&GroupSettings>,
    now_ms: u64,
) -> Option<ErrorCode> {
    if member.muted_until_ms > now_ms {
        return Some(ErrorCode::Muted);
    }
    let settings = settings?;
    let permitted = settings.grants(user, Permission::Speak);
    if !permitted && member.role < settings.rights.send {
        return Some(ErrorCode::Forbidden);
    }
    (!permitted && member.role < Role::Admin && settings.is_muted(now_ms)).then_some(ErrorCode::Muted)
}

/// Returns true if the member must wait because of slow mode.
pub(crate) fn is_slowed(user: &UserId, member: &Member, settings: &GroupSettings, now_ms: u64) -> bool {
    let is_limited = member.role < Role::Admin && !settings.grants(user, Permission::Speak);
    is_limited && member.spoke_ms > 0 && now_ms < member.spoke_ms.saturating_add(settings.slow_mode_ms)
}

/// Rejects the command if the member may not send a message now. Stores the time if slow mode is active.
pub(crate) fn require_may_send<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &Conversation,
    member: &mut Member,
) -> ApplyResult<(), V> {
    let check_mute = |member: &Member, settings: Option<&GroupSettings>| {
        refusal_to_speak(scope.actor, member, settings, overlay.time_ms)
            .map_or(Ok(()), |code| Err(ApplyError::Rejected(code)))
    };
    check_mute(member, None)?;
    if !conversation.guarded {
        return Ok(());
    }
    if matches!(scope.conversation, ConversationId::Private(..)) {
        return pair::require_not_blocked(overlay, scope);
    }
    let settings = group::open_settings(overlay, scope)?;
    check_mute(member, Some(&settings))?;
    if settings.slow_mode_ms > 0 && member.role < Role::Admin && !settings.grants(scope.actor, Permission::Speak) {
        require(!is_slowed(scope.actor, member, &settings, overlay.time_ms), ErrorCode::SlowMode)?;
        member.spoke_ms = overlay.time_ms;
    }
    Ok(())
}

/// Rejects the command if the member may not react to a message, edit it or pin it.
pub(crate) fn require_may_annotate<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    conversation: &Conversation,
    member: &Member,
) -> ApplyResult<(), V> {
    require(member.muted_until_ms <= overlay.time_ms, ErrorCode::Muted)?;
    if conversation.guarded {
        if matches!(scope.conversation, ConversationId::Private(..)) {
            return pair::require_not_blocked(overlay, scope);
        }
        let settings = group::open_settings(overlay, scope)?;
        let permitted = member.role >= Role::Admin || settings.grants(scope.actor, Permission::Speak);
        require(permitted || !settings.is_muted(overlay.time_ms), ErrorCode::Muted)?;
    }
    Ok(())
}

pub(crate) fn is_banned<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<bool, V> {
    let ban = overlay.load::<Ban>(&key::ban(scope.app, scope.conversation, user))?;
    Ok(ban.is_some_and(|ban| ban.until_ms > overlay.time_ms))
}

/// A user who may moderate the group, because of a role or a permission.
pub(crate) struct Moderator<'a> {
    user: &'a UserId,
    role: Role,
    pub(crate) settings: GroupSettings,
}

impl Moderator<'_> {
    /// Only members with a lower rank can be moderated.
    pub(crate) fn require_may_moderate<E>(&self, user: &UserId, member: &Member) -> Result<(), ApplyError<E>> {
        require(self.settings.outranks((self.user, self.role), (user, member.role)), ErrorCode::Forbidden)
    }
}

/// Returns the conversation and the actor as its moderator.
pub(crate) fn require_moderator<'a, V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'a>,
) -> ApplyResult<(Conversation, Moderator<'a>), V> {
    require_group(scope)?;
    let (conversation, actor) = sequence::require_member(overlay, scope)?;
    let settings = group::settings(overlay, scope)?;
    let permitted = settings.grants(scope.actor, Permission::Moderate);
    require(permitted || actor.role >= Role::Admin, ErrorCode::Forbidden)?;
    Ok((conversation, Moderator { user: scope.actor, role: actor.role, settings }))
}

/// Returns the same, for a group that is not dissolved.
pub(crate) fn require_open_group<'a, V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'a>,
) -> ApplyResult<(Conversation, Moderator<'a>), V> {
    let (conversation, actor) = require_moderator(overlay, scope)?;
    require(!actor.settings.dissolved, ErrorCode::GroupDissolved)?;
    Ok((conversation, actor))
}

/// The end time of a mute or ban that begins now.
fn end_time<E>(now_ms: u64, duration_ms: Option<u64>) -> Result<u64, ApplyError<E>> {
    let Some(duration_ms) = duration_ms else { return Ok(FOREVER) };
    require((1..=limits::SENTENCE_MS_MAX).contains(&duration_ms), ErrorCode::InvalidField)?;
    Ok(now_ms.saturating_add(duration_ms))
}

/// The time for clients. None for a permanent mute or ban.
pub(crate) fn finite(until_ms: u64) -> Option<u64> {
    (until_ms != FOREVER).then_some(until_ms)
}

/// Bans a user, who stops being a member. The user receives no later events and cannot join again.
pub(crate) fn ban<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    duration_ms: Option<u64>,
) -> ApplyResult<Outcome, V> {
    let (mut conversation, actor) = require_open_group(overlay, scope)?;
    let until_ms = end_time(overlay.time_ms, duration_ms)?;
    let member = sequence::member(overlay, scope, user)?;
    member.iter().try_for_each(|member| actor.require_may_moderate(user, member))?;
    let key = key::ban(scope.app, scope.conversation, user);
    match overlay.load::<Ban>(&key)? {
        Some(stored) if stored.until_ms == until_ms && member.is_none() => return Ok(done(true)),
        Some(_) => {}
        None => {
            let banned = overlay.scan(&key::bans(scope.app, scope.conversation), limits::GROUP_BANS)?;
            require(
                banned.len() < limits::GROUP_BANS || remove_expired_bans(overlay, &banned),
                ErrorCode::LimitReached,
            )?;
        }
    }
    overlay.store(key, &Ban { until_ms, by: scope.actor.clone() });
    match member {
        Some(_) => remove_member(overlay, scope, &mut conversation, user)?,
        None => admission::close_invites(overlay, scope, user)?,
    }
    let event = Event::Banned { user: user.clone(), until_ms: finite(until_ms), by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

/// Removes expired bans to free capacity. Returns true if there were any.
fn remove_expired_bans<V: View>(overlay: &mut Overlay<'_, V>, banned: &[(bytes::Bytes, bytes::Bytes)]) -> bool {
    let now_ms = overlay.time_ms;
    let expired = banned.iter().filter(|(_, ban)| <Ban as Record>::from_bytes(ban).until_ms <= now_ms);
    let expired: Vec<bytes::Bytes> = expired.map(|(key, _)| key.clone()).collect();
    let has_expired = !expired.is_empty();
    expired.into_iter().for_each(|key| overlay.remove(key));
    has_expired
}

pub(crate) fn unban<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<Outcome, V> {
    let (conversation, _) = require_open_group(overlay, scope)?;
    let key = key::ban(scope.app, scope.conversation, user);
    if overlay.load::<Ban>(&key)?.is_none() {
        return Ok(done(true));
    }
    overlay.remove(key);
    let event = Event::Unbanned { user: user.clone(), by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

pub(crate) fn mute<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    duration_ms: Option<u64>,
) -> ApplyResult<Outcome, V> {
    let (conversation, actor) = require_open_group(overlay, scope)?;
    let until_ms = end_time(overlay.time_ms, duration_ms)?;
    let mut member = sequence::member(overlay, scope, user)?.ok_or(ApplyError::Rejected(ErrorCode::UserNotFound))?;
    actor.require_may_moderate(user, &member)?;
    if member.muted_until_ms == until_ms {
        return Ok(done(true));
    }
    member.muted_until_ms = until_ms;
    sequence::store_member(overlay, scope, user, &member);
    let event = Event::Muted { user: user.clone(), until_ms: finite(until_ms), by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

pub(crate) fn unmute<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<Outcome, V> {
    let (conversation, actor) = require_open_group(overlay, scope)?;
    let mut member = sequence::member(overlay, scope, user)?.ok_or(ApplyError::Rejected(ErrorCode::UserNotFound))?;
    actor.require_may_moderate(user, &member)?;
    if member.muted_until_ms <= overlay.time_ms {
        return Ok(done(true));
    }
    member.muted_until_ms = 0;
    sequence::store_member(overlay, scope, user, &member);
    let event = Event::Unmuted { user: user.clone(), by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

#[cfg(test)]
mod tests {
    use crate::command::ConversationCommand::{
        Ban, ChangeGroup, Dissolve, Invite, Leave, Mute, React, SetRole, Unban, Unmute,
    };
    use crate::errors::ErrorCode;
    use crate::event::Role;
    use crate::group::GroupChange::{self, MuteAll, MuteAllForMs, Permissions, SlowModeMs};
    use crate::ids::ConversationId;
    use crate::permission::Permission;
    use crate::state::query;
    use crate::state::testing::{Shard, app, create, duplicate, group, join, ok, rejected, send, user};

    fn team() -> (Shard, ConversationId) {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("owner", &g, create("Team", &["admin", "bob", "carol"]));
        shard.act("owner", &g, SetRole { user: user("admin"), role: Role::Admin });
        (shard, g)
    }

    fn change(change: GroupChange) -> crate::command::ConversationCommand {
        ChangeGroup { change }
    }

    fn is_member(shard: &Shard, g: &ConversationId, name: &str) -> bool {
        query::role(&shard.state, &app(), g, &user(name)).unwrap().is_some()
    }

    #[test]
    fn the_banned_are_out_at_once_and_come_back_when_the_ban_is_over() {
        let (mut shard, g) = team();
        let ban = |name: &str, duration_ms| Ban { user: user(name), duration_ms };
        assert_eq!(shard.act("bob", &g, ban("carol", None)), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("admin", &g, ban("owner", None)), rejected(ErrorCode::Forbidden));
        // The clock is 1000 times the log index.
        assert_eq!(shard.act("admin", &g, ban("bob", Some(3_500))), ok(3));
        assert!(!is_member(&shard, &g, "bob"));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.act("bob", &g, join()), rejected(ErrorCode::Banned));
        assert_eq!(shard.act("owner", &g, Invite { users: vec![user("bob")] }), rejected(ErrorCode::Banned));
        assert_eq!(shard.act("bob", &g, join()), ok(4), "it is over");
        assert_eq!(shard.act("admin", &g, ban("eve", None)), ok(5), "also before she comes");
        assert_eq!(shard.act("admin", &g, ban("eve", None)), duplicate(0));
        assert_eq!(shard.act("eve", &g, join()), rejected(ErrorCode::Banned));
        assert_eq!(shard.act("admin", &g, Unban { user: user("eve") }), ok(6));
        assert_eq!(shard.act("admin", &g, Unban { user: user("eve") }), duplicate(0));
        assert_eq!(shard.act("eve", &g, join()), ok(7));
        assert_eq!(shard.act("admin", &g, ban("eve", Some(0))), rejected(ErrorCode::InvalidField));
    }

    #[test]
    fn the_muted_read_and_do_not_speak_also_when_they_leave_and_come_back() {
        let (mut shard, g) = team();
        assert_eq!(shard.act("admin", &g, Mute { user: user("bob"), duration_ms: None }), ok(3));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), rejected(ErrorCode::Muted));
        assert_eq!(shard.act("bob", &g, Leave), ok(4));
        assert_eq!(shard.act("bob", &g, join()), ok(5));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), rejected(ErrorCode::Muted));
        assert_eq!(shard.act("admin", &g, Unmute { user: user("bob") }), ok(6));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), ok(7));
        assert_eq!(
            shard.act("admin", &g, Mute { user: user("owner"), duration_ms: None }),
            rejected(ErrorCode::Forbidden)
        );
        assert_eq!(
            shard.act("admin", &g, Mute { user: user("eve"), duration_ms: None }),
            rejected(ErrorCode::UserNotFound)
        );
    }

    #[test]
    fn the_muted_say_nothing_about_messages_either() {
        let (mut shard, g) = team();
        assert_eq!(shard.act("bob", &g, send(1, "hi")), ok(3));
        assert_eq!(shard.act("admin", &g, Mute { user: user("bob"), duration_ms: None }), ok(4));
        let react = |on| React { seq: 3, reaction: "+1".into(), on };
        assert_eq!(shard.act("bob", &g, react(true)), rejected(ErrorCode::Muted));
        assert_eq!(shard.act("carol", &g, react(true)), ok(5));
        assert_eq!(shard.act("owner", &g, Dissolve), ok(6));
        assert_eq!(shard.act("carol", &g, react(false)), rejected(ErrorCode::GroupDissolved));
    }

    #[test]
    fn mute_all_and_slow_mode_hold_back_members_and_not_admins() {
        let (mut shard, g) = team();
        assert_eq!(shard.act("bob", &g, change(MuteAll(true))), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("admin", &g, change(MuteAll(true))), ok(3));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), rejected(ErrorCode::Muted));
        assert_eq!(shard.act("admin", &g, send(1, "hi")), ok(4));
        assert_eq!(shard.act("admin", &g, change(MuteAll(false))), ok(5));
        assert_eq!(shard.act("admin", &g, change(SlowModeMs(2_500))), ok(6));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), ok(7));
        assert_eq!(shard.act("bob", &g, send(2, "hi")), rejected(ErrorCode::SlowMode));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), duplicate(7), "a repetition is none");
        assert_eq!(shard.act("bob", &g, send(2, "hi")), ok(8));
        assert_eq!(shard.act("admin", &g, send(2, "hi")), ok(9));
        assert_eq!(shard.act("admin", &g, send(3, "hi")), ok(10));
    }

    #[test]
    fn a_member_who_may_not_speak_is_not_heard_beside_the_log_either() {
        let (mut shard, g) = team();
        let heard = |shard: &Shard, name: &str, says| {
            let now_ms = shard.index * 1_000;
            query::count_recipients(&shard.state, (&app(), &g), &user(name), says, now_ms).unwrap()
        };
        assert_eq!((heard(&shard, "bob", true), heard(&shard, "eve", true)), (Ok(4), Err(ErrorCode::NotAMember)));
        shard.act("admin", &g, Mute { user: user("bob"), duration_ms: None });
        assert_eq!((heard(&shard, "bob", false), heard(&shard, "carol", false)), (Err(ErrorCode::Muted), Ok(4)));
        shard.act("admin", &g, change(SlowModeMs(60_000)));
        shard.act("carol", &g, send(1, "hi"));
        assert_eq!((heard(&shard, "carol", true), heard(&shard, "carol", false)), (Err(ErrorCode::SlowMode), Ok(4)));
        shard.act("admin", &g, change(MuteAll(true)));
        assert_eq!((heard(&shard, "carol", false), heard(&shard, "admin", true)), (Err(ErrorCode::Muted), Ok(4)));
        shard.act("owner", &g, Dissolve);
        assert_eq!(heard(&shard, "owner", true), Err(ErrorCode::GroupDissolved));
    }

    #[test]
    fn muting_all_for_a_while_ends_by_itself() {
        let (mut shard, g) = team();
        // The clock is 1000 times the log index.
        assert_eq!(shard.act("admin", &g, change(MuteAllForMs(1_500))), ok(3));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), rejected(ErrorCode::Muted));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), ok(4));
        shard.act("admin", &g, change(MuteAllForMs(60_000)));
        assert_eq!(shard.act("bob", &g, send(2, "hi")), rejected(ErrorCode::Muted));
        assert_eq!(shard.act("admin", &g, change(MuteAll(false))), ok(6));
        assert_eq!(shard.act("bob", &g, send(2, "hi")), ok(7));
    }

    #[test]
    fn permissions_reach_beyond_a_role_and_no_further_than_they_say() {
        let (mut shard, g) = team();
        let give = |set: &str, may: &[Permission], users: &[&str]| {
            let users = users.iter().map(|name| user(name)).collect();
            change(Permissions { set: set.to_owned(), may: may.iter().copied().collect(), users })
        };
        let moderate = [Permission::Moderate];
        assert_eq!(shard.act("admin", &g, give("helper", &moderate, &["bob"])), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("owner", &g, give("helper", &moderate, &["eve"])), rejected(ErrorCode::UserNotFound));
        assert_eq!(shard.act("owner", &g, give("admin", &moderate, &["bob"])), rejected(ErrorCode::InvalidField));
        assert_eq!(shard.act("owner", &g, give("helper", &moderate, &["bob"])), ok(3));
        assert_eq!(shard.act("owner", &g, give("helper", &moderate, &["bob"])), duplicate(0));
        let mute = |name: &str| Mute { user: user(name), duration_ms: None };
        assert_eq!(shard.act("bob", &g, mute("carol")), ok(4));
        assert_eq!(shard.act("bob", &g, mute("admin")), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("carol", &g, mute("bob")), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("bob", &g, change(MuteAll(true))), rejected(ErrorCode::Forbidden), "that is an admin's");
        assert_eq!(shard.act("admin", &g, change(MuteAll(true))), ok(5));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), rejected(ErrorCode::Muted));
        assert_eq!(shard.act("owner", &g, give("speaker", &[Permission::Speak], &["bob"])), ok(6));
        assert_eq!(shard.act("bob", &g, send(1, "hi")), ok(7));
        // A member who leaves loses all permissions.
        assert_eq!(shard.act("bob", &g, Leave), ok(8));
        assert_eq!(shard.act("bob", &g, join()), ok(9));
        assert_eq!(shard.act("bob", &g, send(2, "hi")), rejected(ErrorCode::Muted));
        assert_eq!(shard.act("bob", &g, mute("carol")), rejected(ErrorCode::Forbidden));
    }

    #[test]
    fn restore_by_the_app_reopens_a_dissolved_group() {
        use crate::command::ConversationCommand::Restore;
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("owner", &g, create("g", &["bob"]));
        assert_eq!(shard.act("system", &g, Restore), duplicate(0));
        assert_eq!(shard.act("owner", &g, Dissolve), ok(2));
        assert_eq!(shard.act("owner", &g, Restore), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("system", &g, Restore), ok(3));
        assert_eq!(shard.act("bob", &g, send(1, "back")), ok(4));
    }

    #[test]
    fn a_dissolved_group_takes_nothing_and_everybody_may_go() {
        let (mut shard, g) = team();
        assert_eq!(shard.act("admin", &g, Dissolve), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("owner", &g, Dissolve), ok(3));
        assert_eq!(shard.act("owner", &g, Dissolve), duplicate(0));
        for command in [send(1, "hi"), change(MuteAll(true)), Mute { user: user("bob"), duration_ms: None }] {
            assert_eq!(shard.act("owner", &g, command), rejected(ErrorCode::GroupDissolved));
        }
        assert_eq!(shard.act("eve", &g, join()), rejected(ErrorCode::GroupDissolved));
        assert_eq!(shard.act("owner", &g, Leave), ok(4));
        assert_eq!(shard.act("bob", &g, Leave), ok(5));
    }
}
