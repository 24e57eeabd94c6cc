//! Replicas of all shards in one process, with real TLS on loopback and real storage. Long because all scenarios use
//! the same nodes.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use bytestring::ByteString;
use chat::command::{ClusterCommand, Command, ConversationCommand, NodeFacts, Outcome, UserCommand};
use chat::errors::ErrorCode;
use chat::event::{BodyKind, Committed, Event, SealedBody, SequencedEvent};
use chat::ids::{AppId, ClientMsgId, ConversationId, NodeId, ShardId, UserId, peer_name};
use chat::level::{NEWEST, SERVED};
use chat::state::query;
use cluster::{
    AppliedEvents, ApplyListener, Clock, Cluster, ClusterOptions, Housekeeping, LiveAuthorities, LiveCertificate, Peer,
    PeerService, PeerTls, ProposeError, Scrubbing, ShardStatus, StartError, Timing, Versions,
};
use futures_util::FutureExt;
use parking_lot::Mutex;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use storage::{DirectoryIdentity, Engine, EngineOptions, NodeKey};
use uuid::Uuid;

use crate::support::{DEADLINE, found, found_at, until};

pub(crate) const SHARDS: u16 = 4;
pub(crate) const CLUSTER: &str = "0190aaaa-0000-7000-8000-000000000001";

fn written(event: &SequencedEvent) -> String {
    format!("{} in {}", event.seq, event.conversation)
}

/// Records the seq of every received message, by conversation.
#[derive(Default)]
pub(crate) struct Heard(pub(crate) Mutex<Vec<(ConversationId, u64)>>);

impl ApplyListener for Heard {
    /// Ignores events without a body or a frame.
    fn applied(&self, _: ShardId, _: u64, applied: AppliedEvents) {
        let mut heard = self.0.lock();
        for (place, event) in applied.events.iter().enumerate() {
            let Committed::Sequenced(event) = event else { continue };
            let is_whole = match (applied.frames.get(place).and_then(Option::as_ref), &event.event) {
                (Some(frame), _) => *frame == written(event),
                (None, Event::Message { body, .. }) => body.is_some(),
                (None, _) => true,
            };
            if is_whole {
                heard.push((event.conversation.clone(), event.seq));
            }
        }
    }
    fn frame(&self, event: &SequencedEvent) -> Option<ByteString> {
        // Some messages cannot be decrypted.
        (!event.seq.is_multiple_of(5)).then(|| written(event).into())
    }
    fn jumped(&self, _: ShardId, _: u64) {}
    fn leadership(&self, _: ShardId, _: bool) {}
}

/// Records the received peer messages and the lost connections.
#[derive(Default)]
pub(crate) struct Notes(Mutex<Vec<String>>);

impl PeerService for Notes {
    fn on_message(&self, from: NodeId, note: Bytes) {
        self.0.lock().push(format!("{from}: {}", String::from_utf8_lossy(&note)));
    }
    fn lost(&self, peer: NodeId) {
        self.0.lock().push(format!("lost {peer}"));
    }
}

pub(crate) struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl Authority {
    pub(crate) fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self { issuer: CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap() }
    }

    fn tls(&self, node: NodeId) -> PeerTls {
        let key = KeyPair::generate().unwrap();
        let certificate =
            CertificateParams::new(vec![peer_name(CLUSTER, node)]).unwrap().signed_by(&key, &self.issuer).unwrap();
        PeerTls {
            ca: LiveAuthorities::new(vec![self.issuer.der().clone()]).unwrap(),
            certificate: LiveCertificate::new(vec![certificate.der().clone()], key.serialize_der().try_into().unwrap())
                .unwrap(),
        }
    }
}

fn engine_options(dir: &Path, node: NodeId) -> EngineOptions {
    EngineOptions {
        dir: dir.join(format!("node-{node}")),
        node_key: NodeKey::from_bytes([node as u8; 32]),
        identity: DirectoryIdentity { cluster: CLUSTER.to_owned(), node, name: format!("node-{node}") },
        cache_bytes: 8 * 1024 * 1024,
    }
}

