//! Logins of staff. Their accounts and logins are those that a provider makes, with the entry's id as the subject.

use std::collections::BTreeSet;
use std::net::IpAddr;

use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, UserId};
use chat::limits;
use chat::login::folded_id;
use chat::provider::{ProvidedLogin, ProviderCommand, ProviderOwner};
use chat::staff::{StaffCommand, StaffRole};
use chat::state::record::ProvidedStaff;
use chat::state::{provider, staff};
use node_auth::identity::OutsideGroup;
use node_auth::{AuthError, Refusal};
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::ldap::{LdapSync, LdapSyncResult};
use security::{LoginOutcome, Method, Visitor};

use super::person::LdapPerson;
use super::reader::{LdapFailure, LdapReader};
use super::sync::{AccountStep, CheckedAccount, read_steps};
use super::{LdapService, OpenedLdap, ask_in_time};
use crate::people::containment::words::held_back;
use crate::providers::{roles_of, staff_name_in};

pub(super) const NO_ROLE: &str = "none of the groups in the directory has a role here";
const WRONG: &str = "the name or the password is wrong";

/// A member of the staff whose password was right.
pub(crate) struct VerifiedStaff {
    pub(crate) directory: KeyId,
    /// The name of the staff account.
    pub(crate) name: KeyId,
    subject: String,
    roles: BTreeSet<StaffRole>,
    app: Option<AppId>,
}

impl LdapService {
    /// Checks a name and a password. A refusal is recorded as that of any login, so that detection counts it.
    pub(crate) async fn verify_staff(
        &self,
        visitor: &Visitor,
        user: &UserId,
        password: &str,
    ) -> Result<VerifiedStaff, OperatorRefusal> {
        self.check_staff_attempt(visitor.ip, user)?;
        let result = Box::pin(self.find_staff(user, password)).await;
        if let Err(OperatorRefusal { code, .. }) = result {
            let reason = match code {
                ErrorCode::BadCredentials => AuthError::Refused(Refusal::WrongPassword).to_string(),
                _ => code.name().to_owned(),
            };
            let outcome = LoginOutcome::Refused { claimed: None, code, reason };
            // The login is refused without a record, too.
            let _ = self.parts.security.login(visitor, Method::Password, outcome).await;
        }
        result
    }

    fn check_staff_attempt(&self, ip: IpAddr, user: &UserId) -> Result<(), OperatorRefusal> {
        if self.parts.containments.blocks(ip, false) {
            let code = ErrorCode::AddressBlocked;
            return Err(OperatorRefusal::new(code, held_back(code).unwrap_or_default()));
        }
        let rates = &self.parts.rate_limits;
        rates.login(ip, false).and_then(|()| rates.staff_password(&folded_id(user))).map_err(|early| {
            let message = format!("too many attempts: try again in {} s", early.retry_after_ms.div_ceil(1_000));
            OperatorRefusal::new(ErrorCode::RateLimited, message)
        })
    }

