//! The accounts and apps in the replicated state, behind a trait so that logins can be tested without a cluster.

use std::future::Future;
use std::pin::Pin;

use chat::errors::ErrorCode;
use chat::ids::{AppId, DeviceId, ShardId, UserId};
use chat::login::KeptLogin;
use chat::state::record::App;
use chat::state::{apps, query};
use chat::user::AccountKind;
use cluster::{Cluster, ProposeError, ShardView};
use node_base::apps::quota;
use node_base::clock;
use storage::{TextKind, Texts};

use super::registration::{self, RegistrationError};

/// The parts of an account that a login depends on. `Debug` shows no hash.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct LoginAccount {
    /// PHC string. `None` for users that log in only with tokens of the app.
    pub password: Option<String>,
    /// The office set the password, and the user must replace it before this time. Unix milliseconds.
    pub first_password_until_ms: Option<u64>,
    /// The secret with which the device stays logged in.
    pub kept_login: Option<KeptLogin>,
    /// Tokens issued before this time are revoked, at least on this device. Unix milliseconds.
    pub revoked_ms: u64,
    /// The time of the same revocation as it is stored. It may be ahead of this node's clock.
    pub stored_revoked_ms: u64,
    /// The user logged this device out. It cannot log in until the user allows it again.
    pub is_device_logged_out: bool,
    pub status: AccountStatus,
    pub kind: AccountKind,
}

/// The status of an account. Only an active one can log in, even with the right credentials.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum AccountStatus {
    #[default]
    Active,
    /// The app deactivated the account.
    Deactivated,
    /// The account will be erased, as the user requested.
    Erasing,
}

impl std::fmt::Debug for LoginAccount {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LoginAccount(password: {})", self.password.is_some())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AccountsError {
    #[error("too many requests are waiting for the shard")]
    Overloaded,
    /// There is no leader, or no response in time. The login may be repeated.
    #[error("the shard does not answer")]
    Unavailable,
    #[error("cannot read the account")]
    Internal,
    #[error("the app has reached its limit of users")]
    Full,
    #[error("the user was erased")]
    Erased,
}

pub type AccountsFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, AccountsError>> + Send + 'a>>;

/// Accounts and apps of the cluster, read linearizably.
pub trait Accounts: Send + Sync + 'static {
    fn account<'a>(
        &'a self,
        app: &'a AppId,
        user: &'a UserId,
        device: &'a DeviceId,
    ) -> AccountsFuture<'a, Option<LoginAccount>>;

    /// The account of a person who writes the id with other capitals than `user`. `None` if `user` has an account.
    fn other_spelling<'a>(&'a self, app: &'a AppId, user: &'a UserId) -> AccountsFuture<'a, Option<UserId>>;

    /// Creates an account without a password. An existing account does not change.
    fn provision<'a>(&'a self, app: &'a AppId, user: &'a UserId) -> AccountsFuture<'a, ()>;

    /// The app, with the keys that verify its tokens.
    fn app<'a>(&'a self, app: &'a AppId) -> AccountsFuture<'a, Option<App>>;
}

/// Accounts in the cluster's state, with the keys that decrypt them.
pub struct ClusterAccounts {
    pub cluster: Cluster,
    pub texts: Texts,
}

