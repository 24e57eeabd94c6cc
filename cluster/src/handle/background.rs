//! Starts the background tasks of a node.

use std::sync::Arc;

use storage::Engine;

use crate::context::ClusterInner;
use crate::leadership::{election, heartbeat};
use crate::maintenance::housekeeping::Housekeeping;
use crate::maintenance::scrub::{self, Scrub, Scrubbing};
use crate::maintenance::{calls, clock_watch, expiry, format_upgrade, log_gc, log_purge, retention, segments, verify};
use crate::membership::{balance, peers, placement, remembering};
use crate::remote::subscription;
use crate::{fitness, holding, recovery};

pub(super) fn start_all(
    inner: &Arc<ClusterInner>,
    scrub: &Arc<Scrub>,
    housekeeping: Housekeeping,
    engine: Engine,
    scrubbing: Scrubbing,
) {
    inner.replicas().iter().for_each(|replica| holding::spawn_replica_tasks(inner, replica));
    tokio::spawn(holding::run(inner.clone()));
    tokio::spawn(subscription::run(inner.clone()));
    tokio::spawn(clock_watch::run(inner.clone()));
    tokio::spawn(heartbeat::run(inner.clone(), inner.timing.heartbeat));
    tokio::spawn(election::run(inner.clone(), inner.timing));
    peers::watch(inner);
    tokio::spawn(peers::run(inner.clone()));
    tokio::spawn(placement::run(inner.clone(), housekeeping.replace_after));
    tokio::spawn(balance::run(inner.clone()));
    tokio::spawn(fitness::run(inner.clone()));
    tokio::spawn(remembering::run(inner.clone()));
    tokio::spawn(recovery::run(inner.clone()));
    tokio::spawn(scrub::run(inner.clone(), scrub.clone(), engine.clone(), scrubbing));
    tokio::spawn(segments::run(inner.clone(), housekeeping));
    tokio::spawn(start_maintenance(inner.clone(), housekeeping, engine));
}

/// These tasks change the data, so they wait while the cluster is closed. They find their work in the state.
async fn start_maintenance(inner: Arc<ClusterInner>, housekeeping: Housekeeping, engine: Engine) {
    inner.feature_levels.wait_served().await;
    tokio::spawn(verify::run(inner.clone()));
    tokio::spawn(format_upgrade::run(inner.clone(), engine));
    tokio::spawn(expiry::run(inner.clone(), housekeeping));
    tokio::spawn(retention::run(inner.clone(), housekeeping));
    tokio::spawn(log_purge::run(inner.clone(), housekeeping));
    tokio::spawn(log_gc::run(inner.clone(), housekeeping));
    tokio::spawn(calls::run(inner));
}
