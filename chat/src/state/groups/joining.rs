//! Joining a group without an existing member: join requests and invites.

use super::admission::{self, valid_invite};
use super::group::{self, require_group};
use super::members::add_member;
use super::{moderation, writers};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Committed, Event, Role};
use crate::group::JoinMode;
use crate::ids::UserId;
use crate::level::since;
use crate::limits;
use crate::sealed::{SealedText, Words};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::{Conversation, Invite, JoinRequest, Record};
use crate::state::view::View;
use crate::state::{key, sequence};

/// Any user of the app who knows the group's id can join. A group without members is closed: it has no owner, and its
/// history belongs to former members. If an admin must approve, the outcome has no seq yet.
pub(crate) fn join<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    invite: Option<&[u8; 32]>,
    text: &SealedText,
) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    let conversation = sequence::conversation(overlay, scope)?.filter(|conversation| conversation.members > 0);
    let conversation = conversation.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))?;
    if writers::is_writer(overlay, scope, scope.actor)? {
        group::open_settings(overlay, scope)?;
        return add_with_event(overlay, scope, conversation, scope.actor, 0);
    }
    require(sequence::member(overlay, scope, scope.actor)?.is_none(), ErrorCode::AlreadyMember)?;
    let settings = group::settings(overlay, scope)?;
    // Does not reveal the existence of a group to users who cannot join it.
    require(invite.is_some() || settings.join != JoinMode::Invite, ErrorCode::NotAMember)?;
    if let Some(code) = invite
        && settings.join == JoinMode::Invite
        && overlay.level >= since::INVITES_COME_FIRST
    {
        // The answers below would show that the group exists.
        valid_invite(overlay, scope, code)?;
    }
    require(!settings.dissolved, ErrorCode::GroupDissolved)?;
    admission::require_admissible(overlay, scope, scope.actor)?;
    require(settings.holds(conversation.members + 1), ErrorCode::LimitReached)?;
    match invite {
        Some(code) => use_invite(overlay, scope, code)?,
        None if settings.join == JoinMode::Approval => return request_to_join(overlay, scope, text, settings.admins),
        None => {}
    }
    let read = conversation.head + 1;
    add_with_event(overlay, scope, conversation, scope.actor, read)
}

fn add_with_event<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    mut conversation: Conversation,
    user: &UserId,
    read: u64,
) -> ApplyResult<Outcome, V> {
    add_member(overlay, scope, &mut conversation, user, read)?;
    let event = Event::Joined { users: vec![user.clone()], by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

fn request_to_join<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    text: &SealedText,
    admins: impl IntoIterator<Item = UserId>,
) -> ApplyResult<Outcome, V> {
    require(text.check_len(limits::REQUEST_TEXT_BYTES).is_ok(), ErrorCode::InvalidField)?;
    let key = key::join_request(scope.app, scope.conversation, scope.actor);
    if overlay.load::<JoinRequest>(&key)?.is_some() {
        return Ok(done(true));
    }
    let requests = overlay.scan(&key::join_requests(scope.app, scope.conversation), limits::GROUP_REQUESTS)?;
    require(requests.len() < limits::GROUP_REQUESTS, ErrorCode::LimitReached)?;
    overlay.store(key, &JoinRequest { time_ms: overlay.time_ms, text: text.clone() });
    overlay.emit(Committed::JoinAsked {
        app: scope.app.clone(),
        conversation: scope.conversation.clone(),
        user: scope.actor.clone(),
        text: text.clone(),
        admins: admins.into_iter().collect(),
    });
    Ok(done(false))
}

/// An admin accepts or refuses a join request.
pub(crate) fn answer<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    accept: bool,
) -> ApplyResult<Outcome, V> {
    let (conversation, moderation::Moderator { settings, .. }) = moderation::require_open_group(overlay, scope)?;
    require(sequence::member(overlay, scope, user)?.is_none(), ErrorCode::AlreadyMember)?;
    let key = key::join_request(scope.app, scope.conversation, user);
    require(overlay.load::<JoinRequest>(&key)?.is_some(), ErrorCode::UserNotFound)?;
    if !accept {
        overlay.remove(key);
        return Ok(done(false));
    }
    admission::require_admissible(overlay, scope, user)?;
    require(settings.holds(conversation.members + 1), ErrorCode::LimitReached)?;
    admission::note_entry(overlay, scope, user, scope.actor, None)?;
    add_with_event(overlay, scope, conversation, user, 0)
}

