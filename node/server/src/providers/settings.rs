//! Adds, shows and removes providers.

use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::limits;
use chat::provider::{ProviderCommand, ProviderOwner, ProviderRules, ProviderSettings, RoleRule};
use chat::staff::StaffRole;
use chat::state::{ldap, provider, query};
use cluster::ShardView;
use node_auth::directory::Directory;
use node_auth::ticket::digest_of;
use node_base::app_key::StoredKey;
use node_base::metadata;
use node_base::names::{NamedBy, display_name};
use node_base::net::outbound;
use node_base::operator_error::OperatorRefusal;
use node_control::providers::{NewProvider, ProviderInfo, Subjects};
use zeroize::Zeroizing;

use super::core::Discovery;
use super::fetched::DocumentAge;
use super::{IdentityProvider, ProviderService, directory_refusal};

const LDAP_HAS_ID: &str = "the LDAP directory has this id: choose another one";
const SECRET_PURPOSE: &str = "provider secret";

/// A provider or a key set that logins depend on.
pub(crate) struct LoginServer {
    /// `None` for the staff.
    pub(crate) app: Option<AppId>,
    pub(crate) purpose: String,
    pub(crate) url: String,
    /// The command that shows it.
    pub(crate) settings: String,
}

impl ProviderService {
    /// All of them, as far as this node knows.
    pub(crate) fn servers(&self) -> Result<Vec<LoginServer>, OperatorRefusal> {
        let meta = self.local_metadata()?;
        let mut servers = Vec::new();
        let mut owners = vec![ProviderOwner::Staff];
        for (app, record) in query::apps(&meta, limits::APPS)? {
            for key in &record.token_keys {
                let StoredKey::Address(url) = StoredKey::read(&key.pem) else { continue };
                let purpose = format!("key set {} of {app}", key.id);
                let settings = format!("campanile app show {app}");
                servers.push(LoginServer { app: Some(app.clone()), purpose, url: url.to_owned(), settings });
            }
            owners.push(ProviderOwner::App(app));
        }
        for owner in owners {
            let option = owner.app().map_or_else(|| "--staff".to_owned(), |app| format!("--app {app}"));
            servers.extend(provider::all(&meta, &owner)?.into_iter().map(|(id, stored)| LoginServer {
                app: owner.app().cloned(),
                purpose: format!("provider {id} of {owner}"),
                url: Discovery::url(&stored.issuer),
                settings: format!("campanile provider show {id} {option}"),
            }));
        }
        Ok(servers)
    }

    /// `console` is the host by which the caller reaches the admin listener.
    pub(crate) async fn set(
        &self,
        (owner, id): (ProviderOwner, KeyId),
        wanted: NewProvider,
        console: &str,
    ) -> Result<ProviderInfo, OperatorRefusal> {
        let meta = metadata::read(&self.cluster).await?;
        let subjects = wanted.subjects;
        let mut rules = wanted.rules.clone();
        let settings = self.settings_of(&meta, (&owner, &id), wanted)?;
        rules.issuer.clone_from(&settings.issuer);
        let provider =
            IdentityProvider { owner: owner.clone(), id: id.clone(), settings: settings.clone(), rules: rules.clone() };
        if subjects.is_none() {
            self.require_same_subjects(&meta, &provider).await?;
        }
        let problem = self.check(&provider).await.map_err(|refusal| OperatorRefusal::invalid(refusal.message))?;
        if let Some(app) = owner.app().filter(|_| subjects == Some(Subjects::New)) {
            // Or a login in between would store a subject of the former issuer again.
            Box::pin(self.remove(owner.clone(), id.clone())).await?;
            Box::pin(self.directory(app, &id).forget_subjects()).await.map_err(directory_refusal)?;
        }
        let settings = Box::new(settings);
        self.propose(ProviderCommand::SetWithRules { owner, id, settings, rules: Box::new(rules) }).await?;
        Ok(provider.info(console, problem))
    }

