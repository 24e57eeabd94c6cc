//! Logins with the password of an LDAP directory, for the users of an app and for the staff (ADR 122).
//!
//! - `wire`: the protocol. `reader`: people, groups and passwords on one connection. `person`: what an entry means.
//! - `settings`: what operators configure. `setup`: their requests.
//! - `users`, `staff`: logins. `sync`: keeps accounts as the directory describes them.
//!
//! **Invariant:** only a complete answer of the directory disables a person. No password of a person is stored.

mod person;
mod reader;
mod settings;
mod setup;
mod staff;
mod sync;
mod users;
mod wire;

use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, ShardId};
use chat::limits;
use chat::provider::{LdapDirectory, ProviderOwner};
use chat::state::ldap;
use cluster::Cluster;
use node_auth::directory::Directory;
use node_base::fair_limit::FairLimit;
use node_base::net::outbound::Outbound;
use node_base::operator_error::OperatorRefusal;
use node_control::ldap::LdapSettings;
use security::SecurityLog;
use storage::{Texts, WordSealer};
use zeroize::Zeroizing;

use crate::messaging::rates::RateLimits;
use crate::messaging::usage::LastUses;
use crate::people::containment::Containments;
use reader::{LdapFailure, LdapReader};

/// The purpose for which settings are sealed.
const SEALED_FOR: &str = "ldap settings";
/// Shorter than a client waits, so that it learns who does not answer.
const LOGIN_TIMEOUT: Duration = Duration::from_millis(limits::LDAP_LOGIN_MS);

pub(crate) struct LdapParts {
    pub(crate) cluster: Cluster,
    pub(crate) texts: Texts,
    pub(crate) outbound: Outbound,
    pub(crate) sealer: WordSealer,
    pub(crate) security: SecurityLog,
    pub(crate) rate_limits: Arc<RateLimits>,
    pub(crate) containments: Containments,
    pub(crate) last_uses: LastUses,
}

/// The id in the list of standing access. An app has one directory, and so has the staff.
pub(crate) const LDAP_ENTRY: &str = "directory";

/// The directories of the cluster. Clones share the limit of logins.
#[derive(Clone)]
pub(crate) struct LdapService {
    parts: Arc<LdapParts>,
    /// Logins that wait for a directory.
    logins: FairLimit<ProviderOwner>,
}

/// A directory with its settings.
struct OpenedLdap {
    owner: ProviderOwner,
    settings: LdapSettings,
}

impl LdapService {
    pub(crate) fn new(parts: LdapParts) -> Self {
        Self { parts: Arc::new(parts), logins: FairLimit::in_quarters(limits::LDAP_LOGINS) }
    }

    /// The id of the owner's directory, as far as this node knows.
    pub(crate) fn directory_id(&self, owner: &ProviderOwner) -> Option<KeyId> {
        self.stored(owner).ok().flatten().map(|directory| directory.id)
    }

    fn stored(&self, owner: &ProviderOwner) -> Result<Option<LdapDirectory>, OperatorRefusal> {
        let Some(meta) = self.parts.cluster.view(ShardId::META) else { return Ok(None) };
        Ok(ldap::get(&meta, owner)?)
    }

    /// The owner's directory, as far as this node knows.
    fn opened(&self, owner: &ProviderOwner) -> Result<OpenedLdap, OperatorRefusal> {
        let missing = || OperatorRefusal::new(ErrorCode::NoSuchResource, format!("{owner} has no LDAP directory"));
        let stored = self.stored(owner)?.ok_or_else(missing)?;
        let plain = self.parts.sealer.open(SEALED_FOR, &stored.settings).map_err(OperatorRefusal::internal)?;
        // The parser's error could quote the password.
        let unreadable = |_| OperatorRefusal::internal("the settings of the directory cannot be read");
        let settings = serde_json::from_slice(&Zeroizing::new(plain)).map_err(unreadable)?;
        Ok(OpenedLdap { owner: stored.owner, settings })
    }

    /// The settings without the bind password, as far as this node knows.
    pub(crate) fn public_settings(&self, owner: &ProviderOwner) -> Option<LdapSettings> {
        Some(LdapSettings { bind_password: None, ..self.opened(owner).ok()?.settings })
    }

    fn outbound(&self, owner: &ProviderOwner) -> &Outbound {
        owner.app().map_or(&self.parts.outbound, |app| self.parts.outbound.for_app(app))
    }

    async fn connect<'a>(&self, ldap: &'a OpenedLdap) -> Result<LdapReader<'a>, LdapFailure> {
        Box::pin(LdapReader::open(self.outbound(&ldap.owner), &ldap.settings)).await
    }

    /// The accounts that an app has from its directory.
    fn accounts(&self, app: &AppId, ldap: &OpenedLdap) -> Directory {
        let LdapParts { cluster, texts, .. } = &*self.parts;
        Directory::new(cluster.clone(), texts.clone(), app.clone(), ldap.settings.id.clone())
    }

    /// Makes a change that the directory has caused. It is recorded before, and again with its result.
    async fn record<T, E: From<ErrorCode>>(
        &self,
        ldap: &OpenedLdap,
        verb: &str,
        subject: String,
        change: impl Future<Output = Result<T, E>>,
        code_of: fn(&E) -> ErrorCode,
    ) -> Result<T, E> {
        let by = format!("directory {} of {}", ldap.settings.id, ldap.owner);
        self.parts.security.record_act(by, verb, subject, change, code_of).await
    }
}

/// True for an address of a server without anything else in it.
pub(crate) fn is_server_address(url: &str) -> bool {
    wire::LdapAddress::parse(url).is_some() && !url.contains(['@', '?'])
}

/// Limits the time that a login waits for the directory, and logs why it gave no answer.
async fn ask_in_time<T>(ldap: &OpenedLdap, asking: impl Future<Output = Result<T, LdapFailure>>) -> Option<T> {
    let late = |_| Err(LdapFailure("no server answers in time".to_owned()));
    let log = |error: &LdapFailure| {
        let OpenedLdap { owner, settings } = ldap;
        tracing::warn!(
            event = "ldap_login_failed",
            %owner,
            directory = %settings.id,
            %error,
            "cannot query the directory"
        );
    };
    tokio::time::timeout(LOGIN_TIMEOUT, asking).await.unwrap_or_else(late).inspect_err(log).ok()
}
