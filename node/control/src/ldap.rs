//! The settings of an LDAP directory, and the results of asking it.

use chat::ids::{KeyId, UserId};
use chat::provider::RoleRule;
use chat::staff::StaffRole;
use node_base::operator_error::OperatorRefusal;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// `PUT /v1/apps/APP/ldap` and `PUT /v1/staff-ldap`. An empty text stands for the default.
#[derive(Clone, Serialize, Deserialize)]
pub struct LdapSettings {
    pub id: KeyId,
    /// Servers with the same content. The first one that answers is used.
    pub urls: Vec<String>,
    /// Passwords travel in plain text.
    #[serde(default)]
    pub no_tls: bool,
    /// The authorities of the servers' certificates, as PEM.
    #[serde(default)]
    pub ca: String,
    /// The account that searches. Without it, searches are anonymous.
    #[serde(default)]
    pub bind_dn: String,
    /// Responses leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bind_password: Option<Zeroizing<String>>,
    /// Chooses the defaults.
    #[serde(default)]
    pub active_directory: bool,
    pub base: String,
    /// Matches the people who may log in.
    #[serde(default)]
    pub filter: String,
    #[serde(default)]
    pub attributes: LdapAttributes,
    /// Without it, groups are not read.
    #[serde(default)]
    pub group_base: String,
    /// Matches the groups of one person.
    #[serde(default)]
    pub group_filter: String,
    /// Only for the staff.
    #[serde(default)]
    pub roles: Vec<RoleRule>,
    /// A local account with a person's login name becomes this person's.
    #[serde(default)]
    pub takes_over: bool,
}

/// The attribute for each fact about a person.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LdapAttributes {
    /// The login name.
    pub user: String,
    /// Never changes, and is never given to another person.
    pub id: String,
    pub name: String,
    pub mail: String,
}

impl std::fmt::Debug for LdapSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LdapSettings({})", self.id)
    }
}

impl LdapSettings {
    pub fn with_defaults(mut self) -> Self {
        let is_active_directory = self.active_directory;
        let fill = |setting: &mut String, open_ldap: &str, active_directory: &str| {
            if setting.is_empty() {
                setting.push_str(if is_active_directory { active_directory } else { open_ldap });
            }
        };
        fill(&mut self.filter, "(objectClass=person)", "(&(objectCategory=person)(objectClass=user))");
        let any_member = "(|(member={dn})(uniqueMember={dn})(memberUid={user}))";
        fill(&mut self.group_filter, any_member, "(&(objectCategory=group)(member={dn}))");
        fill(&mut self.attributes.user, "uid", "sAMAccountName");
        fill(&mut self.attributes.id, "entryUUID", "objectGUID");
        fill(&mut self.attributes.name, "displayName", "displayName");
        fill(&mut self.attributes.mail, "mail", "mail");
        self
    }

    pub fn authorities(&self) -> Vec<CertificateDer<'static>> {
        CertificateDer::pem_slice_iter(self.ca.as_bytes()).filter_map(Result::ok).collect()
    }
}

/// A directory, and what its servers answer now.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LdapStatus {
    /// Without the password.
    pub settings: LdapSettings,
    pub servers: Vec<LdapServerCheck>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LdapServerCheck {
    pub url: String,
    /// `None` if the server works.
    pub problem: Option<String>,
}

/// `POST …/ldap/try`.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LdapTrial {
    pub user: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<Zeroizing<String>>,
}

/// What a login of this person would find.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LdapTrialResult {
    pub dn: String,
    pub name: Option<String>,
    pub mail_address: Option<String>,
    pub groups: Vec<String>,
    /// Only for the staff.
    pub roles: Vec<StaffRole>,
    /// The user id, after the first login.
    pub account: Option<UserId>,
    /// Why the person cannot log in.
    pub problem: Option<String>,
}

impl LdapStatus {
    /// Fails with the problems of all servers that have one.
    pub fn check(&self) -> Result<(), String> {
        let problems: Vec<&str> = self.servers.iter().filter_map(|server| server.problem.as_deref()).collect();
        if problems.is_empty() { Ok(()) } else { Err(problems.join("; ")) }
    }
}

/// `POST …/ldap/sync`.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LdapSync {
    /// Disables missing people even if they are most of all.
    pub accept_missing: bool,
}

/// The numbers of people in a round.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LdapSyncResult {
    pub checked: usize,
    pub disabled: usize,
    pub enabled: usize,
    /// Missing in the directory, but not disabled.
    pub held: usize,
    /// The first reason why an account was not updated.
    pub problem: Option<String>,
}

impl LdapSyncResult {
    /// One person's failure does not stop the round.
    pub fn note(&mut self, problem: impl ToString) {
        self.problem.get_or_insert_with(|| problem.to_string());
    }

    pub fn count_disabled(&mut self, done: Result<(), OperatorRefusal>) {
        match done {
            Ok(()) => self.disabled += 1,
            Err(problem) => self.note(problem),
        }
    }

    pub fn warning(self) -> Option<String> {
        let held = || format!("{} people are missing and stay enabled: see campanile ldap sync", self.held);
        (self.held > 0).then(held).or(self.problem)
    }
}
