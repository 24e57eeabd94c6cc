//! The connections between other nodes, as reported by them.

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::NodeId;
use parking_lot::Mutex;

/// The members that each peer reaches. Peers without a connection to this node have no entry.
#[derive(Debug, Default)]
pub(crate) struct PeerReach(Mutex<BTreeMap<NodeId, BTreeSet<NodeId>>>);

impl PeerReach {
    /// The number of members that each peer reaches.
    pub(crate) fn counts(&self) -> BTreeMap<NodeId, usize> {
        self.0.lock().iter().map(|(node, reached)| (*node, reached.len())).collect()
    }

    /// Returns whether any connected peer reaches the node.
    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.0.lock().iter().any(|(peer, reached)| *peer != node && reached.contains(&node))
    }

    pub(crate) fn set(&self, peer: NodeId, reached: Option<BTreeSet<NodeId>>) {
        let mut all = self.0.lock();
        match reached {
            Some(reached) => all.insert(peer, reached),
            None => all.remove(&peer),
        };
    }
}
