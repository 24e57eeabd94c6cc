//! The connections between other nodes, as reported by them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::ids::NodeId;
use parking_lot::Mutex;
use tokio::time::Instant;

/// News about a connection reaches all nodes within this time.
const UNSETTLED_FOR: Duration = Duration::from_secs(4);

/// The members that each peer reaches. Peers without a connection to this node have no entry.
#[derive(Debug, Default)]
pub(crate) struct PeerReach {
    reached: Mutex<BTreeMap<NodeId, BTreeSet<NodeId>>>,
    unsettled_at: Mutex<Option<Instant>>,
}

impl PeerReach {
    /// The number of members that each peer reaches.
    pub(crate) fn counts(&self) -> BTreeMap<NodeId, usize> {
        self.reached.lock().iter().map(|(node, reached)| (*node, reached.len())).collect()
    }

    /// Returns whether any connected peer reaches the node.
    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.reached.lock().iter().any(|(peer, reached)| *peer != node && reached.contains(&node))
    }

    /// A connection has begun or ended, or a peer sees the cluster otherwise than this node.
    pub(crate) fn unsettle(&self) {
        *self.unsettled_at.lock() = Some(Instant::now());
    }

    pub(crate) fn is_settled(&self) -> bool {
        self.unsettled_at.lock().is_none_or(|at| at.elapsed() >= UNSETTLED_FOR)
    }

    pub(crate) fn set(&self, peer: NodeId, reached: Option<BTreeSet<NodeId>>) {
        let mut all = self.reached.lock();
        match reached {
            Some(reached) => all.insert(peer, reached),
            None => all.remove(&peer),
        };
    }
}
