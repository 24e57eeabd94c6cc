//! Upgrades the format of the data directory, once no node can return to a release that would not open it.

use std::sync::Arc;
use std::time::Duration;

use storage::{DirectoryFormat, Engine};
use tokio::time::{MissedTickBehavior, interval};

use crate::context::ClusterInner;

/// Interval of the feature level check.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Returns once the directory has the newest format.
pub(crate) async fn run(inner: Arc<ClusterInner>, engine: Engine) {
    let mut ticker = interval(CHECK_INTERVAL);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while engine.format() < DirectoryFormat::NEWEST {
        ticker.tick().await;
        let format = DirectoryFormat::of_level(inner.feature_levels.enabled());
        if format <= engine.format() {
            continue;
        }
        let engine = engine.clone();
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || engine.upgrade(format)).await {
            tracing::warn!(event = "keys_stay", %error, "cannot upgrade the format of the data directory yet, will retry");
        }
    }
}
