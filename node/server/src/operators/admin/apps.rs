//! `/v1/apps`: apps, their settings, and the keys of their tokens and backends.

use std::collections::BTreeSet;

use actix_web::web::{Data, Json, Path, ReqData};
use actix_web::{HttpRequest, HttpResponse};
use chat::access::AccessCommand;
use chat::app::{AppChange, AppCommand, FileLimit, NewApiKey};
use chat::command::Command;
use chat::containment::{Contained, LoginScope, SecurityCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, ShardId};
use chat::limits;
use chat::provider::ProviderOwner;
use chat::state::record::{ApiKey, App};
use chat::state::{access, apps, query, team};
use chat::team::{NEWCOMER_GROUPS, TeamChange};
use chat::text;
use cluster::outcome::propose;
use cluster::{Cluster, ShardView};
use node_auth::identity::read_domain;
use node_base::app_key::{self, StoredKey};
use node_base::apps::quota;
use node_base::apps::secret::ApiSecret;
use node_base::clock::unix_ms;
use node_base::names::{NamedBy, display_name};
use node_base::operator_error::OperatorRefusal;
use node_base::{metadata, picture};
use node_control::access::KeyNetworks;
use node_control::apps::{
    AddApiKey, ApiKeyInfo, AppChanges, AppInfo, AppSettingsInfo, CreatedApiKey, NamedClient, NewApp, NewTokenKey,
    TeamSettings, TokenKeyInfo,
};
use storage::StorageError;

use super::node_parts::NodeParts;
use super::server::{refusal_response, respond};
use super::staff::{AdminCaller, require_app_admin};
use super::standing::{self, prepare_key};
use super::targets::{require_api_key, require_revocable};
use crate::clients::newcomers::first_missing_group;
use crate::people::access::makers::GrantMakers;
use crate::providers::ProviderService;

// --- reading and changing the cluster's state --------------------------------------------------------------------

/// All apps, linearizably. The numbers of users and groups are those that this node has applied.
pub(super) async fn list(cluster: &Cluster) -> Result<Vec<AppInfo>, OperatorRefusal> {
    let meta = metadata::read(cluster).await?;
    let all = query::apps(&meta, limits::APPS)?;
    let mut apps = Vec::new();
    for (app, record) in all {
        apps.push(with_stopped_hooks(cluster, &meta, info(cluster, &meta, app, record)?).await);
    }
    Ok(apps)
}

pub(super) async fn show(cluster: &Cluster, app: AppId) -> Result<AppInfo, OperatorRefusal> {
    let meta = metadata::read(cluster).await?;
    let record = metadata::require_app(&meta, &app)?;
    Ok(with_stopped_hooks(cluster, &meta, info(cluster, &meta, app, record)?).await)
}

async fn with_stopped_hooks(cluster: &Cluster, meta: &ShardView, mut info: AppInfo) -> AppInfo {
    let makers = GrantMakers { cluster, meta, app: &info.app };
    for key in info.api_keys.iter_mut().filter(|key| key.made_by.is_some()) {
        key.is_stopped = makers.hook_works(&key.id).await == Ok(false);
    }
    info
}

