//! The status of the cluster for operators, as one node sees it.

use std::fmt;
use std::sync::atomic::Ordering;

use chat::ids::{NodeId, ShardId};
use chat::state::record::NodeState;
use openraft::async_runtime::watch::WatchReceiver;
use serde::{Deserialize, Serialize};

use crate::clock::status::ClockStatus;
use crate::context::ClusterInner;
use crate::context::reach::Reports;
use crate::integrity::Integrity;
use crate::maintenance::scrub::ScrubProgress;
use crate::membership::placement;
use crate::peer::report::{NodeReport, ReplicaLag, Unfit, UnfitCause};
use crate::replica::Replica;
use crate::roster::ClusterMember;
use crate::survey::{Recovery, is_majority};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterStatus {
    pub cluster: String,
    pub node: NodeId,
    /// The feature level that is enabled, and the highest one that every member has reported as supported.
    pub level: u16,
    pub supported: u16,
    /// The number of copies of each shard, if there are enough nodes.
    pub copies: u8,
    pub peers: Vec<PeerStatus>,
    pub shards: Vec<ShardStatus>,
    pub scrub: ScrubProgress,
    pub clock: ClockStatus,
    /// The shards that wait for an operator, and the next step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,
}

impl ClusterStatus {
    /// Explains to an operator that this node reaches none of the members that it knows, so that it cannot learn of
    /// others. `None` if it reaches one, or needs none.
    pub fn isolation(&self) -> Option<String> {
        let leads = self.shards.iter().any(|shard| shard.shard == ShardId::META && shard.leader == Some(self.node));
        let others: Vec<&PeerStatus> = self.peers.iter().filter(|peer| peer.node != self.node).collect();
        // A node with another history is reached, and refused.
        if leads || others.is_empty() || others.iter().any(|peer| peer.connected || peer.unfit.is_some()) {
            return None;
        }
        let known: Vec<String> = others.iter().map(|peer| format!("node {} at {}", peer.node, peer.address)).collect();
        Some(format!(
            "none of the nodes that this one knows can be reached: {}. If they have moved or were replaced while this \
             node was down, add a running node to `members` in its configuration, and start it again",
            known.join(", ")
        ))
    }
}

/// A direction between two running nodes in which calls fail or are late.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LinkFault {
    pub from: NodeId,
    pub to: NodeId,
    pub is_slow: bool,
}

impl fmt::Display for LinkFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fault = if self.is_slow { "gets slow answers from" } else { "cannot reach" };
        write!(f, "node {} {fault} node {}", self.from, self.to)
    }
}

impl ClusterStatus {
    /// The entry of this node itself.
    pub fn own(&self) -> Option<&PeerStatus> {
        self.peers.iter().find(|peer| peer.node == self.node)
    }

    pub fn link_faults(&self) -> Vec<LinkFault> {
        let of = |peer: &PeerStatus| -> Vec<LinkFault> {
            let faults = peer.unreached.iter().map(|to| (*to, false)).chain(peer.slow.iter().map(|to| (*to, true)));
            faults.map(|(to, is_slow)| LinkFault { from: peer.node, to, is_slow }).collect()
        };
        self.peers.iter().flat_map(of).collect()
    }
}

/// Number of shards that a message names at most.
const NAMED_SHARDS: usize = 12;

impl ClusterStatus {
    fn stopped_shards(&self) -> impl Iterator<Item = &ShardStatus> {
        self.shards.iter().filter(|shard| !shard.takes_writes)
    }

    /// Returns whether a shard takes no writes, and this node reaches no majority of its voters.
    pub fn lacks_majority(&self) -> bool {
        let is_reached = |node| self.peers.iter().any(|peer| peer.node == node && peer.connected);
        self.stopped_shards().any(|shard| !is_majority(&shard.voters, is_reached))
    }

