//! Apps: their settings, and the keys of their tokens and backends (metadata shard). Other shards store the numbers of
//! the app's users and groups, and which accounts are deactivated ([`crate::state::counts`],
//! [`crate::state::users::account`]).

use bytes::Bytes;

use super::{filter, webhook};
use crate::app::{AppChange, AppCommand, AppSettings, NewApiKey, ProfilesBy};
use crate::app_client::AppClient;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::ids::{AppId, KeyId};
use crate::level::since::IDENTITIES;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::privacy::consent;
use crate::state::record::AppRules;
use crate::state::record::{
    ApiKey, App, AppDirectory, AppFiles, AppIds, AppInbox, AppLogins, AppMailAddresses, AppReceipts, AppSpellings,
    HookMaker, IncomingHook, Profiles, ReadsAll, Record, ScimKey, TokenKey,
};
use crate::state::users::push;
use crate::state::view::View;
use crate::state::{apps, key};
use crate::team::INCOMING_HOOKS;
use crate::{limits, text};

/// The id of the token key from a node's configuration.
const CONFIGURED_KEY_ID: &str = "config";

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    command: &AppCommand,
) -> ApplyResult<Outcome, V> {
    match command {
        AppCommand::Create { name } => create(overlay, app, name),
        AppCommand::Change { changes } => change(overlay, app, changes),
        AppCommand::AddTokenKey { id, pem } => add_token_key(overlay, app, id, pem),
        AppCommand::RemoveTokenKey { id } => remove_token_key(overlay, app, id),
        AppCommand::AddApiKey { id, key } => add_api_key(overlay, app, id, key, None),
        AppCommand::AddApiKeyForAll { id, key, reason } => add_api_key(overlay, app, id, key, Some(reason)),
        AppCommand::RevokeApiKey { id } => revoke_api_key(overlay, app, id),
        AppCommand::SetFrozen { frozen } => set_frozen(overlay, app, *frozen),
        AppCommand::PublishPolicy { document } => consent::publish(overlay, app, document),
        AppCommand::AddClient { client } => add_client(overlay, app, client),
        AppCommand::RemoveClient { client } => remove_client(overlay, app, client),
        AppCommand::Webhook { id, command } => webhook::apply(overlay, app, id, command),
        AppCommand::Filter { id, command } => filter::apply(overlay, app, id, command),
        AppCommand::CompleteSpellings { generation } => complete_spellings(overlay, app, *generation),
        AppCommand::Team { command } => super::team::apply(overlay, app, command),
        AppCommand::CompleteAddressIndex => {
            require_app(overlay, app)?;
            overlay.store(key::app_address_index(app), &crate::state::record::AppAddressIndex { is_complete: true });
            Ok(done(false))
        }
        AppCommand::Push { command } => {
            require_app(overlay, app)?;
            push::set_carriers(overlay, app, command)
        }
    }
}

/// Creates the app of a node's configuration. An existing app keeps its current settings and keys. Otherwise a
/// restarted node would restore a key that operators removed.
pub(crate) fn register<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, pem: &str) -> ApplyResult<Outcome, V> {
    require(is_pem(pem), ErrorCode::InvalidField)?;
    if overlay.load::<App>(&key::app(app))?.is_some() {
        return Ok(done(true));
    }
    let id = KeyId::new(CONFIGURED_KEY_ID).expect("it is a valid id");
    let token_keys = vec![TokenKey { id, pem: pem.to_owned(), added_ms: overlay.time_ms }];
    store_new(overlay, app, app.as_str(), token_keys)
}

fn create<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, name: &str) -> ApplyResult<Outcome, V> {
    require(text::check_name(name).is_ok(), ErrorCode::InvalidField)?;
    if let Some(stored) = overlay.load::<App>(&key::app(app))? {
        // An app without changes since its creation: this is a repetition.
        let untouched = stored.name == name && stored.token_keys.is_empty() && !stored.frozen;
        require(untouched && stored.settings == AppSettings::default(), ErrorCode::AppExists)?;
        return Ok(done(true));
    }
    store_new(overlay, app, name, Vec::new())
}

