//! Broadcasts, scheduled messages and reminders that wait although their time has come.

use node_control::client::AdminClient;

use super::Finding;
use crate::deferred::{explain_wait, waiting_work};

/// `config` is the path as a shell takes it. Other checks report a node or a cluster that does not answer.
pub(super) async fn examine(admin: &AdminClient, config: &str) -> Vec<Finding> {
    let options = format!(" --config {config}");
    let explained = waiting_work(admin).await.into_iter().map(|(wait, items)| explain_wait(wait, items, &options));
    explained.map(|(found, next)| Finding::warning("deferred work", found, next)).collect()
}
