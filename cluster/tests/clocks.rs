//! Replicas on machines with different times, in one process: a node with a wrong clock leads no shard, and no data is
//! deleted because of it.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::command::{ClusterCommand, Command, ConversationCommand, Outcome, RetentionCommand, UserCommand};
use chat::event::{BodyKind, SealedBody};
use chat::ids::{AppId, ClientMsgId, ConversationId, NodeId, ShardId, UserId, peer_name};
use chat::retention::Retention;
use chat::state::query;
use cluster::{
    AppliedEvents, ApplyListener, Clock, ClockState, Cluster, ClusterOptions, Housekeeping, LiveAuthorities,
    LiveCertificate, Peer, PeerService, PeerTls, Scrubbing, Timing, Versions, machine_ms,
};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use storage::{DirectoryIdentity, Engine, EngineOptions, NodeKey};
use uuid::Uuid;

use crate::support::until;
use crate::three_nodes::free_peers;

const CLUSTER: &str = "0190aaaa-0000-7000-8000-000000000003";
const SHARDS: u16 = 1;
const SHARD: ShardId = ShardId(1);
const DAY: u64 = 86_400_000;

/// The time of a machine whose clock is wrong.
fn ahead_ms() -> u64 {
    machine_ms() + 400 * DAY
}

struct Deaf;

impl ApplyListener for Deaf {
    fn applied(&self, _: ShardId, _: u64, _: AppliedEvents) {}
    fn jumped(&self, _: ShardId, _: u64) {}
    fn leadership(&self, _: ShardId, _: bool) {}
}

impl PeerService for Deaf {
    fn on_message(&self, _: NodeId, _: Bytes) {}
    fn lost(&self, _: NodeId) {}
}

struct Stage {
    dir: tempfile::TempDir,
    issuer: CertifiedIssuer<'static, KeyPair>,
    peers: Vec<Peer>,
}

struct Node {
    cluster: Cluster,
    engine: Engine,
}

impl Stage {
    fn new(nodes: u64) -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
        Self { dir: tempfile::tempdir().unwrap(), issuer, peers: free_peers(nodes) }
    }

    fn engine(&self, node: NodeId, dir: &Path) -> Engine {
        let options = || EngineOptions {
            dir: dir.to_owned(),
            node_key: NodeKey::from_bytes([node as u8; 32]),
            identity: DirectoryIdentity { cluster: CLUSTER.to_owned(), node, name: format!("node-{node}") },
            cache_bytes: 8 * 1024 * 1024,
        };
        if !dir.exists() {
            Engine::create(&options()).unwrap();
        }
        Engine::open(options()).unwrap()
    }

    /// Starts a node whose machine has this time.
    async fn start(&self, node: NodeId, machine: fn() -> u64) -> Node {
        let dir = self.dir.path().join(format!("node-{node}"));
        let engine = self.engine(node, &dir);
        let others: BTreeSet<NodeId> = self.peers.iter().map(|peer| peer.id).filter(|id| *id != node).collect();
        let key = KeyPair::generate().unwrap();
        let params = CertificateParams::new(vec![peer_name(CLUSTER, node)]).unwrap();
        let chain = vec![params.signed_by(&key, &self.issuer).unwrap().der().clone()];
        let options = ClusterOptions {
            founding_level: chat::level::NEWEST,
            node,
            cluster: CLUSTER.to_owned(),
            members: self.peers.clone(),
            joined: false,
            shards: SHARDS,
            listen: self.peers.iter().find(|peer| peer.id == node).unwrap().address.parse().unwrap(),
            tls: PeerTls {
                ca: LiveAuthorities::new(vec![self.issuer.der().clone()]).unwrap(),
                certificate: LiveCertificate::new(chain, key.serialize_der().try_into().unwrap()).unwrap(),
            },
            timing: Timing::default(),
            housekeeping: Housekeeping { sweep_every: Duration::from_millis(50), ..Housekeeping::default() },
            level: chat::level::NEWEST,
            versions: Versions::default(),
            engine: engine.clone(),
            clock: Clock::open(machine, dir.join("clock"), &others),
            scrub: Scrubbing::default(),
            copy_bytes_per_s: chat::limits::COPY_BYTES_PER_S,
        };
        Node { cluster: Cluster::start(options, Arc::new(Deaf), Arc::new(Deaf)).await.unwrap(), engine }
    }
}

impl Node {
    async fn stop(self) {
        self.cluster.shutdown().await;
        tokio::task::spawn_blocking(move || self.engine.close()).await.unwrap();
    }

    fn state(&self) -> ClockState {
        self.cluster.status().clock.state
    }

