//! Requests of operators: set, check and remove a directory, and try a person.

use chat::app::Registration;
use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, ShardId, UserId};
use chat::limits;
use chat::provider::{LdapDirectory, ProviderCommand, ProviderOwner};
use chat::state::{ldap, query};
use cluster::ShardView;
use futures_util::future::join_all;
use node_auth::directory::{AppAccounts, DirectoryError};
use node_auth::registration::other_spelling;
use node_base::fresh_read::read_fresh;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::ldap::{LdapServerCheck, LdapSettings, LdapStatus, LdapTrial, LdapTrialResult};
use zeroize::Zeroizing;

use super::person::LdapPerson;
use super::reader::{LdapFailure, LdapReader};
use super::settings;
use super::users::outside_identity;
use super::{LdapParts, LdapService, OpenedLdap, SEALED_FOR, staff};
use crate::providers::{directory_refusal, disconnect, roles_of};

impl LdapService {
    /// Stores the settings if all their servers work. They replace all earlier ones, so that a stored password never
    /// goes to another server.
    pub(crate) async fn set(
        &self,
        owner: ProviderOwner,
        settings: LdapSettings,
    ) -> Result<LdapStatus, OperatorRefusal> {
        let cluster = &self.parts.cluster;
        let settings = settings.with_defaults();
        settings::check(&settings, &owner).map_err(OperatorRefusal::invalid)?;
        let meta = metadata::read(cluster).await?;
        for app in owner.app().into_iter().chain(settings.roles.iter().filter_map(|rule| rule.app.as_ref())) {
            metadata::require_app(&meta, app)?;
        }
        let has_key =
            query::scim_keys(&meta)?.iter().any(|key| Some(&key.app) == owner.app() && key.directory == settings.id);
        if has_key && ldap::get(&meta, &owner)?.is_none() {
            let message = "id: a SCIM key has this directory, and LDAP would undo its changes";
            return Err(OperatorRefusal::new(ErrorCode::IdConflict, message));
        }
        let ldap = OpenedLdap { owner, settings };
        let status = self.status_of(&ldap).await;
        status.check().map_err(OperatorRefusal::invalid)?;
        let OpenedLdap { owner, settings } = ldap;
        let plain = Zeroizing::new(serde_json::to_vec(&settings).expect("plain fields serialize"));
        let sealed = self.parts.sealer.seal_same(SEALED_FOR, &plain).into();
        let directory = LdapDirectory { owner, id: settings.id, settings: sealed };
        self.submit(ProviderCommand::SetLdap { directory }).await?;
        Ok(status)
    }

    /// Ends the logins of its people, too. Returns true if there was a directory.
    pub(crate) async fn remove(&self, owner: ProviderOwner) -> Result<bool, OperatorRefusal> {
        let LdapParts { cluster, texts, .. } = &*self.parts;
        let stored = ldap::get(&metadata::read(cluster).await?, &owner)?;
        let directory =
            owner.app().zip(stored).map(|(app, stored)| AppAccounts { cluster, texts, app }.directory(&stored.id));
        Box::pin(disconnect(directory, self.submit(ProviderCommand::RemoveLdap { owner }))).await
    }

    /// Returns true if the command changed something.
    pub(super) async fn submit(&self, command: ProviderCommand) -> Result<bool, OperatorRefusal> {
        let explain = |code: ErrorCode| match code {
            ErrorCode::IdConflict => {
                "id: a provider has this id, or the directory already has a different id: to change that, \
                 remove the directory first"
                    .to_owned()
            }
            ErrorCode::InvalidField => format!("the settings must not exceed {} bytes", limits::LDAP_SETTINGS_BYTES),
            other => other.name().to_owned(),
        };
        let command = Command::Cluster(ClusterCommand::Provider { command: Box::new(command) });
        Ok(!metadata::submit(&self.parts.cluster, command, explain).await?.duplicate)
    }

    /// The owner's directory, with all changes that were made before the call.
    pub(super) async fn current(&self, owner: &ProviderOwner) -> Result<OpenedLdap, OperatorRefusal> {
        metadata::read(&self.parts.cluster).await?;
        self.opened(owner)
    }

    pub(crate) async fn status(&self, owner: &ProviderOwner) -> Result<LdapStatus, OperatorRefusal> {
        Ok(self.status_of(&self.current(owner).await?).await)
    }

    /// For the check of all outgoing calls.
    pub(crate) async fn try_servers(&self, owner: &ProviderOwner) -> Result<String, String> {
        let status = self.status(owner).await.map_err(|refusal| refusal.message)?;
        status.check().map(|()| "answers, and accepts the bind account".to_owned())
    }

    /// All directories, as far as this node knows.
    pub(crate) fn directories(&self) -> Vec<(ProviderOwner, KeyId)> {
        let stored = self.parts.cluster.view(ShardId::META).and_then(|meta| ldap::all(&meta).ok());
        stored.into_iter().flatten().map(|directory| (directory.owner, directory.id)).collect()
    }

