//! Logins of an app's users.

use chat::access::AccessKind;
use chat::app::Registration;
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, UserId};
use chat::provider::ProviderOwner;
use futures_util::future::BoxFuture;
use node_auth::directory::{AdmissionRules, AdmittedPerson, Directory, DirectoryError, OutsideIdentity};
use node_auth::directory_password::{DirectoryAttempt, DirectoryPasswords};
use node_auth::identity::{OutsideGroup, Source};
use node_auth::{AuthError, Identity, Refusal, registration};

use super::person::LdapPerson;
use super::reader::LdapFailure;
use super::{LDAP_ENTRY, LdapService, OpenedLdap, ask_in_time};

/// What the directory says about a name and a password.
enum PasswordAnswer {
    UnknownName,
    Wrong,
    Right(Box<LdapPerson>, Option<Vec<OutsideGroup>>),
}

impl DirectoryPasswords for LdapService {
    fn directory_of(&self, app: &AppId) -> Option<KeyId> {
        self.directory_id(&ProviderOwner::App(app.clone()))
    }

    fn has_account<'a>(&'a self, app: &'a AppId, user: &'a UserId) -> BoxFuture<'a, bool> {
        Box::pin(async move { registration::has_account(&self.parts.cluster, app, user).await.unwrap_or(true) })
    }

    fn check<'a>(&'a self, attempt: DirectoryAttempt<'a>) -> BoxFuture<'a, Result<Option<AdmittedPerson>, AuthError>> {
        Box::pin(self.check_user(attempt))
    }
}

impl LdapService {
    async fn check_user(&self, attempt: DirectoryAttempt<'_>) -> Result<Option<AdmittedPerson>, AuthError> {
        let Identity { app, user } = attempt.claimed;
        let ldap = self.opened(&ProviderOwner::App(app.clone())).map_err(|_| AuthError::Unavailable)?;
        if attempt.has_own_password && !(ldap.settings.takes_over && attempt.begins_session) {
            return Ok(None);
        }
        let accounts = self.accounts(app, &ldap);
        let subject = accounts.person(user).await.map_err(auth_error)?.and_then(|person| person.subject);
        let slot = self.logins.acquire_spare(&ldap.owner).ok_or(AuthError::Overloaded)?;
        let answer = ask_in_time(&ldap, Box::pin(self.ask_password(&ldap, &attempt, subject.as_deref()))).await;
        drop(slot);
        let (person, groups) = match answer {
            Some(PasswordAnswer::Right(person, groups)) => (person, groups),
            Some(PasswordAnswer::UnknownName) => return Ok(None),
            // The account is a local one until its person logs in by the directory.
            _ if attempt.has_own_password => return Ok(None),
            Some(PasswordAnswer::Wrong) => return Err(AuthError::Refused(Refusal::WrongPassword)),
            None => return Err(AuthError::DirectoryUnavailable),
        };
        self.parts.last_uses.note(app, AccessKind::Ldap, LDAP_ENTRY);
        if attempt.app.frozen {
            return Err(AuthError::Frozen);
        }
        if person.is_disabled {
            return Err(AuthError::Deactivated);
        }
        if !attempt.begins_session {
            let user = accounts.find(&person.subject).await.map_err(auth_error)?;
            return Ok(user.map(|user| AdmittedPerson { user, created: false }));
        }
        let creates = attempt.app.settings.registration == Registration::FirstLogin;
        let rules = AdmissionRules { creates, takes_over: ldap.settings.takes_over, security: &self.parts.security };
        match Box::pin(self.admit(&ldap, &accounts, &outside_identity(*person, groups), rules)).await {
            Err(DirectoryError::Unknown) => Ok(None),
            admitted => admitted.map(Some).map_err(auth_error),
        }
    }

    /// `subject`: the person whose user id is the name in the attempt. After a rename, that can be another person's login
    /// name. Both then log in with it, because clients send the id once they know it.
    async fn ask_password(
        &self,
        ldap: &OpenedLdap,
        attempt: &DirectoryAttempt<'_>,
        subject: Option<&str>,
    ) -> Result<PasswordAnswer, LdapFailure> {
        let mut reader = self.connect(ldap).await?;
        let mut meant: Vec<LdapPerson> = Vec::new();
        if attempt.begins_session || subject.is_none() {
            meant.extend(reader.person_of_name(attempt.claimed.user.as_str()).await?);
        }
        let other = subject.filter(|subject| meant.iter().all(|person| person.subject != *subject));
        if let Some(subject) = other {
            meant.extend(reader.person_of_subject(subject).await?);
        }
        let mut answer = PasswordAnswer::Wrong;
        if meant.is_empty() {
            reader.require_people().await?;
            answer = PasswordAnswer::UnknownName;
        }
        for person in meant {
            if reader.has_password(&person, attempt.password).await? {
                // Groups that cannot be read stay as they are. The next sync reports the reason.
                let groups = reader.groups_of(&person).await.unwrap_or_default();
                answer = PasswordAnswer::Right(Box::new(person), groups);
                break;
            }
        }
        reader.close().await;
        Ok(answer)
    }

    /// A person whom the directory has enabled again need not wait for the next sync.
    async fn admit(
        &self,
        ldap: &OpenedLdap,
        accounts: &Directory,
        person: &OutsideIdentity,
        rules: AdmissionRules<'_>,
    ) -> Result<AdmittedPerson, DirectoryError> {
        match accounts.admit(person, rules).await {
            Err(DirectoryError::Disabled) => {}
            result => return result,
        }
        let user = accounts.find(&person.subject).await?.ok_or(DirectoryError::Disabled)?;
        Box::pin(self.set_enabled(ldap, accounts, &user, true)).await?;
        accounts.admit(person, rules).await
    }

    /// Returns true if that changed the account.
    pub(super) async fn set_enabled(
        &self,
        ldap: &OpenedLdap,
        accounts: &Directory,
        user: &UserId,
        is_enabled: bool,
    ) -> Result<bool, DirectoryError> {
        let app = ldap.owner.app().ok_or(DirectoryError::Unknown)?;
        let verb = if is_enabled { "user.activate" } else { "user.deactivate" };
        let change = Box::pin(accounts.set_enabled(user, is_enabled));
        self.record(ldap, verb, format!("app={app} user={user}"), change, DirectoryError::code).await
    }
}

pub(super) fn outside_identity(person: LdapPerson, groups: Option<Vec<OutsideGroup>>) -> OutsideIdentity {
    let LdapPerson { subject, login, name, mail_address, .. } = person;
    OutsideIdentity {
        source: Source::Ldap,
        subject,
        login,
        name,
        mail_address,
        is_address_verified: true,
        groups,
        ..OutsideIdentity::default()
    }
}

fn auth_error(error: DirectoryError) -> AuthError {
    match error.code() {
        ErrorCode::UserDeactivated => AuthError::Deactivated,
        ErrorCode::AccountExists => AuthError::InDoubt,
        ErrorCode::LimitReached => AuthError::Full,
        ErrorCode::UserErased => AuthError::Erased,
        ErrorCode::AccountErasing => AuthError::Erasing,
        ErrorCode::Overloaded => AuthError::Overloaded,
        code if code.retryable() => AuthError::Unavailable,
        _ => {
            tracing::error!(
                event = "ldap_account_failed",
                %error,
                "cannot create the account of a person in the directory"
            );
            AuthError::Internal
        }
    }
}
