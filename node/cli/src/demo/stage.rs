//! The running demo: a cluster, its probe, and the actions of the keys. They return the text to show.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::ids::{NodeId, ShardId};

use super::intruder;
use super::people::AnyError;
use super::probe::ShardProbe;
use super::report::{self, Leaders};
use node_control::local::LocalCluster;

/// Maximum time for new leaders and successful writes. After that the report says that there are none.
const RECOVERY: Duration = Duration::from_secs(20);
/// Maximum time for which a kill waits until leaders are spread over the nodes.
const SPREAD: Duration = Duration::from_secs(5);
const READY: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(25);

pub(super) struct RunningDemo<'a> {
    cluster: &'a mut LocalCluster,
    probe: ShardProbe,
    dead: Option<NodeId>,
    kills: usize,
}

impl<'a> RunningDemo<'a> {
    pub(super) fn new(cluster: &'a mut LocalCluster, probe: ShardProbe) -> Self {
        Self { cluster, probe, dead: None, kills: 0 }
    }

    /// Waits until every node leads its share of the shards, because killing a node that leads none shows little. Gives
    /// up after a short time, because the cluster works in any case.
    async fn wait_until_spread(&self) -> Result<(), AnyError> {
        let deadline = Instant::now() + SPREAD;
        let admin = self.cluster.admin(self.cluster.nodes()[0])?;
        while Instant::now() < deadline {
            let shards = admin.status().await?.cluster.shards;
            if shards.iter().all(|shard| shard.leader.is_some() && shard.leader == shard.preferred) {
                break;
            }
            tokio::time::sleep(POLL).await;
        }
        Ok(())
    }

    /// Kills the nodes in turn, that of the first link first. Returns a report of the effect.
    pub(super) async fn kill(&mut self) -> Result<String, AnyError> {
        if let Some(dead) = self.dead {
            return Ok(format!(
                "node {dead} is already down, and without another one there is no majority\nnext: r restarts node {dead}"
            ));
        }
        let nodes = self.cluster.nodes();
        let killed = nodes[self.kills % nodes.len()];
        self.kills += 1;
        self.wait_until_spread().await?;
        let before = self.leaders(None).await?;
        let writers_affected = self.probe.node() == Some(killed);
        self.probe.write_often();
        self.probe.begin_fault();
        let pid = self.cluster.pid(killed).unwrap_or_default();
        self.cluster.kill(killed)?;
        self.dead = Some(killed);
        let after = self.wait_for_leaders(killed).await?;
        self.wait_for_writes().await;
        let pauses = self.probe.pauses();
        self.probe.write_slowly();

        let moved = report::moved(&before, &after, killed);
        let mut lines = vec![format!("node {killed} is dead (kill -9 of process {pid})")];
        lines.push(report::moves(&moved, killed));
        lines.push(report::pauses(&moved, &pauses));
        if writers_affected {
            lines.push(format!("(this includes a new login of the writers, who were at node {killed})"));
        }
        lines.push(self.count(killed).await?);
        lines.push(format!("next: r restarts node {killed} · q quits"));
        Ok(lines.join("\n").replace('\n', "\n  "))
    }

    pub(super) async fn attack(&self) -> Result<String, AnyError> {
        let node = self.cluster.nodes().into_iter().find(|node| Some(*node) != self.dead).ok_or("no node runs")?;
        let report = intruder::attack(self.cluster, node).await;
        let next = if self.dead.is_some() { "r restarts the dead node" } else { "k kills a node" };
        let report = report.map(|report| format!("{report}\n  next: {next} · q quits"));
        // The chat goes on in any case.
        Ok(report.unwrap_or_else(|error| {
            format!("the simulated attack did not complete: {error}\nnext: a tries again · q quits")
        }))
    }

    /// Restarts the killed node.
    pub(super) async fn revive(&mut self) -> Result<String, AnyError> {
        let Some(node) = self.dead else {
            return Ok("all nodes are running\nnext: k kills one".to_owned());
        };
        let start = Instant::now();
        if !self.cluster.is_running(node) {
            self.cluster.start(node)?;
        }
        self.cluster.wait_ready(node, READY).await?;
        let target = self.applied(except(&self.cluster.nodes(), node)).await?;
        while !caught_up(&target, &self.applied(vec![node]).await?) && start.elapsed() < READY {
            tokio::time::sleep(POLL).await;
        }
        self.dead = None;
        let seconds = start.elapsed().as_secs_f64();
        Ok(format!("node {node} is back, caught up and serving after {seconds:.2} s\nnext: k kills a node · q quits"))
    }

    /// Reads the messages back from every running node.
    async fn count(&self, killed: NodeId) -> Result<String, AnyError> {
        let acked = self.probe.acked();
        let mut counted = BTreeMap::new();
        for node in except(&self.cluster.nodes(), killed) {
            counted.insert(node, acked.count(&self.probe, self.cluster.client_url(node)?).await?);
        }
        self.probe.forget_counted(&acked);
        Ok(report::losses(&counted))
    }

    /// The leader of each shard, from the first node that answers.
    async fn leaders(&self, except: Option<NodeId>) -> Result<Leaders, AnyError> {
        let mut last: Option<AnyError> = None;
        for node in self.cluster.nodes().into_iter().filter(|node| Some(*node) != except) {
            match self.cluster.admin(node)?.status().await {
                Ok(status) => {
                    return Ok(status.cluster.shards.iter().map(|shard| (shard.shard, shard.leader)).collect());
                }
                Err(error) => last = Some(error.into()),
            }
        }
        Err(last.unwrap_or_else(|| "no node is left to ask".into()))
    }

    /// The highest applied index of each shard among `nodes`.
    async fn applied(&self, nodes: Vec<NodeId>) -> Result<BTreeMap<ShardId, u64>, AnyError> {
        let mut furthest = BTreeMap::new();
        for node in nodes {
            for shard in self.cluster.admin(node)?.status().await?.cluster.shards {
                let index = furthest.entry(shard.shard).or_insert(0);
                *index = shard.applied.max(*index);
            }
        }
        Ok(furthest)
    }

    async fn wait_for_leaders(&self, killed: NodeId) -> Result<Leaders, AnyError> {
        let deadline = Instant::now() + RECOVERY;
        loop {
            let leaders = self.leaders(Some(killed)).await?;
            if report::has_live_leaders(&leaders, killed) || Instant::now() >= deadline {
                return Ok(leaders);
            }
            tokio::time::sleep(POLL).await;
        }
    }

    async fn wait_for_writes(&self) {
        let deadline = Instant::now() + RECOVERY;
        while self.probe.pauses().values().any(Option::is_none) && Instant::now() < deadline {
            tokio::time::sleep(POLL).await;
        }
    }
}

fn except(nodes: &[NodeId], node: NodeId) -> Vec<NodeId> {
    nodes.iter().copied().filter(|other| *other != node).collect()
}

fn caught_up(target: &BTreeMap<ShardId, u64>, applied: &BTreeMap<ShardId, u64>) -> bool {
    target.iter().all(|(shard, index)| applied.get(shard).is_some_and(|own| own >= index))
}