    async fn find_staff(&self, user: &UserId, password: &str) -> Result<VerifiedStaff, OperatorRefusal> {
        let ldap = self.current(&ProviderOwner::Staff).await?;
        let directory = ldap.settings.id.clone();
        let busy = || OperatorRefusal::new(ErrorCode::Overloaded, "too many logins at once");
        let _slot = self.logins.acquire(&ldap.owner).ok_or_else(busy)?;
        let down =
            || OperatorRefusal::new(ErrorCode::Unavailable, format!("the directory {directory} does not answer now"));
        let answer = ask_in_time(&ldap, Box::pin(self.ask_staff_password(&ldap, user, password))).await;
        let Some((person, groups)) = answer.ok_or_else(down)? else {
            return Err(OperatorRefusal::new(ErrorCode::BadCredentials, WRONG));
        };
        if person.is_disabled {
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, "the account is disabled in the directory"));
        }
        let (roles, app) = roles_of(&groups, &ldap.settings.roles);
        if roles.is_empty() {
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, NO_ROLE));
        }
        let meta = metadata::read(&self.parts.cluster).await?;
        let name = staff_name_in(&meta, &directory, &person.subject, &person.login)?;
        Ok(VerifiedStaff { directory, name, subject: person.subject, roles, app })
    }

    /// The person and the groups, if the password is right.
    async fn ask_staff_password(
        &self,
        ldap: &OpenedLdap,
        user: &UserId,
        password: &str,
    ) -> Result<Option<(LdapPerson, Vec<OutsideGroup>)>, LdapFailure> {
        let mut reader = self.connect(ldap).await?;
        let mut found = None;
        match reader.person_of_name(user.as_str()).await? {
            Some(person) => {
                if reader.has_password(&person, password).await? {
                    let groups = reader.groups_of(&person).await?;
                    found = Some((person, groups.unwrap_or_default()));
                }
            }
            None => reader.require_people().await?,
        }
        reader.close().await;
        Ok(found)
    }

    /// Creates or updates the account, and lets the token with this hash in. Returns the end of the login.
    pub(crate) async fn begin_staff_login(
        &self,
        person: VerifiedStaff,
        hash: [u8; 32],
    ) -> Result<u64, OperatorRefusal> {
        let VerifiedStaff { directory, name, subject, roles, app } = person;
        let expires_ms = unix_ms() + limits::PROVIDER_STAFF_LOGIN_MS;
        let login = ProvidedLogin { hash, session: None, expires_ms };
        self.submit(ProviderCommand::BeginStaffLogin { provider: directory, subject, name, roles, app, login }).await?;
        Ok(expires_ms)
    }

    /// A person who is disabled, or has other roles now, loses the logins but keeps the account with its second factor.
    pub(super) async fn sync_staff(
        &self,
        ldap: &OpenedLdap,
        reader: &mut LdapReader<'_>,
        wanted: LdapSync,
    ) -> Result<LdapSyncResult, OperatorRefusal> {
        let people = provider::staff_of(&metadata::read(&self.parts.cluster).await?, &ldap.settings.id)?;
        let checked: Vec<_> =
            people.iter().map(|(_, person)| CheckedAccount { subject: &person.subject, is_enabled: true }).collect();
        let steps = read_steps(reader, &checked, wanted).await?;
        let mut result = LdapSyncResult { checked: people.len(), ..LdapSyncResult::default() };
        let mut logged_in = Vec::new();
        for ((name, person), step) in people.iter().zip(steps) {
            let is_logged_in = person.logins.iter().any(|login| login.expires_ms > unix_ms());
            match step {
                AccountStep::Hold => result.held += 1,
                AccountStep::DisableMissing => result.count_disabled(self.revoke_staff(ldap, name).await),
                _ if !is_logged_in => {}
                AccountStep::Disable => result.count_disabled(self.end_staff_logins(ldap, name, person).await),
                AccountStep::Keep | AccountStep::Enable => logged_in.push((name, person)),
            }
        }
        for (name, person) in logged_in {
            match Box::pin(self.has_same_roles(ldap, reader, name, person)).await {
                Ok(true) => {}
                Ok(false) => result.count_disabled(self.end_staff_logins(ldap, name, person).await),
                Err(problem) => result.note(problem),
            }
        }
        Ok(result)
    }

    async fn has_same_roles(
        &self,
        ldap: &OpenedLdap,
        reader: &mut LdapReader<'_>,
        name: &KeyId,
        person: &ProvidedStaff,
    ) -> Result<bool, OperatorRefusal> {
        let Some(person) = reader.person_of_subject(&person.subject).await? else { return Ok(true) };
        let groups = reader.groups_of(&person).await?.unwrap_or_default();
        let account = staff::get(&metadata::read(&self.parts.cluster).await?, name)?;
        Ok(account.is_none_or(|account| (account.roles, account.app) == roles_of(&groups, &ldap.settings.roles)))
    }

    async fn end_staff_logins(
        &self,
        ldap: &OpenedLdap,
        name: &KeyId,
        person: &ProvidedStaff,
    ) -> Result<(), OperatorRefusal> {
        let hashes = person.logins.iter().map(|login| login.hash).collect();
        let end = Box::pin(self.submit(ProviderCommand::EndStaffLogins { name: name.clone(), hashes }));
        self.record(ldap, "ldap.end_logins", format!("name={name}"), end, |refusal| refusal.code).await?;
        Ok(())
    }

    async fn revoke_staff(&self, ldap: &OpenedLdap, name: &KeyId) -> Result<(), OperatorRefusal> {
        let command = Box::new(StaffCommand::Revoke { name: name.clone() });
        let command = Command::Cluster(ClusterCommand::Staff { command });
        let revoke = Box::pin(metadata::submit(&self.parts.cluster, command, |code| code.name().to_owned()));
        self.record(ldap, "staff.revoke", format!("name={name}"), revoke, |refusal| refusal.code).await?;
        Ok(())
    }
}
