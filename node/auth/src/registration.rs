//! Creates accounts. Unless the app says otherwise, ids that differ in capitals alone belong to one person: only one of
//! them can have an account, and a login with another spelling finds it.

use chat::command::{Command, Outcome, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::login::{LoginCommand, folded_id};
use chat::sealed::SealedText;
use chat::state::{apps, query};
use cluster::{Cluster, ProposeError, ShardView};
use storage::StorageError;
use tokio::time::{Duration, Instant, sleep};

/// Time in which an account appears after its id was reserved.
const CREATION_TIMEOUT: Duration = Duration::from_secs(2);
const CREATION_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Reasons why an account was not created.
#[derive(Debug, thiserror::Error)]
pub enum RegistrationError {
    /// There is an account with this id. It may differ in capitals from the new one.
    #[error("the account exists: {0}")]
    Exists(UserId),
    #[error("rejected: {}", .0.name())]
    Rejected(ErrorCode),
    #[error(transparent)]
    Propose(#[from] ProposeError),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// True if ids of the app that differ in capitals alone belong to one person.
pub fn ignores_capitals(cluster: &Cluster, app: &AppId) -> Result<bool, StorageError> {
    let Some(meta) = cluster.view(ShardId::META) else { return Ok(false) };
    Ok(!apps::has_case_sensitive_ids(&meta, app)?)
}

/// The account of a person who writes the id with other capitals than `user`, as far as this node knows. `None` if
/// `user` has an account, too.
pub async fn other_spelling(cluster: &Cluster, app: &AppId, user: &UserId) -> Result<Option<UserId>, StorageError> {
    if !ignores_capitals(cluster, app)? || has_account(cluster, app, user).await? {
        return Ok(None);
    }
    match spelled_account(cluster, app, user).await? {
        // A spelling may be left of an account that was never created, or was erased.
        Some(found) if found != *user && has_account(cluster, app, &found).await? => Ok(Some(found)),
        _ => Ok(None),
    }
}

/// Creates an account. Returns `true` if it existed, and neither it nor the new one has a password.
pub async fn create_account(
    cluster: &Cluster,
    app: &AppId,
    user: &UserId,
    password: Option<SealedText>,
) -> Result<bool, RegistrationError> {
    create_by(cluster, app, user, UserCommand::CreateAccount { password }).await
}

/// Does the same with one of the commands that create an account.
pub async fn create_by(
    cluster: &Cluster,
    app: &AppId,
    user: &UserId,
    command: UserCommand,
) -> Result<bool, RegistrationError> {
    if let Some(existing) = other_spelling(cluster, app, user).await? {
        return Err(RegistrationError::Exists(existing));
    }
    match try_create(cluster, app, user, command.clone()).await {
        Err(RegistrationError::Rejected(ErrorCode::AccountExists)) => {}
        result => return result,
    }
    if has_account(cluster, app, user).await? {
        return Err(RegistrationError::Exists(user.clone()));
    }
    if let Some(existing) = other_spelling(cluster, app, user).await? {
        return Err(RegistrationError::Exists(existing));
    }
    if let Some(spelling) = spelled_account(cluster, app, user).await? {
        if ignores_capitals(cluster, app)? && appears(cluster, app, &spelling).await? {
            return Err(RegistrationError::Exists(spelling));
        }
        // The id is reserved for an account that was never created, or was erased.
        release_spelling(cluster, app, &spelling).await?;
    }
    try_create(cluster, app, user, command).await
}

/// Waits for an account that another request may be creating. Returns `false` if it does not appear.
async fn appears(cluster: &Cluster, app: &AppId, user: &UserId) -> Result<bool, StorageError> {
    let deadline = Instant::now() + CREATION_TIMEOUT;
    while !has_account(cluster, app, user).await? {
        if Instant::now() >= deadline {
            return Ok(false);
        }
        sleep(CREATION_POLL_INTERVAL).await;
    }
    Ok(true)
}

/// Reserves the id of an account with capital letters that an earlier release created, so that logins with other
/// spellings find it.
pub async fn claim_existing(cluster: &Cluster, app: &AppId, user: &UserId) -> Result<(), RegistrationError> {
    if folded_id(user) == *user || !ignores_capitals(cluster, app)? {
        return Ok(());
    }
    match spelled_account(cluster, app, user).await? {
        None => claim_spelling(cluster, app, user).await,
        Some(_) => Ok(()),
    }
}

/// Ends the reservation of an id whose account does not exist any more.
pub async fn release_spelling(cluster: &Cluster, app: &AppId, user: &UserId) -> Result<(), RegistrationError> {
    let folded = folded_id(user);
    if folded == *user {
        return Ok(());
    }
    let command = LoginCommand::ReleaseSpelling { spelling: user.clone() };
    submit(cluster, app, &folded, UserCommand::Login { command }).await.map(drop)
}

async fn try_create(
    cluster: &Cluster,
    app: &AppId,
    user: &UserId,
    command: UserCommand,
) -> Result<bool, RegistrationError> {
    if folded_id(user) != *user && ignores_capitals(cluster, app)? && !has_account(cluster, app, user).await? {
        claim_spelling(cluster, app, user).await?;
    }
    submit(cluster, app, user, command).await
}

async fn claim_spelling(cluster: &Cluster, app: &AppId, user: &UserId) -> Result<(), RegistrationError> {
    let command = LoginCommand::ClaimSpelling { spelling: user.clone() };
    submit(cluster, app, &folded_id(user), UserCommand::Login { command }).await.map(drop)
}

async fn submit(
    cluster: &Cluster,
    app: &AppId,
    user: &UserId,
    command: UserCommand,
) -> Result<bool, RegistrationError> {
    let shard = cluster.home_shard(app, user);
    match cluster.submit(shard, Command::User { app: app.clone(), user: user.clone(), command }).await?.outcome {
        Outcome::Applied { duplicate, .. } => Ok(duplicate),
        Outcome::Rejected(code) => Err(RegistrationError::Rejected(code)),
    }
}

pub async fn has_account(cluster: &Cluster, app: &AppId, user: &UserId) -> Result<bool, StorageError> {
    read(cluster, app, user, |view| Ok(query::account(view, app, user)?.is_some())).await
}

/// The account with the same letters as `user`, or the one that the id is reserved for.
async fn spelled_account(cluster: &Cluster, app: &AppId, user: &UserId) -> Result<Option<UserId>, StorageError> {
    let folded = folded_id(user);
    read(cluster, app, &folded, |view| query::spelled_account(view, app, &folded)).await
}

async fn read<T>(
    cluster: &Cluster,
    app: &AppId,
    user: &UserId,
    read: impl Fn(&ShardView) -> Result<T, StorageError>,
) -> Result<T, StorageError> {
    let shard = cluster.home_shard(app, user);
    cluster.reading(shard, read).await.ok_or(StorageError::Elsewhere { shard })?
}
