//! Nodes that join, leave, stop and start on command. Each one writes all the time, also while it is unfit.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::command::{ClusterCommand, Command, NodeFacts, Outcome, UserCommand};
use chat::ids::{NodeId, ShardId, UserId};
use chat::state::query;
use cluster::{Cluster, ClusterStatus, Remedy, Timing};
use parking_lot::Mutex;
use tokio::machine::Machine;
use tokio::net;
use tokio::time::{Instant, sleep};

use crate::door::Hub;
use crate::node::{Ground, HOUSEKEEPING, IgnoredMessages, NodeConfig, SimulatedNode, error_chain, peer_address};
use crate::reading::app;

const STEP: Duration = Duration::from_millis(100);
const WRITE_PAUSE: Duration = Duration::from_millis(700);
/// Time limit for everything that needs no operator.
pub(super) const PATIENCE: Duration = Duration::from_secs(40);

/// An acknowledged write, which has created this account.
#[derive(Debug, Clone)]
pub(super) struct Ack {
    pub(super) user: UserId,
    pub(super) node: NodeId,
    pub(super) shard: ShardId,
    pub(super) at: Instant,
}

#[derive(Default)]
struct Writes {
    begun: u64,
    acks: Vec<Ack>,
}

pub(super) struct Site {
    pub(super) ground: Arc<Ground>,
    shards: u16,
    /// The nodes that the operator takes for members.
    configs: BTreeMap<NodeId, NodeConfig>,
    running: BTreeMap<NodeId, SimulatedNode>,
    writes: Arc<Mutex<Writes>>,
    /// The advice that the operator has followed.
    pub(super) commands: Vec<Remedy>,
}

async fn run(ground: Arc<Ground>, config: NodeConfig, writes: Arc<Mutex<Writes>>) -> Result<Cluster, String> {
    let started = config.start(&ground, ground.open(config.id)?, Arc::new(Hub::default()), Arc::new(IgnoredMessages));
    let cluster = started.await.map_err(|error| error_chain(&error))?;
    let writer = cluster.clone();
    tokio::spawn(async move {
        if !config.joined && writer.epoch() == 0 {
            config.found(&writer).await;
        }
        loop {
            tokio::spawn(write(writer.clone(), writes.clone()));
            sleep(WRITE_PAUSE).await;
        }
    });
    Ok(cluster)
}

async fn write(cluster: Cluster, writes: Arc<Mutex<Writes>>) {
    let user = {
        let mut writes = writes.lock();
        writes.begun += 1;
        crate::people::name(writes.begun)
    };
    let shard = cluster.home_shard(&app(), &user);
    let command =
        Command::User { app: app(), user: user.clone(), command: UserCommand::CreateAccount { password: None } };
    if cluster.submit(shard, command).await.is_ok_and(|proposed| matches!(proposed.outcome, Outcome::Applied { .. })) {
        writes.lock().acks.push(Ack { user, node: cluster.node(), shard, at: Instant::now() });
    }
}

impl Site {
    pub(super) fn found(ground: Arc<Ground>, founders: u64, shards: u16) -> Self {
        let mut site = Self {
            ground,
            shards,
            configs: BTreeMap::new(),
            running: BTreeMap::new(),
            writes: Arc::default(),
            commands: Vec::new(),
        };
        (1..=founders).for_each(|id| site.add(id, (1..=founders).collect(), false));
        site
    }

    fn add(&mut self, id: NodeId, members: Vec<NodeId>, joined: bool) {
        let timing = Timing::default();
        self.configs
            .insert(id, NodeConfig { id, members, joined, shards: self.shards, timing, housekeeping: HOUSEKEEPING });
        self.start(id);
    }

    /// From their next start, the nodes keep log records as long as they do in production.
    pub(super) fn keep_logs(&mut self) {
        self.configs.values_mut().for_each(|config| config.housekeeping = cluster::Housekeeping::default());
    }

    pub(super) fn ids(&self) -> Vec<NodeId> {
        self.configs.keys().copied().collect()
    }

    pub(super) fn acks(&self) -> Vec<Ack> {
        self.writes.lock().acks.clone()
    }

    pub(super) fn start(&mut self, id: NodeId) {
        net::powered_on(Machine(id));
        let program = run(self.ground.clone(), self.configs[&id].clone(), self.writes.clone());
        self.running.insert(id, SimulatedNode::start(id, program));
    }

    /// The machine then drops packets, as a virtual machine that is switched off does.
    pub(super) fn stop(&mut self, id: NodeId) {
        if let Some(mut node) = self.running.remove(&id) {
            node.kill(true);
        }
    }

    pub(super) fn retire(&mut self, id: NodeId) {
        self.stop(id);
        self.configs.remove(&id);
    }

