//! Creates, changes and dissolves groups, and assigns roles.

use std::collections::BTreeSet;

use super::{attributes, findable, members, writers};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Event, Role};
use crate::group::{GroupChange, GroupKind, GroupSettings, JoinMode, LIVE_ATTRIBUTE};
use crate::ids::{ConversationId, UserId};
use crate::permission::Permission;
use crate::sealed::SealedText;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, made, require};
use crate::state::record::{Conversation, Member};
use crate::state::view::View;
use crate::state::{counts, key, outbox, pictures, sequence};
use crate::{limits, picture, text};

/// Rejects the command for private conversations.
pub(crate) fn require_group<E>(scope: &CommandScope<'_>) -> Result<(), ApplyError<E>> {
    require(matches!(scope.conversation, ConversationId::Group(_)), ErrorCode::InvalidField)
}

/// Returns `users` without the actor and duplicates, in the given order.
pub(crate) fn other_users(scope: &CommandScope<'_>, users: &[UserId]) -> Vec<UserId> {
    let mut seen = BTreeSet::from([scope.actor]);
    users.iter().filter(|user| seen.insert(user)).cloned().collect()
}

/// The group's settings. A group without stored settings has those of a public one.
pub(crate) fn settings<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<GroupSettings, V> {
    let stored = overlay.load(&key::group_settings(scope.app, scope.conversation))?;
    Ok(stored.unwrap_or_else(|| GroupSettings::new(GroupKind::default())))
}

pub(crate) fn store_settings<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    settings: &GroupSettings,
) -> ApplyResult<(), V> {
    attributes::update(overlay, scope, &settings.attributes)?;
    overlay.store(key::group_settings(scope.app, scope.conversation), settings);
    Ok(())
}

/// The group's settings, if it is not dissolved.
pub(crate) fn open_settings<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
) -> ApplyResult<GroupSettings, V> {
    let settings = settings(overlay, scope)?;
    require(!settings.dissolved, ErrorCode::GroupDissolved)?;
    Ok(settings)
}

pub(crate) fn create<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    name: &str,
    members: &[UserId],
    kind: GroupKind,
    changes: &[GroupChange],
) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    require(text::check_name(name).is_ok(), ErrorCode::InvalidField)?;
    require(members.len() <= limits::INVITE_USERS, ErrorCode::LimitReached)?;
    if let Some(stored) = sequence::conversation(overlay, scope)? {
        let is_repetition = stored.created_by == *scope.actor
            && stored.name.as_deref() == Some(name)
            && settings(overlay, scope)?.kind == kind;
        require(is_repetition, ErrorCode::GroupExists)?;
        return Ok(Outcome::Applied { seq: 1, duplicate: true });
    }
    let members = other_users(scope, members);
    counts::count(overlay, scope.app, |counts| counts.groups += 1)?;
    let mut settings = first_settings(kind, changes, overlay.time_ms)?;
    let has_owner = !sequence::is_app_outside(scope, scope.actor);
    if has_owner {
        sequence::store_member(overlay, scope, scope.actor, &Member::new(Role::Owner, 1, 1));
        outbox::push_list_change(overlay, scope, scope.actor, 1, true)?;
        settings.admins.insert(scope.actor.clone());
    }
    for user in &members {
        sequence::store_member(overlay, scope, user, &Member::new(Role::Member, 1, 0));
        outbox::push_list_change(overlay, scope, user, 1, true)?;
    }
    store_settings(overlay, scope, &settings)?;
    let conversation = Conversation {
        name: Some(name.to_owned()),
        created_by: scope.actor.clone(),
        created_ms: overlay.time_ms,
        head: 0,
        members: members.len() as u64 + u64::from(has_owner),
        digest: [0; 32],
        guarded: settings.restricts_messages(),
    };
    if changes.contains(&GroupChange::Findable(true)) {
        findable::set(overlay, scope, &conversation, &settings, true)?;
    }
    let event = Event::GroupCreated { by: scope.actor.clone(), name: name.to_owned(), members };
    sequence::append(overlay, scope, conversation, event).map(made)
}

fn first_settings<E>(kind: GroupKind, changes: &[GroupChange], now_ms: u64) -> Result<GroupSettings, ApplyError<E>> {
    let mut settings = GroupSettings::new(kind);
    for change in changes {
        // Only members can have permissions, and that is checked when they are granted.
        require(change.check().is_ok() && !matches!(change, GroupChange::Permissions { .. }), ErrorCode::InvalidField)?;
        settings.change(change, now_ms);
    }
    require(settings.attributes.len() <= limits::ATTRIBUTES, ErrorCode::LimitReached)?;
    Ok(settings)
}

/// Makes the previous owner an admin.
fn demote_owner<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    settings: &GroupSettings,
) -> ApplyResult<(), V> {
    for admin in &settings.admins {
        if let Some(member) = sequence::member(overlay, scope, admin)?.filter(|member| member.role == Role::Owner) {
            sequence::store_member(overlay, scope, admin, &Member { role: Role::Admin, ..member });
        }
    }
    Ok(())
}

