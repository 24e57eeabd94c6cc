//! The handle itself: its start and shutdown, and the members of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::{AppId, ConversationId, NodeId, ShardId, UserId};
use chat::level;
use chat::state::record::NodeState;
use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::runtime::Runtime;
use tokio::sync::watch;

use super::options::ClusterOptions;
use super::start::{Started, start};
use crate::ShardLeader;
use crate::callbacks::{ApplyListener, PeerService};
use crate::clock::Clock;
use crate::context::ClusterInner;
use crate::context::answers::ReadAnswers;
use crate::maintenance::scrub::Scrub;
use crate::membership::drain;
use crate::peer::connection::CallError;
use crate::peer::rejected::RejectedPeer;
use crate::start_error::StartError;

/// Maximum number of worker threads of the cluster's runtime, which otherwise uses half of the cores. Fewer threads
/// wake each other less often.
const WORKERS_MAX: usize = 4;
/// Limit of the wait for the upgrade of the replicas. A shard without a majority must not keep the others closed.
const UPGRADE_TIMEOUT: Duration = Duration::from_secs(5);

/// A handle on this node's part of the cluster. Cheap to clone.
#[derive(Clone)]
pub struct Cluster {
    pub(super) inner: Arc<ClusterInner>,
    pub(super) scrub: Arc<Scrub>,
    runtime: Arc<Mutex<Option<Runtime>>>,
    /// The answers of other nodes, if this handle reads without waiting.
    pub(super) answers: Option<Arc<ReadAnswers>>,
    /// Set once this node has the legal holds that were placed while it was down.
    pub(super) knows_holds: Arc<AtomicBool>,
    /// Set if the stored feature level was high enough to serve.
    started_open: bool,
}

impl Cluster {
    /// Starts all replicas and the connections to the peers, on a runtime of their own.
    pub async fn start(
        options: ClusterOptions,
        listener: Arc<dyn ApplyListener>,
        service: Arc<dyn PeerService>,
    ) -> Result<Self, StartError> {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(workers())
            .thread_name("cluster")
            .enable_all()
            .build()
            .map_err(StartError::Runtime)?;
        let started = runtime.spawn(start(options, listener, service)).await;
        let Started { inner, scrub } = match started {
            Ok(Ok(started)) => started,
            Ok(Err(error)) => {
                runtime.shutdown_background();
                return Err(error);
            }
            Err(error) => {
                runtime.shutdown_background();
                return Err(StartError::Runtime(std::io::Error::other(error)));
            }
        };
        Ok(Self {
            started_open: inner.feature_levels.enabled() >= level::SERVED,
            inner,
            scrub,
            runtime: Arc::new(Mutex::new(Some(runtime))),
            answers: None,
            knows_holds: Arc::default(),
        })
    }

    pub(super) fn with_answers(&self, answers: Arc<ReadAnswers>) -> Self {
        Self { answers: Some(answers), ..self.clone() }
    }

    /// Stops the replicas and their runtime. The engine is the caller's to close.
    pub async fn shutdown(self) {
        for replica in self.inner.replicas() {
            // A replica that has failed is already down.
            let _ = replica.raft.shutdown().await;
        }
        if let Some(runtime) = self.runtime.lock().take() {
            runtime.shutdown_background();
        }
    }

    pub fn node(&self) -> NodeId {
        self.inner.node
    }

    pub fn cluster(&self) -> &str {
        &self.inner.cluster
    }

    pub fn clock(&self) -> &Clock {
        &self.inner.clock
    }

    pub fn shards(&self) -> u16 {
        self.inner.shards
    }

    pub fn conversation_shard(&self, app: &AppId, conversation: &ConversationId) -> ShardId {
        ShardId::of_conversation(app, conversation, self.inner.shards)
    }

    pub fn home_shard(&self, app: &AppId, user: &UserId) -> ShardId {
        ShardId::of_user(app, user, self.inner.shards)
    }

    /// The node this one believes to lead the shard.
    pub fn leader(&self, shard: ShardId) -> Option<NodeId> {
        self.inner.leader(shard)
    }

    /// The leader of the metadata shard and its term. Every node knows them, because it has a replica.
    pub fn meta_leader(&self) -> Option<ShardLeader> {
        self.inner.replica(ShardId::META)?.leader_of_term()
    }

    /// The members of the cluster, this node included, and whether it is connected to them.
    pub fn reached(&self) -> Vec<(NodeId, bool)> {
        self.inner.member_table().ids().map(|node| (node, self.inner.connected(node))).collect()
    }

