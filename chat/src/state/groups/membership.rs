//! Users join and leave groups. Each change is an event, and former members do not receive later ones.

use super::group::{self, other_users, require_group};
use super::members::{add_member, remove_member};
use super::{admission, moderation, writers};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Event, Role};
use crate::ids::UserId;
use crate::limits;
use crate::sealed::{SealedText, Words};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::Nickname;
use crate::state::view::View;
use crate::state::{key, sequence};

pub(crate) fn leave<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    let (mut conversation, member) = sequence::require_member(overlay, scope)?;
    let may_leave =
        member.role != Role::Owner || conversation.members == 1 || group::settings(overlay, scope)?.dissolved;
    require(may_leave, ErrorCode::OwnerMustStay)?;
    remove_member(overlay, scope, &mut conversation, scope.actor)?;
    let event = Event::Left { user: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

/// Adds all users who are not members yet, or none if there are too many.
pub(crate) fn invite<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    users: &[UserId],
) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    require(!users.is_empty(), ErrorCode::InvalidField)?;
    require(users.len() <= limits::INVITE_USERS, ErrorCode::LimitReached)?;
    let (mut conversation, _) = sequence::require_member(overlay, scope)?;
    let settings = group::open_settings(overlay, scope)?;
    require(admission::may_add(overlay, scope, scope.actor)?, ErrorCode::Forbidden)?;
    let mut new = Vec::new();
    for user in other_users(scope, users) {
        if sequence::member(overlay, scope, &user)?.is_none() || writers::is_writer(overlay, scope, &user)? {
            admission::require_admissible(overlay, scope, &user)?;
            new.push(user);
        }
    }
    require(!new.is_empty(), ErrorCode::AlreadyMember)?;
    require(settings.holds(conversation.members + new.len() as u64), ErrorCode::LimitReached)?;
    for user in &new {
        admission::note_entry(overlay, scope, user, scope.actor, None)?;
        add_member(overlay, scope, &mut conversation, user, 0)?;
    }
    let event = Event::Joined { users: new, by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

/// The actor's role must be higher than that of the removed member.
pub(crate) fn kick<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
) -> ApplyResult<Outcome, V> {
    let (mut conversation, actor) = moderation::require_moderator(overlay, scope)?;
    let member = sequence::member(overlay, scope, user)?.ok_or(ApplyError::Rejected(ErrorCode::UserNotFound))?;
    actor.require_may_moderate(user, &member)?;
    remove_member(overlay, scope, &mut conversation, user)?;
    let event = Event::Kicked { user: user.clone(), by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

/// Sets or removes the actor's own nickname in the group.
pub(crate) fn set_nickname<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    nickname: Option<&SealedText>,
) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    let is_valid = |name: &SealedText| !name.is_empty() && name.check_label().is_ok();
    require(nickname.is_none_or(is_valid), ErrorCode::InvalidField)?;
    let (conversation, _) = sequence::require_member(overlay, scope)?;
    group::open_settings(overlay, scope)?;
    let key = key::nickname(scope.app, scope.conversation, scope.actor);
    let stored = overlay.load::<Nickname>(&key)?.map(|stored| stored.nickname);
    if stored.as_ref() == nickname {
        return Ok(done(true));
    }
    match nickname {
        Some(nickname) => overlay.store(key, &Nickname { nickname: nickname.clone() }),
        None => overlay.remove(key),
    }
    let event = Event::NicknameChanged { user: scope.actor.clone(), nickname: nickname.cloned() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

#[cfg(test)]
mod tests {
    use crate::command::ConversationCommand::{Invite, Kick, Leave, SetRole};
    use crate::errors::ErrorCode;
    use crate::event::{Event, Role};
    use crate::ids::ConversationId;
    use crate::limits;
    use crate::state::query;
    use crate::state::record::Member;
    use crate::state::testing::{Shard, app, create, group, join, ok, private, rejected, send, user, users};

    fn team() -> (Shard, ConversationId) {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("owner", &g, create("Team", &["admin", "member"]));
        shard.act("owner", &g, SetRole { user: user("admin"), role: Role::Admin });
        (shard, g)
    }

    fn member(shard: &Shard, g: &ConversationId, name: &str) -> Option<Member> {
        query::member(&shard.state, &app(), g, &user(name)).unwrap()
    }

    fn kick(name: &str) -> crate::command::ConversationCommand {
        Kick { user: user(name) }
    }

    #[test]
    fn joining_needs_the_id_of_a_group_that_has_members() {
        let (mut shard, g) = team();
        assert_eq!(shard.act("new", &group(2), join()), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.act("new", &private("new", "owner"), join()), rejected(ErrorCode::InvalidField));
        assert_eq!(shard.act("new", &g, join()), ok(3));
        assert_eq!(shard.act("new", &g, join()), rejected(ErrorCode::AlreadyMember));
        assert_eq!(shard.inline(&g, 3), Event::Joined { users: users(&["new"]), by: user("new") });
        assert_eq!(member(&shard, &g, "new"), Some(Member::new(Role::Member, 3, 3)));
    }

    #[test]
    fn the_last_one_out_ends_the_group() {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("owner", &g, create("Team", &["bob"]));
        assert_eq!(shard.act("owner", &g, Leave), rejected(ErrorCode::OwnerMustStay));
        assert_eq!(shard.act("bob", &g, Leave), ok(2));
        assert_eq!(shard.act("bob", &g, Leave), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.act("owner", &g, Leave), ok(3));
        assert_eq!(shard.act("bob", &g, join()), rejected(ErrorCode::NotAMember));
        let record = query::conversation(&shard.state, &app(), &g).unwrap().unwrap();
        assert_eq!((record.head, record.members), (3, 0));
        assert_eq!(shard.announced()[2..], [(3, "bob".into(), 2, false), (4, "owner".into(), 3, false)]);
    }

    #[test]
    fn coming_back_is_a_new_membership() {
        let (mut shard, g) = team();
        shard.act("member", &g, Leave);
        shard.act("owner", &g, send(1, "while away"));
        assert_eq!(shard.act("admin", &g, Invite { users: users(&["member"]) }), ok(5));
        assert_eq!(member(&shard, &g, "member"), Some(Member::new(Role::Member, 5, 0)));
        assert_eq!(query::unread(&shard.state, &app(), &g, &user("member")).unwrap(), Some(1));
    }

    #[test]
    fn invites_are_the_admins_and_pass_over_who_is_in() {
        let (mut shard, g) = team();
        let invite = |names: &[&str]| Invite { users: users(names) };
        assert_eq!(shard.act("member", &g, invite(&["new"])), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("eve", &g, invite(&["new"])), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.act("admin", &g, invite(&[])), rejected(ErrorCode::InvalidField));
        assert_eq!(shard.act("admin", &g, invite(&["member", "admin"])), rejected(ErrorCode::AlreadyMember));
        assert_eq!(shard.act("admin", &g, invite(&["x", "member", "x", "y"])), ok(3));
        assert_eq!(shard.inline(&g, 3), Event::Joined { users: users(&["x", "y"]), by: user("admin") });
        assert_eq!(query::conversation(&shard.state, &app(), &g).unwrap().unwrap().members, 5);
    }

    #[test]
    fn a_kick_needs_a_higher_rank() {
        let (mut shard, g) = team();
        shard.act("new", &g, join());
        assert_eq!(shard.act("member", &g, kick("new")), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("admin", &g, kick("owner")), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("admin", &g, kick("admin")), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("admin", &g, kick("stranger")), rejected(ErrorCode::UserNotFound));
        assert_eq!(shard.act("admin", &g, kick("member")), ok(4));
        assert_eq!(shard.act("owner", &g, kick("admin")), ok(5));
        assert_eq!(shard.inline(&g, 4), Event::Kicked { user: user("member"), by: user("admin") });
        assert_eq!(shard.act("member", &g, send(1, "still here?")), rejected(ErrorCode::NotAMember));
    }

    #[test]
    fn a_full_group_takes_no_new_member_and_members_come_in_pages() {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("owner", &g, create("Crowd", &[]));
        let all: Vec<_> = (0..limits::GROUP_MEMBERS - 1).map(|n| user(&format!("u{n:05}"))).collect();
        for users in all.chunks(limits::INVITE_USERS) {
            let outcome = shard.act("owner", &g, Invite { users: users.to_vec() });
            assert_eq!(outcome, ok(shard.head(&g)));
        }
        assert_eq!(query::conversation(&shard.state, &app(), &g).unwrap().unwrap().members, 10_000);
        assert_eq!(shard.act("late", &g, join()), rejected(ErrorCode::LimitReached));
        assert_eq!(shard.act("owner", &g, Invite { users: users(&["late"]) }), rejected(ErrorCode::LimitReached));
        let page = |after: Option<&str>| {
            query::members(&shard.state, &app(), &g, after.map(user).as_ref(), limits::LIST_PAGE).unwrap()
        };
        let first = page(None);
        assert_eq!((first.items[0].0.as_str(), first.items.len(), first.more), ("owner", 500, true));
        let last = page(Some("u09990"));
        assert_eq!((last.items[0].0.as_str(), last.items.len(), last.more), ("u09991", 8, false));
    }
}
