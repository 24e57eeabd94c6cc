//! A stage for tests on real processes: a cluster of `campanile` nodes on loopback, and clients of it.

pub mod attachments;
pub mod bucket;
pub mod cli;
pub mod converted;
pub mod cutting;
pub mod dev_node;
pub mod developer;
pub mod faketime;
pub mod figures;
pub mod files;
pub mod http;
pub mod logins;
pub mod logs;
pub mod machine;
pub mod manual;
pub mod monitoring;
pub mod outside;
pub mod person;
pub mod places;
pub mod proofs;
pub mod raw;
pub mod rules;
pub mod scheduled;
pub mod scim;
pub mod search;
pub mod sentences;
pub mod slack;
pub mod slapd;
pub mod slow_mail;
pub mod source_server;
pub mod volume;
pub mod written;

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use campanile_client::{Client, ClientEvent, ClientOptions, Events, Tls};
use chat::ids::{AppId, DeviceId, NodeId, UserId};
use chat::wire::Credentials;
use node_auth::signer::TokenSigner;
use node_control::incidents::IncidentInfo;
use node_control::local::{LocalCluster, PollPauses};
use tempfile::TempDir;

use crate::logs::NodeLogs;
use crate::raw::Raw;

/// No condition may take longer.
pub const DEADLINE: Duration = Duration::from_secs(180);

/// With the defaults, a node that waits for a processor would lose its shards to others. Journeys keep the defaults.
pub const PATIENT_ELECTIONS: [(&str, &str); 3] = [
    ("CAMPANILE_CLUSTER__HEARTBEAT", "200ms"),
    ("CAMPANILE_CLUSTER__ELECTION_MIN", "1500ms"),
    ("CAMPANILE_CLUSTER__ELECTION_MAX", "1800ms"),
];

/// A running cluster in a temporary directory; its processes end with it.
pub struct TestStage {
    pub cluster: LocalCluster,
    pub tls: Tls,
    signer: TokenSigner,
    /// Looks into the nodes' logs: dropped behind the nodes and before their directory.
    _logs: NodeLogs,
    _dir: TempDir,
}

