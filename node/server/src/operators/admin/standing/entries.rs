//! Reads each kind of standing access from its own records.

use chat::access::{AccessId, AccessKind};
use chat::filter::FilterRule;
use chat::ids::{AppId, KeyId};
use chat::provider::ProviderOwner;
use chat::state::record::ApiKey;
use chat::state::{access, apps, factors, provider, query, root_token, staff, team};
use chat::team::InvitationMaker;
use cluster::ShardView;
use node_base::app_key::{StoredKey, split_issuer};
use node_base::clock::unix_ms;
use node_base::config::{NodeConfig, host_in_url};
use node_control::access::{AccessEntry, AccessState, UNKNOWN};
use node_control::disclosures::{DisclosureInfo, DisclosureStage};
use node_control::push_credentials::PushCredentials;
use security::fingerprint;
use security::record::fingerprint_of;
use serde_json::{Value, json};
use storage::StorageError;

use super::StandingAccess;
use crate::backends::push::carrier_name;
use crate::ldap::LDAP_ENTRY;
use crate::people::privacy::change_watch::invitation_settings;

type Entries = Result<Vec<AccessEntry>, StorageError>;

const CONFIGURATION: &str = "configuration";

/// An active entry whose creator is unknown. `end` is the path that deletes it, below that of its app.
fn entry(id: &AccessId, label: impl Into<String>, settings: Value, end: Option<String>) -> AccessEntry {
    let base = id.app.as_ref().map_or_else(|| "/v1".to_owned(), |app| format!("/v1/apps/{app}"));
    AccessEntry {
        entry: id.to_string(),
        app: id.app.clone(),
        kind: id.kind,
        label: label.into(),
        state: AccessState::Active,
        creator: UNKNOWN.to_owned(),
        owner: UNKNOWN.to_owned(),
        created_ms: None,
        used_ms: None,
        expires_ms: None,
        settings,
        end: end.map(|path| ("DELETE".to_owned(), format!("{base}/{path}"))),
    }
}

fn made_by(creator: &str, entry: AccessEntry) -> AccessEntry {
    AccessEntry { creator: creator.to_owned(), owner: creator.to_owned(), ..entry }
}

fn maker_name(maker: &InvitationMaker) -> String {
    if let InvitationMaker::Staff(name) = maker { name.to_string() } else { maker.to_string() }
}

fn state(is_active: bool) -> AccessState {
    if is_active { AccessState::Active } else { AccessState::Inactive }
}

/// Tells two secrets apart, and reveals neither.
fn short_fingerprint(secret: &str) -> String {
    fingerprint(secret)[..8].to_owned()
}

/// The path of an address may be a secret.
pub(in crate::operators::admin) fn shown_url(url: &str) -> String {
    format!("{} (path {})", host_in_url(url), short_fingerprint(url))
}

impl StandingAccess {
    /// The entries of an app, or those of the cluster. Owners and last uses that are stored apart are not filled in.
    pub(in crate::operators::admin) fn of_kind(
        &self,
        meta: &ShardView,
        app: Option<&AppId>,
        kind: AccessKind,
    ) -> Entries {
        let owner = app.cloned().map_or(ProviderOwner::Staff, ProviderOwner::App);
        match (kind, app) {
            (AccessKind::Provider, _) => providers(meta, &owner),
            (AccessKind::Ldap, _) => self.directory(meta, &owner),
            (AccessKind::Setting, None) => Ok([root_token(meta)?].into_iter().chain(self.configured.clone()).collect()),
            (AccessKind::Staff, None) => staff_accounts(meta),
            (AccessKind::JoinToken, None) => join_tokens(meta),
            (AccessKind::Export, None) => {
                let all = chat::state::disclosure::all(meta)?.into_iter();
                Ok(all.filter_map(|(number, stored)| export(self.disclosures.info(number, stored))).collect())
            }
            (AccessKind::ApiKey | AccessKind::IncomingHook, Some(app)) => {
                let all: Entries = apps::api_keys(meta, app)?.into_iter().map(|key| api_key(meta, key)).collect();
                Ok(all?.into_iter().filter(|entry| entry.kind == kind).collect())
            }
            (AccessKind::TokenKey, Some(app)) => token_keys(meta, app),
            (AccessKind::Webhook, Some(app)) => webhooks(meta, app),
            (AccessKind::FilterHook, Some(app)) => filter_hooks(meta, app),
            (AccessKind::Push, Some(app)) => self.carriers(meta, app),
            (AccessKind::Invitation, Some(app)) => invitations(meta, app),
            (AccessKind::UserLogins | AccessKind::GuestLogins, Some(app)) => {
                let own = access::owners(meta)?.into_iter().map(|owner| owner.entry);
                let own = own.filter(|id| id.kind == kind && id.app.as_ref() == Some(app));
                Ok(own
                    .map(|id| entry(&id, "passwords, addresses or identities of accounts", json!({}), None))
                    .collect())
            }
            _ => Ok(Vec::new()),
        }
    }