/// The difference between a node and the others.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Kind {
    Founder,
    Joiner,
    Speaking(Versions),
    /// The node runs a build that supports feature levels up to this one.
    Supporting(u16),
    /// The node copies shards to others at this rate.
    Copying(u64),
}

pub(crate) struct Node {
    pub(crate) cluster: Cluster,
    pub(crate) engine: Engine,
    pub(crate) heard: Arc<Heard>,
    notes: Arc<Notes>,
}

impl Node {
    pub(crate) async fn start(dir: &Path, authority: &Authority, peers: &[Peer], node: NodeId) -> Self {
        Self::start_with(dir, authority, peers, node, Timing::default()).await
    }

    async fn start_with(dir: &Path, authority: &Authority, peers: &[Peer], node: NodeId, timing: Timing) -> Self {
        Self::begin(dir, authority, peers, node, timing, Kind::Founder).await
    }

    pub(crate) async fn start_copying(
        dir: &Path,
        authority: &Authority,
        peers: &[Peer],
        node: NodeId,
        bytes_per_s: u64,
    ) -> Self {
        Self::begin(dir, authority, peers, node, Timing::default(), Kind::Copying(bytes_per_s)).await
    }

    async fn start_speaking(
        dir: &Path,
        authority: &Authority,
        peers: &[Peer],
        node: NodeId,
        versions: Versions,
    ) -> Self {
        Self::begin(dir, authority, peers, node, Timing::default(), Kind::Speaking(versions)).await
    }

    /// Starts a node that joins an existing cluster.
    pub(crate) async fn join(dir: &Path, authority: &Authority, peers: &[Peer], node: NodeId) -> Self {
        Self::begin(dir, authority, peers, node, Timing::default(), Kind::Joiner).await
    }

    async fn begin(
        dir: &Path,
        authority: &Authority,
        peers: &[Peer],
        node: NodeId,
        timing: Timing,
        kind: Kind,
    ) -> Self {
        Self::try_begin(dir, authority, peers, node, timing, kind).await.unwrap()
    }

    async fn try_begin(
        dir: &Path,
        authority: &Authority,
        peers: &[Peer],
        node: NodeId,
        timing: Timing,
        kind: Kind,
    ) -> Result<Self, StartError> {
        if !dir.join(format!("node-{node}")).exists() {
            Engine::create(&engine_options(dir, node)).unwrap();
        }
        let engine = Engine::open(engine_options(dir, node)).unwrap();
        let heard = Arc::new(Heard::default());
        let options = ClusterOptions {
            founding_level: NEWEST,
            node,
            cluster: CLUSTER.to_owned(),
            members: peers.to_vec(),
            joined: kind == Kind::Joiner,
            shards: SHARDS,
            listen: peers.iter().find(|peer| peer.id == node).unwrap().address.parse().unwrap(),
            tls: authority.tls(node),
            timing,
            housekeeping: Housekeeping::default(),
            versions: if let Kind::Speaking(versions) = kind { versions } else { Versions::default() },
            level: if let Kind::Supporting(level) = kind { level } else { NEWEST },
            engine: engine.clone(),
            clock: Clock::default(),
            scrub: Scrubbing::default(),
            copy_bytes_per_s: if let Kind::Copying(rate) = kind { rate } else { chat::limits::COPY_BYTES_PER_S },
        };
        let notes = Arc::new(Notes::default());
        match Cluster::start(options, heard.clone(), notes.clone()).await {
            Ok(cluster) => Ok(Self { cluster, engine, heard, notes }),
            Err(error) => {
                tokio::task::spawn_blocking(move || engine.close()).await.unwrap();
                Err(error)
            }
        }
    }

    pub(crate) async fn stop(self) {
        self.cluster.shutdown().await;
        tokio::task::spawn_blocking(move || self.engine.close()).await.unwrap();
    }
}