    /// Only issuer and subject together identify a person (OpenID Connect Core, section 5.7).
    async fn require_same_subjects(&self, meta: &ShardView, new: &IdentityProvider) -> Result<(), OperatorRefusal> {
        let IdentityProvider { owner, id, .. } = new;
        let rules = provider::rules(meta, owner, id)?;
        let issuer = provider::get(meta, owner, id)?.map_or(rules.issuer, |stored| stored.issuer);
        // Users who are known by `sub` get the value of the chosen claim at their next login.
        let is_same_claim =
            rules.subject_claim == new.rules.subject_claim || rules.subject_claim.is_empty() && owner.app().is_some();
        if issuer == new.settings.issuer && is_same_claim {
            return Ok(());
        }
        let (is_used, otherwise) = match owner.app() {
            Some(app) => {
                let users = self.directory(app, id).users_with_subjects().await.map_err(directory_refusal)?;
                (!users.is_empty(), "give --subjects new: people then find their accounts by verified address")
            }
            None => (!issuer.is_empty(), "choose another id"),
        };
        let message = format!(
            "the accounts of {id} are from another issuer or subject claim. If everybody keeps their subject, give \
             --subjects same. Otherwise {otherwise}"
        );
        if is_used { Err(OperatorRefusal::new(ErrorCode::IdConflict, message)) } else { Ok(()) }
    }

    /// Removes a provider, and ends all logins of its people. Returns false if there was none.
    pub(crate) async fn remove(&self, owner: ProviderOwner, id: KeyId) -> Result<bool, OperatorRefusal> {
        let meta = metadata::read(&self.cluster).await?;
        let Some(settings) = provider::get(&meta, &owner, &id)? else { return Ok(false) };
        if provider::rules(&meta, &owner, &id)?.issuer.is_empty() {
            let rules = Box::new(ProviderRules { issuer: settings.issuer.clone(), ..ProviderRules::default() });
            let settings = Box::new(settings);
            self.propose(ProviderCommand::SetWithRules { owner: owner.clone(), id: id.clone(), settings, rules })
                .await?;
        }
        let directory = owner.app().map(|app| self.directory(app, &id));
        disconnect(directory, self.propose(ProviderCommand::Remove { owner, id })).await
    }

    pub(crate) async fn show(
        &self,
        (owner, id): (ProviderOwner, KeyId),
        console: &str,
    ) -> Result<ProviderInfo, OperatorRefusal> {
        let provider = self.find(owner, id).await?;
        let problem = self.check(&provider).await.unwrap_or_else(|refusal| Some(refusal.message));
        Ok(provider.info(console, problem))
    }

    pub(crate) async fn list(&self, owner: ProviderOwner, console: &str) -> Result<Vec<ProviderInfo>, OperatorRefusal> {
        let meta = metadata::read(&self.cluster).await?;
        if let Some(app) = owner.app() {
            metadata::require_app(&meta, app)?;
        }
        let info = |(id, settings)| {
            let rules = provider::rules(&meta, &owner, &id)?;
            Ok(IdentityProvider { owner: owner.clone(), id, settings, rules }.info(console, None))
        };
        provider::all(&meta, &owner)?.into_iter().map(info).collect()
    }

    /// Returns true if the command has changed something.
    pub(crate) async fn propose(&self, command: ProviderCommand) -> Result<bool, OperatorRefusal> {
        let is_login = matches!(command, ProviderCommand::BeginStaffLogin { .. });
        let explain = |code: ErrorCode| match code {
            ErrorCode::LimitReached if is_login => format!("the limit is {} staff accounts", limits::STAFF),
            ErrorCode::LimitReached => format!("an app may have {} providers, and so may the staff", limits::PROVIDERS),
            ErrorCode::InvalidField => {
                format!("the settings of a provider must not exceed {} bytes", limits::PROVIDER_BYTES)
            }
            ErrorCode::AccountExists => "another person has just taken the account's name: log in again".to_owned(),
            ErrorCode::IdConflict => LDAP_HAS_ID.to_owned(),
            other => other.name().to_owned(),
        };
        let command = Command::Cluster(ClusterCommand::Provider { command: Box::new(command) });
        Ok(!metadata::submit(&self.cluster, command, explain).await?.duplicate)
    }