impl Accounts for ClusterAccounts {
    fn account<'a>(
        &'a self,
        app: &'a AppId,
        user: &'a UserId,
        device: &'a DeviceId,
    ) -> AccountsFuture<'a, Option<LoginAccount>> {
        Box::pin(async move {
            let home = self.cluster.home_shard(app, user);
            let account =
                self.cluster.reading_fresh(home, true, |view| account_in(view, &self.texts, (app, user), device));
            account.await.map_err(propose_error)?.ok_or(AccountsError::Internal)?.map_err(read_error)
        })
    }

    fn other_spelling<'a>(&'a self, app: &'a AppId, user: &'a UserId) -> AccountsFuture<'a, Option<UserId>> {
        Box::pin(async move { registration::other_spelling(&self.cluster, app, user).await.map_err(read_error) })
    }

    fn provision<'a>(&'a self, app: &'a AppId, user: &'a UserId) -> AccountsFuture<'a, ()> {
        Box::pin(async move {
            // An erased user cannot be created again, even if only the vault remembers the id.
            if self.texts.is_erased(app, user) {
                return Err(AccountsError::Erased);
            }
            quota::load_remote_counts(&self.cluster, app).await;
            quota::check_user_limit(&self.cluster, app).map_err(quota_error)?;
            match registration::create_account(&self.cluster, app, user, None).await {
                Ok(_) => Ok(()),
                // Another request has created the account meanwhile, with a password. It exists, which is enough.
                Err(RegistrationError::Exists(existing)) if existing == *user => Ok(()),
                // The next attempt finds the account with the other spelling.
                Err(RegistrationError::Exists(_)) => Err(AccountsError::Unavailable),
                Err(RegistrationError::Rejected(ErrorCode::UserErased)) => Err(AccountsError::Erased),
                Err(RegistrationError::Propose(error)) => Err(propose_error(error)),
                Err(RegistrationError::Storage(error)) => Err(read_error(error)),
                Err(RegistrationError::Rejected(code)) => {
                    tracing::error!(target: "node::auth::accounts", event = "provision_rejected", code = code.name(), "cannot create an account");
                    Err(AccountsError::Internal)
                }
            }
        })
    }

    fn app<'a>(&'a self, app: &'a AppId) -> AccountsFuture<'a, Option<App>> {
        Box::pin(async move {
            // After this barrier, keys and passwords that were changed a moment ago on another node are known here.
            self.cluster.access_barrier(ShardId::META).await.map_err(propose_error)?;
            let view = self.cluster.view(ShardId::META).ok_or(AccountsError::Internal)?;
            query::app(&view, app).map_err(read_error)
        })
    }
}

/// Reads the account. An erased user has none, even if a backup brought it back.
pub fn account_in(
    view: &ShardView,
    texts: &Texts,
    (app, user): (&AppId, &UserId),
    device: &DeviceId,
) -> Result<Option<LoginAccount>, storage::StorageError> {
    // All reads begin before the first result is checked, so that missing records are requested together.
    let account = query::account(view, app, user);
    let stored_device = query::device(view, app, user, device);
    let first_password = query::first_password(view, app, user);
    let kept_login = query::kept_login(view, app, user, device);
    let is_logged_out = query::is_logged_out(view, app, user, device);
    let kind = query::account_kind(view, app, user);
    let status = account_status(view, app, user)?;
    let Some(account) = account?.filter(|_| !texts.is_erased(app, user)) else { return Ok(None) };
    let device_ms = stored_device?.map_or(0, |device| device.revoked_ms);
    let password = account.password.map(|sealed| texts.open(app, user, TextKind::Password, &sealed));
    // If the user logged out everywhere while a clock was ahead, the time of it may be in the future. It must not block
    // new logins.
    let stored_revoked_ms = account.revoked_ms.max(device_ms);
    Ok(Some(LoginAccount {
        password,
        first_password_until_ms: first_password?,
        kept_login: kept_login?,
        revoked_ms: clock::past_ms(stored_revoked_ms),
        stored_revoked_ms,
        is_device_logged_out: is_logged_out?,
        status,
        kind: kind?,
    }))
}

/// Reads the status of an account.
pub fn account_status(view: &ShardView, app: &AppId, user: &UserId) -> Result<AccountStatus, storage::StorageError> {
    let erasure = query::erasure(view, app, user);
    let is_deactivated = apps::is_deactivated(view, app, user);
    if erasure?.is_some() {
        return Ok(AccountStatus::Erasing);
    }
    Ok(if is_deactivated? { AccountStatus::Deactivated } else { AccountStatus::Active })
}

fn quota_error(error: quota::QuotaExceeded) -> AccountsError {
    match error {
        quota::QuotaExceeded::Full => AccountsError::Full,
        quota::QuotaExceeded::Unreadable(error) => read_error(error),
    }
}

fn propose_error(error: ProposeError) -> AccountsError {
    match error {
        ProposeError::Overloaded => AccountsError::Overloaded,
        ProposeError::Storage | ProposeError::NotSwitchedOn { .. } => AccountsError::Internal,
        // If it is unknown whether the account was created, the client tries again: creating it twice changes nothing.
        ProposeError::NotLeader { .. } | ProposeError::Unavailable | ProposeError::Unknown | ProposeError::NoSpace => {
            AccountsError::Unavailable
        }
    }
}

fn read_error(error: storage::StorageError) -> AccountsError {
    tracing::error!(target: "node::auth::accounts", event = "account_unreadable", %error, "cannot read an account");
    if error.is_repairable() { AccountsError::Unavailable } else { AccountsError::Internal }
}