fn info(cluster: &Cluster, meta: &ShardView, app: AppId, record: App) -> Result<AppInfo, StorageError> {
    let counts = quota::counts(cluster, &app)?;
    let token_key =
        |key: chat::state::record::TokenKey| TokenKeyInfo { id: key.id, pem: key.pem, added_ms: key.added_ms };
    let api_key = |(id, key): (KeyId, ApiKey)| {
        let ApiKey { name, scopes, created_ms, expires_ms, last4, .. } = key;
        let reads_all = apps::reads_all(meta, &id)?;
        let networks = access::key_networks(meta, &id)?;
        let directory = query::scim_key(meta, &id)?.map(|key| key.directory);
        let posts_to = team::incoming_hook(meta, &id)?.map(|hook| hook.group);
        let made_by = team::hook_maker(meta, &id)?.map(|maker| maker.by.to_string());
        Ok::<_, StorageError>(ApiKeyInfo {
            id,
            name,
            scopes,
            created_ms,
            expires_ms,
            last4,
            reads_all,
            networks,
            directory,
            posts_to,
            made_by,
            is_stopped: false,
        })
    };
    let api_keys = apps::api_keys(meta, &app)?.into_iter().map(api_key).collect::<Result<_, _>>()?;
    let profiles_by = apps::profiles_by(meta, &app)?;
    let files = apps::file_limits(meta, &app)?;
    let inbox = apps::has_inbox(meta, &app)?;
    let directory = apps::has_directory(meta, &app)?;
    let read_receipts = apps::shows_receipts(meta, &app)?;
    let own_mail_address = apps::users_set_mail_address(meta, &app)?;
    let case_sensitive_ids = apps::has_case_sensitive_ids(meta, &app)?;
    let logins = apps::logins(meta, &app)?;
    let rules = chat::state::rules::of_app(meta, &app)?;
    let team = TeamSettings { chosen: team::settings(meta, &app)?, people: team::people(meta, &app)? };
    Ok(AppInfo {
        app,
        name: record.name,
        created_ms: record.created_ms,
        frozen: record.frozen,
        users: counts.users,
        groups: counts.groups,
        settings: AppSettingsInfo {
            profiles_by,
            files,
            inbox,
            directory,
            read_receipts,
            own_mail_address,
            case_sensitive_ids,
            password_reset: logins.password_reset,
            require_factor: logins.require_factor,
            contacts_by_app: rules.contacts_by_app,
            keep_messages: rules.keep_messages,
            team_layout: rules.team_layout,
            read_before_joining: rules.read_before_joining,
            team,
            ..record.settings.into()
        },
        clients: record.clients,
        token_keys: record.token_keys.into_iter().map(token_key).collect(),
        api_keys,
    })
}

pub(super) async fn change(cluster: &Cluster, app: AppId, command: AppCommand) -> Result<AppInfo, OperatorRefusal> {
    metadata::change_app(cluster, &app, command).await?;
    show(cluster, app).await
}

// --- HTTP resources ----------------------------------------------------------------------------------------------

pub(super) async fn get_all(node: Data<NodeParts>) -> HttpResponse {
    respond(list(&node.cluster).await)
}

pub(super) async fn get_one(node: Data<NodeParts>, app: Path<AppId>) -> HttpResponse {
    respond(show(&node.cluster, app.into_inner()).await)
}

fn clean_name(name: &mut String) -> Result<(), OperatorRefusal> {
    let cleaned = display_name(name, NamedBy::App);
    *name = cleaned.map_err(|error| OperatorRefusal::new(ErrorCode::InvalidField, format!("name: {error}")))?;
    Ok(())
}

pub(super) async fn create(node: Data<NodeParts>, new: Json<NewApp>) -> HttpResponse {
    let NewApp { app, mut name } = new.into_inner();
    if let Err(refusal) = clean_name(&mut name) {
        return refusal_response(&refusal);
    }
    respond(change(&node.cluster, app, AppCommand::Create { name }).await)
}

pub(super) async fn set(
    node: Data<NodeParts>,
    caller: ReqData<AdminCaller>,
    app: Path<AppId>,
    wanted: Json<AppChanges>,
) -> HttpResponse {
    let AppChanges { mut changes } = wanted.into_inner();
    for change in &mut changes {
        if let AppChange::Name(name) = change
            && let Err(refusal) = clean_name(name)
        {
            return refusal_response(&refusal);
        }
        if let AppChange::Team(change) = change
            && let Err(refusal) = Box::pin(check_team_change(&node, &caller, &app, change)).await
        {
            return refusal_response(&refusal);
        }
    }
    let quota = |change: &AppChange| {
        matches!(
            change,
            AppChange::UsersMax(_)
                | AppChange::GroupsMax(_)
                | AppChange::GroupMembersMax(_)
                | AppChange::MessagesPerSecond(_)
                | AppChange::Files(_)
        )
    };
    if caller.is_app_admin() && changes.iter().any(quota) {
        return refusal_response(&OperatorRefusal::new(
            ErrorCode::Forbidden,
            "only an operator may change the quotas of an app",
        ));
    }
    if changes.iter().any(|change| matches!(change, AppChange::Files(FileLimit::AppBytes(1..))))
        && !node.files.outdate_sum(&app).await
    {
        let message = "the node that counts the app's files does not respond, so nothing was changed: try again";
        return refusal_response(&OperatorRefusal::new(ErrorCode::Unavailable, message));
    }
    // An operator could add a user, and search the directory as that user.
    if changes.iter().any(|change| matches!(change, AppChange::Directory(true)))
        && let Err(refused) = require_app_admin(&caller, &app, "the directory shows the names of users")
    {
        return refusal_response(&refused);
    }
    if changes.iter().any(|change| matches!(change, AppChange::PasswordReset(true)))
        && let Err(refused) = require_app_admin(&caller, &app, "an emailed link gives access to accounts")
    {
        return refusal_response(&refused);
    }
    respond(change(&node.cluster, app.into_inner(), AppCommand::Change { changes }).await)
}

