//! Applies and reads what [`crate::team`] describes (metadata shard).

use bytes::Bytes;

use super::app::{require_app, store_api_key};
use crate::app::NewApiKey;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::{AppId, GroupId, KeyId};
use crate::level::since;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::record::{AppLogo, AppPeople, AppTeam, HookMaker, IncomingHook, Record, WaitingNewcomer};
use crate::state::view::View;
use crate::state::{apps, key, query};
use crate::team::{
    INVITATION_USES, INVITATIONS, Invitation, InvitationMaker, NEWCOMER_GROUPS, TeamChange, TeamCommand,
};
use crate::{limits, text};

/// Returns true if the setting had the value before.
pub(super) fn change<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, change: &TeamChange) -> ApplyResult<bool, V> {
    let before: AppTeam = overlay.load(&key::app_team(app))?.unwrap_or_default();
    let mut team = before.clone();
    match change.clone() {
        TeamChange::Title(title) => team.title = title,
        TeamChange::Logo(url) => {
            let version = blake3::hash(url.as_bytes()).to_hex();
            team.logo_version = if url.is_empty() { String::new() } else { version[..16].to_owned() };
            overlay.store(key::app_logo(app), &AppLogo { url });
        }
        TeamChange::MeetingUrl(url) => team.meeting_url = url,
        TeamChange::DirectCalls(are_direct) => team.direct_calls = are_direct,
        TeamChange::SignUpDomains(domains) => {
            team.has_had_sign_up |= !domains.is_empty();
            team.sign_up_domains = domains;
        }
        TeamChange::WelcomeGroups(groups) => team.welcome_groups = groups,
        TeamChange::ShowEmails(on) => return change_people(overlay, app, |people| people.show_emails = on),
        TeamChange::MembersAddGuests(on) => {
            return change_people(overlay, app, |people| people.members_add_guests = on);
        }
    }
    overlay.store(key::app_team(app), &team);
    Ok(team == before)
}

fn change_people<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    change: impl FnOnce(&mut AppPeople),
) -> ApplyResult<bool, V> {
    let before = people(&*overlay, app).map_err(ApplyError::View)?;
    let mut after = before;
    change(&mut after);
    overlay.store(key::app_people(app), &after);
    Ok(after == before)
}

pub(super) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    command: &TeamCommand,
) -> ApplyResult<Outcome, V> {
    require_app(overlay, app)?;
    match command {
        TeamCommand::AddInvitation { id, invitation } => add_invitation(overlay, app, id, invitation),
        TeamCommand::RevokeInvitation { id } => {
            let stored = overlay.load::<Invitation>(&key::invitation(app, id))?.filter(|stored| stored.expires_ms > 0);
            let is_ended = stored.is_none();
            if let Some(stored) = stored {
                end_invitation(overlay, key::invitation(app, id), stored);
            }
            Ok(done(is_ended))
        }
        TeamCommand::TakeInvitation { id, newcomer } => take_invitation(overlay, app, id, newcomer),
        TeamCommand::AddIncomingHook { id, name, hash, last4, group, author } => {
            let key = NewApiKey {
                name: name.clone(),
                scopes: Vec::new(),
                hash: *hash,
                expires_ms: None,
                last4: last4.clone(),
            };
            store_api_key(overlay, app, id, &key, None, Some(IncomingHook::new(*group, author.clone())))
        }
        TeamCommand::SetHookMaker { id, by } => {
            require(overlay.load::<IncomingHook>(&key::incoming_hook(id))?.is_some(), ErrorCode::NoSuchResource)?;
            let is_set = overlay.load::<HookMaker>(&key::hook_maker(id))?.is_some();
            if !is_set {
                overlay.store(key::hook_maker(id), &HookMaker { by: by.clone(), is_ended: false });
            }
            Ok(done(is_set))
        }
        TeamCommand::SetWaiting { newcomer, groups } => {
            require(groups.len() <= 2 * NEWCOMER_GROUPS, ErrorCode::InvalidField)?;
            let key = key::waiting_newcomer(app, newcomer);
            let before: WaitingNewcomer = overlay.load(&key)?.unwrap_or_default();
            match groups.is_empty() {
                true => overlay.remove(key),
                false => overlay.store(key, &WaitingNewcomer { groups: groups.clone() }),
            }
            Ok(done(before.groups == *groups))
        }
    }
}

