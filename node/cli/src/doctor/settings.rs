//! Settings that can match nothing, or have no effect.

use node_base::config::{ConfigProblem, NodeConfig};
use node_control::client::AdminClient;
use security::data::nearest::did_you_mean;

use super::{Finding, TIMEOUT};
use crate::shared::node_settings::{self, SAME_SETTINGS};

const FOUND: &str = "a value matches nothing, is incomplete, or has no effect";
const NEXT: &str = "correct it, and restart the node";

pub(super) fn judge(warnings: &[ConfigProblem]) -> impl Iterator<Item = Finding> {
    warnings.iter().map(|warning| Finding::warning("settings", FOUND, NEXT).about(warning.to_string()))
}

/// Only the cluster knows its apps. Other checks report a node or a cluster that does not answer.
pub(super) async fn examine_apps(admin: &AdminClient, config: &NodeConfig) -> Vec<Finding> {
    let Ok(Ok(apps)) = tokio::time::timeout(TIMEOUT, admin.list_apps()).await else { return Vec::new() };
    let known: Vec<&str> = apps.iter().map(|info| info.app.as_str()).collect();
    let notified = config.notify.apps.iter().map(|app| ("notify", app.id.as_str()));
    let named = notified.chain(config.outbound.apps.iter().map(|app| ("outbound", app.id.as_str())));
    let finding = |(section, app): (&str, &str)| {
        let about = format!("[[{section}.apps]]: there is no app {app}{}", did_you_mean(app, &known));
        Finding::warning("settings", FOUND, NEXT).about(about)
    };
    named.filter(|(_, app)| !known.contains(app)).map(finding).collect()
}

/// Other checks report a node that does not answer.
pub(super) async fn compare_nodes(admin: &AdminClient) -> Vec<Finding> {
    let Ok(status) = admin.status().await else { return Vec::new() };
    let differences = node_settings::describe(&node_settings::differences(admin, &[&status]).await);
    differences.into_iter().map(|found| Finding::warning("settings", found, SAME_SETTINGS)).collect()
}
