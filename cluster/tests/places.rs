//! More nodes than replicas: each shard is on three of five nodes, and every node receives the events of all shards and
//! reads them.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::command::{ClusterCommand, Command, ConversationCommand, Outcome, UserCommand};
use chat::ids::{ConversationId, NodeId, ShardId, UserId};
use chat::state::query::{self, Located};
use cluster::{Cluster, Listening};
use storage::{ShardCopy, ShardCut, SnapshotChunk, StorageError};

use crate::support::{DEADLINE, until};
use crate::three_nodes::{Authority, Node, SHARDS, app, free_peers, leaders_known, of_cluster, send, user};

const REPLICAS: usize = 3;

fn shards() -> impl Iterator<Item = ShardId> {
    (1..=SHARDS).map(ShardId)
}

async fn found(nodes: &[Node]) {
    until("leaders", || leaders_known(&nodes.iter().collect::<Vec<_>>())).await;
    crate::support::found(nodes.iter().map(|node| &node.cluster)).await;
}

/// The nodes that have a replica of the shard and read it.
fn holders(nodes: &[Node], shard: ShardId) -> BTreeSet<NodeId> {
    nodes.iter().filter(|node| node.cluster.holds(shard)).map(|node| node.cluster.node()).collect()
}

/// Subscribes the node to all conversations of alice.
async fn listen(cluster: &Cluster, conversations: &[ConversationId]) -> Vec<Listening> {
    let listening = conversations
        .iter()
        .map(|conversation| cluster.listen_for_conversation(&app(), conversation, &user("alice")))
        .collect();
    for shard in shards() {
        cluster.wait_subscribed(shard).await.unwrap();
    }
    listening
}

/// Sends messages in all conversations, through one node after the other.
async fn say(nodes: &[Node], peers: &[String], ids: std::ops::Range<u128>) {
    for id in ids {
        let (conversation, command) = send("alice", &peers[id as usize % peers.len()], id);
        let cluster = &nodes[id as usize % nodes.len()].cluster;
        let proposed = cluster.submit(cluster.conversation_shard(&app(), &conversation), command).await.unwrap();
        assert!(matches!(proposed.outcome, Outcome::Applied { .. }), "{proposed:?}");
    }
}

fn heard(node: &Node, conversation: &ConversationId) -> Vec<u64> {
    let heard = node.heard.0.lock();
    heard.iter().filter(|(at, _)| at == conversation).map(|(_, seq)| *seq).collect()
}

async fn all_heard(nodes: &[Node], conversations: &[ConversationId], through: u64) {
    for node in nodes {
        for conversation in conversations {
            let what = format!("node {} receives the events of {conversation}", node.cluster.node());
            until(&what, || heard(node, conversation).last() >= Some(&through)).await;
            assert_eq!(heard(node, conversation), (1..=through).collect::<Vec<_>>(), "{what}");
        }
    }
}

/// Users of this test's node whose home is in the shard.
fn at_home_in(cluster: &Cluster, shard: ShardId) -> impl Iterator<Item = UserId> {
    let node = cluster.node();
    let guests = (0..).map(move |number| user(&format!("guest{number}of{node}")));
    guests.filter(move |guest| cluster.home_shard(&app(), guest) == shard)
}

async fn create_account(cluster: &Cluster, shard: ShardId, user: &UserId) -> u64 {
    let command = UserCommand::CreateAccount { password: None };
    let proposed = cluster.submit(shard, Command::User { app: app(), user: user.clone(), command }).await.unwrap();
    assert!(matches!(proposed.outcome, Outcome::Applied { .. }), "{proposed:?}");
    proposed.index
}

/// The last entry of the shard that reads on this node show.
fn shown(node: &Node, shard: ShardId) -> u64 {
    node.cluster.status().shards[usize::from(shard.0)].applied
}

/// `node` does not hold the shard, and is not subscribed to the users that are written here.
async fn reads_never_go_back(node: &Node, nodes: &[Node], shard: ShardId) {
    let writer = &nodes[0].cluster;
    let mut guests = at_home_in(&node.cluster, shard);
    let _first = node.cluster.listen_for_user(&app(), &guests.next().unwrap());
    node.cluster.wait_subscribed(shard).await.unwrap();
    let written = create_account(writer, shard, &guests.next().unwrap()).await;
    let holders = || nodes.iter().filter(|node| node.cluster.holds(shard));
    until("all replicas have it", || holders().all(|holder| shown(holder, shard) >= written)).await;
    let _second = node.cluster.listen_for_user(&app(), &guests.next().unwrap());
    node.cluster.wait_subscribed(shard).await.unwrap();
    assert!(shown(node, shard) >= written, "reads show what was written before the subscription: {written}");

    let guest = guests.next().unwrap();
    let written = create_account(writer, shard, &guest).await;
    let is_there = async || {
        let read = node.cluster.reading(shard, |view| query::account(view, &app(), &guest)).await;
        read.unwrap().unwrap().is_some()
    };
    while !is_there().await {}
    assert!(shown(node, shard) >= written, "reads never go back: {written}");
}

