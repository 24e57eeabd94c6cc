//! Addresses and users that playbooks restrict now, and webhooks that have stopped with their makers.

use std::collections::BTreeSet;

use chat::containment::is_playbook_step;
use node_control::client::AdminClient;

use super::Finding;
use crate::security::unblock_command;

/// `config` is the path as a shell takes it. Other checks report a node or a cluster that does not answer.
pub(super) async fn examine(admin: &AdminClient, config: &str) -> Vec<Finding> {
    let options = format!(" --config {config}");
    let measures = admin.list_containments().await.unwrap_or_default();
    let automatic = measures.iter().filter(|active| is_playbook_step(&active.containment.by));
    let sources: BTreeSet<String> = automatic.filter_map(|active| unblock_command(&active.what, "")).collect();
    let mut findings = Vec::new();
    if !sources.is_empty() {
        let next = format!(
            "campanile security blocks{options} lists them; campanile security unblock{options} --net ADDRESS, or --user \
             USER --how muted, lifts a false positive"
        );
        let found = format!("playbooks restrict {} addresses or users", sources.len());
        findings.push(Finding::warning("restrictions", found, next));
    }
    for app in admin.list_apps().await.unwrap_or_default() {
        let stopped = app.api_keys.iter().filter(|key| key.is_stopped).count();
        if stopped > 0 {
            let found =
                format!("{stopped} incoming webhooks have stopped, because their creators no longer have permission");
            let next = format!("campanile hooks incoming list{options} APP shows them: add them again, or remove them");
            findings.push(Finding::warning("restrictions", found, next).about(format!("app {}", app.app)));
        }
    }
    findings
}