    fn directory(&self, meta: &ShardView, owner: &ProviderOwner) -> Entries {
        let Some(ldap) = self.ldap.public_settings(owner) else { return Ok(Vec::new()) };
        let mut settings = json!(ldap);
        settings["ca"] = short_fingerprint(&ldap.ca).into();
        let id = AccessId::new(owner.app(), AccessKind::Ldap, LDAP_ENTRY);
        let end = if owner.app().is_some() { "ldap" } else { "staff-ldap" };
        let found = entry(&id, ldap.urls.join(" "), settings, Some(end.to_owned()));
        Ok(vec![AccessEntry { used_ms: last_staff_login(meta, owner, &ldap.id)?, ..found }])
    }

    fn carriers(&self, meta: &ShardView, app: &AppId) -> Entries {
        let carrier = |(carrier, sealed)| {
            let name = carrier_name(carrier);
            let (credentials, is_on) = self.push.open_credentials(&sealed).unzip();
            let url = match &credentials {
                Some(PushCredentials::Apns { server, .. } | PushCredentials::Fcm { server, .. }) => Some(server),
                Some(PushCredentials::Backend { url, .. }) => Some(url),
                Some(PushCredentials::Web { .. }) | None => None,
            };
            let version = &blake3::hash(json!(sealed).to_string().as_bytes()).to_hex()[..8];
            let settings = json!({ "url": url.map(|url| shown_url(url)), "credentials": version, "enabled": is_on });
            let label = url.map_or("the push services of browsers", |url| host_in_url(url));
            let found =
                entry(&AccessId::new(Some(app), AccessKind::Push, name), label, settings, Some(format!("push/{name}")));
            AccessEntry { state: state(is_on == Some(true)), ..found }
        };
        Ok(apps::push(meta, app)?.carriers.into_iter().map(carrier).collect())
    }
}

fn root_token(meta: &ShardView) -> Result<AccessEntry, StorageError> {
    let replaced = root_token::secrets(meta)?.and_then(|secrets| secrets.hashes);
    let token = replaced.map_or_else(|| CONFIGURATION.to_owned(), |hashes| fingerprint_of(hashes.token));
    let id = AccessId::new(None, AccessKind::Setting, "admin.token_file");
    Ok(made_by(
        CONFIGURATION,
        entry(&id, "the root account, and the token for metrics", json!({ "token": token }), None),
    ))
}

/// The recipients of records, notices and files in this node's configuration.
pub(crate) fn configured(config: &NodeConfig) -> Vec<AccessEntry> {
    let NodeConfig { security, notify, bucket, .. } = config;
    let hosts = |recipients: &node_base::config::Recipients| -> Vec<String> {
        let webhooks = recipients.webhooks.iter().map(|url| host_in_url(url).to_owned());
        webhooks.chain(recipients.mail.iter().cloned()).collect()
    };
    let all: [(&str, Vec<String>); 9] = [
        ("security.syslog", security.syslog.iter().map(|syslog| syslog.address.clone()).collect()),
        ("security.evidence_recipients", security.evidence_recipients.iter().map(|key| format!("{key:?}")).collect()),
        ("notify.mail", notify.mail.iter().map(|mail| mail.server.clone()).collect()),
        ("notify.page", hosts(&notify.page)),
        ("notify.drill", hosts(&notify.drill)),
        ("notify.privacy", hosts(&notify.privacy)),
        ("notify.reviews", hosts(&notify.reviews)),
        ("notify.apps", notify.apps.iter().flat_map(|app| hosts(&app.to)).collect()),
        ("bucket", bucket.iter().map(|bucket| format!("{} {}", bucket.name, host_in_url(&bucket.endpoint))).collect()),
    ];
    let setting = |(key, targets): (&str, Vec<String>)| {
        let id = AccessId::new(None, AccessKind::Setting, key);
        made_by(CONFIGURATION, entry(&id, targets.join(" "), json!({ "targets": targets }), None))
    };
    all.into_iter().filter(|(_, targets)| !targets.is_empty()).map(setting).collect()
}

