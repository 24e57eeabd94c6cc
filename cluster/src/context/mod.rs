//! State that all parts of a running node share: replicas, connections, the member table, and the way to a shard's
//! leader. Background tasks use this module, never the reverse.

pub(crate) mod answers;
pub(crate) mod held;
pub(crate) mod history;
pub(crate) mod leaving;
pub(crate) mod reach;
pub(crate) mod recovery;
pub(crate) mod relays;
pub(crate) mod subscriptions;
pub(crate) mod unresponsive;
pub(crate) mod writable;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use chat::command::Command;
use chat::ids::{NodeId, ShardId};
use chat::limits;
use chat::state::record::NodeState;
use parking_lot::{Mutex, RwLock};
use storage::Engine;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use self::answers::WholeReader;
use self::held::HeldShards;
use self::leaving::Leaving;
use self::reach::PeerReach;
use self::recovery::RecoveryFindings;
use self::relays::Relays;
use self::subscriptions::Subscriptions;
use self::writable::AnnouncedShards;
use crate::callbacks::PeerService;
use crate::clock::Clock;
use crate::consensus::copies::ShardCopies;
use crate::consensus::timing::Timing;
use crate::disk_pace::DiskPace;
use crate::disk_space::DiskSpaceGauge;
use crate::gathering::SharedDelay;
use crate::jobs::Jobs;
use crate::level::FeatureLevels;
use crate::load::{ShardLoad, ShardLoads};
use crate::outside::WorkHandle;
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::{CallError, PeerConnection};
use crate::peer::message::{PeerFailure, PeerRequest, Response};
use crate::peer::pool::PeerPool;
use crate::peer::rejected::RejectedPeers;
use crate::proposal::{ProposeError, Proposed};
use crate::replica::Replica;
use crate::roster::{MemberTable, Peer};
use crate::stream::EventStreams;

pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
/// Pause before the next attempt to reach a leader.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(20);

pub(crate) struct ClusterInner {
    pub(crate) node: NodeId,
    pub(crate) cluster: String,
    pub(crate) configured_members: Vec<Peer>,
    pub(crate) founding_level: u16,
    /// The members according to the metadata shard.
    pub(crate) member_table: Arc<RwLock<Arc<MemberTable>>>,
    /// Held from reading a member table until it is stored, so that no older one replaces it.
    pub(crate) reloading: Mutex<()>,
    /// Signals that the peer connections follow a new member table.
    pub(crate) peers_changed: Notify,
    /// Changes with the member table, and when a peer connects or is lost.
    pub(crate) member_changes: watch::Sender<()>,
    /// Set once this node was removed from the cluster.
    pub(crate) expelled: Arc<watch::Sender<bool>>,
    pub(crate) shards: u16,
    pub(crate) held_shards: HeldShards,
    pub(crate) event_streams: Arc<EventStreams>,
    pub(crate) shared_delay: Arc<SharedDelay>,
    pub(crate) subscriptions: Subscriptions,
    pub(crate) relays: Relays,
    pub(crate) engine: Engine,
    pub(crate) runtime: WorkHandle,
    pub(crate) peers: Arc<PeerPool>,
    pub(crate) shard_copies: Arc<ShardCopies>,
    pub(crate) timing: Timing,
    pub(crate) peer_service: Arc<dyn PeerService>,
    pub(crate) leaving: Leaving,
    pub(crate) peer_reach: PeerReach,
    pub(crate) recovery: RecoveryFindings,
    pub(crate) announced_shards: AnnouncedShards,
    pub(crate) disk_space: DiskSpaceGauge,
    pub(crate) disk_pace: Arc<DiskPace>,
    pub(crate) feature_levels: Arc<FeatureLevels>,
    pub(crate) rejected_peers: Arc<RejectedPeers>,
    pub(crate) clock: Clock,
    pub(crate) jobs: Jobs,
    pub(crate) whole_reader: OnceLock<WholeReader>,
}

impl ClusterInner {
    /// The holder of the maintenance slot, as far as this node knows. The time may be over.
    pub(crate) fn maintenance_turn(&self) -> Option<chat::state::record::Turn> {
        // Damaged data is repaired and read again later.
        chat::state::query::turn(&self.replica(ShardId::META)?.view()).ok().flatten()
    }

    /// The local replica, if there is one.
    pub(crate) fn replica(&self, shard: ShardId) -> Option<Arc<Replica>> {
        self.held_shards.get(shard)
    }

    /// All local replicas, the metadata shard's first.
    pub(crate) fn replicas(&self) -> Vec<Arc<Replica>> {
        self.held_shards.all()
    }

    /// The local replica, if this node reads the shard from it. `None` if it reads another node's replica.
    pub(crate) fn readable_replica(&self, shard: ShardId) -> Option<Arc<Replica>> {
        self.replica(shard).filter(|_| self.event_streams.reads_locally(shard))
    }

