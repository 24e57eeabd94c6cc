//! Accounts whose identities an administrator should look at.

use node_control::client::AdminClient;

use super::{Finding, TIMEOUT};

/// Accounts that a finding names.
const NAMED: usize = 10;

/// `config` is the path as a shell takes it. Other checks report a node or a cluster that does not answer.
pub(super) async fn examine(admin: &AdminClient, config: &str) -> Vec<Finding> {
    let Ok(Ok(apps)) = tokio::time::timeout(TIMEOUT, admin.list_apps()).await else { return Vec::new() };
    let mut findings = Vec::new();
    for app in apps {
        let next = format!("campanile identity check --config {config} --app {}", app.app);
        match tokio::time::timeout(TIMEOUT, admin.check_identities(&app.app)).await {
            Ok(Ok(found)) if found.is_empty() => {}
            Ok(Ok(found)) => {
                let named: Vec<_> =
                    found.iter().take(NAMED).map(|one| format!("{}: {}", one.user, one.concern)).collect();
                let text = format!("{} link(s) of accounts need a decision", found.len());
                findings.push(Finding::warning("identities", text, next).about(named.join("; ")));
            }
            _ => findings.push(Finding::warning("identities", "an app's accounts could not be read in time", next)),
        }
    }
    findings
}