/// Peers whose ports stay free while a node is down: they are below those of outgoing connections. A listener on the
/// first of ten ports reserves them, as in local clusters of other tests.
pub(crate) fn free_peers(count: u64) -> Vec<Peer> {
    static RESERVED: Mutex<Vec<TcpListener>> = Mutex::new(Vec::new());
    let listen = |port: u16| TcpListener::bind(("127.0.0.1", port)).ok();
    let reserve = |first: u16| {
        RESERVED.lock().push(listen(first)?);
        listen(first + 2)?.local_addr().ok()
    };
    let addresses = (10_000..30_000).step_by(10).filter_map(reserve);
    (1..=count).zip(addresses).map(|(id, address)| Peer { id, address: address.to_string() }).collect()
}

pub(crate) fn user(name: &str) -> UserId {
    UserId::new(name).unwrap()
}

pub(crate) fn app() -> AppId {
    AppId::new("main").unwrap()
}

pub(crate) fn send(author: &str, peer: &str, id: u128) -> (ConversationId, Command) {
    let conversation = ConversationId::private(user(author), user(peer));
    let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from(format!("message {id}")) };
    let command = ConversationCommand::Send {
        client_msg_id: ClientMsgId(Uuid::from_u128(id)),
        digest: [1; 16],
        body,
        relations: None,
    };
    let command =
        Command::Conversation { app: app(), conversation: conversation.clone(), actor: user(author), command };
    (conversation, command)
}

/// The number that a command got. It may count as a duplicate, because `submit` repeats it if the leader changes.
#[allow(clippy::panic, reason = "a test fails by panicking")]
fn seq_of(outcome: &Outcome) -> u64 {
    let Outcome::Applied { seq, .. } = outcome else { panic!("{outcome:?}") };
    *seq
}

pub(crate) fn leaders_known(nodes: &[&Node]) -> bool {
    nodes.iter().all(|node| node.cluster.status().shards.iter().all(|shard| shard.leader.is_some()))
}

/// Founds a cluster of three nodes and waits until every shard has a leader.
async fn three(dir: &Path, authority: &Authority, peers: &[Peer], timing: Timing) -> Vec<Node> {
    let mut nodes = Vec::new();
    for id in 1..=3 {
        nodes.push(Node::start_with(dir, authority, peers, id, timing).await);
    }
    until("leaders", || leaders_known(&nodes.iter().collect::<Vec<_>>())).await;
    found(nodes.iter().map(|node| &node.cluster)).await;
    nodes
}

