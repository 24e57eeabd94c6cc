//! Upgrades the format of the data directory, once no node can return to a release that would not open it.

use std::sync::Arc;
use std::time::Duration;

use storage::{DirectoryFormat, Engine};

use crate::context::ClusterInner;
use crate::jobs::Job;

/// Interval of the feature level check.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Returns once the directory has the newest format.
pub(crate) async fn run(inner: Arc<ClusterInner>, engine: Engine) {
    let mut timer = inner.jobs.every(Job::FormatUpgrade, CHECK_INTERVAL);
    while engine.format() < DirectoryFormat::NEWEST {
        let mut round = timer.next().await;
        let format = DirectoryFormat::of_level(inner.feature_levels.enabled());
        if format <= engine.format() {
            continue;
        }
        let engine = engine.clone();
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || engine.upgrade(format)).await {
            round.fail(&error);
            tracing::warn!(event = "keys_stay", %error, "cannot upgrade the format of the data directory yet, will retry");
        }
    }
}