    /// The node that this one believes to lead the shard.
    pub(crate) fn leader(&self, shard: ShardId) -> Option<NodeId> {
        if let Some(replica) = self.readable_replica(shard) {
            return replica.leader();
        }
        // A local replica that is still being filled may know a newer leader than the announcements, or an older one.
        let announced = self.subscriptions.leader(shard);
        let followed = self.replica(shard).and_then(|replica| replica.leader_of_term());
        let newest = announced.into_iter().chain(followed).max_by_key(|leader| leader.term).map(|leader| leader.node);
        // Without a known leader, the preferred one is asked. It knows which node leads instead.
        newest.filter(|node| self.connected(*node)).or_else(|| self.preferred_leader(shard))
    }

    /// The nodes with a replica of the shard, as far as this node knows.
    pub(crate) fn members_of(&self, shard: ShardId) -> Vec<NodeId> {
        match self.readable_replica(shard) {
            Some(replica) => replica.members().members.into_iter().collect(),
            None => self.voters(shard),
        }
    }

    pub(crate) fn connected(&self, node: NodeId) -> bool {
        node == self.node || self.peers.connected(node)
    }

    pub(crate) fn peer_connection(&self, node: NodeId) -> Option<PeerConnection> {
        self.peers.get(node)
    }

    /// The load that this node's replicas cause.
    pub(crate) fn local_loads(&self) -> ShardLoads {
        let load = |replica: &Arc<Replica>| ShardLoad {
            bytes: self.engine.shard_bytes(replica.shard),
            events_per_s: replica.traffic.events_per_s(),
        };
        self.replicas().iter().map(|replica| (replica.shard, load(replica))).collect()
    }

    /// The members that this node is connected to, and the node itself.
    pub(crate) fn reachable_members(&self) -> BTreeSet<NodeId> {
        self.member_table().peers().map(|peer| peer.id).filter(|node| self.connected(*node)).collect()
    }
}

/// The member table and the placement that follows from it.
impl ClusterInner {
    /// Stores the address that a connecting node reports for itself. The metadata shard may learn it only later,
    /// through this connection.
    pub(crate) fn update_peer_address(&self, node: NodeId, address: &str) {
        if self.member_table().is_newer(node) {
            self.recovery.newer_peers.lock().insert(node, address.to_owned());
            self.reload_member_table();
        }
        if self.peers.report_address(node, address) {
            tracing::info!(event = "peer_moved", peer = node, address, "peer address changed");
            self.peers.sync_with(&self.member_table());
            self.peers_changed.notify_one();
        }
    }

    pub(crate) fn member_table(&self) -> Arc<MemberTable> {
        self.member_table.read().clone()
    }

    /// This node's state in the member table, if it is listed there.
    pub(crate) fn own_state(&self) -> Option<NodeState> {
        let table = self.member_table();
        table.roster?;
        table.member(self.node).map(|member| member.state)
    }

    /// Reads the member table from the metadata shard again and connects to the members in it.
    pub(crate) fn reload_member_table(&self) {
        let Some(meta) = self.replica(ShardId::META) else { return };
        let _reloading = self.reloading.lock();
        match MemberTable::read(&meta.view(), self.node, &self.configured_members) {
            Ok(mut table) => {
                // A node that has lost data may know none of today's members.
                if !self.peers.identity.counts_in(ShardId::META) {
                    table.add_newer(&self.recovery.newer_peers.lock());
                }
                self.feature_levels.raise(table.level);
                self.event_streams.set_needed(table.uses_placement());
                let mut current = self.member_table.write();
                if current.epoch != table.epoch && current.epoch != 0 {
                    self.forget_remote_positions();
                }
                if **current != table {
                    *current = Arc::new(table);
                    self.peers.sync_with(&current);
                    self.peers_changed.notify_one();
                    self.member_changes.send_replace(());
                }
                if current.removed.contains(&self.node) {
                    self.expelled.send_replace(true);
                }
            }
            // The state machine finds the same damage, and that stops the node.
            Err(error) => tracing::error!(%error, "cannot read the member table"),
        }
    }

    /// After an accepted loss, a shard on other nodes may have a lower term and fewer entries than this node has seen.
    fn forget_remote_positions(&self) {
        for shard in (1..=self.shards).map(ShardId).filter(|shard| !self.event_streams.reads_locally(*shard)) {
            self.subscriptions.forget_position(shard);
            self.event_streams.forget_position(shard);
        }
        self.subscriptions.source_lost.notify_one();
    }

    /// The shard's voters in the order in which they should lead.
    pub(crate) fn voters(&self, shard: ShardId) -> Vec<NodeId> {
        if let Some(placed) = self.member_table.read().placements.get(&shard) {
            return placed.clone();
        }
        let mut voters: Vec<NodeId> =
            self.replica(shard).map(|replica| replica.members().voters.into_iter().collect()).unwrap_or_default();
        let turn = usize::from(shard.0) % voters.len().max(1);
        voters.rotate_left(turn);
        voters
    }

