//! Logins. This shell looks up accounts and keys, computes hashes, and carries out the decisions of the core.
//!
//! - `core`: the decision, pure.
//! - `explanation`: the reason of a refusal, for developers.
//! - [`token`]: tokens signed by apps. [`password`]: argon2id on the blocking pool.
//! - [`accounts`]: the accounts and apps of the cluster, behind a trait.
//! - `registration`: creates accounts. `new_password`: changes and resets passwords. `kept`: devices that stay logged
//!   in.
//! - [`identity`]: decides who a person or a group is, for every way in.
//! - `directory`: accounts and groups that an organization's directory owns. `directory_password`: its passwords.
//! - [`factor`]: the second factor of users and staff.
//! - `key_sets`: keys at an address. [`ticket`]: logins at providers. `guest`: viewers without an account.
//! - `devices`: lists a user's devices. `unknown_keys`: refuses made-up API keys and staff tokens cheaply.
//!
//! **Invariant:** a client learns `bad_credentials` whether the user, the password or the token is wrong, in the same
//! time whether or not the user exists. The reason is for the audit log, and for `campanile dev`.

pub mod accounts;
mod caller;
mod common;
mod core;
pub mod devices;
pub mod directory;
pub mod directory_password;
mod explanation;
pub mod factor;
pub mod foreign;
mod guest;
pub mod identity;
pub mod kept;
mod key_sets;
pub mod new_password;
pub mod password;
pub mod registration;
pub mod signer;
pub mod ticket;
pub mod token;
mod unknown_keys;
pub mod ways_in;

#[cfg(test)]
#[path = "../../../chat/src/mangled.rs"]
mod mangled;

use std::sync::Arc;
use std::time::Duration;

use chat::ids::{AppId, DeviceId, UserId};
use chat::limits;
use chat::provider::ProviderSession;
use chat::wire::Credentials;
use node_base::clock::unix_ms;

use core::{LoginFacts, LoginVerdict};
use directory_password::DirectoryPasswords;
use ticket::TicketSealer;
use token::VerifiedToken;

pub use accounts::{AccountStatus, Accounts, AccountsError, ClusterAccounts, LoginAccount};
pub use accounts::{account_in, account_status};
pub use caller::Caller;
pub use caller::Tenant;
pub use explanation::{LoginExplanation, explain};
pub use key_sets::KeySets;
pub use new_password::generate_password;
pub use password::{PasswordError, Passwords};
pub use security::identity::{AuthError, Identity, Refusal, SignedToken, TokenFault};
pub use token::GuestAccess;
pub use unknown_keys::UnknownKeys;

/// Time in which a login that replaces the password can be repeated, in milliseconds.
const REPETITION_MS: u64 = 120_000;

/// An accepted login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Login {
    pub identity: Caller,
    /// `None` after a login without a token.
    pub token: Option<SignedToken>,
    /// For a device that stays logged in: the time of its last login that renewed the secret. Unix milliseconds.
    pub kept_ms: Option<u64>,
    /// The newest revocation of the user's logins when the credentials were checked
    /// ([`LoginAccount::stored_revoked_ms`]).
    pub seen_revoked_ms: u64,
    /// The login created the account.
    pub created: bool,
    /// For a login with a ticket: the provider, and the time of the ticket.
    pub provider: Option<Box<ProviderSession>>,
    /// The app's token exempts the session from the login policy.
    pub is_companion: bool,
}

impl From<AccountsError> for AuthError {
    fn from(error: AccountsError) -> Self {
        match error {
            AccountsError::Overloaded => Self::Overloaded,
            AccountsError::Unavailable => Self::Unavailable,
            AccountsError::Internal => Self::Internal,
            AccountsError::Full => Self::Full,
            AccountsError::Erased => Self::Erased,
        }
    }
}

impl From<PasswordError> for AuthError {
    fn from(error: PasswordError) -> Self {
        match error {
            PasswordError::Overloaded => Self::Overloaded,
            PasswordError::Length | PasswordError::Common | PasswordError::Personal => {
                Self::Refused(Refusal::PasswordLength)
            }
            PasswordError::Internal => Self::Internal,
        }
    }
}

