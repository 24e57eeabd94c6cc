//! Decides whether a load balancer should send clients to this node. `/readyz` of the clients' port says so.
//!
//! A node counts as ready there unless another one is a better choice. So what all nodes have in common is no reason: a
//! shard that has lost its majority, or disks that fill up everywhere. If every node answered 503 then, a load balancer
//! would serve no client, although most conversations work.

use std::sync::atomic::Ordering;

use chat::ids::ShardId;
use cluster::{ClockState, ClusterStatus, ShardStatus};
use node_control::status::CAUGHT_UP_ENTRIES;

use super::node_parts::NodeParts;

impl NodeParts {
    pub(crate) fn serves_clients(&self) -> bool {
        self.serving.load(Ordering::Relaxed)
            && !self.drain_control.is_draining()
            && !self.security.has_failed()
            && self.engine.failed().is_none()
            && is_good_choice(&self.cluster.status())
    }
}

/// The metadata shard has a leader wherever a majority of the nodes is reached.
fn is_good_choice(cluster: &ClusterStatus) -> bool {
    let is_led = cluster.shards.iter().any(|shard| shard.shard == ShardId::META && shard.leader.is_some());
    is_led
        && cluster.isolation().is_none()
        && cluster.clock.state != ClockState::Off
        && cluster.shards.iter().filter(|shard| shard.held).all(is_sound)
}

fn is_sound(shard: &ShardStatus) -> bool {
    let is_caught_up = shard.applied > 0 && shard.applied + CAUGHT_UP_ENTRIES >= shard.last;
    // No node is a better choice for a shard that only this one has.
    let is_stalled = shard.integrity.stalled && shard.voters.len() > 1;
    shard.failed.is_none() && shard.diverged.is_none() && is_caught_up && !is_stalled
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Shards with their leaders, and the progress of each replica.
    fn cluster(shards: &[(u16, Option<u64>, u64, u64)]) -> ClusterStatus {
        let shards: Vec<_> = shards
            .iter()
            .map(|(shard, leader, applied, last)| {
                json!({ "shard": shard, "held": true, "leader": leader, "voters": [], "learners": [], "preferred": null,
                        "term": 1, "last": last, "applied": applied, "failed": null, "diverged": null, "purged": 0, "snapshots": 0 })
            })
            .collect();
        serde_json::from_value(json!({ "cluster": "c", "node": 1, "peers": [], "shards": shards })).unwrap()
    }

    #[test]
    fn a_shard_that_lacks_its_majority_everywhere_takes_no_node_out_of_service() {
        assert!(is_good_choice(&cluster(&[(0, Some(2), 5, 5), (1, None, 7, 7), (2, Some(1), 7, 7)])));
        assert!(!is_good_choice(&cluster(&[(0, None, 5, 5), (1, Some(1), 7, 7)])), "cut off");
        assert!(!is_good_choice(&cluster(&[])), "not started");
    }

    #[test]
    fn a_node_that_is_behind_the_others_is_a_worse_choice_than_they_are() {
        assert!(!is_good_choice(&cluster(&[(0, Some(2), 5, 5), (1, Some(2), 7, 7_000)])));
        let mut failed = cluster(&[(0, Some(2), 5, 5), (1, Some(2), 7, 7)]);
        failed.shards[1].failed = Some("disk".into());
        assert!(!is_good_choice(&failed));
    }

    #[test]
    fn a_node_that_cannot_apply_entries_serves_on_only_if_no_other_has_the_shard() {
        let mut stalled = cluster(&[(0, Some(1), 5, 5), (1, Some(1), 7, 8)]);
        stalled.shards[1].integrity.stalled = true;
        stalled.shards[1].voters = vec![1];
        assert!(is_good_choice(&stalled));
        stalled.shards[1].voters = vec![1, 2, 3];
        assert!(!is_good_choice(&stalled));
    }
}