fn staff_accounts(meta: &ShardView) -> Entries {
    let mut all = Vec::new();
    for (name, account) in staff::all(meta)? {
        let provider = provider::staff_person(meta, &name)?.map(|person| person.provider);
        // An account from a provider opens with each login.
        let expires_ms = provider.is_none().then_some(account.expires_ms);
        let settings = json!({
            "roles": account.roles, "app": account.app, "provider": provider, "expires_ms": expires_ms,
            "second_factor": factors::of_staff(meta, &name)?.is_set(), "linked": query::linked_staff(meta, &name)?.is_some(),
        });
        let roles = account.roles.iter().map(|role| role.name()).chain(account.app.as_ref().map(AppId::as_str));
        let id = AccessId::new(None, AccessKind::Staff, &name);
        let found = entry(&id, roles.collect::<Vec<_>>().join(" "), settings, Some(format!("staff/{name}")));
        let used_ms = Some(account.seen_ms).filter(|at_ms| *at_ms > 0);
        all.push(made_by(
            &account.by,
            AccessEntry { created_ms: Some(account.created_ms), used_ms, expires_ms, ..found },
        ));
    }
    Ok(all)
}

fn join_tokens(meta: &ShardView) -> Entries {
    let open =
        query::join_tokens(meta)?.into_iter().filter(|(_, token)| token.uses > 0 && token.expires_ms > unix_ms());
    let listed = open.map(|(hash, token)| {
        let id = AccessId::new(None, AccessKind::JoinToken, storage::hex(&hash[..hash.len().min(4)]));
        let settings = json!({ "uses": token.uses, "expires_ms": token.expires_ms });
        let found = entry(&id, "lets nodes join; ending one ends all", settings, Some("join-tokens".to_owned()));
        made_by(chat::staff::ROOT_NAME, AccessEntry { expires_ms: Some(token.expires_ms), ..found })
    });
    Ok(listed.collect())
}

fn export(info: DisclosureInfo) -> Option<AccessEntry> {
    let DisclosureInfo { number, stage, asked_by, asked_ms, for_ms, agreed_by, agreed_ms, export, copies, .. } = info;
    let label = export.as_ref().map_or_else(|| "a user's data".to_owned(), |export| format!("app {}", export.app));
    let settings = json!({ "stage": stage, "agreed_by": agreed_by, "readers": export.map(|export| export.readers) });
    let found = AccessEntry {
        created_ms: Some(asked_ms),
        used_ms: copies.iter().map(|copy| copy.at_ms).max(),
        expires_ms: Some(agreed_ms.map_or(asked_ms + chat::limits::DISCLOSURE_AGREE_MS, |at_ms| at_ms + for_ms)),
        end: Some(("POST".to_owned(), format!("/v1/disclosures/{number}/end"))),
        ..entry(&AccessId::new(None, AccessKind::Export, number), label, settings, None)
    };
    (stage != DisclosureStage::Over).then(|| made_by(&asked_by, found))
}

fn last_staff_login(meta: &ShardView, owner: &ProviderOwner, id: &KeyId) -> Result<Option<u64>, StorageError> {
    let mut last_ms = None;
    for (name, _) in provider::staff_of(meta, id)?.into_iter().filter(|_| owner.app().is_none()) {
        last_ms = last_ms.max(staff::get(meta, &name)?.map(|account| account.seen_ms.max(account.created_ms)));
    }
    Ok(last_ms)
}

fn providers(meta: &ShardView, owner: &ProviderOwner) -> Entries {
    let mut all = Vec::new();
    for (id, provider) in provider::all(meta, owner)? {
        let settings = json!({
            "issuer": provider.issuer, "client_id": provider.client_id, "claims": provider.claims, "roles": provider.roles,
            "take_over": provider.takes_over, "rules": provider::rules(meta, owner, &id)?,
        });
        let end = if owner.app().is_some() { format!("providers/{id}") } else { format!("staff-providers/{id}") };
        let name = AccessId::new(owner.app(), AccessKind::Provider, &id);
        let found = entry(&name, host_in_url(&provider.issuer), settings, Some(end));
        all.push(AccessEntry { used_ms: last_staff_login(meta, owner, &id)?, ..found });
    }
    Ok(all)
}