pub(crate) fn add_invite<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    code: &[u8; 32],
    life_ms: u64,
    uses: u32,
) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    require((1..=limits::INVITE_LIFE_MS_MAX).contains(&life_ms) && uses > 0, ErrorCode::InvalidField)?;
    sequence::require_member(overlay, scope)?;
    group::open_settings(overlay, scope)?;
    require(admission::may_add(overlay, scope, scope.actor)?, ErrorCode::Forbidden)?;
    let key = key::invite(scope.app, scope.conversation, code);
    if overlay.load::<Invite>(&key)?.is_some() {
        return Ok(done(true));
    }
    let now_ms = overlay.time_ms;
    let mut working = 0;
    for (key, invite) in overlay.scan(&key::invites(scope.app, scope.conversation), limits::GROUP_INVITES)? {
        match admission::works(overlay, scope, &Invite::from_bytes(&invite))? {
            true => working += 1,
            false => overlay.remove(key),
        }
    }
    require(working < limits::GROUP_INVITES, ErrorCode::LimitReached)?;
    overlay.store(key, &Invite { by: scope.actor.clone(), expires_ms: now_ms.saturating_add(life_ms), uses });
    admission::note_invite(overlay, scope, code)?;
    Ok(done(false))
}

/// The creator of the invite or an admin revokes it.
pub(crate) fn revoke_invite<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    code: &[u8; 32],
) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    let (_, actor) = sequence::require_member(overlay, scope)?;
    let key = key::invite(scope.app, scope.conversation, code);
    let Some(invite) = overlay.load::<Invite>(&key)? else { return Ok(done(true)) };
    require(actor.role >= Role::Admin || invite.by == *scope.actor, ErrorCode::Forbidden)?;
    overlay.remove(key);
    Ok(done(false))
}