    async fn status_of(&self, ldap: &OpenedLdap) -> LdapStatus {
        let checks: Vec<_> = ldap.settings.urls.iter().map(|url| Box::pin(self.check_server(ldap, url))).collect();
        let results = join_all(checks).await;
        let results = ldap.settings.urls.iter().zip(results);
        let servers =
            results.map(|(url, result)| LdapServerCheck { url: url.clone(), problem: result.err().map(|why| why.0) });
        LdapStatus {
            servers: servers.collect(),
            settings: LdapSettings { bind_password: None, ..ldap.settings.clone() },
        }
    }

    async fn check_server(&self, ldap: &OpenedLdap, url: &str) -> Result<(), LdapFailure> {
        let mut reader = LdapReader::open_at(self.outbound(&ldap.owner), &ldap.settings, url).await?;
        reader.require_people().await?;
        reader.require_groups().await?;
        reader.require_clear_rules().await?;
        reader.close().await;
        Ok(())
    }

    /// The id of the entry that has this id or login name. The sync would disable an account with any other id.
    pub(crate) async fn subject_of(&self, owner: &ProviderOwner, text: &str) -> Result<String, OperatorRefusal> {
        let ldap = self.current(owner).await?;
        let mut reader = self.connect(&ldap).await?;
        let person = reader.person_of_subject(text).await?.or(reader.person_of_name(text).await?);
        reader.close().await;
        let missing =
            || OperatorRefusal::new(ErrorCode::UserNotFound, "the directory has nobody with this id or login name");
        person.map(|person| person.subject).ok_or_else(missing)
    }

    /// Looks a person up as a login would. It changes nothing.
    pub(crate) async fn try_person(
        &self,
        owner: &ProviderOwner,
        trial: &LdapTrial,
    ) -> Result<LdapTrialResult, OperatorRefusal> {
        let ldap = self.current(owner).await?;
        let LdapSettings { base, filter, attributes, .. } = &ldap.settings;
        let mut reader = self.connect(&ldap).await?;
        let Some(person) = reader.person_of_name(&trial.user).await? else {
            let message = format!("no entry below {base:?} matches {filter} and has this {}", attributes.user);
            return Err(OperatorRefusal::new(ErrorCode::UserNotFound, message));
        };
        let is_wrong = match &trial.password {
            Some(password) => !reader.has_password(&person, password).await?,
            None => false,
        };
        let groups = reader.groups_of(&person).await?.unwrap_or_default();
        reader.close().await;
        let LdapPerson { dn, name, mail_address, .. } = person.clone();
        // A group is shown as a rule has to name it.
        let shown =
            groups.iter().map(|group| group.entry.clone().filter(|_| group.has_namesake).unwrap_or(group.name.clone()));
        let mut result = LdapTrialResult {
            dn,
            name,
            mail_address,
            groups: shown.collect(),
            roles: Vec::new(),
            account: None,
            problem: None,
        };
        match owner.app() {
            Some(app) => {
                let accounts = self.accounts(app, &ldap);
                let takes_over = ldap.settings.takes_over;
                result.problem = self.name_problem(app, &person.login, takes_over).await?;
                match Box::pin(accounts.foresee(&outside_identity(person.clone(), None), takes_over)).await {
                    Ok(account) => result.account = account,
                    Err(DirectoryError::Disabled) => {
                        result.account = accounts.find(&person.subject).await.map_err(directory_refusal)?;
                    }
                    Err(doubt @ DirectoryError::InDoubt(_)) => {
                        result.problem = result.problem.or(Some(doubt.to_string()))
                    }
                    Err(error) => return Err(directory_refusal(error)),
                }
                let record = metadata::require_app(&metadata::read(&self.parts.cluster).await?, app)?;
                if result.account.is_none() && record.settings.registration != Registration::FirstLogin {
                    result.problem =
                        Some("the app does not create accounts at login: see its registration setting".to_owned());
                }
            }
            None => {
                result.roles = roles_of(&groups, &ldap.settings.roles).0.into_iter().collect();
                result.problem = result.roles.is_empty().then(|| staff::NO_ROLE.to_owned());
            }
        }
        if person.is_disabled {
            result.problem = Some("the account is disabled in the directory".to_owned());
        } else if is_wrong {
            result.problem = Some("the directory refuses the password".to_owned());
        }
        Ok(result)
    }

    /// The reason why a user cannot log in with the login name.
    async fn name_problem(
        &self,
        app: &AppId,
        login: &str,
        takes_over: bool,
    ) -> Result<Option<String>, OperatorRefusal> {
        let cluster = &self.parts.cluster;
        let user = match login.parse::<UserId>() {
            Ok(_) if takes_over => return Ok(None),
            Ok(user) => other_spelling(cluster, app, &user).await?.unwrap_or(user),
            Err(error) => return Ok(Some(format!("the login name is not valid here: {error}"))),
        };
        let read = |home: &ShardView| query::account(home, app, &user);
        let account = read_fresh(cluster, cluster.home_shard(app, &user), read).await;
        let account = account.map_err(|code| OperatorRefusal::new(code, "accounts cannot be read now"))?;
        let problem = format!("the local account {user} has its own password: --take-over gives it to this person");
        Ok(account.is_some_and(|account| account.password.is_some()).then_some(problem))
    }
}