    /// Explains to an operator which shards take no writes, and why. `None` if all do.
    pub fn stopped_writes(&self) -> Option<String> {
        let stopped: Vec<String> = self.stopped_shards().map(|shard| shard.shard.to_string()).collect();
        let count = stopped.len();
        let names = match count {
            0 => return None,
            count if count == self.shards.len() => "no shard accepts writes".to_owned(),
            1 => format!("shard {} accepts no writes", stopped[0]),
            count => {
                let rest = if count > NAMED_SHARDS { ", …" } else { "" };
                let named = stopped[..count.min(NAMED_SHARDS)].join(", ");
                format!("{count} of {} shards accept no writes ({named}{rest})", self.shards.len())
            }
        };
        let away = self.peers.iter().filter(|peer| !peer.connected).map(|peer| format!("node {}", peer.node));
        let away: Vec<String> = away.collect();
        let has_leaders = self.stopped_shards().all(|shard| shard.leader.is_some());
        let cause = match (has_leaders, away.is_empty()) {
            _ if self.stopped_shards().all(|shard| shard.integrity.stalled) => "stored data is damaged".to_owned(),
            (true, _) => "disks are nearly full or unresponsive".to_owned(),
            (false, true) => "a leader is being elected, or too few voters answer".to_owned(),
            (false, false) if !self.lacks_majority() => "a leader is being elected".to_owned(),
            (false, false) => format!("too few voters are reachable; unreachable: {}", away.join(", ")),
        };
        Some(format!("{names}: {cause}"))
    }

    /// Returns whether this node can write hardly anything: it reaches no majority of the nodes, or most shards take no
    /// writes. A few shards without writes are no reason to send clients elsewhere, because all nodes see the same.
    pub fn is_mostly_stopped(&self) -> bool {
        let leads_nowhere = |shard: &ShardStatus| shard.shard == ShardId::META && shard.leader.is_none();
        self.shards.iter().any(leads_nowhere) || self.stopped_shards().count() * 2 > self.shards.len()
    }

