//! Decides which nodes keep the logs of a node (ADR 168). Pure.

use std::collections::BTreeMap;

use chat::ids::NodeId;

use super::LogSource;

/// The nodes that have a log, with the one that writes it.
pub const LOG_KEEPERS: usize = 3;

/// All nodes that know the same members come to the same result.
#[derive(Debug)]
pub struct LogKeepers {
    cluster: String,
    /// The zone of each member. It may be empty.
    zones: BTreeMap<NodeId, String>,
    of_members: BTreeMap<NodeId, Vec<NodeId>>,
}

impl LogKeepers {
    /// A member's logs go to the members with the next numbers, so few copies move when one comes or goes.
    pub fn new(cluster: &str, zones: BTreeMap<NodeId, String>) -> Self {
        let mut keepers = Self { cluster: cluster.to_owned(), zones, of_members: BTreeMap::new() };
        let mut copies: BTreeMap<NodeId, usize> = BTreeMap::new();
        for writer in keepers.zones.keys().copied() {
            let is_full = |node| copies.get(&node).is_some_and(|kept| *kept >= LOG_KEEPERS - 1);
            let chosen = keepers.choose(vec![writer], |node| (is_full(node), node.wrapping_sub(writer)));
            chosen.iter().skip(1).for_each(|node| *copies.entry(*node).or_default() += 1);
            keepers.of_members.insert(writer, chosen);
        }
        keepers
    }

    /// Returns the nodes that should have the logs of `source`.
    pub fn of(&self, source: &LogSource) -> Vec<NodeId> {
        if source.cluster != self.cluster {
            // A former cluster may have had many more nodes.
            let hash = |node| *blake3::hash(format!("{} {node}", source.path()).as_bytes()).as_bytes();
            return self.choose(Vec::new(), hash);
        }
        let removed = || self.choose(Vec::new(), |node| node.wrapping_sub(source.node));
        self.of_members.get(&source.node).cloned().unwrap_or_else(removed)
    }

    /// Adds the members with the lowest rank, each from a new zone if there is one.
    fn choose<R: Ord>(&self, mut chosen: Vec<NodeId>, rank: impl Fn(NodeId) -> R) -> Vec<NodeId> {
        while chosen.len() < LOG_KEEPERS {
            let is_taken = |zone: &String| !zone.is_empty() && chosen.iter().any(|node| self.zones[node] == *zone);
            let others = self.zones.iter().filter(|(node, _)| !chosen.contains(node));
            let Some((next, _)) = others.min_by_key(|(node, zone)| (is_taken(zone), rank(**node))) else { break };
            chosen.push(*next);
        }
        chosen
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn source(cluster: &str, node: NodeId) -> LogSource {
        LogSource { cluster: cluster.to_owned(), node }
    }

    #[test]
    fn each_log_is_on_three_nodes_in_all_zones_and_no_node_keeps_many() {
        let layouts: [fn(u64, u64) -> String; 3] =
            [|_, _| String::new(), |node, _| (node % 3).to_string(), |node, all| ((node - 1) * 3 / all).to_string()];
        for (layout, all) in layouts.iter().flat_map(|layout| (1..=64).map(move |all| (layout, all))) {
            let zones: BTreeMap<NodeId, String> = (1..=all).map(|node| (node, layout(node, all))).collect();
            let keepers = LogKeepers::new("c", zones.clone());
            let zone_count = zones.values().collect::<BTreeSet<_>>().len();
            let mut logs: BTreeMap<NodeId, u64> = BTreeMap::new();
            for source in (1..=all + 1).map(|node| source("c", node)).chain([source("former", 1)]) {
                let nodes = keepers.of(&source);
                assert_eq!(nodes.iter().collect::<BTreeSet<_>>().len(), LOG_KEEPERS.min(all as usize));
                assert_eq!(nodes.iter().map(|node| &zones[node]).collect::<BTreeSet<_>>().len(), zone_count);
                if source.cluster == "c" && source.node <= all {
                    assert_eq!(nodes[0], source.node);
                    nodes.iter().for_each(|node| *logs.entry(*node).or_default() += 1);
                }
            }
            let most = logs.into_values().max().unwrap();
            assert!(most <= if zone_count == 1 || all % 3 == 0 { 3 } else { 5 }, "{most} logs with {zones:?}");
        }
    }

    #[test]
    fn few_copies_move_when_a_node_comes_or_goes() {
        let keepers = |without| {
            LogKeepers::new("c", (1..=32).filter(|node| *node != without).map(|node| (node, String::new())).collect())
        };
        let all = keepers(0);
        for gone in [1, 9, 32] {
            let fewer = keepers(gone);
            let moved = (1..=32).filter(|node| all.of(&source("c", *node)) != fewer.of(&source("c", *node)));
            assert_eq!(moved.count(), 3);
        }
    }
}