    fn inspect<T>(&mut self, id: NodeId, look: impl FnOnce(&Cluster) -> T) -> Result<T, String> {
        let node = self.running.get_mut(&id).ok_or(format!("node {id} is stopped"))?;
        let process = node.process.clone();
        let cluster = node.poll_started()?.ok_or(format!("node {id} does not run"))?;
        Ok(process.run(|| look(cluster)))
    }

    pub(super) fn statuses(&mut self) -> Vec<ClusterStatus> {
        self.ids().into_iter().filter_map(|id| self.inspect(id, Cluster::status).ok()).collect()
    }

    /// Runs `work` in the node's process.
    pub(super) async fn on<T, F>(&mut self, id: NodeId, work: impl FnOnce(Cluster) -> F) -> Result<T, String>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let task = self.inspect(id, |cluster| tokio::spawn(work(cluster.clone())))?;
        task.await.map_err(|_| format!("node {id} has ended"))
    }

    pub(super) async fn until<T>(
        &mut self,
        what: &str,
        mut found: impl FnMut(&mut Self) -> Option<T>,
    ) -> Result<T, String> {
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            sleep(STEP).await;
            if let Some(found) = found(self) {
                return Ok(found);
            }
        }
        Err(format!("not within {PATIENCE:?}: {what}"))
    }

    /// Returns whether all nodes are fit and active, and have had a write acknowledged after `since`.
    pub(super) fn works(&mut self, since: Instant) -> bool {
        let statuses = self.statuses();
        let ids = self.ids();
        let is_well = |status: &ClusterStatus| {
            let own_peers = status.peers.iter().filter(|peer| ids.contains(&peer.node));
            status.stopped_writes().is_none()
                && own_peers.filter(|it| it.connected && it.unfit.is_none() && it.state == "active").count()
                    == ids.len()
                && self.writes.lock().acks.iter().any(|ack| ack.node == status.node && ack.at > since)
        };
        statuses.len() == ids.len() && statuses.iter().all(is_well)
    }

    /// Waits until the cluster works, and each shard has its final voters.
    pub(super) async fn settle(&mut self) -> Result<(), String> {
        let since = Instant::now();
        let nodes = self.configs.len();
        let is_placed = |status: &ClusterStatus| {
            let mut data_shards = status.shards.iter().skip(1);
            status.peers.len() == nodes
                && status.shards[0].voters.len() >= nodes.min(3)
                && data_shards.all(|shard| shard.voters.len() == nodes.min(3) && shard.learners.is_empty())
        };
        self.until("the cluster settles", |site| {
            (site.works(since) && site.statuses().iter().all(is_placed)).then_some(())
        })
        .await
    }

    async fn decide(&mut self, command: ClusterCommand) -> Result<Outcome, String> {
        let proposed =
            self.on(1, async |cluster| cluster.submit(ShardId::META, Command::Cluster(command)).await).await?;
        proposed.map(|proposed| proposed.outcome).map_err(|error| error.to_string())
    }

    pub(super) async fn join(&mut self, id: NodeId) -> Result<(), String> {
        let secret = [id as u8; 32];
        let expires_ms = tokio::machine::wall_ms() + 60_000;
        self.decide(ClusterCommand::AddJoinToken { secret, expires_ms, uses: 1 }).await?;
        let facts = NodeFacts { peer: peer_address(id).to_string(), ..NodeFacts::default() };
        self.decide(ClusterCommand::JoinNode { secret, key: secret, facts }).await?;
        self.add(id, self.ids().into_iter().chain([id]).collect(), true);
        self.settle().await
    }

    pub(super) async fn remove(&mut self, id: NodeId) -> Result<(), String> {
        self.decide(ClusterCommand::RemoveNode { node: id }).await?;
        let is_gone = |status: ClusterStatus| status.peers.iter().all(|peer| peer.node != id).then_some(());
        self.until("the node is removed", |site| is_gone(site.inspect(1, Cluster::status).ok()?)).await?;
        self.retire(id);
        self.settle().await
    }

    pub(super) fn has(&mut self, node: NodeId, ack: &Ack) -> bool {
        let account = |cluster: &Cluster| query::account(&cluster.view_here(ack.shard)?, &app(), &ack.user).ok()?;
        self.inspect(node, account).is_ok_and(|account| account.is_some())
    }

    /// Returns the acks that a voter of their shard lacks.
    pub(super) async fn lost(&mut self, acks: &[Ack]) -> Result<Vec<String>, String> {
        let mut lost = Vec::new();
        for status in self.statuses() {
            for shard in status.shards.iter().filter(|it| it.voters.contains(&status.node)).map(|it| it.shard) {
                let barrier = self.on(status.node, async move |cluster| cluster.read_barrier(shard).await.map(drop));
                barrier.await?.map_err(|error| format!("node {} cannot read shard {shard}: {error}", status.node))?;
                for ack in acks.iter().filter(|ack| ack.shard == shard) {
                    if !self.has(status.node, ack) {
                        lost.push(format!("node {} lacks {ack:?}", status.node));
                    }
                }
            }
        }
        Ok(lost)
    }
}