fn add_invitation<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: &KeyId,
    new: &Invitation,
) -> ApplyResult<Outcome, V> {
    let is_valid = text::check_label(&new.name).is_ok() && new.groups.len() <= NEWCOMER_GROUPS && new.taken.is_empty();
    require(is_valid && (1..=INVITATION_USES).contains(&new.uses), ErrorCode::InvalidField)?;
    if let Some(stored) = overlay.load::<Invitation>(&key::invitation(app, id))? {
        require(stored.hash == new.hash, ErrorCode::IdConflict)?;
        return Ok(done(true));
    }
    let mut all = invitations(&*overlay, app).map_err(ApplyError::View)?;
    if all.len() >= INVITATIONS {
        // One that has ended stays for as long as possible: its newcomers join its groups at their first login.
        all.sort_by_key(|(_, invitation)| invitation.expires_ms);
        let mut ended = None;
        for (id, invitation) in &all {
            if ended.is_none() && !is_open(&*overlay, invitation, overlay.time_ms).map_err(ApplyError::View)? {
                ended = Some(id);
            }
        }
        overlay.remove(key::invitation(app, ended.ok_or(ApplyError::Rejected(ErrorCode::LimitReached))?));
    }
    let team: AppTeam = overlay.load(&key::app_team(app))?.unwrap_or_default();
    overlay.store(key::app_team(app), &AppTeam { has_had_sign_up: true, ..team });
    overlay.store(key::invitation(app, id), new);
    Ok(done(false))
}

fn take_invitation<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: &KeyId,
    newcomer: &[u8; 16],
) -> ApplyResult<Outcome, V> {
    let stored: Option<Invitation> = overlay.load(&key::invitation(app, id))?;
    let mut invitation = stored.ok_or(ApplyError::Rejected(ErrorCode::InviteInvalid))?;
    require(is_valid(&*overlay, &invitation, overlay.time_ms).map_err(ApplyError::View)?, ErrorCode::InviteInvalid)?;
    if invitation.taken.contains(newcomer) {
        return Ok(done(true));
    }
    require(invitation.uses_left() > 0, ErrorCode::InviteInvalid)?;
    invitation.taken.push(*newcomer);
    overlay.store(key::invitation(app, id), &invitation);
    Ok(done(false))
}

/// One that was used stays, because its newcomers join its groups at their first login.
fn end_invitation<V: View>(overlay: &mut Overlay<'_, V>, key: Bytes, invitation: Invitation) {
    if invitation.taken.is_empty() {
        overlay.remove(key);
    } else {
        overlay.store(key, &Invitation { expires_ms: 0, ..invitation });
    }
}

/// Ends the invitations of all apps. A restore would bring used ones back, and a stolen root token may have made some.
pub(super) fn end_invitations<V: View>(overlay: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
    for (app, _) in query::apps(&*overlay, limits::APPS).map_err(ApplyError::View)? {
        for (key, value) in overlay.scan(&key::invitations(&app), INVITATIONS)? {
            end_invitation(overlay, key, Invitation::from_bytes(&value));
        }
    }
    Ok(())
}

/// Ends the invitations and incoming webhooks that the staff account of this name has made.
pub(super) fn end_grants_of<V: View>(overlay: &mut Overlay<'_, V>, name: &KeyId) -> ApplyResult<(), V> {
    if overlay.level < since::GRANTS {
        return Ok(());
    }
    let by = InvitationMaker::Staff(name.clone());
    for (app, _) in query::apps(&*overlay, limits::APPS).map_err(ApplyError::View)? {
        for (id, invitation) in invitations(&*overlay, &app).map_err(ApplyError::View)? {
            if invitation.by == by && invitation.expires_ms > 0 {
                end_invitation(overlay, key::invitation(&app, &id), invitation);
            }
        }
        for (id, _) in apps::api_keys(&*overlay, &app).map_err(ApplyError::View)? {
            if overlay.load::<HookMaker>(&key::hook_maker(&id))?.is_some_and(|maker| maker.by == by && !maker.is_ended)
            {
                overlay.store(key::hook_maker(&id), &HookMaker { by: by.clone(), is_ended: true });
            }
        }
    }
    Ok(())
}

fn load<V: View, T: Record>(meta: &V, key: &[u8]) -> Result<Option<T>, V::Error> {
    Ok(meta.get(key)?.as_deref().map(T::from_bytes))
}

pub fn settings<V: View>(meta: &V, app: &AppId) -> Result<AppTeam, V::Error> {
    Ok(load(meta, &key::app_team(app))?.unwrap_or_default())
}

pub fn people<V: View>(meta: &V, app: &AppId) -> Result<AppPeople, V::Error> {
    match load(meta, &key::app_people(app))? {
        Some(own) => Ok(own),
        None => Ok(load(meta, &key::default_people())?.unwrap_or_default()),
    }
}

/// A `data:` URL, or an empty text.
pub fn logo<V: View>(meta: &V, app: &AppId) -> Result<String, V::Error> {
    Ok(load::<V, AppLogo>(meta, &key::app_logo(app))?.unwrap_or_default().url)
}

pub fn invitation<V: View>(meta: &V, app: &AppId, id: &KeyId) -> Result<Option<Invitation>, V::Error> {
    load(meta, &key::invitation(app, id))
}

/// The app's invitations, with some that have ended.
pub fn invitations<V: View>(meta: &V, app: &AppId) -> Result<Vec<(KeyId, Invitation)>, V::Error> {
    let prefix = key::invitations(app);
    let parse = |(key, value): &(Bytes, Bytes)| {
        let id = KeyId::new(std::str::from_utf8(key.strip_prefix(&prefix[..])?).ok()?).ok()?;
        Some((id, Invitation::from_bytes(value)))
    };
    Ok(meta.scan(&prefix, None, INVITATIONS)?.iter().filter_map(parse).collect())
}