/// Waits until all replicas have applied the same entries and their states are equal. The cluster itself may still
/// write something.
async fn equal_digests(nodes: &[&Node]) {
    let started = Instant::now();
    for shard in (0..=SHARDS).map(ShardId) {
        loop {
            let mut digests = Vec::new();
            for node in nodes {
                node.cluster.read_barrier(shard).await.unwrap();
                digests.push(node.cluster.digest(shard).await.unwrap());
            }
            if digests.iter().all(|digest| digest == &digests[0]) {
                break;
            }
            assert!(started.elapsed() < DEADLINE, "{digests:?}");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

/// Long because it is one scenario in phases: each phase reads what the previous one has written.
#[tokio::test(flavor = "multi_thread")]
async fn what_is_acked_survives_a_node_and_reaches_every_replica_once() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(3);
    let mut nodes = three(dir.path(), &authority, &peers, Timing::default()).await;
    let connected = |cluster: &Cluster| cluster.status().peers.iter().all(|peer| peer.connected);
    until("connections", || connected(&nodes[0].cluster)).await;
    let sent: Vec<String> = (0..300).map(|n| format!("1: {n}")).collect();
    for n in 0..300 {
        nodes[0].cluster.send_message(3, Bytes::from(n.to_string())).unwrap();
    }
    until("peer messages, in order", || *nodes[2].notes.0.lock() == sent).await;

    // Every node accepts commands for every shard, and a repeated id has a single effect.
    let mut acked = Vec::new();
    for id in 0..60u128 {
        let (conversation, command) = send("alice", &format!("bob{}", id % 7), id);
        let node = &nodes[(id % 3) as usize];
        let shard = node.cluster.conversation_shard(&app(), &conversation);
        let first = node.cluster.submit(shard, command.clone()).await.unwrap();
        let again = nodes[((id + 1) % 3) as usize].cluster.submit(shard, command).await.unwrap();
        let seq = seq_of(&first.outcome);
        assert_eq!(again.outcome, Outcome::Applied { seq, duplicate: true });
        acked.push((conversation, seq));
    }
    equal_digests(&nodes.iter().collect::<Vec<_>>()).await;

    // One node stops, and the other two continue.
    nodes.remove(0).stop().await;
    for id in 100..130u128 {
        let (conversation, command) = send("alice", &format!("bob{}", id % 7), id);
        let shard = nodes[0].cluster.conversation_shard(&app(), &conversation);
        let proposed = nodes[(id % 2) as usize].cluster.submit(shard, command).await.unwrap();
        acked.push((conversation, seq_of(&proposed.outcome)));
    }
    // The others purge the entries that the node lacks, so that it needs a snapshot.
    for shard in (0..=SHARDS).map(ShardId) {
        for node in &nodes {
            node.cluster.read_barrier(shard).await.unwrap();
            node.cluster.compact(shard).await.unwrap();
        }
    }
    let back = Node::start(dir.path(), &authority, &peers, 1).await;
    let all = [&back, &nodes[0], &nodes[1]];
    until("leaders again", || leaders_known(&all)).await;
    equal_digests(&all).await;

    // A node that was running all the time has received each event once and in order.
    let mut heard = nodes[1].heard.0.lock().clone();
    for (conversation, seq) in &acked {
        assert_eq!(heard.iter().filter(|event| *event == &(conversation.clone(), *seq)).count(), 1);
    }
    heard.retain(|(conversation, _)| conversation == &acked[0].0);
    let seqs: Vec<u64> = heard.iter().map(|(_, seq)| *seq).collect();
    assert_eq!(seqs, (1..=seqs.len() as u64).collect::<Vec<_>>());

    // Every replica's log has the message bodies, also for entries from before the snapshot.
    let conversation = &acked[0].0;
    let shard = back.cluster.conversation_shard(&app(), conversation);
    let view = back.cluster.view(shard).unwrap();
    let located = query::locate(&view, &app(), conversation, 1, 10).unwrap();
    let query::Located::Message { log_index, .. } = &located[0] else { panic!("{located:?}") };
    assert!(back.cluster.entry(shard, *log_index).unwrap().is_some());

    // The lists were delivered to the home shards.
    let home = back.cluster.home_shard(&app(), &user("bob1"));
    back.cluster
        .submit(
            home,
            Command::User { app: app(), user: user("bob1"), command: UserCommand::CreateAccount { password: None } },
        )
        .await
        .unwrap();
    let view = back.cluster.view(home).unwrap();
    until("bob1 has a conversation", || {
        !query::conversations(&view, &app(), &user("bob1"), None, 10).unwrap().items.is_empty()
    })
    .await;
    back.stop().await;
    for node in nodes {
        node.stop().await;
    }
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}

/// The other two have committed entries that were not on the leader's disk when its process was killed. If the leader
/// returns in the same term, it must not reuse their indexes for other entries.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_comes_back_without_its_newest_entries_does_not_go_on_as_leader() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(3);
    // No other node stands for election before the old leader is back.
    let slow = Timing {
        heartbeat: Duration::from_millis(200),
        election_min: Duration::from_secs(2),
        election_max: Duration::from_secs(3),
        ..Timing::default()
    };
    let mut nodes = three(dir.path(), &authority, &peers, slow).await;
    let (conversation, first) = send("alice", "bob", 1);
    let shard = nodes[0].cluster.conversation_shard(&app(), &conversation);
    nodes[1].cluster.submit(shard, first).await.unwrap();
    equal_digests(&nodes.iter().collect::<Vec<_>>()).await;
    let leader = nodes[1].cluster.leader(shard).unwrap();
    let place = nodes.iter().position(|node| node.cluster.node() == leader).unwrap();

    // There are no writes at the moment, so the copy is what a power cut would leave.
    let home = dir.path().join(format!("node-{leader}"));
    let image = dir.path().join("image");
    copy(&home, &image);
    for seq in 2..=20 {
        let (_, command) = send("alice", "bob", u128::from(seq));
        let proposed = nodes[place].cluster.submit(shard, command).await.unwrap();
        assert_eq!(seq_of(&proposed.outcome), seq);
    }
    equal_digests(&nodes.iter().collect::<Vec<_>>()).await;
    nodes.remove(place).stop().await;
    std::fs::remove_dir_all(&home).unwrap();
    std::fs::rename(&image, &home).unwrap();
    let back = Node::start_with(dir.path(), &authority, &peers, leader, slow).await;
    back.cluster.opened().await;

    let (_, command) = send("alice", "bob", 21);
    let proposed = back.cluster.submit(shard, command).await.unwrap();
    assert_eq!(seq_of(&proposed.outcome), 21, "twenty were acked before it");
    let all = [&back, &nodes[0], &nodes[1]];
    equal_digests(&all).await;
    back.stop().await;
    for node in nodes {
        node.stop().await;
    }
}

/// The commit position is saved with the next append. After a power cut it may name entries that never reached the
/// disk.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_starts_on_a_log_that_ends_before_what_it_knows_to_be_committed() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(1);
    let node = Node::start(dir.path(), &authority, &peers, 1).await;
    found([&node.cluster]).await;
    let (conversation, first) = send("alice", "bob", 1);
    let shard = node.cluster.conversation_shard(&app(), &conversation);
    node.cluster.submit(shard, first).await.unwrap();
    node.stop().await;
    let options = engine_options(dir.path(), 1);
    let save = move || {
        let engine = Engine::open(options).unwrap();
        let log = engine.log(shard).unwrap();
        let last = log.bounds().last.unwrap();
        log.save_committed(Some(storage::LogPosition { index: last.index + 2, ..last })).unwrap();
        engine.close();
    };
    tokio::task::spawn_blocking(save).await.unwrap();

    let node = Node::start(dir.path(), &authority, &peers, 1).await;
    let proposed = node.cluster.submit(shard, send("alice", "bob", 2).1).await.unwrap();
    assert_eq!(proposed.outcome, Outcome::Applied { seq: 2, duplicate: false });
    node.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_whose_state_differs_is_found_and_named() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(3);
    let mut nodes = three(dir.path(), &authority, &peers, Timing::default()).await;
    let (conversation, command) = send("alice", "bob", 1);
    let shard = nodes[0].cluster.conversation_shard(&app(), &conversation);
    nodes[0].cluster.submit(shard, command).await.unwrap();
    until("all are reached", || nodes[0].cluster.status().peers.iter().all(|peer| peer.connected)).await;
    let equal = nodes[0].cluster.verify(shard).await.unwrap();
    assert_eq!((equal.divergent(), equal.silent(), equal.replicas.len()), (vec![], vec![], 3), "{equal:?}");

    // Changes one replica's state without the log, in a way that every seal still opens.
    nodes.pop().unwrap().stop().await;
    let silent = nodes[0].cluster.verify(shard).await.unwrap();
    assert_eq!((silent.divergent(), silent.silent()), (vec![], vec![3]));
    let engine = Engine::open(engine_options(dir.path(), 3)).unwrap();
    let state = engine.state(shard).unwrap();
    let forged = (Bytes::from_static(b"\xffforged"), Some(Bytes::from_static(b"what nobody proposed")));
    state.apply([forged], state.applied()).unwrap();
    drop(state);
    tokio::task::spawn_blocking(move || engine.close()).await.unwrap();
    nodes.push(Node::start(dir.path(), &authority, &peers, 3).await);
    until("leaders again", || leaders_known(&nodes.iter().collect::<Vec<_>>())).await;
    // The node may know its leaders before the comparing node has reconnected to it.
    until("node 3 is reached", || nodes[0].cluster.status().peers.iter().all(|peer| peer.connected)).await;

    let comparison = nodes[0].cluster.verify(shard).await.unwrap();
    assert_eq!((comparison.divergent(), comparison.silent()), (vec![3], vec![]), "{comparison:?}");
    let diverged = |node: &Node| node.cluster.status().shards[usize::from(shard.0)].diverged;
    assert_eq!(diverged(&nodes[2]), Some(comparison.index));
    assert_eq!((diverged(&nodes[0]), diverged(&nodes[1])), (None, None));
    for node in nodes {
        node.stop().await;
    }
}