fn store_new<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    name: &str,
    token_keys: Vec<TokenKey>,
) -> ApplyResult<Outcome, V> {
    require(overlay.scan(&key::apps(), limits::APPS)?.len() < limits::APPS, ErrorCode::LimitReached)?;
    let name = name.to_owned();
    let created_ms = overlay.time_ms;
    let settings = AppSettings::default();
    overlay.store(key::app(app), &App { name, created_ms, token_keys, settings, frozen: false, clients: Vec::new() });
    if overlay.level >= IDENTITIES {
        overlay.store(key::app_spellings(app), &AppSpellings { generation: 0, is_complete: true });
    }
    Ok(done(false))
}

pub(crate) fn require_app<V: View>(overlay: &Overlay<'_, V>, app: &AppId) -> ApplyResult<App, V> {
    overlay.load(&key::app(app))?.ok_or(ApplyError::Rejected(ErrorCode::AppNotFound))
}

/// Stores the app if it changed.
fn store_if_changed<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, before: &App, after: &App) -> Outcome {
    if before != after {
        overlay.store(key::app(app), after);
    }
    done(before == after)
}

fn change<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, changes: &[AppChange]) -> ApplyResult<Outcome, V> {
    require(changes.len() <= limits::APP_CHANGES, ErrorCode::LimitReached)?;
    require(changes.iter().all(AppChange::is_valid), ErrorCode::InvalidField)?;
    let before = require_app(overlay, app)?;
    let mut after = before.clone();
    for change in changes {
        change.set(&mut after.settings);
        if let AppChange::Name(name) = change {
            after.name.clone_from(name);
        }
    }
    let mut unchanged = true;
    for change in changes {
        unchanged &= set_separate_record(overlay, app, change)?;
    }
    let outcome = store_if_changed(overlay, app, &before, &after);
    Ok(if unchanged { outcome } else { done(false) })
}

/// Changes a setting that has a record of its own. Returns true if it had the value before.
fn set_separate_record<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, change: &AppChange) -> ApplyResult<bool, V> {
    match *change {
        AppChange::ProfilesBy(by) => {
            replace(overlay, key::profiles(app), Profiles { by: ProfilesBy::Users }, |_| Profiles { by })
        }
        AppChange::Files(limit) => replace(overlay, key::app_files(app), AppFiles::default(), |stored| AppFiles {
            limits: stored.limits.with(limit),
        }),
        AppChange::Inbox(is_open) => {
            replace(overlay, key::app_inbox(app), AppInbox::default(), |_| AppInbox { is_open })
        }
        AppChange::Directory(is_open) => {
            replace(overlay, key::app_directory(app), AppDirectory::default(), |_| AppDirectory { is_open })
        }
        AppChange::ReadReceipts(are_shown) => {
            replace(overlay, key::app_receipts(app), AppReceipts::default(), |_| AppReceipts { are_shown })
        }
        AppChange::OwnMailAddress(by_users) => {
            replace(overlay, key::app_mail_addresses(app), AppMailAddresses::default(), |_| AppMailAddresses {
                by_users,
            })
        }
        AppChange::CaseSensitiveIds(are_case_sensitive) => set_ids(overlay, app, AppIds { are_case_sensitive }),
        AppChange::PasswordReset(password_reset) => {
            replace(overlay, key::app_logins(app), AppLogins::default(), |stored| AppLogins {
                password_reset,
                ..*stored
            })
        }
        AppChange::RequireFactor(require_factor) => {
            replace(overlay, key::app_logins(app), AppLogins::default(), |stored| AppLogins {
                require_factor,
                ..*stored
            })
        }
        AppChange::Team(ref change) => super::team::change(overlay, app, change),
        AppChange::ContactsByApp(on) => change_rules(overlay, app, |rules| AppRules { contacts_by_app: on, ..*rules }),
        AppChange::KeepMessages(on) => change_rules(overlay, app, |rules| AppRules { keep_messages: on, ..*rules }),
        AppChange::TeamLayout(on) => change_rules(overlay, app, |rules| AppRules { team_layout: on, ..*rules }),
        AppChange::ReadBeforeJoining(on) => {
            change_rules(overlay, app, |rules| AppRules { read_before_joining: on, ..*rules })
        }
        _ => Ok(true),
    }
}

