//! Three nodes in one process, with real TLS on loopback and real storage. The third one stops and restarts.
#![allow(clippy::unwrap_used, reason = "this is test code outside a test function")]

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::command::{ClusterCommand, Command, ConversationCommand, UserCommand};
use chat::event::{BodyKind, SealedBody};
use chat::ids::{AppId, ClientMsgId, ConversationId, NodeId, ShardId, UserId, peer_name};
use cluster::{
    AppliedEvents, ApplyListener, Clock, Cluster, ClusterOptions, Housekeeping, Integrity, LiveAuthorities,
    LiveCertificate, Peer, PeerService, PeerTls, Scrubbing, ShardStatus, StartError, Timing, Versions,
};
use parking_lot::Mutex;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use storage::damage::{Database, StoredRecord, is_released};
use storage::{DirectoryIdentity, Engine, EngineOptions, LogPayload, LogPosition, LogRecord, NodeKey};
use uuid::Uuid;

pub(crate) const SHARDS: u16 = 2;
/// Led by the third node while all nodes are healthy.
pub(crate) const SHARD: ShardId = ShardId(2);
pub(crate) const CLUSTER: &str = "0190aaaa-0000-7000-8000-000000000002";
/// It only detects hangs.
pub(crate) const DEADLINE: Duration = Duration::from_secs(120);
/// Longer than any test takes.
pub(crate) const NEVER: Duration = Duration::from_secs(100_000);
/// The node that is damaged.
pub(crate) const DAMAGED: NodeId = 3;

#[derive(Default)]
pub(crate) struct Heard {
    /// The shards that were replaced by a copy.
    pub(crate) replaced: Mutex<Vec<ShardId>>,
    /// The peers whose connections have ended.
    pub(crate) lost: Mutex<Vec<NodeId>>,
}

impl ApplyListener for Heard {
    fn applied(&self, _: ShardId, _: u64, _: AppliedEvents) {}
    fn jumped(&self, shard: ShardId, _: u64) {
        self.replaced.lock().push(shard);
    }
    fn leadership(&self, _: ShardId, _: bool) {}
}

impl PeerService for Heard {
    fn on_message(&self, _: NodeId, _: Bytes) {}
    fn lost(&self, peer: NodeId) {
        self.lost.lock().push(peer);
    }
}

pub(crate) struct Node {
    pub(crate) cluster: Cluster,
    pub(crate) engine: Engine,
    pub(crate) heard: Arc<Heard>,
}

/// Three nodes in one process. The third one stops and restarts.
pub(crate) struct Stage {
    dir: tempfile::TempDir,
    issuer: CertifiedIssuer<'static, KeyPair>,
    /// The addresses at which the other nodes reach each node. A node itself listens on those in `listens`.
    pub(crate) peers: Vec<Peer>,
    listens: Vec<SocketAddr>,
    pub(crate) nodes: Vec<Node>,
    sent: u128,
    /// Garbage collection is switched off on the damaged node.
    housekeeping: Housekeeping,
}

impl Stage {
    pub(crate) async fn start() -> Self {
        Self::with(Housekeeping::default()).await
    }

    pub(crate) async fn with(housekeeping: Housekeeping) -> Self {
        let mut stage = Self::without_nodes(housekeeping);
        stage.begin().await;
        stage
    }