/// True unless the invitation has expired, or its maker is gone.
pub fn is_valid<V: View>(meta: &V, invitation: &Invitation, now_ms: u64) -> Result<bool, V::Error> {
    let has_maker = match &invitation.by {
        InvitationMaker::Root => true,
        InvitationMaker::Staff(name) => meta.get(&key::staff(name))?.is_some(),
        InvitationMaker::ApiKey(id) => meta.get(&key::api_key(id))?.is_some(),
    };
    Ok(has_maker && now_ms < invitation.expires_ms)
}

/// True if the invitation can let a further person in.
pub fn is_open<V: View>(meta: &V, invitation: &Invitation, now_ms: u64) -> Result<bool, V::Error> {
    Ok(invitation.uses_left() > 0 && is_valid(meta, invitation, now_ms)?)
}

/// `None` for other API keys.
pub fn incoming_hook<V: View>(meta: &V, id: &KeyId) -> Result<Option<IncomingHook>, V::Error> {
    load(meta, &key::incoming_hook(id))
}

pub fn hook_maker<V: View>(meta: &V, id: &KeyId) -> Result<Option<HookMaker>, V::Error> {
    load(meta, &key::hook_maker(id))
}

/// The groups that a newcomer has yet to join.
pub fn waiting_groups<V: View>(meta: &V, app: &AppId, mark: &[u8; 16]) -> Result<Vec<GroupId>, V::Error> {
    Ok(load::<V, WaitingNewcomer>(meta, &key::waiting_newcomer(app, mark))?.unwrap_or_default().groups)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::{AppCommand, Scope};
    use crate::command::{ClusterCommand, Command};
    use crate::staff::{RootHashes, StaffCommand};
    use crate::state::testing::{Shard, app, duplicate, ok, rejected};

    fn id(name: &str) -> KeyId {
        KeyId::new(name).unwrap()
    }

    fn of_app(command: AppCommand) -> Command {
        Command::Cluster(ClusterCommand::App { app: app(), command })
    }

    fn add(name: &str, uses: u32) -> Command {
        let by = InvitationMaker::ApiKey(id("key"));
        let invitation = Box::new(Invitation { by, uses, expires_ms: u64::MAX, ..Invitation::default() });
        of_app(AppCommand::Team { command: TeamCommand::AddInvitation { id: id(name), invitation } })
    }

    fn take(name: &str, newcomer: u8) -> Command {
        of_app(AppCommand::Team { command: TeamCommand::TakeInvitation { id: id(name), newcomer: [newcomer; 16] } })
    }

    fn invited() -> Shard {
        let mut meta = Shard::founded();
        meta.one(of_app(AppCommand::Create { name: "Main".to_owned() }));
        let scopes = vec![Scope::UsersWrite];
        let key = NewApiKey { name: "a".to_owned(), scopes, hash: [1; 32], expires_ms: None, last4: String::new() };
        meta.one(of_app(AppCommand::AddApiKey { id: id("key"), key }));
        assert_eq!(meta.one(add("two", 2)), ok(0));
        meta
    }

    #[test]
    fn each_use_is_taken_once_and_only_an_ended_invitation_makes_room() {
        let mut meta = invited();
        let taken = [1, 1, 2, 3, 2].map(|newcomer| meta.one(take("two", newcomer)));
        assert_eq!(taken, [ok(0), duplicate(0), ok(0), rejected(ErrorCode::InviteInvalid), duplicate(0)]);
        assert!((0..INVITATIONS).all(|number| meta.one(add(&format!("i{number}"), 1)) == ok(0)));
        assert_eq!(meta.one(add("more", 1)), rejected(ErrorCode::LimitReached));
    }

    #[test]
    fn an_invitation_ends_with_its_maker_a_restore_and_the_root_token() {
        let hashes = RootHashes { token: [2; 32], metrics: [2; 32] };
        let replace = StaffCommand::ReplaceRoot { hashes, configured: [1; 32], seed: [2; 32] };
        let nodes = vec![(1, "new:1".to_owned())];
        for end in [
            of_app(AppCommand::Team { command: TeamCommand::RevokeInvitation { id: id("two") } }),
            of_app(AppCommand::RevokeApiKey { id: id("key") }),
            Command::Cluster(ClusterCommand::Restored { cluster: "d".to_owned(), stream_epoch: 2, nodes }),
            Command::Cluster(ClusterCommand::Staff { command: Box::new(replace) }),
        ] {
            let mut meta = invited();
            meta.one(take("two", 1));
            meta.one(end.clone());
            assert_eq!(meta.one(take("two", 2)), rejected(ErrorCode::InviteInvalid), "{end:?}");
            assert_eq!(invitations(&meta.state, &app()).unwrap()[0].1.taken.len(), 1, "its newcomer keeps its groups");
        }
    }
}
