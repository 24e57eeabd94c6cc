//! Describes the unfit nodes and faulty links that a node knows of, with the next step. `/readyz`, `doctor` and the
//! `cluster` commands all say this. The verdict itself is the crate `cluster`'s.

use chat::ids::NodeId;
use cluster::{ClusterStatus, LinkFault, PeerStatus, UnfitCause};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    Unfit(UnfitCause),
    BrokenLink {
        to: NodeId,
    },
    SlowLink {
        to: NodeId,
    },
    /// The node has not caught up since its start.
    CatchingUp,
}

/// A fault of one node, or of its link to another one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeFault {
    pub kind: FaultKind,
    pub node: NodeId,
    /// It names no address or path.
    pub what: String,
    /// `--config FILE` in it means the configuration of `node`.
    pub next: &'static str,
}

impl NodeFault {
    /// The most severe ones come first.
    pub fn all(cluster: &ClusterStatus) -> Vec<Self> {
        let of_nodes = cluster.peers.iter().filter_map(|peer| Self::of_node(cluster, peer));
        let mut faults: Vec<Self> = of_nodes.chain(cluster.link_faults().iter().map(Self::of_link)).collect();
        faults.sort_by_key(|fault| fault.kind);
        faults
    }

    fn of_node(cluster: &ClusterStatus, peer: &PeerStatus) -> Option<Self> {
        let node = peer.node;
        if let Some(unfit) = &peer.unfit {
            let work = if peer.drains { "serves no clients" } else { "keeps serving, as no other node is healthier" };
            let what = format!("node {node} is unfit ({}) and {work}: {}", unfit.cause.name(), unfit.what);
            return Some(Self { kind: FaultKind::Unfit(unfit.cause), node, what, next: unfit.cause.next() });
        }
        peer.catching_up.then(|| Self {
            kind: FaultKind::CatchingUp,
            node,
            what: match missing_entries(cluster, node) {
                0 => format!("node {node} is catching up"),
                entries => format!("node {node} is catching up, with a lag of {entries}"),
            },
            next: "stop no other node until campanile cluster status --config FILE --wait returns",
        })
    }

    fn of_link(link: &LinkFault) -> Self {
        let (kind, next) = match link.is_slow {
            true => (FaultKind::SlowLink { to: link.to }, "check the load and the network of both machines"),
            false => (
                FaultKind::BrokenLink { to: link.to },
                "check the network and the firewalls between the [peer] listeners of both nodes",
            ),
        };
        Self { kind, node: link.from, what: link.to_string(), next }
    }

    /// Returns whether the node has entries to fetch, so that a falling lag means progress.
    pub fn is_lag(&self) -> bool {
        matches!(self.kind, FaultKind::CatchingUp | FaultKind::Unfit(UnfitCause::Behind | UnfitCause::LostData))
    }

    /// One line with the next step.
    pub fn advice(&self) -> String {
        format!("{}; next, for node {}: {}", self.what, self.node, self.next)
    }
}

/// The lag of the node in each of its shards whose leader reports one. `None` if that has not heard from the node.
pub fn lags(cluster: &ClusterStatus, node: NodeId) -> impl Iterator<Item = Option<u64>> {
    cluster.shards.iter().flat_map(|shard| &shard.lag).filter(move |lag| lag.node == node).map(|lag| lag.entries)
}

/// The entries of all shards that the node is known to lack.
pub fn missing_entries(cluster: &ClusterStatus, node: NodeId) -> u64 {
    lags(cluster, node).flatten().sum()
}
