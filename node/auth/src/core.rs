//! Decides logins. [`super`] looks up and computes the facts.

use chat::app::{Registration, is_forbidden_for_new, is_reserved};
use chat::limits;
use chat::state::record::App;
use chat::wire::Credentials;

use super::token::VerifiedToken;
use super::{AccountStatus, AuthError, Caller, Identity, Login, LoginAccount, Refusal, TokenFault};

/// An argon2id hash with our parameters and an unknown password. It is verified if there is no other hash, so that a
/// guess takes the same time whether or not the user exists.
pub(crate) const DUMMY_HASH: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$BuZ5ox52dLjK4Ai8SRsFpA$38t4jrspHdgMZJFulvVcV+EhDbsKqe/8GG2eVZS6i4E";

/// The hash that a password is verified against, and the result of a match.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PasswordCheck<'a> {
    /// The account's own hash.
    Account(&'a str),
    /// There is no hash. The dummy is verified, and the login is refused in any case.
    Dummy(Refusal),
}

impl<'a> PasswordCheck<'a> {
    pub(crate) fn hash(self) -> &'a str {
        match self {
            Self::Account(hash) => hash,
            Self::Dummy(_) => DUMMY_HASH,
        }
    }
}

/// Refuses a password that no account can have. The result does not depend on whether the user exists.
pub(crate) fn password_length(password: &str) -> Result<(), Refusal> {
    let allowed = limits::PASSWORD_BYTES_MIN..=limits::PASSWORD_BYTES_MAX;
    if allowed.contains(&password.len()) { Ok(()) } else { Err(Refusal::PasswordLength) }
}

pub(crate) fn password_check(account: Option<&LoginAccount>) -> PasswordCheck<'_> {
    match account {
        Some(LoginAccount { password: Some(hash), .. }) => PasswordCheck::Account(hash),
        Some(LoginAccount { password: None, .. }) => PasswordCheck::Dummy(Refusal::NoPassword),
        None => PasswordCheck::Dummy(Refusal::UnknownUser),
    }
}

/// The facts that the decision depends on.
#[derive(Debug)]
pub(crate) enum LoginFacts {
    Password {
        identity: Identity,
        account: Option<LoginAccount>,
        /// The password belongs to the hash of [`password_check`].
        matched: bool,
        /// The login also sets a new password.
        is_replaced: bool,
        frozen: bool,
        now_ms: u64,
    },
    /// A device that stays logged in.
    Kept {
        identity: Identity,
        account: Option<LoginAccount>,
        /// The secret belongs to the account's hash for this device.
        matched: bool,
        frozen: bool,
        now_ms: u64,
    },
    Token {
        verified: VerifiedToken,
        account: Option<LoginAccount>,
        app: AppAccess,
    },
    /// A valid ticket of a provider, or a password that a directory has accepted. Its account was made with it.
    Provider {
        login: Login,
        account: Option<LoginAccount>,
        frozen: bool,
    },
    /// The token was not issued for an app of this service, or has expired.
    Forged(TokenFault),
}

/// The state of an app, and the way in which new users register.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AppAccess {
    frozen: bool,
    registration: Registration,
}

impl From<&App> for AppAccess {
    fn from(app: &App) -> Self {
        Self { frozen: app.frozen, registration: app.settings.registration }
    }
}

/// Returns the reason to refuse a login with the right credentials. A client with wrong ones does not learn it.
fn refusal(frozen: bool, account: Option<&LoginAccount>) -> Option<AuthError> {
    if frozen {
        return Some(AuthError::Frozen);
    }
    let account = account?;
    match account.status {
        AccountStatus::Deactivated => Some(AuthError::Deactivated),
        AccountStatus::Erasing => Some(AuthError::Erasing),
        AccountStatus::Active => account.is_device_logged_out.then_some(AuthError::DeviceLoggedOut),
    }
}

