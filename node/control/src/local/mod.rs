//! A cluster of real node processes on this machine: for the demo, the load generator and tests.
//!
//! ```no_run
//! # async fn example(dir: &std::path::Path) -> Result<(), node_control::local::LocalError> {
//! use std::time::Duration;
//! let mut cluster = node_control::local::LocalCluster::init(dir, 3, 16, 0)?;
//! cluster.start_all()?;
//! cluster.wait_all_ready(Duration::from_secs(10)).await?;
//! cluster.kill(2)?;
//! cluster.start(2)?;
//! cluster.wait_ready(2, Duration::from_secs(10)).await?;
//! cluster.stop_all(Duration::from_secs(5)).await;
//! # Ok(()) }
//! ```

mod pauses;
mod ports;
mod process;
mod refusals;

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use chat::ids::NodeId;
use chat::level::SERVED;
use node_base::config::{ConfigError, NodeConfig, RelayOnly};
use node_base::drill::DRILL_VARIABLE;
use node_base::refusal_log::with_refusals;
use security::addresses::local_address;

use crate::client::{AdminClient, AdminError};
use crate::init::join::{JoinOptions, join};
use crate::init::{self, ClusterLayout, InitError, InitOptions, MAIN_APP};
use crate::join_token::NodeJoinToken;
use crate::nodes::{NewJoinToken, RaiseLevel};
use crate::status::NodeStatus;
use process::NodeProcess;

pub use pauses::PollPauses;
pub use process::{declare_own_binary, find_binary};
pub use refusals::{LoggedRefusal, RefusalLog};

/// Set for a node that is known never to have had peers. It does not wait for their calls after its start.
pub const NO_PEERS_VARIABLE: &str = "CAMPANILE_LOCAL_NODE_IS_ALONE";

#[derive(Debug, thiserror::Error)]
pub enum LocalError {
    #[error(transparent)]
    Init(#[from] InitError),
    #[error("{} is not a cluster directory", dir.display())]
    NotACluster { dir: PathBuf },
    #[error("no block of free ports was found on this machine")]
    Ports,
    #[error("there is no node {node}")]
    NoSuchNode { node: NodeId },
    #[error("node {node} is already running")]
    Running { node: NodeId },
    #[error("node {node} is not running")]
    NotRunning { node: NodeId },
    #[error(
        "the `campanile` binary is not beside this program; build it (`cargo build -p campanile`) or set CAMPANILE_BIN"
    )]
    NoBinary,
    #[error("cannot start node {node}")]
    Spawn { node: NodeId, source: std::io::Error },
    #[error("cannot freeze or resume node {node}")]
    Signal { node: NodeId, source: std::io::Error },
    #[error("node {node} exited ({status}) before it was ready; the end of {}:\n{tail}", log.display())]
    Ended { node: NodeId, status: String, log: PathBuf, tail: String },
    #[error("node {node} was not ready within {waited:?}: {why}")]
    NotReady { node: NodeId, waited: Duration, why: String },
    #[error("cannot read {}", path.display())]
    Read { path: PathBuf, source: std::io::Error },
    #[error("a node did not join: {0}")]
    Join(String),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Admin(#[from] AdminError),
}

/// A cluster of processes. They end when this is dropped, and when this process ends for any reason.
pub struct LocalCluster {
    layout: ClusterLayout,
    configs: BTreeMap<NodeId, NodeConfig>,
    running: BTreeMap<NodeId, NodeProcess>,
    ca_pem: Vec<u8>,
    /// Made for the first request, and again after a node's end, which would leave it a dead connection.
    admin_client: OnceLock<AdminClient>,
    keeps_connections: bool,
    app_key_pem: String,
    admin_token: String,
    binary: Option<PathBuf>,
    /// Environment variables of the nodes.
    settings: Vec<(&'static str, String)>,
    automatic_playbooks: bool,
    logs_refusals: bool,
    is_drill: bool,
    allows_direct_calls: bool,
}

impl LocalCluster {
    /// Creates a new cluster in `dir`, which must be absent or empty. `base_port` 0 chooses a free block of ports.
    pub fn init(dir: &Path, nodes: u16, shards: u16, base_port: u16) -> Result<Self, LocalError> {
        let port = if base_port == 0 { Self::free_port(nodes)? } else { base_port };
        Self::create(&InitOptions::local(dir, nodes, shards, port))
    }

    /// Like [`LocalCluster::init`], with all options.
    pub fn create(options: &InitOptions) -> Result<Self, LocalError> {
        init::create(options)?;
        Self::open(&options.dir)
    }

    /// Finds a base port such that the ports of a cluster of `nodes` are free.
    pub fn free_port(nodes: u16) -> Result<u16, LocalError> {
        ports::free_block(nodes).ok_or(LocalError::Ports)
    }