/// Also brings the value into the form that is stored.
async fn check_team_change(
    NodeParts { cluster, notifier, .. }: &NodeParts,
    caller: &AdminCaller,
    app: &AppId,
    change: &mut TeamChange,
) -> Result<(), OperatorRefusal> {
    require_app_admin(caller, app, "the settings of a team decide who gets into its groups")?;
    match change {
        TeamChange::Title(title) if !title.is_empty() => clean_name(title)?,
        TeamChange::Logo(url) if !url.is_empty() => {
            *url = picture::cleaned(url).map_err(|error| OperatorRefusal::invalid(format!("logo: {error}")))?;
        }
        TeamChange::SignUpDomains(domains) if !domains.is_empty() && !notifier.sends_mail() => {
            return Err(OperatorRefusal::invalid("sign_up_domains: no mail server is set, so no code could be sent"));
        }
        TeamChange::SignUpDomains(domains) => {
            let read: Result<BTreeSet<String>, String> = domains.iter().map(|domain| read_domain(domain)).collect();
            *domains = read.map_err(OperatorRefusal::invalid)?.into_iter().collect();
        }
        TeamChange::WelcomeGroups(groups) if groups.len() <= NEWCOMER_GROUPS => {
            let missing = first_missing_group(cluster, app, groups).await;
            if let Some(group) = missing.map_err(|code| OperatorRefusal::new(code, code.message()))? {
                return Err(OperatorRefusal::invalid(format!("welcome_groups: there is no active group {}", group.0)));
            }
        }
        _ => {}
    }
    change.problem().map_or(Ok(()), |problem| Err(OperatorRefusal::invalid(problem)))
}

pub(super) async fn add_key(
    node: Data<NodeParts>,
    providers: Data<ProviderService>,
    app: Path<AppId>,
    key: Json<NewTokenKey>,
) -> HttpResponse {
    let NewTokenKey { id, pem, issuer } = key.into_inner();
    match checked_key(&providers, &app, &pem, issuer.as_deref()).await {
        Ok(pem) => respond(change(&node.cluster, app.into_inner(), AppCommand::AddTokenKey { id, pem }).await),
        Err(refusal) => refusal_response(&refusal),
    }
}

/// Returns a token key in the form that is stored. A key set at an address is fetched at once.
async fn checked_key(
    providers: &ProviderService,
    app: &AppId,
    text: &str,
    issuer: Option<&str>,
) -> Result<String, OperatorRefusal> {
    let text = app_key::with_issuer(issuer, text).map_err(OperatorRefusal::invalid)?;
    let stored = app_key::to_store(&text).map_err(|reason| OperatorRefusal::invalid(format!("pem: {reason}")))?;
    if let StoredKey::Address(url) = StoredKey::read(&stored) {
        let fetched = providers.calls.check_key_set(&ProviderOwner::App(app.clone()), url).await;
        fetched.map_err(|reason| OperatorRefusal::invalid(format!("key_set: {reason}")))?;
    }
    Ok(stored)
}

pub(super) async fn remove_key(
    node: Data<NodeParts>,
    caller: ReqData<AdminCaller>,
    key: Path<(AppId, KeyId)>,
) -> HttpResponse {
    let (app, id) = key.into_inner();
    let removed = async {
        let changed = change(&node.cluster, app.clone(), AppCommand::RemoveTokenKey { id: id.clone() }).await?;
        // The key refuses no session that is open already.
        let what = Contained::LoginsEnded { app, whose: LoginScope::Tokens { key: Some(id), before_ms: None } };
        let reason = "the key was removed".to_owned();
        let end = SecurityCommand::Contain { what: what.clone(), for_ms: 1, reason, by: caller.name().to_owned() };
        // It is released at once: the id may be given to a key again, whose tokens are older.
        for command in [end, SecurityCommand::Release { what, by: caller.name().to_owned() }] {
            let ended = propose(&node.cluster, ShardId::META, Command::Security(command)).await;
            ended.map_err(|code| {
                OperatorRefusal::new(code, "the key was removed, but its sessions are still open: repeat the command")
            })?;
        }
        Ok::<_, OperatorRefusal>(changed)
    };
    respond(removed.await)
}

