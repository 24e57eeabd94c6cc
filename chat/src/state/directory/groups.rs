//! Groups whose name and members a directory owns (the group's shard). The app itself is the author of their events.

use std::collections::BTreeSet;

use super::DirectoryScope;
use crate::app::system_user;
use crate::command::{ConversationCommand, Outcome};
use crate::errors::ErrorCode;
use crate::event::Event;
use crate::group::{GroupChange, GroupKind, GroupSettings, Role};
use crate::ids::{ConversationId, GroupId, UserId};
use crate::state::groups::{group, members};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, require};
use crate::state::record::{Conversation, LinkedGroup};
use crate::state::view::View;
use crate::state::{counts, key, sequence};
use crate::{limits, text};

pub(super) struct GroupUpdate<'a> {
    pub(super) name: &'a str,
    pub(super) joining: &'a [UserId],
    pub(super) leaving: &'a [UserId],
    pub(super) members_max: u64,
}

fn is_owned_by<V: View>(
    overlay: &Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    group: &ConversationId,
) -> ApplyResult<bool, V> {
    let link = overlay.load::<LinkedGroup>(&key::directory::linked_group(directory.app, group))?;
    Ok(link.is_some_and(|link| link.directory == *directory.name))
}

/// Each event changes the stored conversation, so it is read again for the next one.
fn conversation<V: View>(overlay: &Overlay<'_, V>, scope: &CommandScope<'_>) -> ApplyResult<Conversation, V> {
    sequence::conversation(overlay, scope)?.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))
}

/// Those of the users who are members, or those who are not, without duplicates.
fn select<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    users: &[UserId],
    are_members: bool,
) -> ApplyResult<Vec<UserId>, V> {
    let mut selected = BTreeSet::new();
    for user in users {
        if sequence::member(overlay, scope, user)?.is_some() == are_members {
            selected.insert(user.clone());
        }
    }
    Ok(selected.into_iter().collect())
}

pub(super) fn update<V: View>(
    overlay: &mut Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    group: GroupId,
    update: &GroupUpdate<'_>,
) -> ApplyResult<Outcome, V> {
    let id = ConversationId::from(group);
    let actor = system_user();
    let scope = &CommandScope { app: directory.app, conversation: &id, actor: &actor };
    require(text::check_name(update.name).is_ok(), ErrorCode::InvalidField)?;
    require(update.joining.len() + update.leaving.len() <= limits::INVITE_USERS, ErrorCode::LimitReached)?;
    let before = sequence::conversation(overlay, scope)?;
    require(before.is_none() || is_owned_by(overlay, directory, &id)?, ErrorCode::GroupExists)?;
    let joining = select(overlay, scope, update.joining, false)?;
    let leaving = select(overlay, scope, update.leaving, true)?;
    let members_before = before.as_ref().map_or(0, |stored| stored.members);
    let members_after = (members_before + joining.len() as u64).saturating_sub(leaving.len() as u64);
    let members_max = update.members_max.min(GroupKind::Community.members_max());
    require(joining.is_empty() || members_after <= members_max, ErrorCode::LimitReached)?;
    match &before {
        None => create(overlay, directory, scope, update.name)?,
        Some(_) => _ = group::change(overlay, scope, &GroupChange::Name(update.name.to_owned()))?,
    }
    for user in leaving {
        let mut stored = conversation(overlay, scope)?;
        members::remove_member(overlay, scope, &mut stored, &user)?;
        sequence::append(overlay, scope, stored, Event::Kicked { user, by: system_user() })?;
    }
    if !joining.is_empty() {
        let mut stored = conversation(overlay, scope)?;
        for user in &joining {
            members::add_member(overlay, scope, &mut stored, user, 0)?;
        }
        sequence::append(overlay, scope, stored, Event::Joined { users: joining, by: system_user() })?;
    }
    let settings = group::settings(overlay, scope)?;
    if members_after > settings.kind.members_max() {
        // A directory cannot choose the kind, and its group of all employees has to fit.
        group::store_settings(overlay, scope, &GroupSettings { kind: GroupKind::Community, ..settings })?;
    }
    let head = conversation(overlay, scope)?.head;
    Ok(done(before.is_some_and(|before| before.head == head)))
}

/// The group has no owner, until the app names one.
fn create<V: View>(
    overlay: &mut Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    scope: &CommandScope<'_>,
    name: &str,
) -> ApplyResult<(), V> {
    counts::count(overlay, scope.app, |counts| counts.groups += 1)?;
    let link = LinkedGroup { directory: directory.name.clone() };
    overlay.store(key::directory::linked_group(scope.app, scope.conversation), &link);
    let mut settings = GroupSettings::new(GroupKind::Work);
    // So clients that know nothing of directories do not offer it to members.
    settings.rights.invite = Role::Owner;
    group::store_settings(overlay, scope, &settings)?;
    let conversation = Conversation {
        name: Some(name.to_owned()),
        created_by: system_user(),
        created_ms: overlay.time_ms,
        head: 0,
        members: 0,
        digest: [0; 32],
        guarded: settings.restricts_messages(),
    };
    let event = Event::GroupCreated { by: system_user(), name: name.to_owned(), members: Vec::new() };
    sequence::append(overlay, scope, conversation, event).map(drop)
}

pub(super) fn dissolve<V: View>(
    overlay: &mut Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    group: GroupId,
) -> ApplyResult<Outcome, V> {
    let id = ConversationId::from(group);
    if !is_owned_by(overlay, directory, &id)? {
        return Ok(done(true));
    }
    let outcome =
        group::dissolve(overlay, &CommandScope { app: directory.app, conversation: &id, actor: &system_user() })?;
    overlay.remove(key::directory::linked_group(directory.app, &id));
    Ok(outcome)
}

/// Rejects a command that changes what a directory owns of the group. Other commands, such as messages, read nothing.
pub(crate) fn require_not_owned<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: &ConversationCommand,
) -> ApplyResult<(), V> {
    // No user can join by themselves: the group takes an invite, and there is none.
    let is_owned = matches!(
        command,
        ConversationCommand::Leave
            | ConversationCommand::Invite { .. }
            | ConversationCommand::Kick { .. }
            | ConversationCommand::Ban { .. }
            | ConversationCommand::AddInvite { .. }
            | ConversationCommand::Dissolve
            | ConversationCommand::ChangeGroup {
                change: GroupChange::Name(_) | GroupChange::Join(_) | GroupChange::Findable(_)
            }
    );
    let is_owned = is_owned || matches!(command, ConversationCommand::Restore);
    if !is_owned || overlay.load::<LinkedGroup>(&key::directory::linked_group(scope.app, scope.conversation))?.is_none()
    {
        return Ok(());
    }
    // Strangers do not learn that the group exists.
    sequence::require_member(overlay, scope)?;
    Err(ApplyError::Rejected(ErrorCode::ManagedByDirectory))
}
