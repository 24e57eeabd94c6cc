//! `campanile app`.

pub(crate) mod args;
mod team_args;
mod usage;

use chat::app::{AppChange, FileLimits, Scope};
use node_base::app_key::{self, StoredKey};
use node_control::access::KeyNetworks;
use node_control::apps::{AddApiKey, AddScimKey, AppInfo, NamedClient, NewApp, NewTokenKey};
use serde_json::json;

use crate::deferred::work_of_key;
use crate::shared::at::AdminTarget;
use crate::shared::files::read_text_file;
use crate::shared::output::{bytes, eprint, table, warn_nothing_removed, word};
use crate::{Code, CommandFailure, Exit};
use args::{ApiKeyCommand, AppClientCommand, AppKeyCommand, AppSubcommand};

pub(super) async fn run(command: AppSubcommand) -> Result<(), CommandFailure> {
    match command {
        AppSubcommand::Create { at, app, name } => {
            let name = name.unwrap_or_else(|| app.to_string());
            show(&at, at.client()?.call(&NewApp { app, name }).await)
        }
        AppSubcommand::List { at } => {
            let apps = at.client()?.list_apps().await?;
            at.print(&apps, || format!("{}\nnext: campanile app show --help", overview(&apps)))
        }
        AppSubcommand::Show { at, app } => show(&at, at.client()?.app(&app).await),
        AppSubcommand::Usage { at, app, days } => usage::show(&at, &app, days).await,
        AppSubcommand::Set { at, app, mut settings } => {
            let team = settings.take_team().changes(&at, &app).await?;
            let changes = settings.changes().into_iter().chain(team.into_iter().map(AppChange::Team)).collect();
            show(&at, at.client()?.set_app(&app, changes).await)
        }
        AppSubcommand::Key(command) => token_key(command).await,
        AppSubcommand::ApiKey(command) => api_key(command).await,
        AppSubcommand::Client(AppClientCommand::Add { at, app, client }) => {
            show(&at, at.client()?.add_client(&app, &NamedClient { client }).await)
        }
        AppSubcommand::Client(AppClientCommand::Remove { at, app, client }) => {
            let admin = at.client()?;
            if !admin.app(&app).await?.clients.contains(&client) {
                warn_nothing_removed(&app, "client", &client);
            }
            show(&at, admin.remove_client(&app, &NamedClient { client }).await)
        }
        AppSubcommand::Freeze { at, app } => show(&at, at.client()?.freeze_app(&app).await),
        AppSubcommand::Thaw { at, app } => show(&at, at.client()?.thaw_app(&app).await),
    }
}

async fn token_key(command: AppKeyCommand) -> Result<(), CommandFailure> {
    match command {
        AppKeyCommand::Add { at, app, key, public_key, key_set, issuer } => {
            // clap requires one of the two.
            let key_set = key_set.unwrap_or_default();
            let pem = match StoredKey::read(&key_set) {
                StoredKey::Address(url) => url.to_owned(),
                StoredKey::Pem(_) | StoredKey::Set(_) => {
                    let file = public_key.unwrap_or_else(|| key_set.as_str().into());
                    app_key::to_store(&read_text_file(&file)?).map_err(|why| {
                        CommandFailure::new(Code::File, Exit::Configuration, format!("{}: {why}", file.display()))
                    })?
                }
            };
            show(&at, at.client()?.patient().add_token_key(&app, &NewTokenKey { id: key, pem, issuer }).await)
        }
        AppKeyCommand::Remove { at, app, key } => {
            let admin = at.client()?;
            if admin.app(&app).await?.token_keys.iter().all(|known| known.id != key) {
                warn_nothing_removed(&app, "token key", &key);
            }
            show(&at, admin.remove_token_key(&app, &key).await)
        }
    }
}