    fn settings_of(
        &self,
        meta: &ShardView,
        (owner, id): (&ProviderOwner, &KeyId),
        wanted: NewProvider,
    ) -> Result<ProviderSettings, OperatorRefusal> {
        let invalid = |field: &str, reason: String| OperatorRefusal::invalid(format!("{field}: {reason}"));
        for app in owner.app().into_iter().chain(wanted.roles.iter().filter_map(|rule| rule.app.as_ref())) {
            metadata::require_app(meta, app)?;
        }
        check_wanted(owner, id, &wanted).map_err(OperatorRefusal::invalid)?;
        if ldap::get(meta, owner)?.is_some_and(|directory| directory.id == *id) {
            return Err(OperatorRefusal::new(ErrorCode::IdConflict, LDAP_HAS_ID));
        }
        let stored = provider::get(meta, owner, id)?;
        if stored.is_some() && !wanted.replace {
            let message = format!("{owner} has a provider {id} already: change it with --replace");
            return Err(OperatorRefusal::new(ErrorCode::IdConflict, message));
        }
        let issuer = Discovery::issuer_of(&wanted.issuer).to_owned();
        outbound::parse(&issuer).map_err(|reason| invalid("issuer", reason))?;
        // A provider that is replaced keeps the address that is registered there.
        let address = wanted.address.as_deref().or(stored.as_ref().map(|stored| stored.address.as_str()));
        let address =
            outbound::parse(address.unwrap_or(&self.page_url)).map_err(|reason| invalid("address", reason))?;
        let address = format!("{}{}", address.origin().ascii_serialization(), address.path().trim_end_matches('/'));
        let name = display_name(wanted.name.as_deref().unwrap_or(id.as_str()), NamedBy::App);
        let same_client = stored.filter(|stored| stored.issuer == issuer && stored.client_id == wanted.client_id);
        let client_secret = match &wanted.client_secret {
            Some(secret) => Some(self.tickets.0.seal_same(SECRET_PURPOSE, secret.as_bytes()).into()),
            None => same_client.and_then(|stored| stored.client_secret),
        };
        Ok(ProviderSettings {
            name: name.map_err(|error| invalid("name", error.to_string()))?,
            issuer,
            client_id: wanted.client_id,
            client_secret,
            address,
            scopes: wanted.scopes,
            claims: wanted.claims,
            roles: wanted.roles,
            takes_over: wanted.take_over,
        })
    }

    pub(super) fn client_secret(
        &self,
        provider: &IdentityProvider,
    ) -> Result<Option<Zeroizing<String>>, OperatorRefusal> {
        let Some(sealed) = &provider.settings.client_secret else { return Ok(None) };
        let secret = self.tickets.0.open(SECRET_PURPOSE, sealed).ok().and_then(|plain| String::from_utf8(plain).ok());
        let secret = secret.ok_or_else(|| OperatorRefusal::internal("the client's secret cannot be decrypted"))?;
        Ok(Some(Zeroizing::new(secret)))
    }

    /// Fails if the provider or its keys cannot be read. Returns a problem with the client, which may not be registered
    /// yet: providers check the client before they find that the code is made up.
    async fn check(&self, provider: &IdentityProvider) -> Result<Option<String>, OperatorRefusal> {
        let IdentityProvider { owner, settings, .. } = provider;
        let unreachable = |reason| provider.unreachable(reason);
        let discovery = self.calls.discovery(owner, &settings.issuer, DocumentAge::New).await.map_err(unreachable)?;
        self.calls.check_key_set(owner, &discovery.jwks_uri).await.map_err(unreachable)?;
        let secret = self.client_secret(provider)?;
        let client = (settings.client_id.as_str(), secret.as_deref().map(String::as_str));
        let made_up = digest_of("a check");
        let redirect_url = provider.redirect_url();
        let grant =
            [("code", made_up.as_str()), ("code_verifier", made_up.as_str()), ("redirect_uri", redirect_url.as_str())];
        Ok(match self.calls.redeem(owner, &discovery, client, &grant).await {
            Ok(answer) if answer["error"] == "invalid_client" || answer["error"] == "unauthorized_client" => {
                Some(format!(
                    "{} does not know the client {}, or expects a different secret",
                    provider.title(),
                    settings.client_id
                ))
            }
            Ok(_) => None,
            Err(reason) => Some(unreachable(reason).message),
        })
    }
}

