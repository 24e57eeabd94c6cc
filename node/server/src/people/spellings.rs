//! Reserves the ids of accounts with capital letters that were created without a reservation: before feature level 6,
//! or while their app had case-sensitive ids. Otherwise `olga` could get an account beside `Olga`.
//!
//! No record says that this is done, because older nodes could not apply one. A node reads the accounts of each shard
//! that it leads once after its start, and writes only what is missing.

use std::collections::HashSet;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits;
use chat::login::folded_id;
use chat::state::{apps, query};
use cluster::Cluster;
use node_auth::registration::{RegistrationError, claim_existing, has_account, ignores_capitals, release_spelling};
use storage::StorageError;
use tokio::time::sleep;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Accounts that are read at once.
const ACCOUNTS_PAGE: usize = 500;

/// Runs as long as the node.
pub(crate) async fn reserve_existing(cluster: Cluster) {
    let mut done = HashSet::new();
    loop {
        if let Err(error) = Box::pin(reserve_missing(&cluster, &mut done)).await {
            tracing::debug!(%error, "cannot reserve the spellings of ids, will retry");
        }
        sleep(CHECK_INTERVAL).await;
    }
}

async fn reserve_missing(cluster: &Cluster, done: &mut HashSet<(AppId, ShardId)>) -> Result<(), RegistrationError> {
    let Some(meta) = cluster.view(ShardId::META) else { return Ok(()) };
    let led: Vec<ShardId> =
        (1..=cluster.shards()).map(ShardId).filter(|shard| cluster.leader(*shard) == Some(cluster.node())).collect();
    let all = query::apps(&meta, limits::APPS)?;
    for (app, _) in all {
        let is_needed = ignores_capitals(cluster, &app)?;
        for shard in &led {
            let part = (app.clone(), *shard);
            if !is_needed {
                done.remove(&part);
            } else if !done.contains(&part) {
                reserve_in_shard(cluster, &app, *shard).await?;
                done.insert(part);
            }
        }
    }
    Ok(())
}

async fn reserve_in_shard(cluster: &Cluster, app: &AppId, shard: ShardId) -> Result<(), RegistrationError> {
    // A new leader may not have applied all accounts yet.
    cluster.read_barrier(shard).await?;
    let mut last: Option<UserId> = None;
    loop {
        let of_app = app.clone();
        let after = last.take();
        let read = cluster.reading_all(move |cluster| {
            let view = cluster.view(shard).ok_or(StorageError::Elsewhere { shard })?;
            apps::accounts(&view, &of_app, after.as_ref(), ACCOUNTS_PAGE)
        });
        let page = read.await.ok_or(StorageError::Elsewhere { shard })??;
        for (user, _) in page.items {
            if folded_id(&user) != user {
                Box::pin(reserve(cluster, app, &user)).await?;
            }
            last = Some(user);
        }
        if !page.more {
            return Ok(());
        }
    }
}

async fn reserve(cluster: &Cluster, app: &AppId, user: &UserId) -> Result<(), RegistrationError> {
    match claim_existing(cluster, app, user).await {
        // Two accounts that differ in capitals alone both stay.
        Ok(()) | Err(RegistrationError::Rejected(ErrorCode::AccountExists)) => {}
        Err(error) => return Err(error),
    }
    // The reservation must not keep the id of a user who was erased meanwhile.
    if !has_account(cluster, app, user).await? {
        release_spelling(cluster, app, user).await?;
    }
    Ok(())
}