fn api_key(meta: &ShardView, (id, key): (KeyId, ApiKey)) -> Result<AccessEntry, StorageError> {
    let ApiKey { app, name, scopes, created_ms, expires_ms, .. } = key;
    let found = match team::incoming_hook(meta, &id)? {
        Some(hook) => {
            let name_of_hook = AccessId::new(Some(&app), AccessKind::IncomingHook, &id);
            let found =
                entry(&name_of_hook, name, json!({ "group": hook.group }), Some(format!("incoming-hooks/{id}")));
            made_by(&team::hook_maker(meta, &id)?.map_or_else(|| UNKNOWN.to_owned(), |it| maker_name(&it.by)), found)
        }
        None => {
            let scim = query::scim_key(meta, &id)?;
            let scim = scim
                .map(|it| json!({ "directory": it.directory, "take_over": it.takes_over, "staff": it.covers_staff }));
            let settings = json!({
                "scopes": scopes, "networks": access::key_networks(meta, &id)?, "expires_ms": expires_ms, "scim": scim,
                "reads_all": apps::reads_all(meta, &id)?.is_some(),
            });
            entry(&AccessId::new(Some(&app), AccessKind::ApiKey, &id), name, settings, Some(format!("api-keys/{id}")))
        }
    };
    Ok(AccessEntry { created_ms: Some(created_ms), expires_ms, ..found })
}

fn token_keys(meta: &ShardView, app: &AppId) -> Entries {
    let keys = query::app(meta, app)?.into_iter().flat_map(|record| record.token_keys);
    let listed = keys.map(|key| {
        let label = match StoredKey::read(&key.pem) {
            StoredKey::Address(url) => host_in_url(url),
            StoredKey::Pem(_) | StoredKey::Set(_) => "a public key",
        };
        let settings = json!({ "key": short_fingerprint(&key.pem), "issuer": split_issuer(&key.pem).0 });
        let id = AccessId::new(Some(app), AccessKind::TokenKey, &key.id);
        let found = AccessEntry {
            created_ms: Some(key.added_ms),
            ..entry(&id, label, settings, Some(format!("keys/{}", key.id)))
        };
        // The app came with this key, from `[[apps]]`.
        if key.id.as_str() == "config" { made_by(CONFIGURATION, found) } else { found }
    });
    Ok(listed.collect())
}

fn webhooks(meta: &ShardView, app: &AppId) -> Entries {
    let mut all = Vec::new();
    for (id, webhook) in query::webhooks(meta, app)? {
        let settings = json!({
            "url": shown_url(&webhook.url), "events": webhook.events, "texts": webhook.texts, "enabled": webhook.off.is_none(),
            "own_messages": query::webhook_options(meta, app, &id)?.own_messages,
            "secret": webhook.secrets.first().map(|newest| short_fingerprint(&json!(newest.secret).to_string())),
        });
        let name = AccessId::new(Some(app), AccessKind::Webhook, &id);
        let found = entry(&name, host_in_url(&webhook.url), settings, Some(format!("webhooks/{id}")));
        all.push(AccessEntry { created_ms: Some(webhook.created_ms), state: state(webhook.off.is_none()), ..found });
    }
    Ok(all)
}

fn filter_hooks(meta: &ShardView, app: &AppId) -> Entries {
    let hooks = query::filters(meta, app)?.into_iter().filter_map(|(id, filter)| {
        let switched_on = filter.rule.with_hook(true);
        let is_on = switched_on.is_none();
        let FilterRule::Hook { url, .. } = switched_on.unwrap_or(filter.rule) else { return None };
        let settings = json!({ "url": shown_url(&url), "action": filter.action, "enabled": is_on });
        let name = AccessId::new(Some(app), AccessKind::FilterHook, &id);
        Some(AccessEntry {
            state: state(is_on),
            ..entry(&name, host_in_url(&url), settings, Some(format!("filters/{id}")))
        })
    });
    Ok(hooks.collect())
}

fn invitations(meta: &ShardView, app: &AppId) -> Entries {
    let mut all = Vec::new();
    for (id, invitation) in team::invitations(meta, app)? {
        if team::is_open(meta, &invitation, unix_ms())? {
            let label = if invitation.is_limited { "for guests" } else { "for members" };
            let name = AccessId::new(Some(app), AccessKind::Invitation, &id);
            let found = entry(&name, label, invitation_settings(&invitation), Some(format!("invitations/{id}")));
            all.push(made_by(
                &maker_name(&invitation.by),
                AccessEntry { expires_ms: Some(invitation.expires_ms), ..found },
            ));
        }
    }
    Ok(all)
}
