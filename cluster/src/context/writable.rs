//! Which shards take writes, and who leads them. The known leader of a shard may be dead, or may reach no majority.
//! Therefore a node only counts as a leader if it says so itself, and if a majority answers it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use openraft::Instant as _;
use openraft::async_runtime::watch::WatchReceiver;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::ClusterInner;
use crate::peer::message::LedShard;
use crate::replica::Replica;
use crate::survey::have_majority;

/// A leader without an answer of a majority for this long is none. A quiet shard has a heartbeat every 10 s.
const MAJORITY_SILENT_FOR: Duration = Duration::from_secs(13);

/// The shards that each connected peer leads, as it has announced them.
#[derive(Debug, Default)]
pub(crate) struct AnnouncedShards(Mutex<BTreeMap<NodeId, BTreeMap<ShardId, LedShard>>>);

impl AnnouncedShards {
    /// `peer` leads these shards and no others.
    pub(crate) fn set(&self, peer: NodeId, led: Vec<LedShard>) {
        let by_shard = led.into_iter().map(|led| (led.shard, led)).collect();
        self.0.lock().insert(peer, by_shard);
    }

    /// The connection to the peer is lost.
    pub(crate) fn forget(&self, peer: NodeId) {
        self.0.lock().remove(&peer);
    }

    fn leader(&self, shard: ShardId) -> Option<ActiveLeader> {
        let announced = self.0.lock();
        let led = announced.iter().filter_map(|(node, led)| Some((led.get(&shard)?, *node)));
        let newest = led.max_by_key(|(led, _)| led.term);
        newest.map(|(led, node)| ActiveLeader { node, term: led.term, takes_writes: led.takes_writes })
    }
}

/// A leader that a majority of the shard's voters answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ActiveLeader {
    pub(crate) node: NodeId,
    pub(crate) term: u64,
    /// Not set if the leader's disk is nearly full, or if the other voters store nothing.
    pub(crate) takes_writes: bool,
}

impl ClusterInner {
    /// The leader of the shard, if there is one that a majority answers, as far as this node knows.
    pub(crate) fn active_leader(&self, shard: ShardId) -> Option<ActiveLeader> {
        let own = self.replica(shard).and_then(|replica| self.own_leadership(&replica));
        own.into_iter().chain(self.announced_shards.leader(shard)).max_by_key(|leader| leader.term)
    }

    /// The shards that this node leads, for its peers.
    pub(crate) fn led_shards(&self) -> Vec<LedShard> {
        let led = |replica: &Arc<Replica>| {
            let ActiveLeader { term, takes_writes, .. } = self.own_leadership(replica)?;
            Some(LedShard { shard: replica.shard, term, takes_writes })
        };
        self.replicas().iter().filter_map(led).collect()
    }

    fn own_leadership(&self, replica: &Replica) -> Option<ActiveLeader> {
        if replica.leader() != Some(self.node) || replica.has_handed_over() || !replica.counts() {
            return None;
        }
        let metrics = replica.raft.metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        if !have_majority(membership.get_joint_config(), |node| self.connected(node)) {
            return None;
        }
        // There is none before the first answer, and none if this node is the only voter.
        let acked = metrics.last_quorum_acked.map(|acked| acked.into_inner().elapsed());
        if acked.is_some_and(|ago| ago > MAJORITY_SILENT_FOR) && !replica.is_only_voter(self.node) {
            return None;
        }
        let applied = metrics.last_applied.map_or(0, |id| id.index);
        let last = metrics.last_log_index.unwrap_or(0);
        let is_stalled = replica.commit_progress.is_stalled(Instant::now(), applied, last);
        let takes_writes = self.disk_space.disk_space().may_lead() && !is_stalled && !replica.health.is_stalled();
        Some(ActiveLeader { node: self.node, term: metrics.current_term, takes_writes })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_newest_leader_counts_as_long_as_it_says_that_it_leads() {
        let announced = AnnouncedShards::default();
        let led = |shard, term, takes_writes| LedShard { shard: ShardId(shard), term, takes_writes };
        let leader = |shard| announced.leader(ShardId(shard)).map(|leader| (leader.node, leader.takes_writes));
        announced.set(1, vec![led(3, 7, true), led(4, 1, true)]);
        announced.set(2, vec![led(3, 8, false)]);
        assert_eq!((leader(3), leader(4), leader(5)), (Some((2, false)), Some((1, true)), None));
        announced.set(2, Vec::new());
        assert_eq!(leader(3), Some((1, true)));
        announced.forget(1);
        assert_eq!((leader(3), leader(4)), (None, None));
    }

    #[test]
    fn a_majority_is_needed_of_the_old_and_the_new_voters() {
        let alive = |node| node <= 3;
        let majority = |sets: &[&[NodeId]]| {
            let sets: Vec<BTreeSet<NodeId>> = sets.iter().map(|set| set.iter().copied().collect()).collect();
            have_majority(&sets, alive)
        };
        assert!(majority(&[&[1]]) && majority(&[&[1, 2, 4]]) && majority(&[&[1, 2, 3, 4, 5]]));
        assert!(!majority(&[&[1, 4]]) && !majority(&[&[1, 4, 5]]) && !majority(&[&[1, 2, 4], &[1, 4, 5]]));
    }
}
