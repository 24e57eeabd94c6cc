//! Imported groups. A group is created without members, gets its history, then its members, and is opened last.

use std::collections::BTreeMap;

use super::progress::ImportProgress;
use crate::app::{is_reserved, is_system, system_user};
use crate::errors::ErrorCode;
use crate::event::{Event, Role};
use crate::group::{GroupChange, GroupSettings, PINS_ATTRIBUTE};
use crate::ids::UserId;
use crate::import::{ImportContent, ImportItem, start_id};
use crate::level::since;
use crate::permission::PermissionSet;
use crate::sealed::{SealedText, Words};
use crate::state::groups::{findable, group, members, moderation};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, require};
use crate::state::record::{Ban, Conversation, ImportedId, Member, Nickname};
use crate::state::view::View;
use crate::state::{counts, key, pictures, query, sequence};
use crate::{limits, text};

pub(super) fn change<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    item: &ImportItem,
) -> ApplyResult<(), V> {
    let scope = progress.scope(&item.user);
    group::require_group(&scope)?;
    let exists = sequence::conversation(overlay, &scope)?.is_some();
    match &item.content {
        ImportContent::Group { name, settings } if !exists => create(overlay, progress, item, name, settings),
        _ if !exists => Err(ApplyError::Rejected(ErrorCode::NotAMember)),
        // An old export of this cluster must not bring back members who were removed since.
        _ if !progress.history.is_created => Ok(()),
        ImportContent::Member { role, nickname, muted_until_ms } => {
            add_member(overlay, progress, &item.user, (*role, *muted_until_ms), nickname.as_ref())
        }
        ImportContent::Ban { until_ms } => ban(overlay, progress, &item.user, *until_ms),
        ImportContent::Picture { picture } if !progress.history.is_open => {
            require(crate::picture::fits(picture), ErrorCode::InvalidField)?;
            let mut settings = group::settings(overlay, &scope)?;
            settings.change(&pictures::change_to(picture), 0);
            require(is_valid(&settings), ErrorCode::LimitReached)?;
            group::store_settings(overlay, &scope, &settings)?;
            pictures::store_of_group(overlay, &scope, picture);
            Ok(())
        }
        ImportContent::Open { is_findable, is_dissolved, permissions } => {
            open(overlay, progress, &item.user, permissions, (*is_findable, *is_dissolved))
        }
        _ => Ok(()),
    }
}

fn create<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    item: &ImportItem,
    name: &str,
    settings: &GroupSettings,
) -> ApplyResult<(), V> {
    require(text::check_name(name).is_ok() && is_valid(settings), ErrorCode::InvalidField)?;
    // Below that level, this key is refused.
    let is_known = overlay.level >= since::GROUP_SETUP || !settings.attributes.contains_key(PINS_ATTRIBUTE);
    require(is_known, ErrorCode::InvalidField)?;
    let mut settings = settings.clone();
    settings.admins.clear();
    settings.permissions.clear();
    settings.dissolved = false;
    counts::count(overlay, progress.app, |counts| counts.groups += 1)?;
    group::store_settings(overlay, &progress.scope(&item.user), &settings)?;
    let conversation = Conversation {
        name: Some(name.to_owned()),
        created_by: item.user.clone(),
        created_ms: item.time_ms,
        head: 0,
        members: 0,
        digest: [0; 32],
        guarded: settings.restricts_messages(),
    };
    let event = Event::GroupCreated { by: item.user.clone(), name: name.to_owned(), members: Vec::new() };
    progress.append(overlay, conversation, (&item.user, item.time_ms), event)?;
    progress.history.is_created = true;
    progress.tally.groups += 1;
    Ok(())
}

fn is_valid(settings: &GroupSettings) -> bool {
    let attribute =
        |(key, value): (&String, &String)| GroupChange::Attribute { key: key.clone(), value: Some(value.clone()) };
    let others =
        [GroupChange::Announcement(settings.announcement.clone()), GroupChange::SlowModeMs(settings.slow_mode_ms)];
    let mut changes = settings.attributes.iter().map(attribute).chain(others);
    settings.attributes.len() <= limits::ATTRIBUTES && changes.all(|change| change.check().is_ok())
}

/// It comes before the membership, so that the member can never read more.
pub(super) fn join_later<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &ImportProgress<'_>,
    user: &UserId,
) -> ApplyResult<(), V> {
    let start = ImportedId { seq: progress.stored(overlay)?.head + 1, ..ImportedId::default() };
    overlay.store(key::imported_id(progress.app, progress.conversation, start_id(user)), &start);
    Ok(())
}

