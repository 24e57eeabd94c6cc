//! Brings the cluster's feature level to shards that get no commands. For all others the proposer does that (ADR 22).

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;

use crate::context::ClusterInner;
use crate::jobs::Job;
use crate::replica::Replica;

/// Pause after a failed upgrade.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Runs as long as the replica. Sleeps until the level or the shard's leader changes.
pub(crate) async fn run(inner: Arc<ClusterInner>, replica: Arc<Replica>) {
    let shard = replica.shard;
    let mut levels = inner.feature_levels.changes();
    let mut leaders = replica.raft.server_metrics();
    loop {
        while replica.leader() == Some(inner.node)
            && let Some(upgrade) = inner.feature_levels.upgrade_for(shard, || replica.level())
        {
            let mut round = inner.jobs.round_of_part(Job::FeatureLevel, &shard);
            let Err(error) = replica.proposer.propose(upgrade).await else { break };
            round.fail(&error);
            tracing::debug!(%shard, %error, "cannot propose the feature level to the shard, will retry");
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        let is_running = tokio::select! {
            changed = levels.changed() => changed.is_ok(),
            changed = leaders.changed() => changed.is_ok(),
        };
        if !is_running {
            return;
        }
    }
}