/// A read on a thread that serves clients fails at once instead of waiting for another node.
fn serving_threads_wait_for_no_node(node: &Node, shard: ShardId) {
    let cluster = node.cluster.clone();
    let guest = at_home_in(&node.cluster, shard).next().unwrap();
    let read = move || {
        cluster::serving::begin_serving();
        let account = query::account(&cluster.view(shard).unwrap(), &app(), &guest);
        assert!(matches!(account, Err(StorageError::Elsewhere { .. })), "{account:?}");
        assert!(cluster.entry(shard, 1).is_err());
    };
    std::thread::spawn(read).join().unwrap();
}

/// Long because it is one scenario: each part reads what the previous one has written.
#[tokio::test(flavor = "multi_thread")]
async fn every_node_hears_and_reads_shards_that_others_hold() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(5);
    let mut nodes = Vec::new();
    for id in 1..=5 {
        nodes.push(Node::start(dir.path(), &authority, &peers, id).await);
    }
    found(&nodes).await;

    // The nodes subscribe while the shards are still moving.
    let friends: Vec<String> = (0..8).map(|n| format!("bob{n}")).collect();
    let conversations: Vec<ConversationId> =
        friends.iter().map(|peer| ConversationId::private(user("alice"), user(peer))).collect();
    let mut listening = Vec::new();
    for node in &nodes {
        listening.push(listen(&node.cluster, &conversations).await);
    }
    say(&nodes, &friends, 0..160).await;
    until("three hold each", || shards().all(|shard| holders(&nodes, shard).len() == REPLICAS)).await;
    all_heard(&nodes, &conversations, 20).await;
    say(&nodes, &friends, 160..320).await;
    all_heard(&nodes, &conversations, 40).await;

    // Every node reads all shards, and removed replicas are no longer stored.
    for node in &nodes {
        for conversation in &conversations {
            let shard = node.cluster.conversation_shard(&app(), conversation);
            node.cluster.read_barrier(shard).await.unwrap();
            let cluster = node.cluster.clone();
            let conversation = conversation.clone();
            let read = move || {
                let view = cluster.view(shard).unwrap();
                assert_eq!(query::conversation(&view, &app(), &conversation).unwrap().unwrap().head, 40);
                let located = query::locate(&view, &app(), &conversation, 1, 100).unwrap();
                let index =
                    |at: &Located| if let Located::Message { log_index, .. } = at { Some(*log_index) } else { None };
                let indexes: Vec<u64> = located.iter().filter_map(index).collect();
                assert_eq!(indexes.len(), 40);
                assert!(indexes.iter().all(|index| cluster.entry(shard, *index).unwrap().is_some()));
            };
            tokio::task::spawn_blocking(read).await.unwrap();
        }
    }

    // A node stops without notice, and its subscribers continue at other nodes.
    nodes.remove(1).stop().await;
    listening.remove(1);
    say(&nodes, &friends, 320..480).await;
    all_heard(&nodes, &conversations, 60).await;

    for node in &nodes {
        let shard = shards().find(|shard| !node.cluster.holds(*shard)).unwrap();
        reads_never_go_back(node, &nodes, shard).await;
        serving_threads_wait_for_no_node(node, shard);
    }

    // The node returns with its replicas, and receives the events of the other shards.
    let back = Node::start(dir.path(), &authority, &peers, 2).await;
    let own = shards().filter(|shard| holders(&nodes, *shard).len() < REPLICAS);
    for shard in own {
        until("it holds what it held", || back.cluster.holds(shard)).await;
    }
    assert!(shards().any(|shard| !back.cluster.holds(shard)));
    drop(listening);
    back.stop().await;
    for node in nodes {
        node.stop().await;
    }
}

/// Sends a message of 16 KiB from alice to bob.
async fn say_much(node: &Node, id: u128) {
    let (conversation, mut said) = send("alice", "bob", id);
    if let Command::Conversation { command: ConversationCommand::Send { body, .. }, .. } = &mut said {
        body.bytes = Bytes::from(vec![b'a'; 16 * 1024]);
    }
    let proposed = node.cluster.submit(node.cluster.conversation_shard(&app(), &conversation), said).await.unwrap();
    assert!(matches!(proposed.outcome, Outcome::Applied { .. }), "{proposed:?}");
}

/// Starts backups of the node's shards.
async fn begin_backups(node: &Node) -> Vec<ShardCopy> {
    let engine = node.engine.clone();
    let copy = move |shard| engine.state(shard).unwrap().copy(&engine.spools()).unwrap();
    tokio::task::spawn_blocking(move || shards().map(copy).collect()).await.unwrap()
}

