//! A node of a cluster whose shards are on some of its nodes: its program, and access to it while it runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use chat::state::query;
use cluster::{Cluster, PeerService, StartError};
use parking_lot::Mutex;
use storage::Engine;
use tokio::bug::{Bug, planted};
use tokio::chance;
use tokio::machine::Process;

use super::files::{FileDisks, FileService};
use super::sessions::{self, Sessions};
use crate::node::{Ground, NodeConfig, client_address, error_chain};
use crate::people::SharedState;

/// Time limit for a leaving node to hand over its leadership.
const RESIGN_TIMEOUT: Duration = Duration::from_secs(5);

/// Parts of a running node that others can use.
#[derive(Clone)]
pub(super) struct NodeParts {
    pub(super) cluster: Cluster,
    pub(super) engine: Engine,
    pub(super) sessions: Arc<Sessions>,
    pub(super) files: FileService,
}

/// All running nodes. Clones share the same state.
#[derive(Clone, Default)]
pub(super) struct RunningNodes(Arc<Mutex<KnownNodes>>);

#[derive(Default)]
struct KnownNodes {
    running: BTreeMap<NodeId, (Process, NodeParts)>,
    /// Number of starts of each node.
    starts: BTreeMap<NodeId, u64>,
    /// Nodes that know that they were removed from the cluster.
    expelled: BTreeSet<NodeId>,
}

impl RunningNodes {
    pub(super) fn add(&self, node: NodeId, process: Process, parts: NodeParts) {
        let mut nodes = self.0.lock();
        nodes.running.insert(node, (process, parts));
        *nodes.starts.entry(node).or_default() += 1;
    }

    pub(super) fn remove(&self, node: NodeId) {
        let removed = self.0.lock().running.remove(&node);
        if let Some((process, parts)) = removed {
            process.run(|| drop(parts));
        }
    }

    pub(super) fn expel(&self, node: NodeId) {
        self.0.lock().expelled.insert(node);
    }

    pub(super) fn is_expelled(&self, node: NodeId) -> bool {
        self.0.lock().expelled.contains(&node)
    }

    pub(super) fn ids(&self) -> Vec<NodeId> {
        self.0.lock().running.keys().copied().collect()
    }

    /// A random running node.
    pub(super) fn any(&self) -> Option<NodeId> {
        let nodes = self.ids();
        nodes.get(chance::within(0..nodes.len() as u64) as usize).copied()
    }

    /// A random running node, and the number of its current start.
    pub(super) fn any_start(&self) -> Option<(NodeId, u64)> {
        let node = self.any()?;
        Some((node, self.0.lock().starts.get(&node).copied().unwrap_or_default()))
    }

    /// Calls `look` with the parts of a node, if it is running.
    pub(super) fn inspect<T>(&self, node: NodeId, look: impl FnOnce(&NodeParts) -> T) -> Option<T> {
        self.0.lock().running.get(&node).map(|(process, parts)| process.run(|| look(parts)))
    }

    /// Runs `work` in the node's process. Returns `None` if the node is not running, or ends before the work is done.
    pub(super) async fn on<T, F>(&self, node: NodeId, work: impl FnOnce(NodeParts) -> F) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let task = {
            let nodes = self.0.lock();
            let (process, parts) = nodes.running.get(&node)?;
            process.run(|| tokio::spawn(work(parts.clone())))
        };
        task.await.ok()
    }
}

/// Answers requests about the node's files once it has started.
struct FileAnswers {
    node: NodeId,
    nodes: RunningNodes,
}

impl PeerService for FileAnswers {
    fn on_message(&self, _: NodeId, _: Bytes) {}

    fn lost(&self, _: NodeId) {}

    fn may_forget(&self, node: NodeId) -> bool {
        planted(Bug::FilesLeftBehind)
            || self.nodes.inspect(self.node, |parts| parts.files.may_forget(node)).unwrap_or_default()
    }
}

/// The program of a node.
pub(super) async fn run(
    ground: Arc<Ground>,
    config: NodeConfig,
    nodes: RunningNodes,
    disks: FileDisks,
    shared: Arc<Mutex<SharedState>>,
) -> Result<NodeParts, String> {
    let engine = ground.open(config.id)?;
    let sessions = Arc::new(Sessions::new(shared));
    let answers = Arc::new(FileAnswers { node: config.id, nodes: nodes.clone() });
    let cluster = match config.start(&ground, engine.clone(), sessions.clone(), answers).await {
        Ok(cluster) => cluster,
        Err(StartError::Removed { node }) => {
            end(&nodes, node);
            return Err("it was removed".to_owned());
        }
        Err(error) => return Err(error_chain(&error)),
    };
    tokio::spawn(leave(cluster.clone(), sessions.clone(), nodes.clone()));
    if config.joined {
        let is_founded = |cluster: &Cluster| {
            let meta = cluster.view(ShardId::META)?;
            query::cluster_settings(&meta).ok().flatten()
        };
        while is_founded(&cluster).is_none() {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    } else {
        config.found(&cluster).await;
    }
    let files = FileService::start(cluster.clone(), nodes, disks, config.housekeeping.replace_after);
    sessions::open(client_address(config.id), cluster.clone(), sessions.clone(), files.clone()).await;
    Ok(NodeParts { cluster, engine, sessions, files })
}

/// Ends the process permanently.
fn end(nodes: &RunningNodes, node: NodeId) {
    nodes.expel(node);
    Process::current().give_up();
}

/// Ends the node once it was removed from the cluster. When it is ordered to leave, its clients move to other nodes
/// first.
async fn leave(cluster: Cluster, sessions: Arc<Sessions>, nodes: RunningNodes) {
    tokio::select! {
        () = cluster.removal_requested() => {
            cluster.resign(RESIGN_TIMEOUT).await;
            sessions.end_all();
        }
        () = cluster.expelled() => {}
    }
    cluster.expelled().await;
    end(&nodes, cluster.node());
}