    /// Opens a cluster made by [`LocalCluster::init`] or `campanile cluster init`.
    pub fn open(dir: &Path) -> Result<Self, LocalError> {
        // Absolute, because the nodes may be started from another directory.
        let dir = std::path::absolute(dir).map_err(|source| LocalError::Read { path: dir.to_owned(), source })?;
        let layout = ClusterLayout::new(&dir);
        let mut configs = BTreeMap::new();
        for node in layout.nodes() {
            configs.insert(node, NodeConfig::load(&layout.config(node))?);
        }
        if configs.is_empty() {
            return Err(LocalError::NotACluster { dir });
        }
        Ok(Self {
            ca_pem: read(&layout.ca())?.into_bytes(),
            admin_client: OnceLock::new(),
            keeps_connections: false,
            // The key belongs on the app's servers, and may have been moved there.
            app_key_pem: match layout.app_key(MAIN_APP) {
                path if path.exists() => read(&path)?,
                _ => String::new(),
            },
            admin_token: read(&layout.admin_token())?.trim().to_owned(),
            layout,
            configs,
            running: BTreeMap::new(),
            binary: None,
            settings: Vec::new(),
            automatic_playbooks: false,
            logs_refusals: false,
            is_drill: false,
            allows_direct_calls: false,
        })
    }

    /// Lets one more node join by a token of any running node, with its ports after `port` or on free ones. It is not
    /// started. Returns its id, which is also in the name of its directory.
    pub async fn join(&mut self, zone: &str, port: Option<u16>) -> Result<NodeId, LocalError> {
        let running = self.nodes().into_iter().find(|node| self.is_running(*node));
        let asked = running.ok_or(LocalError::NotRunning { node: 0 })?;
        let created = self.admin(asked)?.call(&NewJoinToken { uses: 1, lifetime_ms: 600_000 }).await?;
        let token = NodeJoinToken::decode(&created.token).map_err(|error| LocalError::Join(error.to_string()))?;
        // Renamed once the id is known.
        let dir = self.dir().join("joining");
        let host = self.config(asked)?.peer.listen.ip();
        let port = match port {
            Some(port) => port,
            None => Self::free_port(1)? + 10,
        };
        let options = JoinOptions {
            dir: dir.clone(),
            host,
            bind: None,
            name: None,
            port,
            zone: zone.to_owned(),
            token,
            config: None,
        };
        let joined = join(&options).await.map_err(|error| LocalError::Join(error.to_string()))?;
        let node_dir = self.layout.node_dir(joined.node);
        std::fs::rename(&dir, &node_dir).map_err(|source| LocalError::Read { path: node_dir, source })?;
        self.adopt(joined.node)?;
        Ok(joined.node)
    }

    /// Adds a node whose directory was created later.
    pub fn adopt(&mut self, node: NodeId) -> Result<(), LocalError> {
        self.configs.insert(node, NodeConfig::load(&self.layout.config(node))?);
        Ok(())
    }

    /// Removes a node that left the cluster permanently, and ends its process if that still runs.
    pub fn forget(&mut self, node: NodeId) {
        self.running.remove(&node);
        self.configs.remove(&node);
    }

    /// Starts nodes with this program from now on. It gets the arguments of `campanile`, with the path of a node's
    /// configuration last.
    pub fn use_binary(&mut self, binary: PathBuf) {
        self.binary = Some(binary);
    }

    /// Replaces a setting, by its environment variable, in all nodes that start from now on, also those that join later.
    pub fn use_setting(&mut self, variable: &'static str, value: &str) {
        self.settings.push((variable, value.to_owned()));
    }

    pub fn dir(&self) -> &Path {
        self.layout.dir()
    }

    /// Ids, in ascending order.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.configs.keys().copied().collect()
    }

    pub fn is_running(&mut self, node: NodeId) -> bool {
        self.running.get_mut(&node).is_some_and(|process| process.ended().is_none())
    }

    /// The process id of a running node.
    pub fn pid(&self, node: NodeId) -> Option<u32> {
        self.running.get(&node).map(NodeProcess::id)
    }

    pub fn config(&self, node: NodeId) -> Result<&NodeConfig, LocalError> {
        self.configs.get(&node).ok_or(LocalError::NoSuchNode { node })
    }

    /// `wss://127.0.0.1:7411/v1/connect` of every node, running or not.
    pub fn client_urls(&self) -> Vec<String> {
        self.configs.values().map(client_url).collect()
    }

    pub fn client_url(&self, node: NodeId) -> Result<String, LocalError> {
        self.config(node).map(client_url)
    }

    /// `https://127.0.0.1:7413`.
    pub fn admin_url(&self, node: NodeId) -> Result<String, LocalError> {
        Ok(format!("https://{}", local_address(self.config(node)?.admin.listen)))
    }

