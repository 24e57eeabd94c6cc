//! Every shard learns the cluster's feature level from an entry that its leader proposes. From that entry on, its
//! replicas apply older commands by the rules of the new level (ADR 22).

use std::time::Duration;

use chat::command::Command;
use chat::ids::ShardId;
use chat::level;
use chat::state::query;
use cluster::jobs::Job;
use cluster::{Cluster, ShardView};
use storage::StorageError;

/// Interval of the check for a higher level.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The upgrade that must be proposed to this node's replica of a shard, if it has not seen the current level and the
/// level affects shards.
pub(crate) fn pending_upgrade(cluster: &Cluster, shard: ShardId) -> Result<Option<Command>, StorageError> {
    upgrade_for(&cluster.view_here(shard).ok_or(StorageError::Elsewhere { shard })?, cluster.level())
}

fn upgrade_for(shard: &ShardView, level: u16) -> Result<Option<Command>, StorageError> {
    let command = Command::Upgrade { level };
    Ok((level::is_allowed(&command, level) && query::level(shard)? < level).then_some(command))
}

/// Proposes upgrades to the shards that this node leads. Returns once all shards have the newest level that this build
/// knows.
pub(crate) async fn propose_upgrades(cluster: Cluster) {
    let mut timer = cluster.jobs().every(Job::FeatureLevel, CHECK_INTERVAL);
    loop {
        let mut round = timer.next().await;
        let mut all_upgraded = cluster.level() >= level::NEWEST;
        let is_newest = all_upgraded;
        for shard in (1..=cluster.shards()).map(ShardId) {
            // Shards of other nodes only matter for the end, which may be months away.
            if !is_newest && !cluster.holds(shard) {
                continue;
            }
            let cluster_level = cluster.level();
            let upgrade = cluster.reading(shard, |view| upgrade_for(view, cluster_level)).await;
            let proposed = match upgrade.unwrap_or(Ok(None)) {
                Ok(None) => continue,
                Ok(Some(command)) => cluster.propose(shard, command).await.map(drop).map_err(|error| error.to_string()),
                Err(error) => Err(error.to_string()),
            };
            all_upgraded = false;
            if let Err(error) = proposed {
                round.fail(&error);
                tracing::debug!(%shard, error, "cannot propose the feature level to the shard, will retry");
            }
        }
        if all_upgraded {
            return;
        }
    }
}