/// The purpose of a login.
#[derive(Debug, Clone, Copy)]
pub enum LoginPurpose<'a> {
    /// A new session. If an app vouches for an unknown user, the account is created.
    NewSession,
    /// The session of this user continues with a newer token.
    Renew(&'a Identity),
    /// The user confirms the identity in an open session. The token must have been issued recently.
    Confirm(&'a Identity),
    /// The user replaces the password in an open session, and confirms the identity with the old one.
    ChangePassword(&'a Identity),
    /// An account that will be erased is kept.
    KeepAccount,
}

impl LoginPurpose<'_> {
    fn adjust_account(self, account: LoginAccount) -> LoginAccount {
        match (self, account.status) {
            (Self::KeepAccount, AccountStatus::Erasing) => {
                LoginAccount { status: AccountStatus::Active, first_password_until_ms: None, ..account }
            }
            _ => account,
        }
    }

    /// Checks that the right credentials are also valid for this purpose.
    fn check_login(self, login: Login) -> Result<Login, AuthError> {
        let (Self::Renew(user) | Self::Confirm(user) | Self::ChangePassword(user)) = self else { return Ok(login) };
        if *login.identity != *user {
            return Err(AuthError::Refused(Refusal::Token(TokenFault::Subject)));
        }
        let is_old = |token: &SignedToken| token.issued_ms + limits::STEP_UP_MS < unix_ms();
        match (self, &login.token) {
            (Self::Confirm(_), Some(token)) if is_old(token) => Err(AuthError::TokenExpired),
            _ => Ok(login),
        }
    }
}

/// The node's login service. Clones share accounts and hashing capacity.
#[derive(Clone)]
pub struct Authenticator {
    accounts: Arc<dyn Accounts>,
    passwords: Passwords,
    tickets: Option<TicketSealer>,
    key_sets: Option<Arc<dyn KeySets>>,
    directories: Option<Arc<dyn DirectoryPasswords>>,
    max_login_age_ms: Option<u64>,
}

impl Authenticator {
    pub fn new(accounts: Arc<dyn Accounts>, passwords: Passwords) -> Self {
        Self { accounts, passwords, tickets: None, key_sets: None, directories: None, max_login_age_ms: None }
    }

    /// Ends logins without a token at this age. Zero sets no limit.
    pub fn with_max_login_age(self, age: Duration) -> Self {
        Self { max_login_age_ms: u64::try_from(age.as_millis()).ok().filter(|ms| *ms > 0), ..self }
    }

    /// The time at which the user has to log in again, in Unix milliseconds. The secret of a device is not renewed while
    /// there is a limit, so its time is that of the login that made it.
    pub fn login_ends_ms(&self, login: &Login) -> Option<u64> {
        let age_ms = self.max_login_age_ms.filter(|_| login.token.is_none())?;
        Some(login.kept_ms.unwrap_or_else(unix_ms).saturating_add(age_ms))
    }

    /// Also accepts logins at providers, and tokens whose keys are at an address.
    pub fn with_providers(self, tickets: TicketSealer, key_sets: Arc<dyn KeySets>) -> Self {
        Self { tickets: Some(tickets), key_sets: Some(key_sets), ..self }
    }

    /// The user with these credentials, if they are valid for `purpose`.
    pub async fn login(
        &self,
        credentials: &Credentials,
        device: &DeviceId,
        purpose: LoginPurpose<'_>,
    ) -> Result<Login, AuthError> {
        let identity = |app: &AppId, user: &UserId| Identity { app: app.clone(), user: user.clone() };
        let begins_session = matches!(purpose, LoginPurpose::NewSession);
        let verdict = match credentials {
            Credentials::Password { app, user, password } => {
                self.check_password(identity(app, user), (password, None), device, purpose).await?
            }
            Credentials::NewPassword { app, user, password, new } if begins_session => {
                self.check_password(identity(app, user), (password, Some(new)), device, purpose).await?
            }
            Credentials::Stay { app, user, secret } if begins_session => {
                self.check_kept_login(identity(app, user), secret, device).await?
            }
            Credentials::NewPassword { .. } | Credentials::Stay { .. } => {
                LoginVerdict::Refuse(AuthError::Refused(Refusal::OnlyForSessions))
            }
            Credentials::Token(token) => self.check_token(token, device, purpose).await?,
            Credentials::Provider { app, user, ticket, verifier } => {
                self.check_ticket(identity(app, user), (ticket, verifier), device, purpose).await?
            }
        };
        match verdict {
            LoginVerdict::Accept(login) if self.login_ends_ms(&login).is_some_and(|at_ms| at_ms < unix_ms()) => {
                Err(AuthError::Refused(Refusal::NotKept))
            }
            LoginVerdict::Accept(login) => purpose.check_login(login),
            LoginVerdict::Provision(login) if matches!(purpose, LoginPurpose::NewSession) => {
                self.accounts.provision(&login.identity.app, &login.identity.user).await?;
                Ok(Login { created: true, ..login })
            }
            LoginVerdict::Provision(_) => Err(AuthError::Refused(Refusal::Token(TokenFault::Subject))),
            LoginVerdict::Refuse(error) => Err(error),
        }
    }

    /// The identity that the credentials claim, for the record of a failed attempt. It proves nothing.
    pub fn claimed_identity(credentials: &Credentials) -> Option<Identity> {
        core::claimed_identity(credentials)
    }

    /// The account whose id differs from that of the credentials in capitals alone. For an explanation.
    pub async fn other_spelling(&self, credentials: &Credentials) -> Option<UserId> {
        let Identity { app, user } = core::claimed_identity(credentials)?;
        self.accounts.other_spelling(&app, &user).await.ok().flatten()
    }

    /// The same credentials with the id of the account that they mean: a person may write it with other capitals. So
    /// all attempts at one account count together. Tokens are not changed, because their id is checked with the
    /// signature.
    pub async fn find_account(&self, mut credentials: Credentials) -> Credentials {
        if let Credentials::Password { app, user, .. }
        | Credentials::NewPassword { app, user, .. }
        | Credentials::Stay { app, user, .. } = &mut credentials
            && let Ok(existing) = self.accounts.other_spelling(app, user).await
        {
            let meant = if existing.is_some() { existing } else { self.directory_spelling(app, user).await };
            if let Some(meant) = meant {
                *user = meant;
            }
        }
        credentials
    }

    /// The newest revocation of the user's logins, at least on this device ([`LoginAccount::stored_revoked_ms`]).
    pub async fn last_revoked_ms(&self, identity: &Identity, device: &DeviceId) -> Result<u64, AuthError> {
        let account = self.accounts.account(&identity.app, &identity.user, device).await?;
        Ok(account.map_or(0, |account| account.stored_revoked_ms))
    }

    /// The hash to store for a new password, within the length rules. Logins have priority.
    pub async fn hash_password(&self, password: &str) -> Result<String, PasswordError> {
        self.passwords.hash(password).await
    }

    pub fn observable_state(&self) -> password::PasswordsState {
        self.passwords.observable_state()
    }

    /// `new`: the password that replaces the old one. A client repeats such a login if its answer was lost: then the
    /// new password is already the user's. This only holds for a short time, because it gives a guess a second try.
    async fn check_password(
        &self,
        identity: Identity,
        (password, new): (&str, Option<&String>),
        device: &DeviceId,
        purpose: LoginPurpose<'_>,
    ) -> Result<LoginVerdict, AuthError> {
        let app = self.accounts.app(&identity.app).await?;
        if let Some(app) = app.as_ref().filter(|_| self.directory_of(&identity.app).is_some())
            && let Some(verdict) =
                Box::pin(self.check_directory_password(&identity, password, device, purpose, app)).await?
        {
            return Ok(verdict);
        }
        // A directory has its own rules for the length.
        core::password_length(password).map_err(AuthError::Refused)?;
        let account = self.accounts.account(&identity.app, &identity.user, device).await?.filter(|_| app.is_some());
        let account = account.map(|account| purpose.adjust_account(account));
        let hash = core::password_check(account.as_ref()).hash();
        let now_ms = unix_ms();
        let mut matched = self.passwords.verify(&identity.app, password, hash).await?;
        let changed_ms = account.as_ref().map_or(0, |account| account.stored_revoked_ms);
        if let Some(new) = new.filter(|_| !matched && now_ms.saturating_sub(changed_ms) < REPETITION_MS) {
            matched = self.passwords.verify(&identity.app, new, hash).await?;
        }
        let is_replaced = new.is_some();
        let frozen = app.is_some_and(|app| app.frozen);
        Ok(core::decide(LoginFacts::Password { identity, account, matched, is_replaced, frozen, now_ms }))
    }

    async fn check_kept_login(
        &self,
        identity: Identity,
        secret: &str,
        device: &DeviceId,
    ) -> Result<LoginVerdict, AuthError> {
        let app = self.accounts.app(&identity.app).await?;
        let account = self.accounts.account(&identity.app, &identity.user, device).await?.filter(|_| app.is_some());
        let kept = account.as_ref().and_then(|account| account.kept_login);
        let matched = kept.is_some_and(|kept| kept::matches(secret, &kept));
        let frozen = app.is_some_and(|app| app.frozen);
        Ok(core::decide(LoginFacts::Kept { identity, account, matched, frozen, now_ms: unix_ms() }))
    }

    async fn check_token(
        &self,
        token: &str,
        device: &DeviceId,
        purpose: LoginPurpose<'_>,
    ) -> Result<LoginVerdict, AuthError> {
        let refused = |fault| Ok(core::decide(LoginFacts::Forged(fault)));
        let claimed_app = match token::claimed_identity(token) {
            Ok(claimed) => claimed.app,
            Err(fault) => return refused(fault),
        };
        let Some(app) = self.accounts.app(&claimed_app).await? else { return refused(TokenFault::UnknownApp) };
        let verified: VerifiedToken = match self.verify_token(token, (&claimed_app, &app.token_keys)).await? {
            Ok(verified) => verified,
            Err(fault) => return refused(fault),
        };
        let Identity { app: id, user } = &verified.identity;
        let account = self.accounts.account(id, user, device).await?;
        // Only the app knows whether both ids are one person.
        if account.is_none() && self.accounts.other_spelling(id, user).await?.is_some() {
            return Ok(LoginVerdict::Refuse(AuthError::Refused(Refusal::OtherSpelling)));
        }
        let account = account.map(|account| purpose.adjust_account(account));
        Ok(core::decide(LoginFacts::Token { verified, account, app: (&app).into() }))
    }
}

impl Login {
    pub fn of(identity: Caller) -> Self {
        Self {
            identity,
            token: None,
            kept_ms: None,
            seen_revoked_ms: 0,
            created: false,
            provider: None,
            is_companion: false,
        }
    }

    /// True if `account` has revoked tokens that are as old as this login's.
    pub fn is_revoked_by(&self, account: &LoginAccount) -> bool {
        let ticket_ms = self.provider.as_ref().map(|session| session.since_ms);
        let issued_ms = self.token.as_ref().map(|token| token.issued_ms).or(ticket_ms);
        issued_ms.is_some_and(|issued_ms| account.revoked_ms > 0 && issued_ms <= account.revoked_ms)
    }

    /// True if the user's logins were revoked after the credentials were checked, for example by a new password.
    pub fn is_overtaken_by(&self, account: &LoginAccount) -> bool {
        account.stored_revoked_ms > self.seen_revoked_ms
    }
}

impl From<VerifiedToken> for Login {
    fn from(verified: VerifiedToken) -> Self {
        let is_companion = verified.is_companion;
        let (identity, token) = verified.into_parts();
        Self { token: Some(token), is_companion, ..Self::of(Caller::new(identity)) }
    }
}

fn now_s() -> u64 {
    unix_ms() / 1_000
}

#[cfg(test)]
#[path = "login_tests.rs"]
mod tests;
