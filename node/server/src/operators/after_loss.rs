//! Completes an accepted loss or a reset: begins a new epoch, and reconciles the shards as a restore does. A node that
//! stops meanwhile repeats both at its next start.

use std::collections::HashSet;
use std::time::Duration;

use anyhow::Context;
use chat::codec::{self, Kind};
use chat::command::Command;
use chat::ids::{AppId, ShardId, UserId};
use chat::ledger::Subject;
use chat::state::query;
use cluster::{Cluster, ShardView};
use node_control::losses::DueStep;
use node_control::reconcile::{RepairTarget, ShardRepairs, is_erased, repeat_erasures};
use storage::StorageError;
use tokio::time::sleep;

use crate::people::vault::KeySync;

/// Time in which changes that are on their way between shards arrive. Also the pause after a failure.
const PAUSE: Duration = Duration::from_secs(1);
/// A repair can overtake a user's change, which the next round then repairs. An erasure under a legal hold stays in all.
const ROUNDS: usize = 3;

/// Returns at once if nothing is due. Otherwise it may wait for majorities, and for a closed node to open.
pub(crate) async fn complete(due: DueStep, cluster: Cluster, keys: KeySync) {
    if !due.is_set() {
        return;
    }
    cluster.opened().await;
    let reconciled = async {
        keys.catch_up(&cluster).await;
        while let Err(error) = reconcile(&cluster, &keys).await {
            tracing::debug!(%error, "cannot reconcile the shards, will retry");
            sleep(PAUSE).await;
        }
    };
    tokio::join!(cluster.begin_epoch(), reconciled);
    due.clear();
}

/// Users go on writing, so only a difference that two passes find is repaired.
async fn reconcile(cluster: &Cluster, keys: &KeySync) -> anyhow::Result<()> {
    let encoded = |command: &Command| codec::encode(Kind::Entry, command).ok();
    let mut commands = 0;
    for _ in 0..ROUNDS {
        let first: HashSet<_> = find_repairs(cluster, keys).await?.iter().map(|(_, it)| encoded(it)).collect();
        if first.is_empty() {
            break;
        }
        sleep(PAUSE).await;
        for (shard, command) in find_repairs(cluster, keys).await? {
            if first.contains(&encoded(&command)) {
                cluster.submit(shard, command).await?;
                commands += 1;
            }
        }
    }
    tracing::info!(event = "shards_reconciled", commands, "the shards agree with each other after the loss");
    Ok(())
}

async fn find_repairs(cluster: &Cluster, keys: &KeySync) -> anyhow::Result<Vec<(ShardId, Command)>> {
    let epoch = cluster.epoch();
    let mut views = Vec::new();
    for shard in (0..=cluster.shards()).map(ShardId) {
        cluster.read_barrier(shard).await?;
        views.push(cluster.view(shard).context("a shard is missing")?);
    }
    let vault = keys.contents();
    let find = move || {
        let only_keys = destroyed_without_erasure(&views[0])?;
        let is_erased = |app: &AppId, user: &UserId| {
            let keeps_account = |user| only_keys.contains(&vault.subject(app.as_str(), user));
            is_erased(&vault, app, user) && !keeps_account(Some(user.as_str())) && !keeps_account(None)
        };
        let repairs = ShardRepairs::find(&views, is_erased, RepairTarget::RunningCluster)?;
        let repeated = repeat_erasures(&views, &vault, is_erased)?;
        Ok([repairs.commands, repeated.erasures, repeated.withdrawals].concat())
    };
    let repairs = tokio::task::spawn_blocking(find).await?;
    // A new epoch voids the read barriers, so a replica that was rolled back may have answered.
    anyhow::ensure!(cluster.epoch() == epoch, "a new epoch began during the search");
    repairs
}

/// The users and apps whose keys `keys destroy` has destroyed. Their accounts stay.
fn destroyed_without_erasure(meta: &ShardView) -> Result<HashSet<Subject>, StorageError> {
    let mut subjects = HashSet::new();
    for subject in query::ledger(meta, 0, usize::MAX)?.erased {
        if query::certificate(meta, subject)?.is_none() {
            subjects.insert(subject);
        }
    }
    Ok(subjects)
}