async fn api_key(command: ApiKeyCommand) -> Result<(), CommandFailure> {
    match command {
        ApiKeyCommand::Create {
            at, app, name, valid, directory: Some(directory), take_over, staff, networks, ..
        } => {
            let wanted = AddScimKey { name, directory, take_over, staff, lifetime_ms: valid, networks };
            let made = at.client()?.make_scim_key(&app, &wanted).await?;
            at.print(&json!({ "id": made.id, "key": *made.key, "expires_ms": made.expires_ms }), || {
                format!(
                    "{}\nkey {} of app {app}: it is shown only once\n\
                     next: give it to the directory, with the address for clients and the path /scim/v2",
                    *made.key, made.id
                )
            })
        }
        ApiKeyCommand::Create { at, app, name, scopes, all_scopes, valid, reason, networks, .. } => {
            let scopes = match scopes.is_empty() {
                true if all_scopes => Scope::ALL.to_vec(),
                true => Scope::ALL.into_iter().filter(|scope| scope.name().ends_with(":read")).collect(),
                false => scopes,
            };
            let wanted = AddApiKey { name, scopes, lifetime_ms: valid, reads_all: reason, networks };
            let made = at.client()?.make_api_key(&app, &wanted).await?;
            at.print(&json!({ "id": made.id, "key": *made.key, "expires_ms": made.expires_ms }), || {
                format!(
                    "{}\nkey {} of app {app}: it is shown only once, keep it on the app's servers\n\
                     next: docs/build/backend-api.md",
                    *made.key, made.id
                )
            })
        }
        ApiKeyCommand::List { at, app } => {
            let app = at.client()?.app(&app).await?;
            at.print(&app.api_keys, || api_keys(&app))
        }
        ApiKeyCommand::Limit { at, app, key, networks, .. } => {
            let app = at.client()?.limit_api_key(&app, &key, &KeyNetworks { networks }).await?;
            at.print(&app.api_keys, || api_keys(&app))
        }
        ApiKeyCommand::Revoke { at, app, key, keep_deferred } => {
            let admin = at.client()?;
            let existed = admin.app(&app).await?.api_keys.iter().any(|known| known.id == key);
            // Work that has stopped is no longer listed.
            let work = work_of_key(&admin, &app, &key).await;
            let (app, fate) = match keep_deferred {
                true => (admin.retire_api_key(&app, &key).await?, "kept"),
                false => (admin.revoke_api_key(&app, &key).await?, "stopped"),
            };
            if !existed {
                eprint(format!(
                    "warning: app {} has no API key {key}: it was revoked before, or the id is wrong",
                    app.app
                ));
                return at.print(&app, || format!("{}\n\nnothing was revoked; still open: {work}", api_keys(&app)));
            }
            at.print(&app, || format!("{}\n\n{fate}: {work}", describe(&app)))
        }
    }
}

fn show(at: &AdminTarget, app: Result<AppInfo, node_control::client::AdminError>) -> Result<(), CommandFailure> {
    let app = app?;
    at.print(&app, || describe(&app))
}

fn yes_or_no(setting: bool) -> String {
    if setting { "yes" } else { "no" }.to_owned()
}