pub(super) async fn add_client(node: Data<NodeParts>, app: Path<AppId>, named: Json<NamedClient>) -> HttpResponse {
    let NamedClient { client } = named.into_inner();
    respond(change(&node.cluster, app.into_inner(), AppCommand::AddClient { client }).await)
}

pub(super) async fn remove_client(node: Data<NodeParts>, app: Path<AppId>, named: Json<NamedClient>) -> HttpResponse {
    let NamedClient { client } = named.into_inner();
    respond(change(&node.cluster, app.into_inner(), AppCommand::RemoveClient { client }).await)
}

pub(super) async fn make_api_key(
    node: Data<NodeParts>,
    caller: ReqData<AdminCaller>,
    app: Path<AppId>,
    key: Json<AddApiKey>,
    request: HttpRequest,
) -> HttpResponse {
    let AddApiKey { name, mut scopes, lifetime_ms, reads_all, networks } = key.into_inner();
    if caller.is_app_admin() && reads_all.is_some() {
        let message = "reads_all: only the root account may exempt a key from the detection of exports";
        return refusal_response(&OperatorRefusal::new(ErrorCode::Forbidden, message));
    }
    if let Some(Err(problem)) = reads_all.as_deref().map(text::check_name) {
        return refusal_response(&OperatorRefusal::new(ErrorCode::InvalidField, format!("reads_all: {problem}")));
    }
    if lifetime_ms.is_some_and(|ms| ms == 0 || ms > limits::API_KEY_LIFETIME_MS) {
        let message = format!("lifetime_ms: from 1 to {}", limits::API_KEY_LIFETIME_MS);
        return refusal_response(&OperatorRefusal::new(ErrorCode::InvalidField, message));
    }
    let Ok(secret) = ApiSecret::generate() else {
        return refusal_response(&OperatorRefusal::new(ErrorCode::Internal, "cannot get random bytes from the system"));
    };
    scopes.sort_unstable();
    scopes.dedup();
    let expires_ms = lifetime_ms.map(|ms| unix_ms() + ms);
    let new = NewApiKey { name, scopes, hash: secret.hash(), expires_ms, last4: secret.last4() };
    let id = secret.id.clone();
    let command = match reads_all {
        Some(reason) => AppCommand::AddApiKeyForAll { id: id.clone(), key: new, reason },
        None => AppCommand::AddApiKey { id: id.clone(), key: new },
    };
    if let Err(refusal) = Box::pin(prepare_key(&node.cluster, &request, &caller, (&app, &id), networks)).await {
        return refusal_response(&refusal);
    }
    let created = change(&node.cluster, app.into_inner(), command).await;
    respond(created.map(|_| CreatedApiKey { id, key: secret.reveal(), expires_ms }))
}

pub(super) async fn limit_api_key(
    node: Data<NodeParts>,
    path: Path<(AppId, KeyId)>,
    wanted: Json<KeyNetworks>,
) -> HttpResponse {
    let (app, key) = path.into_inner();
    let limited = async {
        require_api_key(&node, &app, &key).await?;
        standing::submit(&node.cluster, AccessCommand::LimitKey { key, networks: wanted.into_inner().networks })
            .await?;
        show(&node.cluster, app).await
    };
    respond(Box::pin(limited).await)
}

pub(super) async fn revoke_api_key(node: Data<NodeParts>, key: Path<(AppId, KeyId)>) -> HttpResponse {
    let (app, id) = key.into_inner();
    if let Err(refused) = require_revocable(&node, &app, &id).await {
        return respond::<()>(Err(refused));
    }
    respond(change(&node.cluster, app, AppCommand::RevokeApiKey { id }).await)
}

pub(super) async fn freeze(node: Data<NodeParts>, app: Path<AppId>) -> HttpResponse {
    respond(change(&node.cluster, app.into_inner(), AppCommand::SetFrozen { frozen: true }).await)
}

pub(super) async fn thaw(node: Data<NodeParts>, app: Path<AppId>) -> HttpResponse {
    respond(change(&node.cluster, app.into_inner(), AppCommand::SetFrozen { frozen: false }).await)
}
