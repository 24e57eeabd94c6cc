//! Checks that every shard and every file of a cluster has its copies. Operators wait for that between two removals.

use cluster::{ClusterStatus, PeerStatus};
use node_control::files::ClusterFiles;
use node_control::fitness::{FaultKind, NodeFault, missing_entries};
use node_control::nodes::PlacementPlan;

use super::cluster_nodes::{ClusterNodes, if_reached};
use super::output::pluralize;
use super::progress::{POLL_INTERVAL, Progress, Remaining};
use crate::{Code, CommandFailure, Exit};

/// Work that remains until every shard and file has its copies.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct MissingCopies {
    /// Reasons for the operator. Empty if nothing is missing.
    pub(crate) reasons: Vec<String>,
    pub(crate) remaining: Remaining,
}

impl MissingCopies {
    pub(crate) fn of(cluster: &ClusterStatus, plan: &PlacementPlan, files: &ClusterFiles) -> Self {
        let mut reasons: Vec<String> = cluster.peers.iter().filter_map(unsettled_reason).collect();
        let mut faults = NodeFault::all(cluster);
        // A slow link delays the copies, but they are made.
        faults.retain(|fault| !matches!(fault.kind, FaultKind::SlowLink { .. }));
        let lag = faults.iter().filter(|fault| fault.is_lag()).map(|fault| missing_entries(cluster, fault.node)).sum();
        reasons.extend(faults.into_iter().map(|fault| fault.what));
        let nodes = reasons.len();
        let leaderless = cluster.shards.iter().filter(|shard| shard.leader.is_none()).count();
        if leaderless > 0 {
            reasons.push(format!("{} no leader", pluralize(leaderless as u64, "shard has", "shards have")));
        }
        if plan.rebalancing {
            reasons.push(match plan.moves.len() {
                0 => "shards are being copied".to_owned(),
                left => format!("{} to move", pluralize(left as u64, "shard is", "shards are")),
            });
        }
        // Nodes that are not reached are listed above.
        let is_reached = |node: &u64| cluster.peers.iter().any(|peer| peer.node == *node && peer.connected);
        let silent = files.silent.iter().copied().filter(is_reached).collect();
        reasons.extend(files_missing(&ClusterFiles { silent, ..files.clone() }));
        let shards = leaderless + plan.moves.len() + usize::from(plan.rebalancing);
        Self { reasons, remaining: Remaining { nodes, shards, files: files.lacking, lag } }
    }
}

/// The reason if this node may not have all its data, or if others may not have copies of it.
fn unsettled_reason(peer: &PeerStatus) -> Option<String> {
    let node = peer.node;
    match (peer.state.as_str(), peer.connected) {
        ("joining", false) => Some(format!("node {node} has joined, but is not running")),
        ("joining", true) => Some(format!("node {node} copies the cluster's metadata")),
        ("leaving", _) => Some(format!("node {node} is leaving")),
        (_, false) => Some(format!("node {node} is unreachable")),
        _ => None,
    }
}

/// The reason if some files may lack a copy.
pub(crate) fn files_missing(files: &ClusterFiles) -> Option<String> {
    let mut missing = Vec::new();
    if !files.known {
        missing.push("it is not known yet whether files lack a copy: nodes are comparing their files".to_owned());
    } else if files.lacking > 0 {
        missing.push(format!("{} a copy, of {}", pluralize(files.lacking, "file lacks", "files lack"), files.files));
    }
    if !files.silent.is_empty() {
        let nodes = files.silent.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        missing.push(format!("node {nodes} has not reported its files"));
    }
    (!missing.is_empty()).then(|| missing.join("; "))
}

/// Waits until no copy is missing, and all nodes are open, fit and reach each other. `next_hint` says how to keep waiting after a timeout.
pub(crate) async fn wait(cluster: &mut ClusterNodes, next_hint: &str) -> Result<(), CommandFailure> {
    let mut progress = Progress::begin();
    let mut last_reasons = String::new();
    loop {
        let missing = missing_copies(cluster, &mut progress).await?;
        if missing.as_ref().is_some_and(|missing| missing.reasons.is_empty()) {
            return Ok(());
        }
        if let Some(missing) = &missing {
            last_reasons = missing.reasons.join("; ");
        }
        let text = if missing.is_some() { last_reasons.as_str() } else { "no node answers" };
        if let Err(waited) = progress.show(missing.map(|missing| missing.remaining), text) {
            let message = format!("no progress for {waited}: {last_reasons}");
            return Err(CommandFailure::new(Code::Node, Exit::Unreachable, message).next(next_hint));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns `None` if no node answers.
async fn missing_copies(
    cluster: &mut ClusterNodes,
    progress: &mut Progress,
) -> Result<Option<MissingCopies>, CommandFailure> {
    let Some((admin, status)) = cluster.status_if_reached().await? else { return Ok(None) };
    let files = admin.cluster_files().await;
    let (Some(files), Some(plan)) = (if_reached(files)?, if_reached(admin.plan().await)?) else { return Ok(None) };
    progress.allow_for(&plan);
    let mut missing = MissingCopies::of(&status.cluster, &plan, &files);
    missing.reasons.extend(status.closed);
    Ok(Some(missing))
}

#[cfg(test)]
mod tests {
    use chat::ids::ShardId;
    use cluster::PlannedMove;

    use super::*;

    fn peer(node: u64, state: &str, connected: bool) -> PeerStatus {
        PeerStatus { node, connected, state: state.to_owned(), ..PeerStatus::default() }
    }

    fn missing(peers: Vec<PeerStatus>, plan: &PlacementPlan, files: &ClusterFiles) -> Vec<String> {
        let (shards, scrub, clock) = Default::default();
        let cluster = ClusterStatus {
            recovery: None,
            cluster: "c".into(),
            node: 1,
            level: 5,
            supported: 5,
            copies: 3,
            peers,
            shards,
            scrub,
            clock,
        };
        MissingCopies::of(&cluster, plan, files).reasons
    }

    #[test]
    fn every_reason_to_wait_is_named() {
        let settled = vec![peer(1, "active", true), peer(2, "active", true)];
        let whole = ClusterFiles { files: 20, lacking: 0, known: true, silent: Vec::new() };
        let idle = PlacementPlan::default();
        assert_eq!(missing(settled.clone(), &idle, &whole), Vec::<String>::new());

        let moves = vec![PlannedMove { shard: ShardId(3), from: vec![1], to: vec![2], bytes: 5 }];
        assert_eq!(missing(settled.clone(), &PlacementPlan { moves: moves.clone(), ..idle.clone() }, &whole).len(), 0);
        let spreading = PlacementPlan { moves, rebalancing: true, ..PlacementPlan::default() };
        let lacking = ClusterFiles { lacking: 8, ..whole.clone() };
        let peers = vec![peer(1, "leaving", true), peer(2, "active", false), peer(3, "joining", false)];
        let expected = [
            "node 1 is leaving",
            "node 2 is unreachable",
            "node 3 has joined, but is not running",
            "1 shard is to move",
            "8 files lack a copy, of 20",
        ];
        assert_eq!(missing(peers, &spreading, &lacking), expected);

        let unknown = ClusterFiles { known: false, ..whole.clone() };
        assert_eq!(
            missing(settled.clone(), &idle, &unknown),
            ["it is not known yet whether files lack a copy: nodes are comparing their files"]
        );
        let silent = ClusterFiles { silent: vec![2], ..whole };
        assert_eq!(missing(settled, &idle, &silent), ["node 2 has not reported its files"]);
    }
}