fn describe(app: &AppInfo) -> String {
    let settings = &app.settings;
    let frozen = if app.frozen { ", frozen: logins are refused" } else { "" };
    let rows = [
        vec!["users".into(), format!("{} of {}", app.users, settings.users_max)],
        vec!["groups".into(), format!("{} of {}", app.groups, settings.groups_max)],
        vec!["members of a group".into(), format!("{} at most", settings.group_members_max)],
        vec!["edit window".into(), format!("{} s", settings.edit_window_ms / 1_000)],
        vec!["recall window".into(), format!("{} s", settings.recall_window_ms / 1_000)],
        vec!["registration".into(), word(&settings.registration)],
        vec!["login policy".into(), word(&settings.login_policy)],
        vec!["strangers".into(), word(&settings.strangers)],
        vec!["names and pictures are set by".into(), word(&settings.profiles_by)],
        vec!["users can message the app first".into(), yes_or_no(settings.inbox)],
        vec!["users find all others by name".into(), yes_or_no(settings.directory)],
        vec!["users see who has read".into(), yes_or_no(settings.read_receipts)],
        vec!["users set their mail address".into(), yes_or_no(settings.own_mail_address)],
        vec!["ids are case-sensitive".into(), yes_or_no(settings.case_sensitive_ids)],
        vec!["password reset by mail".into(), yes_or_no(settings.password_reset)],
        vec!["second factor required".into(), yes_or_no(settings.require_factor)],
        vec!["only the backend makes contacts".into(), yes_or_no(settings.contacts_by_app)],
        vec!["users cannot remove messages".into(), yes_or_no(settings.keep_messages)],
        vec!["team layout".into(), yes_or_no(settings.team_layout)],
        vec!["public groups readable before joining".into(), yes_or_no(settings.read_before_joining)],
        vec!["messages".into(), rate(settings.messages_per_second)],
        vec!["files".into(), files(&settings.files)],
        vec!["users erased after".into(), format!("{} s", settings.cooling_off_ms / 1_000)],
        vec!["their messages in groups".into(), word(&settings.group_messages)],
    ];
    let settings = table(&[rows.to_vec(), team_args::describe(&settings.team)].concat());
    let mut lines = vec![format!("app {} ({}){frozen}", app.app, app.name), settings];
    lines.extend(app.clients.iter().map(|client| format!("client {client}")));
    lines.extend(app.token_keys.iter().map(|key| {
        let issuer =
            app_key::split_issuer(&key.pem).0.map(|issuer| format!(", for the issuer {issuer}")).unwrap_or_default();
        match StoredKey::read(&key.pem) {
            StoredKey::Pem(_) => format!("token key {}{issuer}", key.id),
            StoredKey::Set(_) => format!("token key {}: a key set{issuer}", key.id),
            StoredKey::Address(url) => format!("token key {}: the key set at {url}{issuer}", key.id),
        }
    }));
    lines.extend((!app.api_keys.is_empty()).then(|| api_keys(app)));
    lines.join("\n")
}

fn files(limits: &FileLimits) -> String {
    let app = match limits.app_bytes {
        0 => String::new(),
        most => format!(", {} in all", bytes(most)),
    };
    match limits.file_bytes {
        0 => "none".into(),
        most => format!("{} at most, {} of a user{app}", bytes(most), bytes(limits.user_bytes)),
    }
}

fn rate(per_second: u32) -> String {
    match per_second {
        0 => "as many as [rates] allows every app".into(),
        rate => format!("{rate}/s at most on each node"),
    }
}

fn overview(apps: &[AppInfo]) -> String {
    let mut rows = vec![["APP", "NAME", "USERS", "GROUPS", "KEYS", "API KEYS", ""].map(str::to_owned).to_vec()];
    rows.extend(apps.iter().map(|app| {
        let frozen = if app.frozen { "frozen" } else { "" };
        let numbers = [app.users, app.groups, app.token_keys.len() as u64, app.api_keys.len() as u64];
        let first = [app.app.to_string(), app.name.clone()];
        first.into_iter().chain(numbers.map(|number| number.to_string())).chain([frozen.to_owned()]).collect()
    }));
    table(&rows)
}

fn api_keys(app: &AppInfo) -> String {
    let mut rows = vec![["API KEY", "ENDS IN", "NAME", "GOOD FOR", "COPIES ALL DATA FOR"].map(str::to_owned).to_vec()];
    rows.extend(app.api_keys.iter().map(|key| {
        let scopes: Vec<&str> = key.scopes.iter().map(|scope| scope.name()).collect();
        let reason = key.reads_all.clone().unwrap_or_default();
        let good_for = key.directory.as_ref().map_or_else(|| scopes.join(" "), |name| format!("SCIM of {name}"));
        let good_for = key.posts_to.map_or(good_for, |group| format!("posts to group {}", group.0));
        let networks: Vec<String> = key.networks.iter().map(ToString::to_string).collect();
        let good_for = if networks.is_empty() { good_for } else { format!("{good_for}, from {}", networks.join(" ")) };
        vec![key.id.to_string(), key.last4.clone(), key.name.clone(), good_for, reason]
    }));
    table(&rows)
}
