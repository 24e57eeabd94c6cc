//! What the running nodes have of each shard, after a node has lost data or a shard its majority (ADR 177). Pure.
//!
//! `crate::recovery` collects a [`Survey`]. `histories` finds the state of each shard in it, and `advice` derives both the
//! operator's next command and the checks of `node accept-loss` from those states.

mod advice;
mod histories;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};
use storage::LogPosition;

pub use self::advice::{ContinuedShard, LossRefusal, Recovery, Remedy};
pub(crate) use self::histories::ShardVerdict;
pub use self::histories::{History, WaitingShard};
use crate::identity::Standing;

/// The answers of the nodes that one node reaches, and its own.
#[derive(Debug, Clone)]
pub(crate) struct Survey {
    pub(crate) own: NodeId,
    /// Without the metadata shard.
    pub(crate) shards: u16,
    pub(crate) nodes: BTreeMap<NodeId, NodeSurvey>,
    /// The nodes that refuse this one, because it is not among their members.
    pub(crate) refused_by: BTreeSet<NodeId>,
}

/// The order of the fields is the format.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct NodeSurvey {
    /// The present and the former members in its metadata.
    pub(crate) members: BTreeSet<NodeId>,
    pub(crate) removed: BTreeSet<NodeId>,
    /// The voters that its metadata assigns to shards.
    pub(crate) placements: BTreeMap<ShardId, Vec<NodeId>>,
    /// The nodes of which peers have told it. After a rollback, its metadata may lack some.
    pub(crate) heard_of: BTreeSet<NodeId>,
    pub(crate) reaches: BTreeSet<NodeId>,
    /// Peers of another founding, and whether its own is the younger one.
    pub(crate) other_foundings: BTreeMap<NodeId, bool>,
    /// Also has an empty one for each shard that the node has lost and does not hold.
    pub(crate) replicas: BTreeMap<ShardId, ReplicaSurvey>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ReplicaSurvey {
    pub(crate) standing: Standing,
    pub(crate) applied: Option<LogPosition>,
    pub(crate) last: Option<LogPosition>,
    pub(crate) last_change_ms: Option<u64>,
    /// Two sets during a change of voters.
    pub(crate) voters: Vec<BTreeSet<NodeId>>,
    pub(crate) members: BTreeSet<NodeId>,
    /// The peers whose logs it has compared with its own, and whether they agree. An intact replica compares none.
    pub(crate) agrees_with: BTreeMap<NodeId, bool>,
}

impl ReplicaSurvey {
    pub(crate) fn empty(standing: Standing) -> Self {
        let (voters, members, agrees_with) = Default::default();
        Self { standing, applied: None, last: None, last_change_ms: None, voters, members, agrees_with }
    }

    /// Each founder writes the first entry by itself, so that one says nothing about a history.
    pub(crate) fn has_entries(&self) -> bool {
        self.last.is_some_and(|last| last.index > 0)
    }
}

/// Returns whether most of the voters count.
pub(crate) fn is_majority<'a>(voters: impl IntoIterator<Item = &'a NodeId>, counts: impl Fn(NodeId) -> bool) -> bool {
    voters.into_iter().map(|node| if counts(*node) { 1 } else { -1 }).sum::<i32>() > 0
}

/// Returns whether the nodes that count are a majority of each of these sets of voters. During a change there are two.
pub(crate) fn have_majority(voters: &[BTreeSet<NodeId>], counts: impl Fn(NodeId) -> bool) -> bool {
    voters.iter().all(|voters| is_majority(voters, &counts))
}

/// Returns whether no log can have both entries. The leaders of a log's entries never go back.
pub(crate) fn exclude_each_other(one: LogPosition, other: LogPosition) -> bool {
    // Each founder writes the first entry by itself.
    if one.index == 0 || other.index == 0 {
        return false;
    }
    let by_leader = (one.term, one.node).cmp(&(other.term, other.node));
    by_leader.is_ne() && by_leader != one.index.cmp(&other.index)
}
