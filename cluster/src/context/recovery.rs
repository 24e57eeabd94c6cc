//! What `crate::recovery` has found out, for peers and operators.

use std::collections::BTreeMap;

use chat::ids::{NodeId, ShardId};
use parking_lot::Mutex;

use crate::survey::Recovery;

#[derive(Default)]
pub(crate) struct RecoveryFindings {
    pub(crate) advice: Mutex<Option<Recovery>>,
    pub(crate) comparisons: Mutex<BTreeMap<(ShardId, NodeId), LogComparison>>,
    /// The addresses of admitted peers that joined after everything that this node has applied.
    pub(crate) newer_peers: Mutex<BTreeMap<NodeId, String>>,
}

/// The result of comparing a log, up to `index`, with that of a peer's process.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LogComparison {
    pub(crate) process: Option<u64>,
    pub(crate) index: u64,
    pub(crate) agrees: bool,
}

impl RecoveryFindings {
    /// The peers whose log of the shard was compared, and whether it agrees with this node's.
    pub(crate) fn agreements(&self, shard: ShardId) -> BTreeMap<NodeId, bool> {
        let comparisons = self.comparisons.lock();
        comparisons.range((shard, 0)..=(shard, NodeId::MAX)).map(|((_, node), it)| (*node, it.agrees)).collect()
    }
}
