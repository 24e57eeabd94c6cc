//! Reserves the ids of accounts with capital letters that were created without a reservation: before feature level 6,
//! or while their app had case-sensitive ids. Otherwise `olga` could get an account beside `Olga`.
//!
//! The leader of the metadata shard reads the accounts and writes only what is missing. A record says that this is
//! done, so that no later leader repeats it.

use std::collections::HashSet;

use chat::app::AppCommand;
use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits;
use chat::login::folded_id;
use chat::state::{apps, query};
use cluster::Cluster;
use cluster::jobs::{Job, WITHOUT_CHANGE};
use node_auth::registration::{RegistrationError, claim_existing, has_account, ignores_capitals, release_spelling};
use storage::StorageError;

/// Accounts that are read at once.
const ACCOUNTS_PAGE: usize = 500;

/// Runs as long as the node.
pub(crate) async fn reserve_existing(cluster: Cluster) {
    let mut done = HashSet::new();
    let mut checked_at = None;
    let mut timer = cluster.jobs().on_change(Job::IdSpellings, WITHOUT_CHANGE);
    loop {
        let mut round = timer.next().await;
        let now = Some(cluster.applied(ShardId::META));
        if cluster.leader(ShardId::META) != Some(cluster.node()) {
            done.clear();
        } else if checked_at != now {
            match Box::pin(reserve_missing(&cluster, &mut done)).await {
                Ok(()) => checked_at = now,
                Err(error) => {
                    round.fail(&error);
                    tracing::debug!(%error, "cannot reserve the spellings of ids, will retry");
                }
            }
        }
    }
}

/// `done` has the shards that were searched for an app, with the generation of its record at that time.
async fn reserve_missing(
    cluster: &Cluster,
    done: &mut HashSet<(AppId, ShardId, u64)>,
) -> Result<(), RegistrationError> {
    let meta = cluster.view(ShardId::META).ok_or(StorageError::Elsewhere { shard: ShardId::META })?;
    let all = query::apps(&meta, limits::APPS)?;
    for (app, _) in all {
        let spellings = apps::spellings(&meta, &app)?;
        if spellings.is_complete || !ignores_capitals(cluster, &app)? {
            done.retain(|(of, ..)| *of != app);
            continue;
        }
        for shard in (1..=cluster.shards()).map(ShardId) {
            let part = (app.clone(), shard, spellings.generation);
            if !done.contains(&part) {
                reserve_in_shard(cluster, &app, shard).await?;
                done.insert(part);
            }
        }
        let command = AppCommand::CompleteSpellings { generation: spellings.generation };
        cluster.submit(ShardId::META, Command::Cluster(ClusterCommand::App { app, command })).await?;
    }
    Ok(())
}

async fn reserve_in_shard(cluster: &Cluster, app: &AppId, shard: ShardId) -> Result<(), RegistrationError> {
    // This node may not have applied all accounts yet.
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