    /// The connected members, apart from this node, that have caught up and are not leaving.
    pub fn active_peers(&self) -> BTreeSet<NodeId> {
        let mut active = self.inner.member_table().in_state(NodeState::Active);
        active.retain(|node| self.inner.peers.connected(*node));
        active
    }

    /// Returns whether the node was removed from the cluster, as far as this one knows.
    pub fn is_removed(&self, node: NodeId) -> bool {
        self.inner.member_table().removed.contains(&node)
    }

    /// The zone of each member, this node included. It is empty if the member has none.
    pub fn zones(&self) -> BTreeMap<NodeId, String> {
        self.inner.member_table().members.iter().map(|member| (member.id, member.facts.zone.clone())).collect()
    }

    /// Notifies of changes of the members and of the connections to them.
    pub fn member_changes(&self) -> watch::Receiver<()> {
        self.inner.member_changes.subscribe()
    }

    /// Sends a peer message to the server on another node. Messages to one node arrive in order, or the connection is
    /// lost and both sides are notified.
    pub fn send_message(&self, node: NodeId, message: Bytes) -> Result<(), CallError> {
        self.inner.peers.get(node).ok_or(CallError::Unreachable)?.send_message(message)
    }

    /// Like [`Self::send_message`], for a message with bytes of files. Answers that are late because they wait behind it
    /// do not make the link count as slow.
    pub fn send_file_part(&self, node: NodeId, message: Bytes) -> Result<(), CallError> {
        self.inner.peers.get(node).ok_or(CallError::Unreachable)?.send_file_part(message)
    }

    /// Takes the refused peer connections since the last call.
    pub fn take_rejected_peers(&self) -> Vec<RejectedPeer> {
        self.inner.rejected_peers.take()
    }

    /// Returns whether this node is an active member: it has caught up and is not leaving.
    pub fn is_active(&self) -> bool {
        self.inner.own_state() == Some(NodeState::Active)
    }

    /// Returns once this node must leave the cluster for good, if ever.
    pub async fn removal_requested(&self) {
        drain::wait_leaving(&self.inner).await;
    }

    /// Reads the member table again, after a decision about the members.
    pub fn refresh(&self) {
        self.inner.reload_member_table();
    }

    /// Returns once this node was removed from the cluster, if ever.
    pub async fn expelled(&self) {
        let mut expelled = self.inner.expelled.subscribe();
        // The sender lives as long as this handle.
        let _ = expelled.wait_for(|expelled| *expelled).await;
    }

    /// Returns if a peer is connected to another process of this node, with that one's address. This one must then end.
    pub async fn duplicated(&self) -> String {
        let mut first = self.inner.peers.identity.first_process.subscribe();
        // The sender lives as long as this handle.
        first.wait_for(Option::is_some).await.ok().and_then(|address| (*address).clone()).unwrap_or_default()
    }

    /// Returns whether this node is unfit, and other nodes serve its clients better.
    pub fn drains(&self) -> bool {
        self.inner.drains(self.inner.node)
    }

    /// Follows [`Self::drains`].
    pub fn drain_changes(&self) -> watch::Receiver<bool> {
        self.inner.peer_reach.drains.subscribe()
    }

    /// The epoch of clients' positions, as far as this node knows.
    pub fn epoch(&self) -> u32 {
        self.inner.member_table.read().epoch
    }

    /// The feature level that is enabled, as far as this node knows.
    pub fn level(&self) -> u16 {
        self.inner.feature_levels.enabled()
    }

    /// Returns once the feature level is at least [`level::SERVED`]. If it was lower at the start of this node, the
    /// replicas that the node reads get a few seconds to apply the upgrade. One that is later still gets it before any
    /// other command.
    pub async fn opened(&self) {
        if self.started_open {
            return;
        }
        self.inner.feature_levels.wait_served().await;
        let replicas: Vec<_> =
            (1..=self.shards()).filter_map(|shard| self.inner.readable_replica(ShardId(shard))).collect();
        let upgraded = join_all(replicas.iter().map(|replica| replica.wait_level(level::SERVED)));
        let _ = tokio::time::timeout(UPGRADE_TIMEOUT, upgraded).await;
    }

    /// Returns once the cluster uses a feature level that this build does not support, if ever, with that level. The
    /// node must then stop, because it may not understand the log.
    pub async fn outgrown(&self) -> u16 {
        self.inner.feature_levels.wait_unsupported_level().await
    }
}

fn workers() -> usize {
    std::thread::available_parallelism().map_or(1, |cores| (cores.get() / 2).clamp(1, WORKERS_MAX))
}