/// A change without effect creates no event.
pub(crate) fn change<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    change: &GroupChange,
) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    require(change.check().is_ok(), ErrorCode::InvalidField)?;
    let (mut conversation, actor) = sequence::require_member(overlay, scope)?;
    let mut settings = open_settings(overlay, scope)?;
    let permitted = change.is_info() && settings.grants(scope.actor, Permission::ChangeInfo);
    require(permitted || actor.role >= change.needs(&settings.rights), ErrorCode::Forbidden)?;
    if let GroupChange::Permissions { users, .. } = change {
        for user in users {
            require(sequence::member(overlay, scope, user)?.is_some(), ErrorCode::UserNotFound)?;
        }
    }
    let mut changed = settings.change(change, overlay.time_ms);
    require(settings.join == JoinMode::Open || !settings.is_live(), ErrorCode::LiveNeedsOpenGroup)?;
    require(settings.attributes.len() <= limits::ATTRIBUTES, ErrorCode::LimitReached)?;
    require(settings.permissions.len() <= limits::PERMISSION_SETS, ErrorCode::LimitReached)?;
    if matches!(change, GroupChange::Join(mode) if *mode != JoinMode::Open) {
        conversation = members::dismiss_writers(overlay, scope, conversation)?;
    }
    if let GroupChange::Name(name) = change {
        changed = conversation.name.as_ref() != Some(name);
        conversation.name = Some(name.clone());
    }
    match change {
        GroupChange::Findable(on) => changed = findable::set(overlay, scope, &conversation, &settings, *on)?,
        GroupChange::Name(_) | GroupChange::Join(_) => findable::update(overlay, scope, &conversation, &settings)?,
        GroupChange::Attribute { key, .. } if changed && key == picture::AVATAR => {
            pictures::remove_of_group(overlay, scope, &mut settings)?;
        }
        _ => {}
    }
    if !changed {
        return Ok(done(true));
    }
    conversation.guarded = settings.restricts_messages();
    store_settings(overlay, scope, &settings)?;
    let event = Event::GroupChanged { change: change.clone(), by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

/// It needs the same right as a change of the attribute, and has the same event.
pub(crate) fn set_picture<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    picture: &SealedText,
) -> ApplyResult<Outcome, V> {
    require(picture::fits(picture), ErrorCode::InvalidField)?;
    let outcome = change(overlay, scope, &pictures::change_to(picture))?;
    pictures::store_of_group(overlay, scope, picture);
    Ok(outcome)
}

/// The owner dissolves the group. Members can still read it and leave.
pub(crate) fn dissolve<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    let (mut conversation, actor) = sequence::require_member(overlay, scope)?;
    require(actor.role == Role::Owner, ErrorCode::Forbidden)?;
    let mut settings = settings(overlay, scope)?;
    if settings.dissolved {
        return Ok(done(true));
    }
    settings.dissolved = true;
    if settings.attributes.remove(LIVE_ATTRIBUTE).is_some() {
        overlay.remove(key::live_room(scope.app, scope.conversation));
    }
    findable::remove(overlay, scope)?;
    pictures::remove_of_group(overlay, scope, &mut settings)?;
    conversation.guarded = true;
    store_settings(overlay, scope, &settings)?;
    sequence::append(overlay, scope, conversation, Event::Dissolved { by: scope.actor.clone() }).map(made)
}

/// The app reopens a dissolved group. Its picture, its live room and its entry in the search do not return.
pub(crate) fn restore<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    let (mut conversation, _) = sequence::require_member(overlay, scope)?;
    require(crate::app::is_system(scope.actor), ErrorCode::Forbidden)?;
    let mut settings = settings(overlay, scope)?;
    if !settings.dissolved {
        return Ok(done(true));
    }
    settings.dissolved = false;
    conversation.guarded = settings.restricts_messages();
    store_settings(overlay, scope, &settings)?;
    // The protocol has no event for this. After this one, clients ask again whether they may write.
    let event = Event::GroupChanged { change: GroupChange::MuteAll(settings.mute_all), by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

/// Only the owner or the app can assign roles. When the ownership is transferred, the previous owner becomes an admin,
/// with the same event.
pub(crate) fn set_role<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    user: &UserId,
    role: Role,
) -> ApplyResult<Outcome, V> {
    require_group(scope)?;
    let (conversation, actor) = sequence::require_member(overlay, scope)?;
    require(actor.role == Role::Owner, ErrorCode::Forbidden)?;
    let Some(mut member) = sequence::member(overlay, scope, user)? else {
        return Err(ApplyError::Rejected(ErrorCode::UserNotFound));
    };
    if member.role == role {
        return Ok(done(true));
    }
    require(member.role != Role::Owner, ErrorCode::OwnerMustStay)?;
    let mut settings = open_settings(overlay, scope)?;
    if role == Role::Member {
        settings.admins.remove(user);
    } else {
        settings.admins.insert(user.clone());
    }
    require(settings.admins.len() <= limits::GROUP_ADMINS, ErrorCode::LimitReached)?;
    store_settings(overlay, scope, &settings)?;
    if role == Role::Owner {
        demote_owner(overlay, scope, &settings)?;
    }
    writers::promote(overlay, scope, &conversation, user)?;
    super::admission::note_role(overlay, scope, user, role)?;
    member.role = role;
    sequence::store_member(overlay, scope, user, &member);
    let event = Event::RoleChanged { user: user.clone(), role, by: scope.actor.clone() };
    sequence::append(overlay, scope, conversation, event).map(made)
}