/// The shards that have left the node stay complete until their backups are finished, and no longer.
async fn finish_backups(node: &Node, copies: Vec<ShardCopy>) {
    for mut copy in copies {
        let ShardCut { shard, applied, .. } = copy.cut().clone();
        let records = move || {
            let chunks = std::iter::from_fn(|| copy.next_chunk().unwrap());
            chunks.map(|chunk| if let SnapshotChunk::Records(some) = chunk { some.len() } else { 0 }).sum::<usize>()
        };
        let expected = applied.position.map_or(0, |last| last.index + 1);
        assert_eq!(tokio::task::spawn_blocking(records).await.unwrap() as u64, expected, "shard {shard}");
        let state = node.engine.state(shard).unwrap();
        until("shards of other nodes are removed", || node.cluster.holds(shard) || state.applied().position.is_none())
            .await;
    }
}

/// Long because it is one scenario: a shard moves, and both ends of the copy restart meanwhile. Its times are only
/// judged with `JOURNEY_SCALE=10`.
#[tokio::test(flavor = "multi_thread")]
async fn a_shard_is_copied_at_the_rate_that_was_set_while_people_write_and_never_lost() {
    const MESSAGES: u128 = 96;
    const BYTES_PER_S: u64 = 512 * 1024;
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new();
    let peers = free_peers(4);
    let begin = async |id| Node::start_copying(dir.path(), &authority, &peers, id, BYTES_PER_S).await;
    let mut nodes = Vec::new();
    for id in 1..=4 {
        nodes.push(begin(id).await);
    }
    until("leaders", || leaders_known(&nodes.iter().collect::<Vec<_>>())).await;
    let backups = begin_backups(&nodes[3]).await;
    found(&nodes).await;
    until("three hold each", || shards().all(|shard| holders(&nodes, shard).len() == REPLICAS)).await;
    let conversation = ConversationId::private(user("alice"), user("bob"));
    let shard = nodes[0].cluster.conversation_shard(&app(), &conversation);
    for id in 0..MESSAGES {
        say_much(&nodes[id as usize % 4], id).await;
    }
    finish_backups(&nodes[3], backups).await;
    let before = holders(&nodes, shard);
    for node in nodes.iter().filter(|node| before.contains(&node.cluster.node())) {
        node.cluster.read_barrier(shard).await.unwrap();
        // A node that lacks purged entries gets a copy.
        node.cluster.compact(shard).await.unwrap();
    }

    let leader = nodes[0].cluster.leader(shard).unwrap();
    let newcomer = (1..=4).find(|node| !before.contains(node)).unwrap();
    let kept: Vec<NodeId> = before.iter().copied().filter(|node| *node != leader).take(1).collect();
    let voters = [vec![leader], kept, vec![newcomer]].concat();
    let after: BTreeSet<NodeId> = voters.iter().copied().collect();
    of_cluster(&nodes[0], ClusterCommand::Place { shard, voters }).await;
    for restarted in [newcomer, leader] {
        let is_coming = |node: &Node| {
            let there = &node.cluster.status().shards[usize::from(shard.0)];
            there.held && there.learners.contains(&newcomer)
        };
        until("the newcomer is being filled", || nodes.iter().any(is_coming)).await;
        let at = nodes.iter().position(|node| node.cluster.node() == restarted).unwrap();
        nodes.remove(at).stop().await;
        assert!(holders(&nodes, shard).intersection(&before).count() >= REPLICAS - 1, "{restarted} was one copy");
        nodes.push(begin(restarted).await);
    }

    let began = Instant::now();
    let mut said = MESSAGES;
    let mut longest = Duration::ZERO;
    until("all nodes know a leader again", || leaders_known(&nodes.iter().collect::<Vec<_>>())).await;
    say_much(&nodes[0], said).await;
    while holders(&nodes, shard) != after {
        let asked = Instant::now();
        say(&nodes, &["carol".to_owned()], said..said + 1).await;
        said += 1;
        longest = longest.max(asked.elapsed());
        assert!(began.elapsed() < DEADLINE && holders(&nodes, shard).len() >= REPLICAS - 1);
    }
    if std::env::var("JOURNEY_SCALE").is_ok_and(|scale| scale != "1") {
        let took = began.elapsed();
        assert!(took > Duration::from_secs(2), "a MiB and a half at half a MiB a second: {took:?}");
        assert!(longest < Duration::from_secs(5), "a message took {longest:?}");
    }
    for node in &nodes {
        node.cluster.read_barrier(shard).await.unwrap();
        let view = node.cluster.view(shard).unwrap();
        let conversation = conversation.clone();
        let read = move || query::conversation(&view, &app(), &conversation).unwrap().unwrap().head;
        assert_eq!(tokio::task::spawn_blocking(read).await.unwrap(), MESSAGES as u64 + 1);
    }
    for node in nodes {
        node.stop().await;
    }
}
