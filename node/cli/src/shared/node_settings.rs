//! The settings of the cluster in which its nodes differ.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::ids::NodeId;
use futures_util::future::join_all;
use node_base::config::RETIRED_SETTINGS;
use node_control::client::AdminClient;
use node_control::status::NodeStatus;
use tokio::time::timeout;

/// A node that hangs must not hold up the status.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) const SAME_SETTINGS: &str = "give all nodes the same value in campanile.toml, and restart them one by one";

/// For each setting, the groups of nodes that have the same value.
pub(crate) type SettingDifferences = BTreeMap<String, Vec<Vec<NodeId>>>;

/// Compares the nodes that respond. `known` begins with the status of the node behind `admin`, which asks the others.
pub(crate) async fn differences(admin: &AdminClient, known: &[&NodeStatus]) -> SettingDifferences {
    let peers = known.iter().take(1).flat_map(|status| &status.cluster.peers);
    let unknown = peers.filter(|peer| peer.connected && known.iter().all(|status| status.cluster.node != peer.node));
    let ask = |node| async move { timeout(STATUS_TIMEOUT, async { admin.node_status(&node).await }).await.ok()?.ok() };
    let asked = join_all(unknown.map(|peer| ask(peer.node))).await;
    let all = known.iter().copied().chain(asked.iter().flatten());
    compare(&all.map(|status| (status.cluster.node, &status.settings)).collect())
}

fn compare(nodes: &BTreeMap<NodeId, &BTreeMap<String, String>>) -> SettingDifferences {
    let keys: BTreeSet<&String> = nodes.values().flat_map(|settings| settings.keys()).collect();
    let groups = |key: &String| {
        let mut by_value: BTreeMap<Option<&String>, Vec<NodeId>> = BTreeMap::new();
        nodes.iter().for_each(|(node, settings)| by_value.entry(settings.get(key)).or_default().push(*node));
        let mut groups: Vec<_> = by_value.into_values().collect();
        groups.sort();
        (groups.len() > 1).then(|| (key.clone(), groups))
    };
    keys.into_iter().filter(|key| !RETIRED_SETTINGS.contains(&key.as_str())).filter_map(groups).collect()
}

/// One line for each setting.
pub(crate) fn describe(differences: &SettingDifferences) -> Vec<String> {
    let nodes = |group: &Vec<NodeId>| {
        let ids: Vec<String> = group.iter().map(ToString::to_string).collect();
        format!("{} {}", if ids.len() == 1 { "node" } else { "nodes" }, ids.join(", "))
    };
    let line = |(key, groups): (&String, &Vec<_>)| {
        format!("{key} differs between {}", groups.iter().map(nodes).collect::<Vec<_>>().join(" and "))
    };
    differences.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_default_differs_from_a_value_and_equal_values_do_not() {
        let settings = |keys: &[&str]| keys.iter().map(|key| ((*key).to_owned(), "1".to_owned())).collect();
        let with = settings(&["bucket", "rates.logins_per_ip", RETIRED_SETTINGS[0]]);
        let without = settings(&["rates.logins_per_ip"]);
        let differences = compare(&[(1, &with), (2, &without), (3, &with)].into());
        assert_eq!(describe(&differences), ["bucket differs between nodes 1, 3 and node 2"]);
    }
}
