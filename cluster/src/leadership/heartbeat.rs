//! One heartbeat timer for all shards that this node leads. Heartbeats are collected in the peers' queues and leave in
//! one bundle each. Quiet shards share a single message (`crate::replica::leader_liveness`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use openraft::async_runtime::watch::WatchReceiver;
use tokio::time::Instant;

use crate::context::ClusterInner;
use crate::replica::Replica;

/// A shard without changes for this long is quiet.
const QUIET_AFTER: Duration = Duration::from_secs(3);
/// Interval of real heartbeats in a quiet shard, for replicas that missed the commit index.
const QUIET_HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) async fn run(inner: Arc<ClusterInner>, every: Duration) {
    let mut ticker = inner.jobs.ticks.every(every);
    let begun = Instant::now();
    let mut quiet_shards: BTreeMap<ShardId, QuietShard> = BTreeMap::new();
    let mut connected = BTreeSet::new();
    let mut changed = begun;
    loop {
        let now = ticker.tick().await;
        let now_connected: BTreeSet<NodeId> =
            inner.member_table().ids().filter(|node| inner.connected(*node)).collect();
        if now_connected != connected {
            connected = now_connected;
            changed = now;
        }
        let mut quiet: BTreeMap<NodeId, Vec<(ShardId, u64)>> = BTreeMap::new();
        for replica in &inner.replicas() {
            let quiet_shard = quiet_shards.entry(replica.shard).or_insert_with(|| QuietShard::new(begun));
            if replica.leader() != Some(inner.node) || replica.has_handed_over() || !replica.counts() {
                replica.leader_liveness.set_quiet(false);
                continue;
            }
            let last = (replica.term(), replica.log.bounds().last.map_or(0, |last| last.index));
            let action = quiet_shard.next(now, last, changed, || is_fully_replicated(replica, &connected));
            replica.leader_liveness.set_quiet(quiet_shard.quiet);
            if quiet_shard.quiet {
                for follower in replica.members().members {
                    quiet.entry(follower).or_default().push((replica.shard, last.0));
                }
            }
            if action == HeartbeatAction::Send {
                // This fails if the replica has stopped, because the process ends or the shard has left this node.
                let _ = replica.raft.trigger().heartbeat().await;
            }
        }
        for (follower, quiet) in quiet {
            // There is no connection to this node itself.
            if let Some(connection) = inner.peer_connection(follower) {
                connection.send_quiet_shards(quiet);
            }
        }
    }
}

/// Returns whether a majority is connected, and all connected members have the whole log.
fn is_fully_replicated(replica: &Replica, connected: &BTreeSet<NodeId>) -> bool {
    let metrics = replica.raft.metrics();
    let metrics = metrics.borrow_watched();
    let membership = metrics.membership_config.membership();
    let majorities = membership
        .get_joint_config()
        .iter()
        .all(|voters| voters.iter().filter(|node| connected.contains(node)).count() * 2 > voters.len());
    let last = metrics.last_log_index;
    let applied = metrics.last_applied.map(|id| id.index) == last;
    let matched =
        metrics.replication.iter().flatten().all(|(node, matched)| {
            *node == metrics.id || !connected.contains(node) || matched.map(|id| id.index) == last
        });
    majorities && applied && matched
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HeartbeatAction {
    Send,
    /// The shared message is enough.
    Skip,
}

/// Tracks whether a shard that this node leads is quiet.
#[derive(Debug)]
struct QuietShard {
    /// The term and index of the last log entry.
    last: (u64, u64),
    since: Instant,
    heartbeat: Instant,
    quiet: bool,
}

impl QuietShard {
    fn new(begun: Instant) -> Self {
        Self { last: (0, 0), since: begun, heartbeat: begun, quiet: false }
    }

    /// `disturbed` is the time at which a peer last connected or disconnected.
    fn next(
        &mut self,
        now: Instant,
        last: (u64, u64),
        disturbed: Instant,
        settled: impl FnOnce() -> bool,
    ) -> HeartbeatAction {
        if self.last != last {
            self.last = last;
            self.since = now;
        }
        let long = now >= self.since.max(disturbed) + QUIET_AFTER;
        let due = !self.quiet || now >= self.heartbeat + QUIET_HEARTBEAT_INTERVAL;
        self.quiet = long && (!due || settled());
        if self.quiet && !due {
            return HeartbeatAction::Skip;
        }
        self.heartbeat = now;
        HeartbeatAction::Send
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shard_is_quiet_once_nothing_happened_for_a_while_and_until_something_does() {
        let begun = Instant::now();
        let seconds = Duration::from_secs;
        let mut rest = QuietShard::new(begun);
        let mut next = |at, index, disturbed, settled| {
            let sign = rest.next(begun + seconds(at), (1, index), begun + seconds(disturbed), || settled);
            (sign, rest.quiet)
        };
        assert_eq!(next(1, 7, 0, true), (HeartbeatAction::Send, false));
        assert_eq!(next(3, 7, 0, true), (HeartbeatAction::Send, false));
        assert_eq!(next(4, 7, 0, false), (HeartbeatAction::Send, false), "a member lacks the end of the log");
        // The last heartbeat before the shard becomes quiet tells all replicas the commit index.
        assert_eq!(next(5, 7, 0, true), (HeartbeatAction::Send, true));
        assert_eq!(next(6, 7, 0, true), (HeartbeatAction::Skip, true));
        assert_eq!(next(15, 7, 0, true), (HeartbeatAction::Send, true));
        assert_eq!(next(16, 7, 16, true), (HeartbeatAction::Send, false), "a peer came back");
        assert_eq!(next(19, 7, 16, true), (HeartbeatAction::Send, true));
        assert_eq!(next(20, 8, 16, true), (HeartbeatAction::Send, false), "something happened");
    }
}