    /// The number of copies that each shard has with the present number of nodes.
    pub fn present_copies(&self) -> usize {
        let active = self.peers.iter().filter(|peer| peer.state == state(NodeState::Active)).count();
        placement::copies(usize::from(self.copies), active)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PeerStatus {
    pub node: NodeId,
    pub address: String,
    /// This node is connected to the peer. Always set for the node itself.
    pub connected: bool,
    /// The node leads no shard, because it leaves or rests.
    pub leaving: bool,
    /// `active`, `joining` while the node catches up, or `leaving` while its replicas move to other nodes for good.
    pub state: String,
    /// The failure zone, if it is configured.
    pub zone: String,
    /// `host:port` of the listeners for clients and operators, if they are known.
    pub client: String,
    pub admin: String,
    /// The peer protocol version of the last connection, and the release of the peer.
    pub version: Option<u16>,
    pub release: Option<String>,
    /// The highest feature level that the node supports, if it has reported one.
    pub supports: Option<u16>,
    /// The reason why one of the two nodes refuses the other, if there is one.
    pub refused: Option<String>,
    /// The reason why the node is unfit to serve clients, if it is.
    pub unfit: Option<Unfit>,
    /// It leaves its shards and clients to other nodes for that reason.
    pub drains: bool,
    /// It has not caught up since it started.
    pub catching_up: bool,
    /// The running nodes that it does not reach, and those whose answers come too late for a leader's heartbeats.
    pub unreached: Vec<NodeId>,
    pub slow: Vec<NodeId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardStatus {
    pub shard: ShardId,
    /// The leader, if a majority answers it.
    pub leader: Option<NodeId>,
    /// The shard has a leader that can store new entries.
    pub takes_writes: bool,
    /// This node has a replica. Otherwise the figures below come from other nodes.
    pub held: bool,
    /// Nodes whose replicas vote.
    pub voters: Vec<NodeId>,
    /// Nodes with a replica that does not vote.
    pub learners: Vec<NodeId>,
    /// The node that should lead while all nodes are healthy.
    pub preferred: Option<NodeId>,
    pub term: u64,
    /// Index of the last entry in this node's log.
    pub last: u64,
    /// Index of the last entry that this node has applied.
    pub applied: u64,
    /// The reason why this replica has stopped, if it has.
    pub failed: Option<String>,
    /// The entry after which this replica differed from the others, if it did.
    pub diverged: Option<u64>,
    /// The damage of this replica's records, and their repair.
    pub integrity: Integrity,
    /// Index of the last purged entry. A node that lacks it gets a copy of the state.
    pub purged: u64,
    /// Copies of the state that this replica has received since the node started.
    pub snapshots: u64,
    /// Each member's lag, as the leader reports it. Empty without a leader.
    pub lag: Vec<ReplicaLag>,
}

/// The digest of a replica's state at one log index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardDigest {
    pub shard: ShardId,
    pub applied: u64,
    /// Hexadecimal.
    pub digest: String,
    pub records: u64,
}

pub(super) fn peers(inner: &ClusterInner, reports: &Reports) -> Vec<PeerStatus> {
    let table = inner.member_table();
    let apart = inner.peers.identity.apart();
    let peer = |member: &ClusterMember| {
        let report = reports.get(&member.id).cloned().unwrap_or_default();
        let NodeReport { slow, condition, .. } = &*report;
        let founded_again = (apart.get(&member.id) == Some(&false)).then(|| Unfit {
            cause: UnfitCause::OtherHistory,
            what: format!(
                "it has initialized the cluster a second time, and the original cluster's data is on node {}",
                inner.node
            ),
        });
        let hello = inner.peer_connection(member.id).map(|connection| connection.hello()).unwrap_or_default();
        let build = table.builds.get(&member.id);
        PeerStatus {
            node: member.id,
            address: member.addresses.first().unwrap_or(&member.facts.peer).clone(),
            connected: inner.connected(member.id),
            leaving: inner.leaving.contains(member.id),
            state: state(member.state).to_owned(),
            zone: member.facts.zone.clone(),
            client: member.facts.client.clone(),
            admin: member.facts.admin.clone(),
            version: hello.version,
            supports: build.map(|build| build.level),
            release: hello.release.or_else(|| build.map(|build| build.version.clone())),
            refused: hello.refused.map(|refusal| refusal.to_string()),
            drains: condition.drains || founded_again.is_some(),
            unfit: founded_again.or_else(|| condition.unfit.clone()),
            catching_up: condition.is_catching_up,
            unreached: condition.unreached.iter().copied().collect(),
            slow: slow.iter().copied().collect(),
        }
    };
    table.members.iter().map(peer).collect()
}

pub(super) fn cluster_status(inner: &ClusterInner, scrub: ScrubProgress) -> ClusterStatus {
    let reports = inner.reports();
    ClusterStatus {
        cluster: inner.cluster.clone(),
        node: inner.node,
        level: inner.feature_levels.enabled(),
        supported: inner.member_table().supported(),
        copies: inner.member_table().roster.map_or(0, |roster| roster.replicas),
        peers: peers(inner, &reports),
        shards: (0..=inner.shards).map(ShardId).map(|id| shard_status(inner, id, &reports)).collect(),
        scrub,
        clock: inner.clock.status(),
        recovery: inner.recovery.advice.lock().clone(),
    }
}

fn state(state: NodeState) -> &'static str {
    match state {
        NodeState::Joining => "joining",
        NodeState::Active => "active",
        NodeState::Leaving => "leaving",
        NodeState::Removed => "removed",
    }
}

fn shard_status(inner: &ClusterInner, shard: ShardId, reports: &Reports) -> ShardStatus {
    let status = match inner.readable_replica(shard) {
        Some(replica) => local_status(inner, &replica),
        None => remote_status(inner, shard),
    };
    let lags = status.leader.and_then(|leader| reports.get(&leader)).map(|report| &report.condition.lags);
    let lag = lags.into_iter().flatten().find(|(led, _)| *led == shard).map(|(_, lag)| lag.clone());
    ShardStatus { lag: lag.unwrap_or_default(), ..status }
}

fn remote_status(inner: &ClusterInner, shard: ShardId) -> ShardStatus {
    let visible_index = inner.min_read_index(shard);
    let leader = inner.active_leader(shard);
    ShardStatus {
        shard,
        leader: leader.map(|leader| leader.node),
        takes_writes: leader.is_some_and(|leader| leader.takes_writes),
        held: false,
        voters: {
            let mut voters = inner.voters(shard);
            voters.sort_unstable();
            voters
        },
        learners: Vec::new(),
        preferred: inner.preferred_leader(shard),
        term: 0,
        last: visible_index,
        applied: visible_index,
        failed: None,
        diverged: None,
        integrity: Integrity::default(),
        purged: 0,
        snapshots: 0,
        lag: Vec::new(),
    }
}

fn local_status(inner: &ClusterInner, replica: &Replica) -> ShardStatus {
    let members = replica.members();
    let metrics = replica.raft.metrics().borrow_watched().clone();
    let leader = inner.active_leader(replica.shard);
    let purged = replica.log.bounds().purged.map_or(0, |position| position.index);
    let needs_copy = |node| replica.progress().0.get(&node).is_some_and(|matched| *matched < purged);
    ShardStatus {
        shard: replica.shard,
        leader: leader.map(|leader| leader.node),
        takes_writes: leader.is_some_and(|leader| leader.takes_writes),
        held: true,
        learners: members.members.difference(&members.voters).copied().collect(),
        voters: members.voters.into_iter().collect(),
        preferred: inner.preferred_leader(replica.shard),
        term: metrics.current_term,
        last: metrics.last_log_index.unwrap_or(0),
        applied: replica.applied_index(),
        failed: metrics.running_state.err().map(|error| error.to_string()),
        diverged: replica.digests.diverged(),
        integrity: Integrity { copy_failure: replica.health.copy_failure(needs_copy), ..replica.health.integrity() },
        purged,
        snapshots: replica.health.snapshots.load(Ordering::Relaxed),
        lag: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each shard has its leader, and takes writes or not.
    fn status(shards: &[(Option<NodeId>, bool)], away: &[NodeId]) -> ClusterStatus {
        let shard = |(id, (leader, takes_writes)): (u16, &(Option<NodeId>, bool))| ShardStatus {
            shard: ShardId(id),
            leader: *leader,
            takes_writes: *takes_writes,
            held: true,
            voters: Vec::new(),
            learners: Vec::new(),
            preferred: None,
            term: 1,
            last: 1,
            applied: 1,
            failed: None,
            diverged: None,
            integrity: Integrity::default(),
            purged: 0,
            snapshots: 0,
            lag: Vec::new(),
        };
        let peer = |node| {
            let state = state(NodeState::Active).to_owned();
            PeerStatus { node, connected: !away.contains(&node), state, ..PeerStatus::default() }
        };
        ClusterStatus {
            cluster: "c".to_owned(),
            node: 1,
            level: 6,
            supported: 6,
            copies: 3,
            peers: (1..=5).map(peer).collect(),
            shards: (0..).zip(shards).map(shard).collect(),
            scrub: ScrubProgress::default(),
            clock: ClockStatus::default(),
            recovery: None,
        }
    }

    #[test]
    fn shards_without_writes_are_named_with_the_nodes_that_are_away() {
        let good = (Some(1), true);
        let dead = (None, false);
        let few = status(&[good, dead, good, dead, good], &[4, 5]);
        let expected =
            "2 of 5 shards accept no writes (1, 3): too few voters are reachable; unreachable: node 4, node 5";
        assert_eq!((few.stopped_writes().as_deref(), few.is_mostly_stopped()), (Some(expected), false));
        let all = status(&[dead, dead], &[2, 3, 4]);
        assert!(all.stopped_writes().unwrap().starts_with("no shard accepts writes: ") && all.is_mostly_stopped());
        assert!(status(&[dead, good, good], &[]).is_mostly_stopped(), "no majority of the nodes");
        let full = status(&[good, (Some(2), false), good], &[]).stopped_writes().unwrap();
        assert!(full.starts_with("shard 1 accepts no writes: disks"), "{full}");
        assert_eq!(status(&[good, good], &[5]).stopped_writes(), None);
    }

    #[test]
    fn copies_are_limited_by_the_nodes() {
        let copies = |wanted, nodes: usize| {
            let mut status = status(&[], &[]);
            status.peers.truncate(nodes);
            ClusterStatus { copies: wanted, ..status }.present_copies()
        };
        assert_eq!((copies(3, 5), copies(5, 5), copies(5, 4), copies(3, 1)), (3, 5, 3, 1));
    }
}