fn add_member<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    user: &UserId,
    (role, muted_until_ms): (Role, u64),
    nickname: Option<&SealedText>,
) -> ApplyResult<(), V> {
    let scope = progress.scope(user);
    let mut settings = group::settings(overlay, &scope)?;
    let is_decided =
        sequence::member(overlay, &scope, user)?.is_some() || moderation::is_banned(overlay, &scope, user)?;
    if is_decided || settings.dissolved {
        return Ok(());
    }
    let mut conversation = progress.stored(overlay)?;
    require(!is_reserved(user), ErrorCode::Forbidden)?;
    require(conversation.members < settings.kind.members_max(), ErrorCode::LimitReached)?;
    require(nickname.is_none_or(|name| !name.is_empty() && name.check_label().is_ok()), ErrorCode::InvalidField)?;
    let role = match role {
        _ if settings.admins.len() >= limits::GROUP_ADMINS => Role::Member,
        Role::Owner if has_owner(overlay, &scope, &settings)? => Role::Admin,
        role => role,
    };
    if role > Role::Member {
        settings.admins.insert(user.clone());
        group::store_settings(overlay, &scope, &settings)?;
    }
    let event_seq = conversation.head + 1;
    members::add_member(overlay, &scope, &mut conversation, user, event_seq)?;
    // The first members have been there from the beginning, unless the import has said otherwise.
    let start: Option<ImportedId> = overlay.load(&key::imported_id(scope.app, scope.conversation, start_id(user)))?;
    let start = start.filter(|_| overlay.level >= since::LATE_MEMBERS);
    let joined = start.map_or(if progress.history.is_open { event_seq } else { 1 }, |start| start.seq);
    let muted_here_ms = sequence::member(overlay, &scope, user)?.map_or(0, |member| member.muted_until_ms);
    let member = Member { muted_until_ms: muted_until_ms.max(muted_here_ms), ..Member::new(role, joined, event_seq) };
    sequence::store_member(overlay, &scope, user, &member);
    overlay.store(key::conversation(scope.app, scope.conversation), &conversation);
    if let Some(nickname) = nickname {
        overlay.store(key::nickname(scope.app, scope.conversation, user), &Nickname { nickname: nickname.clone() });
    }
    progress.joined.push(user.clone());
    progress.tally.members += 1;
    Ok(())
}

fn has_owner<V: View>(
    overlay: &Overlay<'_, V>,
    scope: &CommandScope<'_>,
    settings: &GroupSettings,
) -> ApplyResult<bool, V> {
    for admin in &settings.admins {
        if sequence::member(overlay, scope, admin)?.is_some_and(|member| member.role == Role::Owner) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// An import removes no member.
fn ban<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    user: &UserId,
    until_ms: u64,
) -> ApplyResult<(), V> {
    let scope = progress.scope(user);
    let is_decided =
        sequence::member(overlay, &scope, user)?.is_some() || moderation::is_banned(overlay, &scope, user)?;
    if is_decided || until_ms <= overlay.time_ms {
        return Ok(());
    }
    let bans = overlay.scan(&key::bans(scope.app, scope.conversation), limits::GROUP_BANS)?;
    require(bans.len() < limits::GROUP_BANS, ErrorCode::LimitReached)?;
    overlay.store(key::ban(scope.app, scope.conversation, user), &Ban { until_ms, by: system_user() });
    progress.authors.entry(user.clone()).or_default();
    Ok(())
}

fn open<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    owner: &UserId,
    permissions: &BTreeMap<String, PermissionSet>,
    (is_findable, is_dissolved): (bool, bool),
) -> ApplyResult<(), V> {
    let system = system_user();
    let scope = progress.scope(&system);
    let mut conversation = progress.stored(overlay)?;
    let mut settings = group::settings(overlay, &scope)?;
    for (name, set) in permissions.iter().take(limits::PERMISSION_SETS.saturating_sub(settings.permissions.len())) {
        let mut users = set.users.clone();
        for user in &set.users {
            if sequence::member(overlay, &scope, user)?.is_none() {
                users.remove(user);
            }
        }
        let change = GroupChange::Permissions { set: name.clone(), may: set.may.clone(), users };
        if change.check().is_ok() {
            settings.change(&change, overlay.time_ms);
        }
    }
    if !has_owner(overlay, &scope, &settings)? {
        appoint_owner(overlay, &scope, &mut settings, owner, &conversation.created_by)?;
    }
    let dissolves = is_dissolved && !settings.dissolved;
    settings.dissolved |= is_dissolved;
    if dissolves {
        pictures::remove_of_group(overlay, &scope, &mut settings)?;
    }
    group::store_settings(overlay, &scope, &settings)?;
    conversation.guarded = settings.restricts_messages();
    overlay.store(key::conversation(scope.app, scope.conversation), &conversation);
    if is_findable && !settings.dissolved && conversation.members > 0 {
        match findable::set(overlay, &scope, &conversation, &settings, true) {
            Ok(_) => {}
            Err(ApplyError::Rejected(_)) => progress.tally.refused += 1,
            Err(error) => return Err(error),
        }
    }
    if dissolves {
        progress.append_undated(overlay, &system, Event::Dissolved { by: system.clone() })?;
    }
    progress.history.is_open = true;
    Ok(())
}

/// Gives a group that came without an owner the one that the import has `named`, because this shard does not know who
/// is deactivated. Older imports name none: then it is the creator, or else the first admin, or else the first member.
fn appoint_owner<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    settings: &mut GroupSettings,
    named: &UserId,
    creator: &UserId,
) -> ApplyResult<(), V> {
    let first =
        query::members(&*overlay, scope.app, scope.conversation, None, 1).map_err(ApplyError::View)?.items.pop();
    let has_room = settings.admins.len() < limits::GROUP_ADMINS;
    let candidates = if overlay.level >= since::IMPORTS_NAME_OWNERS && !is_system(named) {
        [(has_room || settings.admins.contains(named)).then(|| named.clone()), None, None]
    } else {
        [has_room.then(|| creator.clone()), settings.admins.first().cloned(), first.map(|(user, _)| user)]
    };
    for user in candidates.into_iter().flatten() {
        if let Some(member) = sequence::member(overlay, scope, &user)? {
            sequence::store_member(overlay, scope, &user, &Member { role: Role::Owner, ..member });
            settings.admins.insert(user);
            break;
        }
    }
    Ok(())
}