    /// The authority that signs the nodes' certificates.
    pub fn ca_pem(&self) -> &[u8] {
        &self.ca_pem
    }

    /// The key that signs tokens for the users of app `main`. Empty if it is not kept here.
    pub fn app_key_pem(&self) -> &str {
        &self.app_key_pem
    }

    pub fn admin(&self, node: NodeId) -> Result<AdminClient, LocalError> {
        let url = self.admin_url(node)?;
        if let Some(client) = self.admin_client.get() {
            return Ok(client.for_node(&url)?);
        }
        let client = AdminClient::new(&url, &self.ca_pem, &self.admin_token)?;
        let client = if self.keeps_connections { client.keeping_alive()? } else { client };
        Ok(self.admin_client.get_or_init(|| client).for_node(&url)?)
    }

    /// Lets admin requests share their connections. Only for callers with one runtime, which drives those.
    pub fn keep_connections(&mut self) {
        self.keeps_connections = true;
        self.admin_client.take();
    }

    fn take_process(&mut self, node: NodeId) -> Result<NodeProcess, LocalError> {
        self.admin_client.take();
        self.running.remove(&node).ok_or(LocalError::NotRunning { node })
    }

    /// The file with a node's standard output and error.
    pub fn log(&self, node: NodeId) -> PathBuf {
        self.layout.log(node)
    }

    /// Nodes that start from now on only answer requests: see [`node_base::drill`].
    pub fn use_for_drill(&mut self) {
        self.is_drill = true;
    }

    /// Enables automatic playbooks in nodes that start from now on. They are off otherwise, because tests and demos
    /// write faster, and log in more often, than people do.
    pub fn enable_playbooks(&mut self) {
        self.automatic_playbooks = true;
    }

    /// Lets strangers call each other directly on nodes that start from now on and have no relay. The sample users of a
    /// developer's machine have no addresses to hide from each other.
    pub fn allow_direct_calls(&mut self) {
        self.allows_direct_calls = true;
    }

    /// Lets nodes that start from now on log every refusal with its true reason. Returns those of `node`. The log must
    /// be JSON, as it is by default.
    pub fn follow_refusals(&mut self, node: NodeId) -> Result<RefusalLog, LocalError> {
        self.config(node)?;
        self.logs_refusals = true;
        let path = self.log(node);
        RefusalLog::follow(&path).map_err(|source| LocalError::Read { path, source })
    }

    /// Starts a node's process. [`LocalCluster::wait_ready`] waits until it serves.
    pub fn start(&mut self, node: NodeId) -> Result<(), LocalError> {
        let level = with_refusals(&self.config(node)?.log.level);
        if self.is_running(node) {
            return Err(LocalError::Running { node });
        }
        let binary = self.binary.clone().or_else(find_binary).ok_or(LocalError::NoBinary)?;
        let mut settings = vec![("CAMPANILE_SECURITY__AUTOMATIC_PLAYBOOKS", self.automatic_playbooks.to_string())];
        settings.extend(self.settings.iter().cloned());
        if self.is_drill {
            settings.push((DRILL_VARIABLE, "1".to_owned()));
        }
        if self.configs.len() == 1 {
            settings.push((NO_PEERS_VARIABLE, "1".to_owned()));
        }
        if self.logs_refusals {
            settings.push(("CAMPANILE_LOG__LEVEL", level));
        }
        let calls = &self.config(node)?.calls;
        if self.allows_direct_calls && calls.relays.is_empty() && calls.relay_only == RelayOnly::Strangers {
            settings.push(("CAMPANILE_CALLS__RELAY_ONLY", "never".to_owned()));
        }
        let has_rival =
            TcpListener::bind(self.config(node)?.admin.listen).is_err_and(|error| error.kind() == ErrorKind::AddrInUse);
        let process =
            NodeProcess::spawn(&binary, &self.layout.config(node), &self.layout.log(node), settings, has_rival)
                .map_err(|source| LocalError::Spawn { node, source })?;
        self.running.insert(node, process);
        Ok(())
    }

    pub fn start_all(&mut self) -> Result<(), LocalError> {
        self.nodes().into_iter().try_for_each(|node| self.start(node))
    }

    /// Waits until the node is ready for clients. Fails if it ends, or if `timeout` has passed.
    pub async fn wait_ready(&mut self, node: NodeId, timeout: Duration) -> Result<(), LocalError> {
        self.wait(node, Awaited::Ready, timeout).await
    }

    /// Waits for every node that was started.
    pub async fn wait_all_ready(&mut self, timeout: Duration) -> Result<(), LocalError> {
        self.wait_all(Awaited::Ready, timeout).await
    }

    /// Waits until every node that was started says that the cluster's feature level is too low to serve clients.
    pub async fn wait_all_closed(&mut self, timeout: Duration) -> Result<(), LocalError> {
        self.wait_all(Awaited::Closed, timeout).await
    }