fn change_rules<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    change: impl FnOnce(&AppRules) -> AppRules,
) -> ApplyResult<bool, V> {
    replace(overlay, key::app_rules(app), AppRules::default(), change)
}

/// Returns true if the app had this setting before.
fn set_ids<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, ids: AppIds) -> ApplyResult<bool, V> {
    let is_same = replace(overlay, key::app_ids(app), AppIds::default(), |_| ids)?;
    if !is_same && overlay.level >= IDENTITIES {
        let outdate = |stored: &AppSpellings| AppSpellings { generation: stored.generation + 1, is_complete: false };
        replace(overlay, key::app_spellings(app), AppSpellings::default(), outdate)?;
    }
    Ok(is_same)
}

fn complete_spellings<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, generation: u64) -> ApplyResult<Outcome, V> {
    require_app(overlay, app)?;
    let complete = |stored: &AppSpellings| AppSpellings {
        is_complete: stored.is_complete || stored.generation == generation,
        ..*stored
    };
    replace(overlay, key::app_spellings(app), AppSpellings::default(), complete).map(done)
}

/// Stores the changed record, also if it is the same. Returns true if it is.
fn replace<V: View, T: Record + PartialEq>(
    overlay: &mut Overlay<'_, V>,
    key: Bytes,
    default: T,
    change: impl FnOnce(&T) -> T,
) -> ApplyResult<bool, V> {
    let stored = overlay.load(&key)?.unwrap_or(default);
    let changed = change(&stored);
    overlay.store(key, &changed);
    Ok(stored == changed)
}

fn is_pem(pem: &str) -> bool {
    !pem.is_empty() && pem.len() <= limits::PUBLIC_KEY_BYTES
}

fn add_token_key<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, id: &KeyId, pem: &str) -> ApplyResult<Outcome, V> {
    require(is_pem(pem), ErrorCode::InvalidField)?;
    let before = require_app(overlay, app)?;
    if let Some(stored) = before.token_keys.iter().find(|key| key.id == *id) {
        require(stored.pem == pem, ErrorCode::IdConflict)?;
        return Ok(done(true));
    }
    require(before.token_keys.len() < limits::TOKEN_KEYS, ErrorCode::LimitReached)?;
    let mut after = before.clone();
    after.token_keys.push(TokenKey { id: id.clone(), pem: pem.to_owned(), added_ms: overlay.time_ms });
    Ok(store_if_changed(overlay, app, &before, &after))
}

fn remove_token_key<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, id: &KeyId) -> ApplyResult<Outcome, V> {
    let before = require_app(overlay, app)?;
    let mut after = before.clone();
    after.token_keys.retain(|key| key.id != *id);
    Ok(store_if_changed(overlay, app, &before, &after))
}

fn add_api_key<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: &KeyId,
    new: &NewApiKey,
    reads_all: Option<&str>,
) -> ApplyResult<Outcome, V> {
    require(!new.scopes.is_empty(), ErrorCode::InvalidField)?;
    store_api_key(overlay, app, id, new, reads_all, None)
}