    pub(crate) fn without_nodes(housekeeping: Housekeeping) -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
        let peers = crate::three_nodes::free_peers(3);
        let listens = peers.iter().map(|peer| peer.address.parse().unwrap()).collect();
        let dir = tempfile::tempdir().unwrap();
        Self { dir, issuer, peers, listens, nodes: Vec::new(), sent: 0, housekeeping }
    }

    /// Starts the nodes. The founding records the addresses in `peers`.
    pub(crate) async fn begin(&mut self) {
        for node in 1..=3 {
            Engine::create(&self.engine_options(node)).unwrap();
            let node = self.open(node).await.unwrap();
            self.nodes.push(node);
        }
        found(self.nodes.iter().map(|node| &node.cluster)).await;
        let home = ["alice", "bob"].map(user);
        for user in home {
            let command = UserCommand::CreateAccount { password: None };
            self.nodes[0].cluster.submit(SHARD, Command::User { app: app(), user, command }).await.unwrap();
        }
    }

    pub(crate) fn data_dir(&self, node: NodeId) -> PathBuf {
        self.dir.path().join(format!("node-{node}"))
    }

    pub(crate) fn engine_options(&self, node: NodeId) -> EngineOptions {
        EngineOptions {
            dir: self.data_dir(node),
            node_key: NodeKey::from_bytes([node as u8; 32]),
            identity: DirectoryIdentity { cluster: CLUSTER.to_owned(), node, name: format!("node-{node}") },
            cache_bytes: 8 * 1024 * 1024,
        }
    }

    pub(crate) async fn open(&self, node: NodeId) -> Result<Node, String> {
        self.open_with(node, |_| {}).await
    }

    /// Starts a node. `prepare` runs before the node connects to the others.
    pub(crate) async fn open_with(&self, node: NodeId, prepare: impl FnOnce(&Engine)) -> Result<Node, String> {
        self.wait_released(node).await;
        let key = KeyPair::generate().unwrap();
        let params = CertificateParams::new(vec![peer_name(CLUSTER, node)]).unwrap();
        let certificate = params.signed_by(&key, &self.issuer).unwrap();
        let engine = Engine::open(self.engine_options(node)).map_err(|error| error.to_string())?;
        prepare(&engine);
        let options = ClusterOptions {
            founding_level: chat::level::NEWEST,
            node,
            cluster: CLUSTER.to_owned(),
            members: self.peers.clone(),
            joined: false,
            housekeeping: match node {
                DAMAGED => Housekeeping { collect_every: NEVER, ..self.housekeeping },
                _ => self.housekeeping,
            },
            versions: Versions::default(),
            level: chat::level::NEWEST,
            shards: SHARDS,
            listen: self.listens[node as usize - 1],
            tls: PeerTls {
                ca: LiveAuthorities::new(vec![self.issuer.der().clone()]).unwrap(),
                certificate: LiveCertificate::new(
                    vec![certificate.der().clone()],
                    key.serialize_der().try_into().unwrap(),
                )
                .unwrap(),
            },
            timing: Timing::default(),
            engine: engine.clone(),
            clock: Clock::default(),
            scrub: Scrubbing { every: Duration::ZERO, bytes_per_s: u64::MAX },
            copy_bytes_per_s: chat::limits::COPY_BYTES_PER_S,
        };
        let heard = Arc::new(Heard::default());
        match Cluster::start(options, heard.clone(), heard.clone()).await {
            Ok(cluster) => Ok(Node { cluster, engine, heard }),
            Err(error) => {
                close(engine).await;
                Err(match error {
                    StartError::Storage(error) => error.to_string(),
                    error => error.to_string(),
                })
            }
        }
    }

    /// Waits until the node has released its directory and then its database. Requests that are still running keep them
    /// for a moment after the node has stopped.
    pub(crate) async fn wait_released(&self, node: NodeId) {
        let dir = self.data_dir(node);
        let lock = dir.join("lock");
        until("the directory is free", || std::fs::File::open(&lock).unwrap().try_lock().is_ok()).await;
        until("the database is released", || is_released(&dir)).await;
    }

    pub(crate) fn damaged(&self) -> &Cluster {
        &self.nodes[2].cluster
    }

    pub(crate) fn status(&self) -> ShardStatus {
        self.damaged().status().shards.into_iter().find(|shard| shard.shard == SHARD).unwrap()
    }

    pub(crate) fn integrity(&self) -> Integrity {
        self.status().integrity
    }

    pub(crate) async fn stop_damaged(&mut self) {
        let Node { cluster, engine, .. } = self.nodes.pop().unwrap();
        cluster.shutdown().await;
        close(engine).await;
        self.wait_released(DAMAGED).await;
    }

    pub(crate) async fn start_damaged(&mut self) {
        let node = self.open(DAMAGED).await.unwrap();
        self.nodes.push(node);
    }

    /// Stops all nodes, lets `change` work on the directory of each, and starts them again.
    pub(crate) async fn restart_all(&mut self, change: impl Fn(&Self, NodeId)) {
        for Node { cluster, engine, .. } in std::mem::take(&mut self.nodes) {
            cluster.shutdown().await;
            close(engine).await;
        }
        for node in 1..=3 {
            self.wait_released(node).await;
            change(self, node);
            let node = self.open(node).await.unwrap();
            self.nodes.push(node);
        }
    }

    pub(crate) fn status_of(&self, node: NodeId) -> ShardStatus {
        self.nodes[node as usize - 1].cluster.status().shards.into_iter().find(|shard| shard.shard == SHARD).unwrap()
    }

    pub(crate) async fn restart(&mut self, node: NodeId) {
        let at = node as usize - 1;
        let Node { cluster, engine, .. } = self.nodes.remove(at);
        cluster.shutdown().await;
        close(engine).await;
        self.wait_released(node).await;
        let node = self.open(node).await.unwrap();
        self.nodes.insert(at, node);
    }

    /// Sends messages through node 1, each of which must be acknowledged.
    pub(crate) async fn send(&mut self, count: usize) {
        for _ in 0..count {
            self.sent += 1;
            let command = send(self.sent);
            let proposed = self.nodes[0].cluster.submit(SHARD, command).await.unwrap();
            assert!(matches!(proposed.outcome, chat::command::Outcome::Applied { .. }), "{proposed:?}");
        }
    }

    /// Flips a bit in every record of the stopped node that matches `pick`. Returns these records.
    pub(crate) async fn flip(&self, pick: impl Fn(&StoredRecord) -> bool) -> Vec<StoredRecord> {
        self.flip_of(DAMAGED, pick).await
    }

    pub(crate) async fn flip_of(&self, node: NodeId, pick: impl Fn(&StoredRecord) -> bool) -> Vec<StoredRecord> {
        self.wait_released(node).await;
        let database = Database::open(&self.data_dir(node)).unwrap();
        let picked: Vec<_> = database.records().unwrap().into_iter().filter(|record| pick(record)).collect();
        database.flip(&picked).unwrap();
        picked
    }

    /// Checks that every record is read, that no damage remains, and that all replicas are equal.
    pub(crate) async fn scrubbed_and_equal(&self, what: &str) {
        self.damaged().scrub();
        until(&format!("{what}: the scrub ends"), || self.damaged().status().scrub.at.is_none()).await;
        assert_eq!(self.damaged().status().scrub.failed, None);
        until(&format!("{what}: nothing is damaged any more"), || self.integrity().pending == 0).await;
        for shard in 0..=SHARDS {
            self.equal(ShardId(shard), what).await;
        }
        // A second scrub must find no damage.
        let found = self.integrity().found;
        self.damaged().scrub();
        until(&format!("{what}: the second scrub ends"), || self.damaged().status().scrub.at.is_none()).await;
        assert_eq!((self.damaged().status().scrub.damaged, self.integrity().found), (0, found), "{what}");
    }
}

