//! Starts a cluster for a run: real node processes in a temporary directory.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use chat::ids::{AppId, NodeId};
use node_control::client::AdminClient;
use node_control::init::InitOptions;
use node_control::local::{LocalCluster, LocalError};
use tempfile::TempDir;

use crate::namespaces::NodeNetworks;
use crate::panics::{NodePanic, PanicSearch};
use crate::target::TargetOptions;
use crate::usage::{ProcessUsage, WatchedProcess};

const READY_WITHIN: Duration = Duration::from_secs(60);
const STOP_WITHIN: Duration = Duration::from_secs(20);
/// Polling interval while waiting for a node to end.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SpawnOptions {
    pub nodes: u16,
    pub shards: u16,
    /// Clients connect over TLS.
    pub tls: bool,
}

#[derive(Debug, thiserror::Error)]
pub enum SpawnError {
    #[error("cannot make a temporary directory")]
    Directory(#[from] io::Error),
    #[error("cannot disconnect a node")]
    Outside(#[source] io::Error),
    #[error(transparent)]
    Local(#[from] LocalError),
    #[error(transparent)]
    Id(#[from] chat::ids::IdError),
    #[error("cannot create a cluster with {}: {reason}", program.display())]
    Init { program: PathBuf, reason: String },
    #[error("{panic}; the nodes' data and output are kept in {}", kept.display())]
    Panicked { panic: NodePanic, kept: PathBuf },
}

pub struct Spawned {
    cluster: LocalCluster,
    /// Set if nodes can be disconnected from each other. Declared after the cluster, so that its processes end first.
    networks: Option<NodeNetworks>,
    /// The first port of the nodes. Ports of nodes that may join follow.
    port: u16,
    dir: TempDir,
}

impl Spawned {
    /// Returns when the cluster is ready for clients.
    pub async fn start(options: SpawnOptions) -> Result<Self, SpawnError> {
        Self::start_with_room(options, options.nodes).await
    }

    /// Like [`Spawned::start`], with ports for as many as `room` nodes.
    pub async fn start_with_room(options: SpawnOptions, room: u16) -> Result<Self, SpawnError> {
        let dir = tempfile::Builder::new().prefix("campanile-bench-").tempdir()?;
        let port = LocalCluster::free_port(room)?;
        let cluster = LocalCluster::create(&InitOptions {
            client_tls: options.tls,
            ..InitOptions::local(dir.path().join("cluster"), options.nodes, options.shards, port)
        })?;
        Self { cluster, networks: None, port, dir }.started().await
    }

    /// Like [`Spawned::start`], with a network for each node, so that [`Spawned::cut`] can drop traffic between nodes.
    pub async fn start_apart(options: SpawnOptions) -> Result<Self, SpawnError> {
        const PORT: u16 = 7400;
        let nodes = options.nodes.try_into().map_err(io::Error::other).map_err(SpawnError::Outside)?;
        let networks = NodeNetworks::new(nodes).map_err(SpawnError::Outside)?;
        let dir = tempfile::Builder::new().prefix("campanile-bench-").tempdir()?;
        let mut cluster = LocalCluster::create(&InitOptions {
            client_tls: options.tls,
            hosts: networks.hosts(),
            ..InitOptions::local(dir.path().join("cluster"), options.nodes, options.shards, PORT)
        })?;
        cluster.use_binary(networks.launcher(dir.path()).map_err(SpawnError::Outside)?);
        Self { cluster, networks: Some(networks), port: PORT, dir }.started().await
    }

    /// Like [`Spawned::start`] with TLS, for another build of the server. That one also writes the nodes' directories, because
    /// it may not read those of this build.
    pub async fn start_with_program(program: &Path, nodes: u16, shards: u16) -> Result<Self, SpawnError> {
        let dir = tempfile::Builder::new().prefix("campanile-bench-").tempdir()?;
        let home = dir.path().join("cluster");
        let port = LocalCluster::free_port(nodes)?;
        let mut init = Command::new(program);
        init.args(["cluster", "init", "--dir"]).arg(&home).stdin(Stdio::null());
        for (flag, value) in [("--nodes", nodes), ("--shards", shards), ("--port", port)] {
            init.arg(flag).arg(value.to_string());
        }
        let failed = |reason| SpawnError::Init { program: program.to_owned(), reason };
        let ended = init.output().map_err(|error| failed(error.to_string()))?;
        if !ended.status.success() {
            return Err(failed(format!("{} ({})", String::from_utf8_lossy(&ended.stderr).trim(), ended.status)));
        }
        let mut cluster = LocalCluster::open(&home)?;
        cluster.use_binary(program.to_owned());
        Self { cluster, networks: None, port, dir }.started().await
    }

    async fn started(mut self) -> Result<Self, SpawnError> {
        self.cluster.start_all()?;
        self.cluster.wait_all_ready(READY_WITHIN).await?;
        Ok(self)
    }

    /// CPU time and memory of all nodes together.
    pub(crate) fn usage(&self) -> Result<ProcessUsage, SpawnError> {
        let mut sum = ProcessUsage::default();
        for process in self.processes() {
            let usage = process.usage()?;
            sum.cpu_us += usage.cpu_us;
            sum.resident_bytes += usage.resident_bytes;
        }
        Ok(sum)
    }

    pub fn target(&self) -> Result<TargetOptions, SpawnError> {
        let nodes = self.cluster.nodes().into_iter();
        let admins = nodes.map(|node| self.cluster.admin(node)).collect::<Result<_, _>>()?;
        Ok(TargetOptions {
            urls: self.cluster.client_urls(),
            ca_pem: self.cluster.ca_pem().to_vec(),
            app_key_pem: self.cluster.app_key_pem().to_owned(),
            app: AppId::new(node_control::init::MAIN_APP)?,
            admins,
        })
    }

    /// Client addresses of the nodes up to number `room`, including those that have not joined yet.
    pub fn urls_of(&self, room: u16) -> Vec<String> {
        let present = self.cluster.nodes();
        let Some(first) = present.first().and_then(|node| self.cluster.client_url(*node).ok()) else {
            return Vec::new();
        };
        let of =
            |node: u16| first.replace(&format!(":{}/", self.port + 11), &format!(":{}/", self.port + 10 * node + 1));
        (1..=room).map(of).collect()
    }

    /// Adds a node and starts it. It catches up after this returns.
    pub async fn join(&mut self) -> Result<NodeId, SpawnError> {
        let next = self.cluster.nodes().last().copied().unwrap_or_default() as u16 + 1;
        let node = self.cluster.join("", Some(self.port + 10 * next)).await?;
        self.cluster.start(node)?;
        Ok(node)
    }

    pub fn admin(&self, node: NodeId) -> Result<AdminClient, SpawnError> {
        Ok(self.cluster.admin(node)?)
    }

    /// The admin listener of another node that is running.
    pub fn admin_beside(&mut self, node: NodeId) -> Result<AdminClient, SpawnError> {
        let nodes = self.cluster.nodes();
        let other = nodes.into_iter().find(|other| *other != node && self.cluster.is_running(*other));
        Ok(self.cluster.admin(other.unwrap_or_default())?)
    }

    /// Stops managing a node that left for good.
    pub fn forget(&mut self, node: NodeId) {
        self.cluster.forget(node);
    }

    /// Processes of the running nodes.
    pub fn processes(&self) -> Vec<WatchedProcess> {
        let running = self.cluster.nodes().into_iter().filter_map(|node| Some((node, self.cluster.pid(node)?)));
        running.map(|(node, pid)| WatchedProcess { name: format!("node {node}"), pid }).collect()
    }

    /// The directory with the nodes' data and output.
    pub fn dir(&self) -> PathBuf {
        self.cluster.dir().to_owned()
    }

    /// Sends SIGTERM: the node shuts down gracefully.
    pub fn terminate(&self, node: NodeId) -> Result<(), SpawnError> {
        Ok(self.cluster.terminate(node)?)
    }

    /// Waits until a node that was told to stop has ended, at most for `within`.
    pub async fn wait_stopped(&mut self, node: NodeId, within: Duration) {
        let begun = Instant::now();
        while self.is_running(node) && begun.elapsed() < within {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    pub fn is_running(&mut self, node: NodeId) -> bool {
        self.cluster.is_running(node)
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self, node: NodeId) -> Result<(), SpawnError> {
        Ok(self.cluster.kill(node)?)
    }

    /// Sends SIGSTOP or SIGCONT.
    pub fn freeze(&self, node: NodeId, frozen: bool) -> Result<(), SpawnError> {
        Ok(if frozen { self.cluster.freeze(node) } else { self.cluster.resume(node) }?)
    }

    /// Drops traffic from `from` to `to`, or lets it through again.
    pub fn cut(&self, from: NodeId, to: NodeId, lost: bool) -> Result<(), SpawnError> {
        let shared = || SpawnError::Outside(io::Error::other("the nodes do not have separate network namespaces"));
        let networks = self.networks.as_ref().ok_or_else(shared)?;
        let done = if lost { networks.cut(from, to) } else { networks.mend(from, to) };
        done.map_err(SpawnError::Outside)
    }

    /// Ids, in order.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.cluster.nodes()
    }

    /// Starts a node that was killed. It is not ready yet when this returns.
    pub fn start_node(&mut self, node: NodeId) -> Result<(), SpawnError> {
        Ok(self.cluster.start(node)?)
    }

    pub async fn wait_ready(&mut self, node: NodeId, within: Duration) -> Result<(), SpawnError> {
        Ok(self.cluster.wait_ready(node, within).await?)
    }

    pub async fn restart(&mut self, node: NodeId) -> Result<(), SpawnError> {
        self.cluster.start(node)?;
        Ok(self.cluster.wait_ready(node, READY_WITHIN).await?)
    }

    /// Stops the nodes and deletes their directory, unless `keep` is set. Fails if one of them has panicked.
    pub async fn stop(mut self, keep: bool) -> Result<Option<PathBuf>, SpawnError> {
        self.cluster.stop_all(STOP_WITHIN).await;
        match PanicSearch::new(self.cluster.dir()).check() {
            Ok(()) => Ok(keep.then(|| self.dir.keep())),
            Err(panic) => Err(SpawnError::Panicked { panic, kept: self.dir.keep() }),
        }
    }
}
