//! Checks credentials for all purposes: to log in, to renew a token, to get personal data, and to keep an account that
//! is being erased. All of them have the same checks, in the same order, and leave the same records. So no purpose is
//! easier to attack than another.
//!
//! A request without a connection has no state for a challenge, and uses [`StatelessChallenge`].

use std::net::IpAddr;
use std::time::Duration;

use chat::access::AccessKind;
use chat::errors::ErrorCode;
use chat::ids::{DeviceId, UserId};
use chat::limits;
use chat::proof::Challenge;
use chat::sealed::SealedText;
use chat::state::{factors, provider, query};
use chat::wire::{Credentials, FactorProof};
use cluster::ShardView;
use node_auth::factor::{FactorAttempt, FactorOwner, FactorRefusal};
use node_auth::new_password::{NewPasswordError, seal_password};
use node_auth::{
    AuthError, Authenticator, Identity, Login, LoginExplanation, LoginPurpose, PasswordError, Refusal, TokenFault,
    devices, explain,
};
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use node_base::refusal_log;
use security::evidence::RECENT_DEVICE_MS;
use security::{LoginOutcome, Method, NotRecorded, Visitor};

use crate::clients::services::Services;
use crate::people::containment::words::{NEW_DEVICES_LOCKED, held_back};

/// The error that the client receives.
pub(crate) type LoginRefusal = (ErrorCode, &'static str);

const DIRECTORY_UNAVAILABLE: &str = "the organization's directory does not answer now";

/// Reason why credentials are not checked.
#[derive(Debug)]
pub(crate) enum AttemptRefusal {
    /// The client has to send a proof of work first.
    ProofRequired,
    /// The number is the time until the reason ends, in milliseconds, if it is known.
    Refused(LoginRefusal, Option<u64>),
}

/// The same credentials with the id of the account that they mean, so that all attempts at one account count together.
/// This comes before every other use of a client's credentials.
pub(crate) async fn find_account(services: &Services, mut auth: Credentials) -> Result<Credentials, LoginRefusal> {
    if let Credentials::Password { app, user, .. } | Credentials::NewPassword { app, user, .. } = &mut auth
        && let Some(address) = user.as_mail_address()
    {
        let owner = Box::pin(services.user_search.owner_of_mail_address(app, address)).await;
        // An unknown address goes on as an unknown id: it is counted, recorded and refused in the same way and time.
        let unknown = || UserId::new(format!("mail-{}", services.security.name_of("login", address)));
        *user =
            owner.map_err(address_not_searched)?.unwrap_or_else(|| unknown().expect("hexadecimal digits fit an id"));
    }
    Ok(services.authenticator.find_account(auth).await)
}

fn address_not_searched(code: ErrorCode) -> LoginRefusal {
    match code {
        ErrorCode::LimitReached => (code, "login by email address is not available here: use the user id"),
        ErrorCode::Overloaded => (code, refusal_message(AuthError::Overloaded)),
        _ => (ErrorCode::Unavailable, refusal_message(AuthError::Unavailable)),
    }
}

/// Returns true if the client is known: the user has used the device before, or the app vouches for the user.
pub(crate) async fn is_known(services: &Services, (auth, device): (&Credentials, &DeviceId)) -> bool {
    match (auth, Authenticator::claimed_identity(auth)) {
        // A guest's token is public, so it vouches for no person.
        (_, None) if Authenticator::guest_token(auth).is_some() => false,
        (Credentials::Token(_) | Credentials::Provider { .. }, _) => true,
        (_, Some(claimed)) => is_new_device(services, &claimed, device).await == Some(false),
        (_, None) => false,
    }
}

/// Checks that credentials from `ip` may be tried. Many users may share an address, so the attempts of others do not
/// affect a client that `is_known`. `has_proof` returns true if the client has solved its challenge.
pub(crate) fn check_attempt(
    services: &Services,
    ip: IpAddr,
    auth: &Credentials,
    is_known: bool,
    has_proof: impl FnOnce() -> bool,
) -> Result<(), AttemptRefusal> {
    let claimed = Authenticator::claimed_identity(auth);
    let log_refusal = |message| {
        refusal_log::login(claimed.as_ref().map(|claimed| claimed.user.as_str()), message, false);
    };
    if services.containments.blocks(ip, is_known) {
        let message = held_back(ErrorCode::AddressBlocked).unwrap_or_default();
        log_refusal(message);
        let left_ms = services.containments.refused_for_ms(ErrorCode::AddressBlocked, ip, None);
        return Err(AttemptRefusal::Refused((ErrorCode::AddressBlocked, message), left_ms));
    }
    if let Err(early) = services.rate_limits.login(ip, is_known) {
        tracing::info!(
            event = "logins_limited",
            retry_after_ms = early.retry_after_ms,
            "too many logins from one address"
        );
        let message = "too many logins from your address";
        log_refusal(message);
        return Err(AttemptRefusal::Refused((ErrorCode::RateLimited, message), Some(early.retry_after_ms)));
    }
    if !has_proof() && services.containments.challenges(ip, claimed.as_ref(), is_known) {
        return Err(AttemptRefusal::ProofRequired);
    }
    Ok(())
}

/// Returns the login if the credentials are valid for `purpose`. A failure is recorded before the client learns of it.
pub(crate) async fn authenticate(
    services: &Services,
    visitor: &mut Visitor,
    (auth, device): (&Credentials, &DeviceId),
    purpose: LoginPurpose<'_>,
) -> Result<Login, LoginRefusal> {
    if let Credentials::Password { password, .. } | Credentials::NewPassword { password, .. } = auth {
        visitor.tag = services.detector.tag(password);
    }
    let deadline = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
    let early_refusal = refusal_before_check(services, (auth, device)).await;
    let result = match early_refusal {
        Some(code) => Ok(Err(AuthError::Contained(code))),
        None => tokio::time::timeout(deadline, services.authenticator.login(auth, device, purpose)).await,
    };
    let check_containment = |login: Login| match services.containments.refusal(&login, device) {
        // A new password is what staff, or the user, has asked for.
        Some(ErrorCode::PasswordResetRequired) if matches!(purpose, LoginPurpose::ChangePassword(who) if !services.containments.is_password_void(who)) => {
            Ok(login)
        }
        Some(code) => Err(AuthError::Contained(code)),
        None => Ok(login),
    };
    let error = match result.unwrap_or(Err(AuthError::Unavailable)).and_then(check_containment) {
        Ok(login) => {
            let by_token = login.token.iter().map(|token| (AccessKind::TokenKey, &token.key));
            for (kind, id) in by_token.chain(login.provider.iter().map(|it| (AccessKind::Provider, &it.provider))) {
                services.usage.last_uses.note(&login.identity.app, kind, id.as_str());
            }
            return Ok(login);
        }
        Err(error) => error,
    };
    log_refused_login(services, auth, error).await;
    let claimed = match purpose {
        LoginPurpose::Renew(who) | LoginPurpose::Confirm(who) | LoginPurpose::ChangePassword(who) => Some(who.clone()),
        LoginPurpose::NewSession | LoginPurpose::KeepAccount => Authenticator::claimed_identity(auth),
    };
    // Failures on a device that the user has used before are counted separately, so that attempts on other devices
    // cannot lock it out.
    visitor.new_device = match &claimed {
        Some(claimed) => is_new_device(services, claimed, device).await,
        None => None,
    };
    record_login(services, visitor, auth, LoginOutcome::refused(claimed.as_ref(), error)).await?;
    let is_mild_lock = early_refusal == Some(ErrorCode::AccountLocked);
    Err((error.code(), if is_mild_lock { NEW_DEVICES_LOCKED } else { refusal_message(error) }))
}

/// The check of a token may create an account, and that of a password would tell a guesser that it is right.
async fn refusal_before_check(services: &Services, (auth, device): (&Credentials, &DeviceId)) -> Option<ErrorCode> {
    if services.containments.restore_locks().closed_since_ms.is_some() {
        return Some(ErrorCode::AppFrozen);
    }
    let is_password = matches!(auth, Credentials::Password { .. } | Credentials::NewPassword { .. });
    let claimed = Authenticator::claimed_identity(auth).filter(|_| is_password)?;
    // A void password opens nothing, and its refusal says what to do.
    let is_locked = services.containments.locks_new_devices(&claimed)
        && !services.containments.is_password_void(&claimed)
        && is_new_device(services, &claimed, device).await != Some(false);
    is_locked.then_some(ErrorCode::AccountLocked)
}

/// Requires the second factor of a user whose `auth` was accepted outside a session. An app vouches for the user of its
/// token, and a device that stays logged in has passed this before. A failure is recorded before the client learns of it.
/// Returns true if a factor was proved.
pub(crate) async fn check_factor(
    services: &Services,
    visitor: &Visitor,
    (auth, device): (&Credentials, &DeviceId),
    identity: &Identity,
    proof: Option<&FactorProof>,
) -> Result<bool, FactorRefusal> {
    if matches!(auth, Credentials::Token(_) | Credentials::Stay { .. } | Credentials::Provider { .. }) {
        return Ok(false);
    }
    let owner = FactorOwner::User(identity.clone());
    let attempt = FactorAttempt { proof, origin: visitor.page.as_deref(), device: Some(device) };
    match Box::pin(services.factors.check(&owner, &attempt)).await {
        Ok(is_proved) => Ok(is_proved),
        Err(refusal) => Err(record_refusal(services, visitor, auth, identity, refusal).await),
    }
}

/// For a login that has proved no second factor: refuses it if it rests on a password alone and the app requires more.
/// The issuers of tokens and tickets decide themselves what they ask for.
pub(crate) async fn check_required_factor(
    services: &Services,
    visitor: &Visitor,
    (auth, device): (&Credentials, &DeviceId),
    identity: &Identity,
) -> Result<(), FactorRefusal> {
    let is_vouched = matches!(auth, Credentials::Token(_) | Credentials::Provider { .. });
    if is_vouched || !services.factors.is_required(&identity.app)? {
        return Ok(());
    }
    if matches!(auth, Credentials::Stay { .. }) {
        let Identity { app, user } = identity;
        // A first factor ends the kept logins of other devices, so those of a user who has one have passed it.
        let has_passed = read_fresh(&services.cluster, services.cluster.home_shard(app, user), |home| {
            Ok(factors::of_user(home, app, user)?.is_set()
                || provider::sessions(home, app, user)?.iter().any(|(id, _)| id == device))
        });
        if has_passed.await? {
            return Ok(());
        }
    }
    Err(record_refusal(services, visitor, auth, identity, ErrorCode::FactorSetupRequired.into()).await)
}

/// Records a refused login, and returns what the client learns.
async fn record_refusal(
    services: &Services,
    visitor: &Visitor,
    auth: &Credentials,
    identity: &Identity,
    refusal: FactorRefusal,
) -> FactorRefusal {
    refusal_log::login(Some(identity.user.as_str()), refusal.message, false);
    let code = refusal.code;
    let outcome = LoginOutcome::Refused { claimed: Some(identity), code, reason: code.name().to_owned() };
    record_login(services, visitor, auth, outcome).await.err().map_or(refusal, FactorRefusal::from)
}

/// Logs the reason for `campanile dev`. The client does not get it.
pub(crate) async fn log_refused_login(services: &Services, auth: &Credentials, error: AuthError) {
    if refusal_log::is_enabled() {
        let LoginExplanation { user, mut reason, needs_key } = explain(auth, error, unix_ms() / 1_000);
        if error == AuthError::Refused(Refusal::OtherSpelling)
            && let Some(existing) = services.authenticator.other_spelling(auth).await
        {
            reason = Some(format!(
                "there is a user {existing}: sign the token for this id, or run campanile app set APP --case-sensitive-ids on \
                 if these are two people"
            ));
        }
        let reason = reason.unwrap_or_else(|| refusal_message(error).to_owned());
        refusal_log::login(user.as_deref(), &reason, needs_key);
    }
}

/// Records the result of a login, and returns when the record is durable.
pub(crate) async fn record_login(
    services: &Services,
    visitor: &Visitor,
    auth: &Credentials,
    outcome: LoginOutcome<'_>,
) -> Result<(), LoginRefusal> {
    let method = match auth {
        Credentials::Password { .. } | Credentials::NewPassword { .. } => Method::Password,
        Credentials::Token(_) => Method::Token,
        Credentials::Stay { .. } => Method::Kept,
        Credentials::Provider { .. } => Method::Provider,
    };
    services.security.login(visitor, method, outcome).await.map_err(not_recorded)
}

/// Fails closed: a login without a record is rejected.
fn not_recorded(error: NotRecorded) -> LoginRefusal {
    match error {
        NotRecorded::Overloaded => (ErrorCode::Overloaded, "too many logins at once"),
        NotRecorded::Failed => (ErrorCode::Internal, "the login could not be recorded"),
    }
}

/// Returns true if the user has not used this device before, or not since it was put out, as far as this node knows. `None` if that cannot be read.
pub(crate) async fn is_new_device(services: &Services, identity: &Identity, device: &DeviceId) -> Option<bool> {
    let Identity { app, user } = identity;
    let read = |home: &ShardView| devices::known_device(home, app, user, device).ok();
    services.cluster.reading(services.cluster.home_shard(app, user), read).await.flatten().map(|known| known.is_none())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeviceAge {
    /// As for [`is_new_device`].
    New,
    /// On its first day, and not the account's first device. It may be a stranger's.
    Recent,
    Known,
}

/// `None` if it cannot be read.
pub(crate) async fn device_age(
    services: &Services,
    Identity { app, user }: &Identity,
    device: &DeviceId,
) -> Option<DeviceAge> {
    let read = |home: &ShardView| {
        if home.is_elsewhere() {
            // This requests all missing data together.
            let _ = query::devices(home, app, user);
        }
        let Some(known) = devices::known_device(home, app, user, device).ok()? else {
            return Some(DeviceAge::New);
        };
        let is_recent = unix_ms() < known.first_seen_ms + RECENT_DEVICE_MS
            && query::devices(home, app, user).ok()?.iter().any(|(_, it)| it.first_seen_ms < known.first_seen_ms);
        Some(if is_recent { DeviceAge::Recent } else { DeviceAge::Known })
    };
    Box::pin(services.cluster.reading(services.cluster.home_shard(app, user), read)).await.flatten()
}

/// Adds the name of a directory that does not answer to the message about it. The chat page looks for these words.
pub(crate) fn name_directory(services: &Services, claimed: Option<&Identity>, message: &str) -> String {
    let about = claimed.filter(|_| message == DIRECTORY_UNAVAILABLE);
    match about.and_then(|claimed| services.authenticator.directory_of(&claimed.app)) {
        Some(name) => format!("the organization's directory {name} does not answer now"),
        None => message.to_owned(),
    }
}

/// The message that explains a rejection to the client.
pub(crate) fn refusal_message(error: AuthError) -> &'static str {
    match error {
        AuthError::Refused(Refusal::Token(TokenFault::NotYetValid)) => {
            "the token is not valid yet: the clock of the app's server is ahead"
        }
        // The token's header shows this to its holder anyway.
        AuthError::Refused(Refusal::Token(TokenFault::SharedSecret)) => {
            "tokens with a shared secret (HS256) are not accepted: sign with RS256, ES256 or EdDSA, and add the public key \
             with campanile app key add"
        }
        AuthError::KeySetUnavailable => "the app's key set cannot be fetched from its address now",
        AuthError::Refused(_) => "user, password or token are wrong",
        AuthError::TokenExpired => "the token has expired",
        AuthError::Revoked => "the user's logins were revoked after the token was issued: get a new one",
        AuthError::Overloaded => "too many logins at once",
        AuthError::Unavailable => "accounts cannot be read now",
        AuthError::DirectoryUnavailable => DIRECTORY_UNAVAILABLE,
        AuthError::InDoubt => {
            "an account exists that may be yours: ask an administrator of the chat to decide, with campanile identity check"
        }
        AuthError::Internal => "the login could not be checked",
        AuthError::Frozen => "the app accepts no logins now",
        AuthError::Deactivated => "the user is deactivated",
        AuthError::Erasing => "the account will be erased: to keep it, use POST /v1/account/keep",
        AuthError::Erased => "the user was erased",
        AuthError::Full => "the app has reached its limit of users",
        AuthError::Contained(ErrorCode::ClientNotRegistered) => "this client is not registered for the app",
        AuthError::Contained(ErrorCode::TooManySessions) => "this node has reached its limit of guests",
        AuthError::Contained(code) => held_back(code).unwrap_or("the app accepts no logins now"),
        AuthError::DeviceLoggedOut => {
            "this device was logged out: allow it on another device of yours, or ask the app's operator"
        }
        AuthError::PasswordChangeRequired => "replace the first password: log in with new_password",
        AuthError::FirstPasswordExpired => "the first password has expired: the app's operator can give you a new one",
    }
}

/// The hash of a password that a user has chosen, as it is stored.
pub(crate) async fn seal_new_password(
    services: &Services,
    identity: &Identity,
    new: &str,
    address: Option<&str>,
) -> Result<SealedText, LoginRefusal> {
    services.access.check_not_personal(identity, new, address).await.map_err(password_refusal)?;
    seal_password(&services.authenticator, &services.texts, identity, new).await.map_err(|error| match error {
        NewPasswordError::Password(error) => password_refusal(error),
        NewPasswordError::Erased => (ErrorCode::UserErased, "the user was erased"),
    })
}

pub(crate) fn password_refusal(error: PasswordError) -> LoginRefusal {
    match error {
        PasswordError::Length => (ErrorCode::WeakPassword, "the new password is too short or too long: 8 to 256 bytes"),
        PasswordError::Common => (ErrorCode::WeakPassword, "the new password is too common: choose another"),
        PasswordError::Personal => {
            (ErrorCode::WeakPassword, "the new password is your id or email address: choose another")
        }
        PasswordError::Overloaded => (ErrorCode::Overloaded, "too many passwords are being checked"),
        PasswordError::Internal => (ErrorCode::Internal, "the new password could not be stored"),
    }
}

/// The challenge for credentials in a single request. It follows from the credentials and the time, so all nodes have
/// the same one. A proof is valid for the same credentials for one or two minutes, so each guess needs a proof of its
/// own.
pub(crate) struct StatelessChallenge<'a> {
    services: &'a Services,
    auth: String,
}

impl<'a> StatelessChallenge<'a> {
    pub(crate) fn new(services: &'a Services, auth: &Credentials) -> Self {
        Self { services, auth: serde_json::to_string(auth).expect("credentials are texts") }
    }

    pub(crate) fn challenge(&self) -> Challenge {
        self.challenge_of_minute(unix_ms() / limits::PROOF_TIMEOUT_MS)
    }

    fn challenge_of_minute(&self, minute: u64) -> Challenge {
        Challenge::new(self.services.security.name_of("challenge", &format!("{minute} {}", self.auth)))
    }

    pub(crate) fn is_met_by(&self, proof: Option<&str>) -> bool {
        let now = unix_ms() / limits::PROOF_TIMEOUT_MS;
        // The next minute counts as well, because the clock of another node may be ahead.
        let minutes = now.saturating_sub(1)..=now + 1;
        proof.is_some_and(|proof| minutes.into_iter().any(|minute| self.challenge_of_minute(minute).is_met_by(proof)))
    }
}