impl Stage {
    /// Compares all replicas once all nodes are connected. None may differ.
    pub(crate) async fn equal(&self, shard: ShardId, what: &str) {
        let started = Instant::now();
        loop {
            let comparison = self.nodes[0].cluster.verify(shard).await.unwrap();
            assert!(comparison.divergent().is_empty(), "{what}: {comparison:?}");
            if comparison.silent().is_empty() {
                return;
            }
            assert!(started.elapsed() < DEADLINE, "{what}: {comparison:?}");
        }
    }

    pub(crate) async fn stop(self) {
        for Node { cluster, engine, .. } in self.nodes {
            cluster.shutdown().await;
            close(engine).await;
        }
    }
}

/// Founds the cluster through the first of the nodes, and returns once all are open.
pub(crate) async fn found(nodes: impl IntoIterator<Item = &Cluster>) {
    let nodes: Vec<_> = nodes.into_iter().collect();
    found_at(nodes[0], chat::level::NEWEST).await;
    for node in nodes {
        node.opened().await;
    }
}

pub(crate) async fn found_at(node: &Cluster, level: u16) {
    let nodes = node.peers().into_iter().map(|peer| (peer.node, peer.address)).collect();
    let cluster = node.cluster().to_owned();
    let found = ClusterCommand::FoundAt { cluster, shards: node.shards(), stream_epoch: 1, nodes, level };
    node.submit(ShardId::META, Command::Cluster(found)).await.unwrap();
}

pub(crate) async fn close(engine: Engine) {
    tokio::task::spawn_blocking(move || engine.close()).await.unwrap();
}

pub(crate) async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let started = Instant::now();
    let mut looks = tokio::time::interval(Duration::from_millis(20));
    while !condition() {
        assert!(started.elapsed() < DEADLINE, "not in time: {what}");
        looks.tick().await;
    }
}

pub(crate) fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

pub(crate) fn app() -> AppId {
    AppId::new("main").unwrap()
}

pub(crate) fn conversation() -> ConversationId {
    ConversationId::private(user("alice"), user("bob"))
}

pub(crate) fn send(id: u128) -> Command {
    let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from(format!("message {id}")) };
    let command = ConversationCommand::Send {
        client_msg_id: ClientMsgId(Uuid::from_u128(id)),
        digest: [1; 16],
        body,
        relations: None,
    };
    Command::Conversation { app: app(), conversation: conversation(), actor: user("alice"), command }
}

pub(crate) fn is(space: &'static str, key: &'static str) -> impl Fn(&StoredRecord) -> bool {
    move |record| record.shard == SHARD && record.space == space && (key.is_empty() || record.key == key)
}

/// Appends the entry that a leader sent just before the node stopped.
pub(crate) async fn append_one(options: EngineOptions, shard: ShardId) -> LogPosition {
    let work = move || {
        let engine = Engine::open(options).unwrap();
        let log = engine.log(shard).unwrap();
        let last = log.bounds().last.unwrap();
        let position = LogPosition { index: last.index + 1, ..last };
        let (sender, durable) = std::sync::mpsc::sync_channel(1);
        let record = Arc::new(LogRecord { position, payload: LogPayload::Blank });
        log.append(vec![record], Box::new(move |result| sender.send(result).unwrap())).unwrap();
        durable.recv_timeout(DEADLINE).unwrap().unwrap();
        drop(log);
        engine.close();
        position
    };
    tokio::task::spawn_blocking(work).await.unwrap()
}