    /// The node that should lead the shard while all nodes are healthy.
    pub(crate) fn preferred_leader(&self, shard: ShardId) -> Option<NodeId> {
        self.voters(shard).first().copied()
    }
}

/// Commands and requests, sent to the node that serves them.
impl ClusterInner {
    /// The local replica of a shard that this node leads.
    pub(crate) fn led_replica(&self, shard: ShardId) -> Result<Arc<Replica>, ProposeError> {
        let replica = self.replica(shard).ok_or(ProposeError::Unavailable)?;
        match replica.leader() {
            Some(node) if node == self.node => Ok(replica),
            leader => Err(ProposeError::NotLeader { leader }),
        }
    }

    pub(crate) async fn propose(&self, shard: ShardId, command: Command) -> Result<Proposed, ProposeError> {
        let replica = self.led_replica(shard)?;
        self.check_space(&replica, &command)?;
        replica.proposer.propose(command).await
    }

    /// Refuses a command that this node has no space for.
    pub(crate) fn check_space(&self, replica: &Replica, command: &Command) -> Result<(), ProposeError> {
        if self.disk_space.admits(command) {
            return Ok(());
        }
        // This node is about to hand over its leadership, if another one can lead.
        let can_lead = |node: &NodeId| *node != self.node && self.may_lead(*node);
        Err(match replica.members().voters.iter().any(can_lead) {
            true => ProposeError::Unavailable,
            false => ProposeError::NoSpace,
        })
    }

    pub(crate) async fn submit(&self, shard: ShardId, command: Command) -> Result<Proposed, ProposeError> {
        // Checked before the command is sent: the leader might not even be able to decode it.
        self.feature_levels.check_command(&command)?;
        let started = Instant::now();
        let repeatable = command.repeatable();
        let mut last = ProposeError::Unavailable;
        while let Some(left) = REQUEST_TIMEOUT.checked_sub(started.elapsed()) {
            let attempt = tokio::time::timeout(left, self.submit_once(shard, command.clone()));
            match attempt.await.unwrap_or(Err(ProposeError::Unknown)) {
                Err(ProposeError::NotLeader { .. } | ProposeError::Unavailable) => {}
                Err(ProposeError::Unknown) if repeatable => last = ProposeError::Unknown,
                done => return done,
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        Err(last)
    }

    async fn submit_once(&self, shard: ShardId, command: Command) -> Result<Proposed, ProposeError> {
        match self.leader(shard) {
            Some(node) if node == self.node => self.propose(shard, command).await,
            Some(node) => match self.call_peer(node, PeerRequest::Submit { shard, command }).await? {
                Response::Submitted { outcome, index } => {
                    if self.readable_replica(shard).is_none() {
                        // The caller may read next and must see its own write.
                        self.subscriptions.raise_min_index(shard, index);
                    }
                    Ok(Proposed { outcome, index })
                }
                _ => Err(ProposeError::Unknown),
            },
            None => Err(ProposeError::NotLeader { leader: None }),
        }
    }

    pub(crate) async fn call_peer(&self, node: NodeId, request: PeerRequest) -> Result<Response, ProposeError> {
        let connection = self.peers.get(node).ok_or(ProposeError::Unavailable)?;
        check_response(connection.call(request, PEER_TIMEOUT).await)
    }

    /// Returns once reads on this node show entry `index`.
    pub(crate) async fn wait_applied(&self, shard: ShardId, index: u64) -> Result<(), ProposeError> {
        self.wait_applied_within(shard, index, REQUEST_TIMEOUT).await
    }

    /// Does the same as [`Self::wait_applied`] within `deadline`.
    pub(crate) async fn wait_applied_within(
        &self,
        shard: ShardId,
        index: u64,
        deadline: Duration,
    ) -> Result<(), ProposeError> {
        // Raised before a replica is chosen, so that reads do not switch to a local replica that is behind this entry.
        self.subscriptions.raise_min_index(shard, index);
        match self.readable_replica(shard) {
            Some(replica) => replica.wait_applied(index, deadline).await,
            None => Ok(()),
        }
    }
}

/// Returns the response, or an error if the peer did not serve the request.
pub(crate) fn check_response(answer: Result<Response, CallError>) -> Result<Response, ProposeError> {
    let response = answer.map_err(|error| match error {
        CallError::Unreachable => ProposeError::Unavailable,
        CallError::Overloaded => ProposeError::Overloaded,
        CallError::NoAnswer => ProposeError::Unknown,
    })?;
    match response {
        Response::Failed(PeerFailure::NotLeader { leader }) => Err(ProposeError::NotLeader { leader }),
        Response::Failed(PeerFailure::Overloaded) => Err(ProposeError::Overloaded),
        Response::Failed(PeerFailure::NoRoom) => Err(ProposeError::NoSpace),
        Response::Failed(PeerFailure::Unavailable | PeerFailure::NoShard) => Err(ProposeError::Unavailable),
        Response::Failed(PeerFailure::Unknown | PeerFailure::Fault(_)) => Err(ProposeError::Unknown),
        response => Ok(response),
    }
}