pub(crate) async fn of_cluster(node: &Node, command: ClusterCommand) -> Outcome {
    node.cluster.submit(ShardId::META, Command::Cluster(command)).await.unwrap().outcome
}

/// Waits until every node sees exactly these voters in every shard, and one of them leads.
async fn held_by(what: &str, nodes: &[&Node], voters: &[NodeId]) {
    until(what, || {
        nodes.iter().all(|node| {
            let status = node.cluster.status();
            let led = |shard: &ShardStatus| shard.leader.is_some_and(|leader| voters.contains(&leader));
            status.shards.iter().all(|shard| shard.voters == voters && shard.learners.is_empty() && led(shard))
                && status.peers.iter().all(|peer| peer.state == "active")
        })
    })
    .await;
}

/// Writes at least 50 messages, until `stop` is set, through all leaders. Returns the number of acknowledged messages,
/// which have no gap.
async fn write_until(clusters: Vec<Cluster>, stop: Arc<AtomicBool>) -> u64 {
    let mut acked = 0;
    while acked < 50 || !stop.load(Ordering::Relaxed) {
        let (conversation, command) = send("alice", "bob", u128::from(acked) + 1);
        let via = &clusters[acked as usize % clusters.len()];
        let shard = via.conversation_shard(&app(), &conversation);
        let outcome = via.submit(shard, command).await.map(|proposed| proposed.outcome).unwrap();
        acked += 1;
        // The first attempt may already have succeeded.
        assert!(matches!(outcome, Outcome::Applied { seq, .. } if seq == acked), "lost or doubled: {outcome:?}");
    }
    acked
}