impl TestStage {
    /// Starts `nodes` nodes and waits until all are ready for clients.
    pub async fn start(nodes: u16, shards: u16) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let cluster = LocalCluster::init(&dir.path().join("cluster"), nodes, shards, 0)?;
        Self::of(cluster, dir).await
    }

    /// As [`Self::start`], with `more` at the end of every node's configuration.
    pub async fn configured(nodes: u16, shards: u16, more: &str) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let cluster = LocalCluster::init(&dir.path().join("cluster"), nodes, shards, 0)?;
        for node in cluster.nodes() {
            let config = cluster.dir().join(format!("node-{node}/campanile.toml"));
            OpenOptions::new().append(true).open(config)?.write_all(more.as_bytes())?;
        }
        Self::of(cluster, dir).await
    }

    /// As [`Self::start`], with playbooks that answer what rules find.
    pub async fn guarded(nodes: u16, shards: u16) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let mut cluster = LocalCluster::init(&dir.path().join("cluster"), nodes, shards, 0)?;
        cluster.enable_playbooks();
        Self::of(cluster, dir).await
    }

    /// As [`Self::guarded`], with clients that stand for a proxy on this machine.
    pub async fn behind_a_proxy(nodes: u16, shards: u16) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let mut cluster = LocalCluster::init(&dir.path().join("cluster"), nodes, shards, 0)?;
        cluster.enable_playbooks();
        Self::run(cluster, dir).await
    }

    /// Starts the nodes of a cluster that lies in `dir`, unless they run already.
    pub async fn of(cluster: LocalCluster, dir: TempDir) -> Result<Self> {
        // Clients of tests stand for people out there, not for a proxy on this machine, of which nothing is ever held back.
        for node in cluster.nodes() {
            let config = cluster.dir().join(format!("node-{node}/campanile.toml"));
            let text = std::fs::read_to_string(&config)?;
            if !text.contains("\nproxies = ") {
                std::fs::write(&config, text.replacen("\n[client]\n", "\n[client]\nproxies = []\n", 1))?;
            }
        }
        Self::run(cluster, dir).await
    }

    async fn run(mut cluster: LocalCluster, dir: TempDir) -> Result<Self> {
        let is_a_cluster = cluster.nodes().len() > 1;
        if is_a_cluster && !is_journey() {
            for (variable, value) in PATIENT_ELECTIONS {
                cluster.use_setting(variable, value);
            }
        }
        cluster.keep_connections();
        for node in cluster.nodes() {
            if !cluster.is_running(node) {
                cluster.start(node)?;
            }
        }
        cluster.wait_all_ready(DEADLINE).await?;
        let tls = Tls::from_ca_pem(cluster.ca_pem())?;
        let signer = TokenSigner::new(app(), cluster.app_key_pem())?;
        // Some tests keep their cluster in another directory.
        let logs = NodeLogs::below(if cluster.dir().starts_with(dir.path()) { dir.path() } else { cluster.dir() });
        let stage = Self { cluster, tls, signer, _logs: logs, _dir: dir };
        if is_a_cluster {
            stage.settled().await?;
        }
        Ok(stage)
    }

    /// The configuration of a node, for the command line.
    pub fn config_file(&self, node: NodeId) -> String {
        self.cluster.dir().join(format!("node-{node}/campanile.toml")).display().to_string()
    }

    /// A token of `name`, issued now.
    pub fn credentials(&self, name: &str) -> Result<Credentials> {
        Ok(self.signer.credentials(&user(name))?)
    }

    /// The same as text.
    pub fn token(&self, name: &str) -> Result<String> {
        match self.credentials(name)? {
            Credentials::Token(token) => Ok(token),
            _ => bail!("the stage signs tokens"),
        }
    }

    /// All incidents, those that are over too, as this node tells them.
    pub async fn incidents(&self, node: NodeId) -> Result<Vec<IncidentInfo>> {
        Ok(self.cluster.admin(node)?.get("/v1/incidents?all=true").await?)
    }

    /// `name` logs in on `node`, by this device.
    pub async fn logged_in(&self, name: &str, device: &str, node: NodeId) -> Result<Raw> {
        self.let_in(&self.token(name)?, device, node).await.with_context(|| format!("{name} logs in"))
    }

    /// The same with a token, of any app.
    pub async fn let_in(&self, token: &str, device: &str, node: NodeId) -> Result<Raw> {
        let mut raw = Raw::connect(&self.cluster.client_url(node)?, self.cluster.ca_pem()).await?;
        let hello = raw.login(token, device).await?;
        ensure!(hello["type"] == "hello", "{hello}");
        Ok(raw)
    }

    /// How `name` connects, trying the given nodes in turn.
    pub fn options(&self, name: &str, nodes: &[NodeId]) -> Result<ClientOptions> {
        let urls = nodes.iter().map(|node| self.cluster.client_url(*node)).collect::<Result<Vec<_>, _>>()?;
        let credentials = self.credentials(name)?;
        let mut options = ClientOptions::new(urls, self.tls.clone(), credentials, DeviceId::new(format!("{name}-1"))?);
        options.connect_timeout = DEADLINE;
        options.request_timeout = DEADLINE;
        Ok(options)
    }

    pub async fn connect(&self, name: &str, nodes: &[NodeId]) -> Result<(Client, Events)> {
        Client::connect(self.options(name, nodes)?).await.with_context(|| format!("{name} connects"))
    }

    /// Waits until each shard has its preferred leader. The metadata leader adds up all nodes' counts, from zero.
    pub async fn settled(&self) -> Result<()> {
        until("who leads is who is to lead", async || {
            let shards = self.cluster.admin(1)?.status().await?.cluster.shards;
            Ok(shards.iter().all(|shard| shard.leader.is_some() && shard.leader == shard.preferred))
        })
        .await
    }

    /// Waits until a new cluster has marked its app's index of addresses as complete, which it does by itself.
    pub async fn addresses_indexed(&self) -> Result<()> {
        let has_done =
            |node| std::fs::read_to_string(self.cluster.log(node)).is_ok_and(|log| log.contains("addresses_indexed"));
        until("the addresses are indexed", async || Ok(self.cluster.nodes().into_iter().any(has_done))).await
    }

    /// Waits until all running nodes that hold a shard have applied the same there, and their state digests are equal.
    pub async fn equal_digests(&mut self) -> Result<()> {
        let started = Instant::now();
        let mut pauses = PollPauses::default();
        loop {
            let mut all = Vec::new();
            for node in self.cluster.nodes() {
                if self.cluster.is_running(node) {
                    all.extend(self.cluster.admin(node)?.digests().await?);
                }
            }
            all.sort_by_key(|digest| digest.shard);
            if all.chunk_by(|one, other| one.shard == other.shard).all(|of| of.iter().all(|digest| *digest == of[0])) {
                return Ok(());
            }
            ensure!(started.elapsed() < DEADLINE, "replicas differ: {all:?}");
            pauses.pause().await;
        }
    }
}