/// Also accepts a key without scopes, as those for SCIM and for incoming webhooks are. The latter have their own limit.
pub(crate) fn store_api_key<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    id: &KeyId,
    new: &NewApiKey,
    reads_all: Option<&str>,
    hook: Option<IncomingHook>,
) -> ApplyResult<Outcome, V> {
    let NewApiKey { name, scopes, hash, expires_ms, last4 } = new.clone();
    require(text::check_name(&name).is_ok() && last4.len() <= limits::ID_BYTES, ErrorCode::InvalidField)?;
    require(scopes.is_sorted_by(|a, b| a < b), ErrorCode::InvalidField)?;
    require(reads_all.is_none_or(|reason| text::check_name(reason).is_ok()), ErrorCode::InvalidField)?;
    require(expires_ms.is_none_or(|at_ms| at_ms > overlay.time_ms), ErrorCode::InvalidField)?;
    require_app(overlay, app)?;
    if let Some(stored) = overlay.load::<ApiKey>(&key::api_key(id))? {
        require(stored.app == *app && stored.hash == hash, ErrorCode::IdConflict)?;
        return Ok(done(true));
    }
    let mut alike = 0;
    for (other, _) in apps::api_keys(&*overlay, app).map_err(ApplyError::View)? {
        alike += usize::from(overlay.load::<IncomingHook>(&key::incoming_hook(&other))?.is_some() == hook.is_some());
    }
    require(alike < if hook.is_some() { INCOMING_HOOKS } else { limits::API_KEYS }, ErrorCode::LimitReached)?;
    if let Some(hook) = hook {
        overlay.store(key::incoming_hook(id), &hook);
    }
    let app = app.clone();
    let created_ms = overlay.time_ms;
    overlay.store(key::api_key(id), &ApiKey { app, name, scopes, hash, created_ms, expires_ms, last4 });
    if let Some(reason) = reads_all {
        overlay.store(key::reads_all(id), &ReadsAll { reason: reason.to_owned() });
    }
    Ok(done(false))
}

/// Ignores keys of other apps.
fn revoke_api_key<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, id: &KeyId) -> ApplyResult<Outcome, V> {
    require_app(overlay, app)?;
    match overlay.load::<ApiKey>(&key::api_key(id))? {
        Some(stored) if stored.app == *app => overlay.remove(key::api_key(id)),
        _ => return Ok(done(true)),
    }
    if overlay.load::<ReadsAll>(&key::reads_all(id))?.is_some() {
        overlay.remove(key::reads_all(id));
    }
    if overlay.load::<IncomingHook>(&key::incoming_hook(id))?.is_some() {
        overlay.remove(key::incoming_hook(id));
    }
    if overlay.load::<HookMaker>(&key::hook_maker(id))?.is_some() {
        overlay.remove(key::hook_maker(id));
    }
    if overlay.load::<ScimKey>(&key::directory::scim_key(id))?.is_some() {
        overlay.remove(key::directory::scim_key(id));
    }
    Ok(done(false))
}

fn add_client<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, client: &AppClient) -> ApplyResult<Outcome, V> {
    let before = require_app(overlay, app)?;
    let mut after = before.clone();
    if !after.clients.contains(client) {
        require(after.clients.len() < limits::APP_CLIENTS, ErrorCode::LimitReached)?;
        after.clients.push(client.clone());
    }
    Ok(store_if_changed(overlay, app, &before, &after))
}

fn remove_client<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, client: &AppClient) -> ApplyResult<Outcome, V> {
    let before = require_app(overlay, app)?;
    let mut after = before.clone();
    after.clients.retain(|known| known != client);
    Ok(store_if_changed(overlay, app, &before, &after))
}

fn set_frozen<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, frozen: bool) -> ApplyResult<Outcome, V> {
    let before = require_app(overlay, app)?;
    if frozen {
        // The event is repeated for a frozen app, to end sessions that began in the meantime.
        overlay.emit(Committed::AppFrozen { app: app.clone() });
    }
    Ok(store_if_changed(overlay, app, &before, &App { frozen, ..before.clone() }))
}

#[cfg(test)]
#[path = "app_tests.rs"]
mod tests;