    async fn submit(&self, shard: ShardId, command: Command) -> u64 {
        let proposed = self.cluster.submit(shard, command).await.unwrap();
        assert!(matches!(proposed.outcome, Outcome::Applied { .. }), "{:?}", proposed.outcome);
        self.cluster.wait_applied(shard, proposed.index).await.unwrap();
        proposed.index
    }

    /// Sends a message to `peer` and returns the time of its log entry.
    async fn say(&self, peer: &str, id: u128) -> u64 {
        let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from(format!("message {id}")) };
        let client_msg_id = ClientMsgId(Uuid::from_u128(id));
        let command = ConversationCommand::Send { client_msg_id, digest: [1; 16], body, relations: None };
        let conversation = with(peer);
        let actor = user("alice");
        let index = self.submit(SHARD, Command::Conversation { app: app(), conversation, actor, command }).await;
        self.cluster.entry(SHARD, index).unwrap().unwrap().time_ms
    }

    /// The first message to `peer` that is still stored.
    fn oldest(&self, peer: &str) -> u64 {
        query::oldest_seq(&self.cluster.view(SHARD).unwrap(), &app(), &with(peer)).unwrap()
    }
}

fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

fn app() -> AppId {
    AppId::new("main").unwrap()
}

fn with(peer: &str) -> ConversationId {
    ConversationId::private(user("alice"), user(peer))
}

/// Founds the cluster, with an app that keeps messages for 30 days, and with two users that receive messages.
async fn found(node: &Node) {
    crate::support::found([&node.cluster]).await;
    let register = ClusterCommand::RegisterApp { app: app(), token_public_key_pem: "a key".to_owned() };
    let retention = Retention { max_age_ms: Some(30 * DAY), max_count: None };
    let keep = RetentionCommand::SetApp { app: app(), retention };
    for command in [Command::Cluster(register), Command::Retention(keep)] {
        node.submit(ShardId::META, command).await;
    }
    for name in ["alice", "bob", "carol"] {
        let command = UserCommand::CreateAccount { password: None };
        node.submit(SHARD, Command::User { app: app(), user: user(name), command }).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lone_node_that_was_400_days_ahead_for_a_while_has_lost_nothing() {
    let stage = Stage::new(1);
    let node = stage.start(1, machine_ms).await;
    found(&node).await;
    for id in 0..20 {
        node.say("bob", id).await;
        node.say("carol", 100 + id).await;
    }
    until("the time is sure", || node.cluster.clock().sure_ms().is_some()).await;
    node.stop().await;

    let node = stage.start(1, ahead_ms).await;
    until("the jump is seen", || node.state() == ClockState::Jumped).await;
    assert!(node.say("bob", 20).await > machine_ms() + 399 * DAY, "it may be right");
    // The limit deletes messages in one conversation, so retention has also checked the other one.
    let retention = Some(Retention { max_age_ms: None, max_count: Some(5) });
    let keep = RetentionCommand::SetConversation { app: app(), conversation: with("carol"), retention };
    node.submit(SHARD, Command::Retention(keep)).await;
    until("retention", || node.oldest("carol") == 16).await;
    assert_eq!(node.oldest("bob"), 1);
    node.stop().await;

    let node = stage.start(1, machine_ms).await;
    let said_ms = node.say("bob", 21).await;
    assert!(said_ms < machine_ms() + DAY, "the shard does not wait for 400 days");
    assert!(node.say("bob", 22).await >= said_ms);
    assert_eq!((node.state(), node.oldest("bob")), (ClockState::Right, 1));
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn of_three_the_one_that_is_wrong_goes_by_the_others_and_leads_nothing() {
    let stage = Stage::new(3);
    let first = stage.start(1, machine_ms).await;
    let second = stage.start(2, machine_ms).await;
    let wrong = stage.start(3, ahead_ms).await;
    until("the wrong clock is detected", || wrong.state() == ClockState::Off).await;
    until("it leads nothing", || {
        wrong.cluster.status().shards.iter().all(|shard| shard.leader.is_some_and(|leader| leader != 3))
    })
    .await;
    assert_eq!((first.state(), second.state()), (ClockState::Right, ClockState::Right));
    let clock = wrong.cluster.clock();
    assert!(clock.now_ms().abs_diff(machine_ms()) < 60_000);
    assert_eq!((clock.sure_ms(), clock.judges()), (None, false));
    found(&wrong).await;
    assert!(wrong.say("bob", 1).await.abs_diff(machine_ms()) < 60_000);
    wrong.stop().await;

    // The clock was corrected.
    let right = stage.start(3, machine_ms).await;
    until("the others confirm it", || right.cluster.status().clock.others.len() == 2).await;
    assert_eq!(right.state(), ClockState::Right);
    for node in [first, second, right] {
        node.stop().await;
    }
}