/// Returns the reason why the right password, which the office has set, is refused.
fn first_password_refusal(account: &LoginAccount, is_replaced: bool, now_ms: u64) -> Option<AuthError> {
    match account.first_password_until_ms? {
        until_ms if until_ms <= now_ms => Some(AuthError::FirstPasswordExpired),
        _ if is_replaced => None,
        _ => Some(AuthError::PasswordChangeRequired),
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum LoginVerdict {
    Accept(Login),
    /// The app vouches for an unknown user: the account is created, then the login is accepted.
    Provision(Login),
    Refuse(AuthError),
}

pub(crate) fn decide(facts: LoginFacts) -> LoginVerdict {
    match facts {
        LoginFacts::Password { identity, account, matched, is_replaced, frozen, now_ms } => {
            let account = match (password_check(account.as_ref()), &account) {
                (PasswordCheck::Dummy(reason), _) => return refuse(reason),
                (PasswordCheck::Account(_), Some(account)) if matched => account,
                (PasswordCheck::Account(_), _) => return refuse(Refusal::WrongPassword),
            };
            let refusal =
                refusal(frozen, Some(account)).or_else(|| first_password_refusal(account, is_replaced, now_ms));
            let login = Login { seen_revoked_ms: account.stored_revoked_ms, ..Login::of(Caller::new(identity)) };
            refusal.map_or(LoginVerdict::Accept(login), LoginVerdict::Refuse)
        }
        LoginFacts::Kept { identity, account, matched, frozen, now_ms } => {
            let kept = account.as_ref().and_then(|account| account.kept_login).filter(|kept| kept.until_ms > now_ms);
            // A device that was logged out has no secret any more, but the user should learn why.
            let is_logged_out = account.as_ref().is_some_and(|account| account.is_device_logged_out);
            let (Some(account), Some(kept), true) = (&account, kept, matched) else {
                return if is_logged_out {
                    LoginVerdict::Refuse(AuthError::DeviceLoggedOut)
                } else {
                    refuse(Refusal::NotKept)
                };
            };
            let login = Login {
                kept_ms: Some(kept.until_ms.saturating_sub(limits::STAY_MS)),
                seen_revoked_ms: account.stored_revoked_ms,
                ..Login::of(Caller::new(identity))
            };
            refusal(frozen, Some(account)).map_or(LoginVerdict::Accept(login), LoginVerdict::Refuse)
        }
        LoginFacts::Token { verified, account, app } => decide_token(verified.into(), account.as_ref(), app),
        LoginFacts::Provider { login, account, frozen } => {
            decide_token(login, account.as_ref(), AppAccess { frozen, registration: Registration::AppOnly })
        }
        LoginFacts::Forged(TokenFault::Expired) => LoginVerdict::Refuse(AuthError::TokenExpired),
        LoginFacts::Forged(fault) => refuse(Refusal::Token(fault)),
    }
}

fn decide_token(login: Login, account: Option<&LoginAccount>, app: AppAccess) -> LoginVerdict {
    if let Some(refusal) = refusal(app.frozen, account) {
        return LoginVerdict::Refuse(refusal);
    }
    match account {
        // Reserved ids, such as the service's own, cannot log in.
        _ if is_reserved(&login.identity.user) => refuse(Refusal::UnknownUser),
        Some(account) if login.is_revoked_by(account) => LoginVerdict::Refuse(AuthError::Revoked),
        Some(account) => LoginVerdict::Accept(Login { seen_revoked_ms: account.stored_revoked_ms, ..login }),
        None if app.registration == Registration::AppOnly => refuse(Refusal::UnknownUser),
        None if is_forbidden_for_new(&login.identity.user) => refuse(Refusal::Token(TokenFault::Subject)),
        None => LoginVerdict::Provision(login),
    }
}

fn refuse(reason: Refusal) -> LoginVerdict {
    LoginVerdict::Refuse(AuthError::Refused(reason))
}

/// The identity that the credentials claim, for the record of a failed attempt. It proves nothing.
pub(crate) fn claimed_identity(credentials: &Credentials) -> Option<Identity> {
    match credentials {
        Credentials::Password { app, user, .. }
        | Credentials::Stay { app, user, .. }
        | Credentials::Provider { app, user, .. }
        | Credentials::NewPassword { app, user, .. } => Some(Identity { app: app.clone(), user: user.clone() }),
        Credentials::Token(token) => super::token::claimed_identity(token).ok(),
    }
}

#[cfg(test)]
mod tests {
    use chat::ids::{AppId, KeyId, UserId};
    use chat::login::KeptLogin;

    use super::*;
    use crate::SignedToken;

    fn key() -> KeyId {
        KeyId::new("k1").unwrap()
    }

    fn alice() -> Identity {
        Identity { app: AppId::new("main").unwrap(), user: UserId::new("alice").unwrap() }
    }

    fn account(password: Option<&str>) -> LoginAccount {
        LoginAccount { password: password.map(str::to_owned), ..LoginAccount::default() }
    }

    fn decide_password(account: Option<&LoginAccount>, matched: bool, is_replaced: bool) -> LoginVerdict {
        let account = account.cloned();
        decide(LoginFacts::Password { identity: alice(), account, matched, is_replaced, frozen: false, now_ms: 500 })
    }

    fn accepted(seen_revoked_ms: u64) -> LoginVerdict {
        LoginVerdict::Accept(Login { seen_revoked_ms, ..Login::of(Caller::new(alice())) })
    }

    #[test]
    fn only_a_match_with_the_accounts_own_hash_counts() {
        let own = LoginAccount { stored_revoked_ms: 9, ..account(Some("$argon2id$stored")) };
        assert_eq!(password_check(Some(&own)).hash(), "$argon2id$stored");
        assert_eq!(decide_password(Some(&own), true, false), accepted(9));
        assert_eq!(decide_password(Some(&own), false, false), refuse(Refusal::WrongPassword));

        let vouched = account(None);
        for (account, reason) in [(None, Refusal::UnknownUser), (Some(&vouched), Refusal::NoPassword)] {
            assert_eq!(password_check(account).hash(), DUMMY_HASH);
            // Even the dummy's password is refused.
            assert_eq!(decide_password(account, true, false), refuse(reason));
        }
    }

    #[test]
    fn a_first_password_only_lets_a_user_in_who_replaces_it_in_time() {
        let first = |until_ms| LoginAccount { first_password_until_ms: Some(until_ms), ..account(Some("hash")) };
        let refused = LoginVerdict::Refuse;
        assert_eq!(decide_password(Some(&first(501)), true, false), refused(AuthError::PasswordChangeRequired));
        assert_eq!(decide_password(Some(&first(501)), true, true), accepted(0));
        assert_eq!(decide_password(Some(&first(500)), true, true), refused(AuthError::FirstPasswordExpired));
        assert_eq!(decide_password(Some(&first(501)), false, true), refuse(Refusal::WrongPassword));
    }

    #[test]
    fn a_device_stays_logged_in_until_its_secret_ends_or_the_user_logs_it_out() {
        let kept = |account: &LoginAccount, matched, now_ms| {
            let account = Some(account.clone());
            decide(LoginFacts::Kept { identity: alice(), account, matched, frozen: false, now_ms })
        };
        let until_ms = limits::STAY_MS + 70;
        let kept_login = Some(KeptLogin { hash: [1; 32], until_ms });
        let known = LoginAccount { kept_login, ..account(None) };
        let login = Login { kept_ms: Some(70), ..Login::of(Caller::new(alice())) };
        assert_eq!(kept(&known, true, until_ms - 1), LoginVerdict::Accept(login));
        for (account, matched, now_ms) in [(&known, true, until_ms), (&known, false, 0), (&account(None), false, 0)] {
            assert_eq!(kept(account, matched, now_ms), refuse(Refusal::NotKept));
        }
        let logged_out = LoginAccount { is_device_logged_out: true, ..account(Some("hash")) };
        assert_eq!(kept(&logged_out, false, 0), LoginVerdict::Refuse(AuthError::DeviceLoggedOut));
        assert_eq!(decide_password(Some(&logged_out), true, false), LoginVerdict::Refuse(AuthError::DeviceLoggedOut));
        assert_eq!(decide_password(Some(&logged_out), false, false), refuse(Refusal::WrongPassword));
    }

    #[test]
    fn a_token_provisions_once_and_expiry_is_said() {
        let token = |verified, account| {
            decide(LoginFacts::Token { verified, account, app: app(false, Registration::FirstLogin) })
        };
        let revoked = |revoked_ms| Some(LoginAccount { revoked_ms, ..account(None) });
        let verified = || VerifiedToken {
            identity: alice(),
            key: key(),
            issued_s: 100,
            expires_s: 200,
            id: None,
            is_companion: false,
        };
        let signed = SignedToken { key: key(), issued_ms: 100_000, expires_ms: 200_000, id: None };
        let login = Login { token: Some(signed), ..Login::of(Caller::new(alice())) };
        assert_eq!(token(verified(), None), LoginVerdict::Provision(login.clone()));
        assert_eq!(token(verified(), revoked(0)), LoginVerdict::Accept(login.clone()));
        assert_eq!(token(verified(), revoked(99_999)), LoginVerdict::Accept(login));
        assert_eq!(token(verified(), revoked(100_000)), LoginVerdict::Refuse(AuthError::Revoked));
        assert_eq!(decide(LoginFacts::Forged(TokenFault::Expired)), LoginVerdict::Refuse(AuthError::TokenExpired));
        assert_eq!(decide(LoginFacts::Forged(TokenFault::Signature)), refuse(Refusal::Token(TokenFault::Signature)));
    }

    fn app(frozen: bool, registration: Registration) -> AppAccess {
        AppAccess { frozen, registration }
    }

    #[test]
    fn who_is_kept_out_hears_why_only_with_the_right_credentials() {
        let verified = |user: &str| {
            let identity = Identity { user: UserId::new(user).unwrap(), ..alice() };
            VerifiedToken { identity, key: key(), issued_s: 100, expires_s: 200, id: None, is_companion: false }
        };
        let of = |status| Some(LoginAccount { status, ..account(Some("hash")) });
        let token = |user, account, app| decide(LoginFacts::Token { verified: verified(user), account, app });
        let open = app(false, Registration::FirstLogin);
        let refused = LoginVerdict::Refuse;
        assert_eq!(token("alice", of(AccountStatus::Deactivated), open), refused(AuthError::Deactivated));
        assert_eq!(token("alice", of(AccountStatus::Erasing), open), refused(AuthError::Erasing));
        let frozen = app(true, Registration::FirstLogin);
        assert_eq!(token("alice", of(AccountStatus::Active), frozen), refused(AuthError::Frozen));
        assert_eq!(token("system", of(AccountStatus::Active), open), refuse(Refusal::UnknownUser));
        let closed = app(false, Registration::AppOnly);
        assert_eq!(token("alice", None, closed), refuse(Refusal::UnknownUser));
        assert!(matches!(token("alice", of(AccountStatus::Active), closed), LoginVerdict::Accept(_)));

        let deactivated = of(AccountStatus::Deactivated);
        assert_eq!(decide_password(deactivated.as_ref(), true, false), refused(AuthError::Deactivated));
        assert_eq!(decide_password(deactivated.as_ref(), false, false), refuse(Refusal::WrongPassword));
    }

    #[test]
    fn passwords_are_bounded_in_bytes() {
        assert!(password_length(&"x".repeat(limits::PASSWORD_BYTES_MIN)).is_ok());
        assert!(password_length(&"x".repeat(limits::PASSWORD_BYTES_MAX)).is_ok());
        assert_eq!(password_length(&"x".repeat(limits::PASSWORD_BYTES_MIN - 1)), Err(Refusal::PasswordLength));
        assert_eq!(password_length(&"é".repeat(limits::PASSWORD_BYTES_MAX / 2 + 1)), Err(Refusal::PasswordLength));
    }
}