/// Whether this rule has opened an incident.
pub async fn has_incident(stage: &TestStage, rule: &str) -> Result<bool> {
    Ok(stage.incidents(1).await?.iter().any(|incident| incident.rule == rule))
}

/// The pause between steps of a test's background load, such as a writer. Without it, that takes the whole machine.
pub async fn breath() {
    tokio::time::sleep(Duration::from_millis(30)).await;
}

/// How many times as much as in a usual run a journey has of everything: `JOURNEY_SCALE`, 1 unless it is set.
pub fn scale() -> usize {
    std::env::var("JOURNEY_SCALE").ok().and_then(|scale| scale.parse().ok()).unwrap_or(1)
}

/// Whether the test runs in a journey: at full size, alone on the machine, with the optimised program.
pub fn is_journey() -> bool {
    scale() > 1
}

/// `usual`, or `full` with `JOURNEY_SCALE=10`: for amounts that do not grow evenly.
pub fn sized(usual: usize, full: usize) -> usize {
    if scale() == 1 { usual } else { full * scale() / 10 }
}

/// Every `step`th of many cases, beginning with the first. All of them with `JOURNEY_SCALE=10`.
pub fn sample<T>(cases: impl IntoIterator<Item = T>, step: usize) -> impl Iterator<Item = T> {
    cases.into_iter().step_by(if scale() == 1 { step } else { 1 })
}

/// Waits for a condition; `what` says what was missing.
pub async fn until<F>(what: &str, mut condition: F) -> Result<()>
where
    F: AsyncFnMut() -> Result<bool>,
{
    let deadline = DEADLINE * u32::try_from(scale())?;
    let started = Instant::now();
    let mut pauses = PollPauses::default();
    while !condition().await? {
        ensure!(started.elapsed() < deadline, "not in time: {what}");
        pauses.pause().await;
    }
    Ok(())
}

/// The code that the node ended the client with for good.
pub async fn closed(events: &mut Events) -> Result<u16> {
    let closed = async {
        while let Some(event) = events.next().await {
            if let ClientEvent::Closed { code, .. } = event {
                return Ok(code);
            }
        }
        bail!("the client ended without a word")
    };
    tokio::time::timeout(DEADLINE, closed).await.context("not closed in time")?
}

pub fn app() -> AppId {
    AppId::new("main").expect("it is a valid id")
}

pub fn user(name: &str) -> UserId {
    UserId::new(name).expect("tests use valid names")
}

/// Writes a file that only its owner may read.
pub fn secret(path: &Path, text: &str) -> Result<()> {
    Ok(OpenOptions::new().create_new(true).write(true).mode(0o600).open(path)?.write_all(text.as_bytes())?)
}