fn use_invite<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, code: &[u8; 32]) -> ApplyResult<(), V> {
    let key = key::invite(scope.app, scope.conversation, code);
    let mut invite = valid_invite(overlay, scope, code)?;
    admission::note_entry(overlay, scope, scope.actor, &invite.by, Some(code))?;
    invite.uses -= 1;
    if invite.uses == 0 {
        overlay.remove(key);
    } else {
        overlay.store(key, &invite);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::command::ConversationCommand::{
        self, AddInvite, AnswerJoin, ChangeGroup, CreateGroup, Join, RevokeInvite,
    };
    use crate::errors::ErrorCode;
    use crate::event::{Committed, Event};
    use crate::group::{GroupChange, GroupKind, JoinMode};
    use crate::ids::ConversationId;
    use crate::sealed::SealedText;
    use crate::state::query;
    use crate::state::testing::{Shard, app, by, duplicate, group, join, ok, rejected, user, users};

    fn of(kind: GroupKind) -> (Shard, ConversationId) {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("owner", &g, CreateGroup { name: "Team".into(), members: users(&["bob"]), kind });
        (shard, g)
    }

    fn with(code: u8) -> ConversationCommand {
        Join { invite: Some([code; 32]), text: SealedText::default() }
    }

    #[test]
    fn a_work_group_is_not_there_for_strangers_and_an_invite_lets_so_many_in() {
        let (mut shard, g) = of(GroupKind::Work);
        assert_eq!(shard.act("eve", &g, join()), rejected(ErrorCode::NotAMember));
        let invite = AddInvite { code: [1; 32], life_ms: 60_000, uses: 2 };
        assert_eq!(shard.act("bob", &g, invite.clone()), ok(0), "members bring others in");
        assert_eq!(shard.act("bob", &g, invite), duplicate(0));
        assert_eq!(shard.act("eve", &g, with(2)), rejected(ErrorCode::InviteInvalid));
        assert_eq!(shard.act("eve", &g, with(1)), ok(2));
        assert_eq!(shard.act("eve", &g, with(1)), rejected(ErrorCode::AlreadyMember));
        assert_eq!(shard.act("dave", &g, with(1)), ok(3));
        assert_eq!(shard.act("frank", &g, with(1)), rejected(ErrorCode::InviteInvalid), "it is used up");
        assert_eq!(shard.inline(&g, 3), Event::Joined { users: users(&["dave"]), by: user("dave") });
    }

    #[test]
    fn a_made_up_invite_shows_nothing_of_a_hidden_group() {
        let answers = |mut shard: Shard| {
            let g = group(1);
            let members = users(&["bob"]);
            shard.act("owner", &g, CreateGroup { name: "Team".into(), members, kind: GroupKind::Work });
            shard.act("owner", &g, ConversationCommand::Ban { user: user("bob"), duration_ms: None });
            shard.act("owner", &g, AddInvite { code: [1; 32], life_ms: 60_000, uses: 9 });
            assert_eq!(shard.act("bob", &g, with(1)), rejected(ErrorCode::Banned), "a valid invite gets the reason");
            let banned = shard.act("bob", &g, with(2));
            shard.act("owner", &g, ConversationCommand::Dissolve);
            [banned, shard.act("eve", &g, with(2))]
        };
        assert_eq!(answers(Shard::default()), [ErrorCode::InviteInvalid; 2].map(rejected));
        assert_eq!(answers(Shard::at_level(5)), [ErrorCode::Banned, ErrorCode::GroupDissolved].map(rejected));
    }

    #[test]
    fn an_invite_ends_with_its_time_or_when_it_is_taken_back() {
        let (mut shard, g) = of(GroupKind::Work);
        // The clock is 1000 times the log index.
        shard.act("bob", &g, AddInvite { code: [1; 32], life_ms: 1_500, uses: 9 });
        assert_eq!(shard.act("eve", &g, with(1)), ok(2));
        assert_eq!(shard.act("dave", &g, with(1)), rejected(ErrorCode::InviteInvalid));
        shard.act("owner", &g, AddInvite { code: [2; 32], life_ms: 60_000, uses: 9 });
        assert_eq!(shard.act("bob", &g, RevokeInvite { code: [2; 32] }), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("owner", &g, RevokeInvite { code: [2; 32] }), ok(0));
        assert_eq!(shard.act("dave", &g, with(2)), rejected(ErrorCode::InviteInvalid));
    }

    #[test]
    fn where_admins_are_asked_they_hear_of_it_and_decide() {
        let (mut shard, g) = of(GroupKind::Public);
        shard.act("owner", &g, ChangeGroup { change: GroupChange::Join(JoinMode::Approval) });
        let delta = shard.entry(vec![by("eve", &g, Join { invite: None, text: SealedText::new("please") })]);
        assert_eq!(delta.outcomes, [ok(0)]);
        let [Committed::JoinAsked { user: who, text, admins, .. }] = &delta.events[..] else {
            panic!("{:?}", delta.events)
        };
        assert_eq!((who, text.as_str(), admins.as_slice()), (&user("eve"), "please", &users(&["owner"])[..]));
        assert_eq!(shard.act("eve", &g, join()), duplicate(0));
        let waiting = query::join_requests(&shard.state, &app(), &g, None, 10).unwrap();
        assert_eq!((waiting.items.len(), waiting.items[0].0.as_str()), (1, "eve"));
        let answer = |accept| AnswerJoin { user: user("eve"), accept };
        assert_eq!(shard.act("bob", &g, answer(true)), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("owner", &g, answer(false)), ok(0));
        assert_eq!(shard.act("owner", &g, answer(true)), rejected(ErrorCode::UserNotFound));
        shard.act("eve", &g, join());
        assert_eq!(shard.act("owner", &g, answer(true)), ok(3));
        assert_eq!(shard.inline(&g, 3), Event::Joined { users: users(&["eve"]), by: user("owner") });
        assert!(query::join_requests(&shard.state, &app(), &g, None, 10).unwrap().items.is_empty());
    }
}