    /// Like [`LocalCluster::wait_all_ready`], but raises the feature level of a closed cluster. That cannot be undone.
    pub async fn upgrade_if_closed(&mut self, timeout: Duration) -> Result<(), LocalError> {
        self.wait_all(Awaited::Upgraded, timeout).await
    }

    async fn wait_all(&mut self, awaited: Awaited, timeout: Duration) -> Result<(), LocalError> {
        let deadline = Instant::now() + timeout;
        let started: Vec<NodeId> = self.running.keys().copied().collect();
        for node in started {
            self.wait(node, awaited, deadline.saturating_duration_since(Instant::now())).await?;
        }
        Ok(())
    }

    async fn wait(&mut self, node: NodeId, awaited: Awaited, timeout: Duration) -> Result<(), LocalError> {
        let admin = self.admin(node)?;
        let start = Instant::now();
        let mut pauses = PollPauses::default();
        loop {
            let log = self.log(node);
            let process = self.running.get_mut(&node).ok_or(LocalError::NotRunning { node })?;
            if let Some(status) = process.ended() {
                return Err(LocalError::Ended { node, status, tail: process::tail(&log), log });
            }
            let why = match awaited.obstacle(&admin).await {
                Ok(_) if !process.owns_ports(&log) => "another process answers at its address".to_owned(),
                Ok(None) => return Ok(()),
                Ok(Some(why)) => why,
                Err(error) => error.to_string(),
            };
            if start.elapsed() >= timeout {
                return Err(LocalError::NotReady { node, waited: start.elapsed(), why });
            }
            pauses.pause().await;
        }
    }

    /// Sends SIGKILL, and waits until the process has ended.
    pub fn kill(&mut self, node: NodeId) -> Result<(), LocalError> {
        self.take_process(node)?.kill();
        Ok(())
    }

    /// Sends SIGTERM alone: the node stops in its own time.
    pub fn terminate(&self, node: NodeId) -> Result<(), LocalError> {
        self.running.get(&node).ok_or(LocalError::NotRunning { node })?.terminate();
        Ok(())
    }

    /// Sends SIGSTOP. The node does nothing from the return of this call until [`Self::resume`].
    pub fn freeze(&self, node: NodeId) -> Result<(), LocalError> {
        let process = self.running.get(&node).ok_or(LocalError::NotRunning { node })?;
        process.freeze().map_err(|source| LocalError::Signal { node, source })
    }

    /// Sends SIGCONT.
    pub fn resume(&self, node: NodeId) -> Result<(), LocalError> {
        let process = self.running.get(&node).ok_or(LocalError::NotRunning { node })?;
        process.resume().map_err(|source| LocalError::Signal { node, source })
    }

    /// Sends SIGTERM, then SIGKILL if the process still runs after `timeout`. Returns true if it ended by itself.
    pub async fn stop(&mut self, node: NodeId, timeout: Duration) -> Result<bool, LocalError> {
        let process = self.take_process(node)?;
        process.terminate();
        Ok(process.wait(Instant::now() + timeout).await)
    }

    /// Stops all running nodes at the same time. Returns true if all of them ended by themselves.
    pub async fn stop_all(&mut self, timeout: Duration) -> bool {
        let deadline = Instant::now() + timeout;
        self.admin_client.take();
        let running = std::mem::take(&mut self.running);
        running.values().for_each(NodeProcess::terminate);
        let mut all_stopped = true;
        for process in running.into_values() {
            all_stopped &= process.wait(deadline).await;
        }
        all_stopped
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Awaited {
    Ready,
    Closed,
    /// Ready, after an upgrade if the node is closed.
    Upgraded,
}

impl Awaited {
    /// Returns why the node is not in this state yet.
    async fn obstacle(self, admin: &AdminClient) -> Result<Option<String>, AdminError> {
        if self == Self::Closed {
            return Ok(admin.status().await?.closed.is_none().then(|| "it is not closed".to_owned()));
        }
        let readiness = admin.ready().await?;
        if self == Self::Upgraded && !readiness.ready {
            let NodeStatus { closed, cluster, .. } = admin.status().await?;
            if closed.is_some() && cluster.supported >= SERVED {
                admin.call(&RaiseLevel { level: cluster.supported }).await?;
            }
        }
        Ok((!readiness.ready).then(|| readiness.reasons.join("; ")))
    }
}

fn client_url(config: &NodeConfig) -> String {
    format!("{}://{}{}", config.client_scheme(), local_address(config.client.listen), chat::wire::PATH)
}

fn read(path: &Path) -> Result<String, LocalError> {
    std::fs::read_to_string(path).map_err(|source| LocalError::Read { path: path.to_owned(), source })
}