/// Long because it is one scenario: the cluster grows from one node to three, and shrinks to the two others.
#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_of_one_grows_and_its_first_node_leaves_while_it_is_written_to() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(3);
    let first = Node::start(dir.path(), &authority, &peers[..1], 1).await;
    until("leaders", || leaders_known(&[&first])).await;
    found([&first.cluster]).await;
    let expires_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64 + 3_600_000;
    of_cluster(&first, ClusterCommand::AddJoinToken { secret: [1; 32], expires_ms, uses: 2 }).await;
    let stop = Arc::new(AtomicBool::new(false));
    let writing = tokio::spawn(write_until(vec![first.cluster.clone()], stop.clone()));

    let mut nodes = vec![first];
    for id in [2u64, 3] {
        let facts = NodeFacts { peer: peers[id as usize - 1].address.to_string(), ..NodeFacts::default() };
        let join = ClusterCommand::JoinNode { secret: [1; 32], key: [id as u8; 32], facts };
        assert_eq!(seq_of(&of_cluster(&nodes[0], join).await), id);
        nodes.push(Node::join(dir.path(), &authority, &peers[..id as usize], id).await);
        let all: Vec<NodeId> = (1..=id).collect();
        held_by(&format!("{id} nodes"), &nodes.iter().collect::<Vec<_>>(), &all).await;
    }
    stop.store(true, Ordering::Relaxed);
    let acked = writing.await.unwrap();
    equal_digests(&nodes.iter().collect::<Vec<_>>()).await;

    // The founding node leaves for good.
    let again = nodes[1].cluster.clone();
    let first = nodes.remove(0);
    assert_eq!(
        of_cluster(&nodes[0], ClusterCommand::RemoveNode { node: 1 }).await,
        Outcome::Applied { seq: 0, duplicate: false }
    );
    held_by("two others", &nodes.iter().collect::<Vec<_>>(), &[2, 3]).await;
    tokio::time::timeout(DEADLINE, first.cluster.expelled()).await.expect("node 1 learned of its removal");
    first.stop().await;
    let (conversation, command) = send("alice", "bob", u128::from(acked) + 1);
    let shard = again.conversation_shard(&app(), &conversation);
    let proposed = again.submit(shard, command).await.unwrap();
    assert_eq!(seq_of(&proposed.outcome), acked + 1);
    equal_digests(&nodes.iter().collect::<Vec<_>>()).await;
    drop(again);
    for node in nodes {
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_of_two_releases_speak_what_both_know_or_say_who_is_to_be_upgraded() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(2);
    let start = |node, oldest, newest| {
        let versions = Versions { oldest, newest };
        Node::start_speaking(dir.path(), &authority, &peers, node, versions)
    };
    let seen = |by: &Node, node: NodeId| by.cluster.status().peers.into_iter().find(|peer| peer.node == node).unwrap();
    let old = start(1, 10, 10).await;
    let new = start(2, 10, 11).await;
    until("both are connected", || seen(&old, 2).connected && seen(&new, 1).connected).await;
    assert_eq!((seen(&old, 2).version, seen(&new, 1).version), (Some(10), Some(10)));
    until("leaders", || leaders_known(&[&old, &new])).await;
    new.stop().await;

    let newer = start(2, 11, 12).await;
    until("both report the reason", || seen(&old, 2).refused.is_some() && seen(&newer, 1).refused.is_some()).await;
    for why in [seen(&old, 2), seen(&newer, 1)].map(|peer| peer.refused.unwrap()) {
        assert!(why.contains("upgrade node 1 to a release that speaks version 11"), "{why}");
    }
    assert!(!seen(&old, 2).connected && !seen(&newer, 1).connected);
    old.stop().await;
    newer.stop().await;
}