#[cfg(test)]
mod tests {
    use crate::command::ConversationCommand::{CreateGroup, SetRole};
    use crate::errors::ErrorCode;
    use crate::event::{Event, Role};
    use crate::group::GroupKind;
    use crate::ids::ConversationId;
    use crate::limits;
    use crate::state::query;
    use crate::state::testing::{Shard, app, create, duplicate, group, ok, private, rejected, user, users};

    fn role(shard: &Shard, group: &ConversationId, name: &str) -> Option<Role> {
        query::role(&shard.state, &app(), group, &user(name)).unwrap()
    }

    fn give(name: &str, role: Role) -> crate::command::ConversationCommand {
        SetRole { user: user(name), role }
    }

    #[test]
    fn the_creator_owns_the_group_and_each_member_is_listed_once() {
        let mut shard = Shard::default();
        let g = group(1);
        assert_eq!(shard.act("alice", &g, create("Team", &["bob", "alice", "bob"])), ok(1));
        let announced = shard.announced();
        assert_eq!(announced, [(1, "alice".into(), 1, true), (2, "bob".into(), 1, true)]);
        assert_eq!((role(&shard, &g, "alice"), role(&shard, &g, "bob")), (Some(Role::Owner), Some(Role::Member)));
        let members = users(&["bob"]);
        assert_eq!(shard.inline(&g, 1), Event::GroupCreated { by: user("alice"), name: "Team".into(), members });
        let unread = |name| query::unread(&shard.state, &app(), &g, &user(name)).unwrap();
        assert_eq!((unread("alice"), unread("bob")), (Some(0), Some(1)));
    }

    #[test]
    fn creating_again_is_a_repetition_only_by_the_same_user_under_the_same_name() {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("alice", &g, create("Team", &[]));
        assert_eq!(shard.act("alice", &g, create("Team", &["bob"])), duplicate(1));
        assert_eq!(role(&shard, &g, "bob"), None);
        assert_eq!(shard.act("alice", &g, create("Other", &[])), rejected(ErrorCode::GroupExists));
        assert_eq!(shard.act("bob", &g, create("Team", &[])), rejected(ErrorCode::GroupExists));
    }

    #[test]
    fn limits_and_names_are_checked() {
        let mut shard = Shard::default();
        assert_eq!(shard.act("alice", &group(1), create(" ", &[])), rejected(ErrorCode::InvalidField));
        assert_eq!(shard.act("alice", &private("alice", "bob"), create("x", &[])), rejected(ErrorCode::InvalidField));
        let members = (0..=limits::INVITE_USERS).map(|n| user(&format!("u{n}"))).collect();
        let crowd = CreateGroup { name: "x".into(), members, kind: GroupKind::Public };
        assert_eq!(shard.act("alice", &group(1), crowd), rejected(ErrorCode::LimitReached));
        assert_eq!(shard.state, Shard::default().state);
    }

    #[test]
    fn the_owner_gives_roles_and_there_is_always_one_owner() {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("alice", &g, create("Team", &["bob", "carol"]));
        assert_eq!(shard.act("bob", &g, give("carol", Role::Admin)), rejected(ErrorCode::Forbidden));
        assert_eq!(shard.act("eve", &g, give("carol", Role::Admin)), rejected(ErrorCode::NotAMember));
        assert_eq!(shard.act("alice", &g, give("eve", Role::Admin)), rejected(ErrorCode::UserNotFound));
        assert_eq!(shard.act("alice", &g, give("alice", Role::Member)), rejected(ErrorCode::OwnerMustStay));
        assert_eq!(shard.act("alice", &g, give("bob", Role::Admin)), ok(2));
        assert_eq!(shard.act("alice", &g, give("bob", Role::Admin)), duplicate(0));
        assert_eq!(shard.act("alice", &g, give("bob", Role::Owner)), ok(3));
        assert_eq!((role(&shard, &g, "alice"), role(&shard, &g, "bob")), (Some(Role::Admin), Some(Role::Owner)));
        let by = user("alice");
        let user = user("bob");
        assert_eq!(shard.inline(&g, 3), Event::RoleChanged { user, role: Role::Owner, by });
    }
}
