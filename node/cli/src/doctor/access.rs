//! Standing access that works although its owner has left.

use std::collections::BTreeMap;

use node_control::access::AccessState;
use node_control::client::AdminClient;

use super::Finding;
use crate::access::decision_advice;

/// `config` is the path as a shell takes it. Other checks report a node or a cluster that does not answer.
pub(super) async fn examine(admin: &AdminClient, config: &str) -> Vec<Finding> {
    let mut open = BTreeMap::<(String, bool), Vec<String>>::new();
    for entry in admin.list_access().await.unwrap_or_default().entries.into_iter().filter(|it| it.needs_decision()) {
        open.entry((entry.owner, entry.state == AccessState::OwnerLeft)).or_default().push(entry.entry);
    }
    let warning = |((owner, has_left), entries): ((String, bool), Vec<String>)| {
        let found = match has_left {
            true => format!("{owner} has left, but this still works: {}", entries.join(", ")),
            false => format!(
                "the operator {owner} has set passwords of accounts that see the team now: {}",
                entries.join(", ")
            ),
        };
        Finding::warning("access", found, decision_advice(&owner, &format!(" --config {config}")))
    };
    open.into_iter().map(warning).collect()
}