async fn describe(by: &Node, node: NodeId, level: u16) {
    of_cluster(by, ClusterCommand::DescribeBuild { node, level, version: format!("0.{level}.0") }).await;
}

fn has_level(node: &Node, level: u16) -> bool {
    (0..=SHARDS).all(|shard| query::level(&node.cluster.view(ShardId(shard)).unwrap()).unwrap() == level)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_cluster_refuses_messages_removes_a_dead_node_and_opens_with_its_upgrade() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(3);
    let mut nodes = Vec::new();
    for id in 1..=3 {
        nodes.push(Node::start(dir.path(), &authority, &peers, id).await);
    }
    until("leaders", || leaders_known(&nodes.iter().collect::<Vec<_>>())).await;
    found_at(&nodes[0].cluster, 4).await;
    nodes.pop().unwrap().stop().await;
    let (conversation, message) = send("alice", "bob", 1);
    let shard = nodes[0].cluster.conversation_shard(&app(), &conversation);
    for node in &nodes {
        let refused = node.cluster.submit(shard, message.clone()).await;
        assert_eq!(refused, Err(ProposeError::NotSwitchedOn { level: SERVED }));
        describe(node, node.cluster.node(), NEWEST).await;
    }
    let raise = ClusterCommand::SetLevel { level: SERVED };
    assert_eq!(of_cluster(&nodes[0], raise.clone()).await, Outcome::Rejected(ErrorCode::Forbidden));
    seq_of(&of_cluster(&nodes[0], ClusterCommand::RemoveNode { node: 3 }).await);
    until("node 3 is removed", || nodes[0].cluster.is_removed(3)).await;
    assert_eq!(nodes[0].cluster.opened().now_or_never(), None);

    seq_of(&of_cluster(&nodes[0], raise).await);
    for node in &nodes {
        node.cluster.opened().await;
        until("the idle shards have the level", || has_level(node, SERVED)).await;
    }
    assert_eq!(seq_of(&nodes[1].cluster.submit(shard, message).await.unwrap().outcome), 1);
    equal_digests(&nodes.iter().collect::<Vec<_>>()).await;
    for node in nodes {
        node.stop().await;
    }

    let alone = Node::start(dir.path(), &authority, &peers, 1).await;
    assert_eq!(alone.cluster.opened().now_or_never(), Some(()), "a restart needs no majority");
    alone.stop().await;
}