/// Removes a way in, and ends the logins of the directory's users. They end before, so that a failure can be repeated,
/// and afterwards for those who came in meanwhile.
pub(crate) async fn disconnect(
    directory: Option<Directory>,
    remove: impl Future<Output = Result<bool, OperatorRefusal>>,
) -> Result<bool, OperatorRefusal> {
    let Some(directory) = directory else { return remove.await };
    Box::pin(directory.end_all_logins()).await.map_err(directory_refusal)?;
    let changed = remove.await?;
    Box::pin(directory.end_all_logins()).await.map_err(directory_refusal)?;
    Ok(changed)
}

fn check_wanted(owner: &ProviderOwner, id: &KeyId, wanted: &NewProvider) -> Result<(), &'static str> {
    let is_staff = *owner == ProviderOwner::Staff;
    let is_wrong_rule =
        |rule: &RoleRule| rule.group.is_empty() || (rule.role == StaffRole::AppAdmin) != rule.app.is_some();
    let mistakes = [
        (id.as_str().starts_with('.'), "id: it must not begin with a dot"),
        (wanted.client_id.trim().is_empty(), "client_id: it is empty"),
        (wanted.client_secret.as_ref().is_some_and(|secret| secret.is_empty()), "client_secret: it is empty"),
        (is_staff && wanted.roles.is_empty(), "roles: name the groups that may log in, with --role GROUP=ROLE"),
        (is_staff && wanted.claims.groups.is_empty(), "claims: roles come from the groups, so these need a claim"),
        (is_staff && wanted.take_over, "take_over: only for a provider of an app"),
        (
            is_staff && wanted.subjects == Some(Subjects::New),
            "subjects: staff with new subjects need a provider with another id",
        ),
        (is_staff && !wanted.rules.groups.is_empty(), "groups: only for a provider of an app"),
        (
            ["email", "preferred_username", "upn", "name"].contains(&wanted.rules.subject_claim.as_str()),
            "subject_claim: names and addresses can be reassigned to other people, so choose a permanent id \
             such as oid",
        ),
        (
            wanted.rules.size_bound() > limits::PROVIDER_BYTES / 2,
            "rules: there are too many groups and required values",
        ),
        (!is_staff && !wanted.roles.is_empty(), "roles: only for a provider of the staff"),
        (wanted.roles.iter().any(is_wrong_rule), "roles: each needs a group, and app_admin alone needs an app"),
    ];
    mistakes.into_iter().find(|(is_made, _)| *is_made).map_or(Ok(()), |(_, message)| Err(message))
}

impl IdentityProvider {
    fn info(self, console: &str, problem: Option<String>) -> ProviderInfo {
        let for_console = (self.owner == ProviderOwner::Staff).then(|| self.console_redirect_url(console));
        let redirect_urls = for_console.into_iter().chain([self.redirect_url()]).collect();
        let backchannel_url = self.backchannel_url();
        let ProviderSettings { name, issuer, client_id, client_secret, scopes, claims, roles, takes_over, .. } =
            self.settings;
        ProviderInfo {
            id: self.id,
            app: self.owner.app().cloned(),
            name,
            issuer,
            client_id,
            has_secret: client_secret.is_some(),
            scopes,
            claims,
            roles,
            take_over: takes_over,
            rules: self.rules,
            redirect_urls,
            backchannel_url,
            problem,
        }
    }
}