/// One of three nodes lacks the next feature level. That level waits for it, and cannot be lowered once it is
/// enabled.
#[tokio::test(flavor = "multi_thread")]
async fn a_feature_level_waits_for_every_release_and_lets_none_go_back() {
    const NEXT: u16 = NEWEST + 1;
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(3);
    let start =
        |node, level| Node::try_begin(dir.path(), &authority, &peers, node, Timing::default(), Kind::Supporting(level));
    let mut nodes = Vec::new();
    for (node, level) in [(1, NEXT), (2, NEXT), (3, NEWEST)] {
        nodes.push(start(node, level).await.unwrap());
    }
    until("leaders", || leaders_known(&nodes.iter().collect::<Vec<_>>())).await;
    found(nodes.iter().map(|node| &node.cluster)).await;
    for (node, level) in [(1, NEXT), (2, NEXT), (3, NEWEST)] {
        describe(&nodes[0], node, level).await;
    }
    let raise = ClusterCommand::SetLevel { level: NEXT };
    assert_eq!(of_cluster(&nodes[1], raise.clone()).await, Outcome::Rejected(ErrorCode::Forbidden));
    assert_eq!(nodes[0].cluster.status().supported, NEWEST);

    // The third node is upgraded, reports that, and is stopped when the level rises.
    describe(&nodes[0], 3, NEXT).await;
    nodes.pop().unwrap().stop().await;
    assert_eq!(of_cluster(&nodes[0], raise.clone()).await, Outcome::Applied { seq: 0, duplicate: false });
    until("both know the new level", || nodes.iter().all(|node| node.cluster.level() == NEXT)).await;

    // It returns with its former build and does not know the new level. The other nodes report it.
    let behind = start(3, NEWEST).await.unwrap();
    let outgrown = tokio::time::timeout(DEADLINE, behind.cluster.outgrown()).await;
    assert_eq!(outgrown.unwrap(), NEXT);
    let refused = || nodes[0].cluster.status().peers.into_iter().find_map(|peer| peer.refused);
    until("the node is refused", || refused().is_some()).await;
    let why = refused().unwrap();
    assert!(
        why.contains(&format!("supports feature level {NEWEST}, the cluster is at {NEXT}; upgrade node 3")),
        "{why}"
    );
    behind.stop().await;

    // With the new build it is accepted. After that, the former one does not start at all.
    nodes.push(start(3, NEXT).await.unwrap());
    until("the third node knows the new level", || nodes[2].cluster.level() == NEXT).await;
    until("every shard has it", || nodes.iter().all(|node| has_level(node, NEXT))).await;
    equal_digests(&nodes.iter().collect::<Vec<_>>()).await;
    nodes.pop().unwrap().stop().await;
    let refused = start(3, NEWEST).await.err().unwrap();
    assert!(matches!(refused, StartError::Outgrown { node: 3, supports: NEWEST, level: NEXT }), "{refused}");
    for node in nodes {
        node.stop().await;
    }
}
