//! A node that lacks data receives it exactly once, however long that takes and whatever fails meanwhile.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use crate::support::{DAMAGED, Node, SHARD, Stage, append_one, until};
use chat::ids::{NodeId, ShardId};
use cluster::Housekeeping;
use parking_lot::Mutex;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

/// A shard that is led by another node than the third.
const OTHER: ShardId = ShardId(1);

/// A proxy in front of a node, whose connections can be cut.
struct Link {
    address: SocketAddr,
    connections: Arc<Mutex<JoinSet<()>>>,
}

impl Link {
    async fn to(node: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let connections: Arc<Mutex<JoinSet<()>>> = Arc::default();
        let made = connections.clone();
        tokio::spawn(async move {
            while let Ok((mut near, _)) = listener.accept().await {
                made.lock().spawn(async move {
                    if let Ok(mut far) = TcpStream::connect(node).await {
                        // Ends when one of the two sides or the test closes it.
                        let _ = copy_bidirectional(&mut near, &mut far).await;
                    }
                });
            }
        });
        Self { address, connections }
    }

    fn cut(&self) {
        self.connections.lock().abort_all();
    }
}

fn connected(node: &Node, to: NodeId) -> bool {
    node.cluster.status().peers.iter().any(|peer| peer.node == to && peer.connected)
}

fn purged(node: &Node) -> u64 {
    node.cluster.status().shards[usize::from(SHARD.0)].purged
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_takes_long_to_install_is_sent_once_also_if_the_connection_breaks() {
    let mut stage = Stage::without_nodes(Housekeeping::default());
    let link = Link::to(stage.peers[2].address.parse().unwrap()).await;
    stage.peers[2].address = link.address.to_string();
    stage.begin().await;
    stage.send(10).await;
    stage.stop_damaged().await;
    stage.send(100).await;
    for node in &stage.nodes {
        node.cluster.read_barrier(SHARD).await.unwrap();
        node.cluster.compact(SHARD).await.unwrap();
        until("its log is purged", || purged(node) > 100).await;
    }
    let mut hold = None;
    let prepare = |engine: &storage::Engine| hold = Some(engine.state(SHARD).unwrap().hold_installations());
    let node = stage.open_with(DAMAGED, prepare).await.unwrap();
    stage.nodes.push(node);
    until("the copy is there and waits", || stage.status().last >= 100 && stage.status().applied < 100).await;

    for _ in 0..3 {
        stage.send(10).await;
        let others = &stage.nodes[..2];
        others.iter().for_each(|node| node.heard.lost.lock().clear());
        link.cut();
        let reached = || [0, 1].map(|node| connected(&stage.nodes[node], DAMAGED));
        until("they have lost it", || others.iter().any(|node| node.heard.lost.lock().contains(&DAMAGED))).await;
        until("they have found it again", || reached() == [true; 2]).await;
        // The node's other shards continue to work.
        stage.equal(OTHER, "meanwhile").await;
    }
    assert!(stage.status().applied < 100, "it was to be held");
    drop(hold);
    stage.equal(SHARD, "at the end").await;
    assert_eq!(*stage.nodes[2].heard.replaced.lock(), [SHARD], "one copy was enough");
    stage.stop().await;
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

/// Simulates a virtual machine that returns to an old snapshot.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_whose_disk_went_back_in_time_gets_again_what_it_had_acknowledged() {
    let mut stage = Stage::start().await;
    stage.equal(OTHER, "at first").await;
    stage.stop_damaged().await;
    let home = stage.data_dir(DAMAGED);
    let image = stage.data_dir(DAMAGED).with_extension("image");
    stage.wait_released(DAMAGED).await;
    copy(&home, &image);
    stage.start_damaged().await;
    until("the node is connected", || connected(&stage.nodes[0], DAMAGED) && connected(&stage.nodes[1], DAMAGED)).await;
    // Only a leader that keeps leading knows the last entry that the node had.
    until("node 2 leads", || stage.nodes[0].cluster.leader(OTHER) == Some(2)).await;
    // Each comparison writes an entry.
    for _ in 0..20 {
        stage.equal(OTHER, "before").await;
    }
    stage.stop_damaged().await;
    stage.wait_released(DAMAGED).await;
    std::fs::remove_dir_all(&home).unwrap();
    std::fs::rename(&image, &home).unwrap();
    stage.start_damaged().await;
    let last = |node: &Node| {
        let status = node.cluster.status();
        assert_eq!(status.shards[usize::from(OTHER.0)].failed, None);
        status.shards[usize::from(OTHER.0)].last
    };
    until("it has everything again", || last(&stage.nodes[2]) >= last(&stage.nodes[0])).await;
    for shard in [ShardId::META, OTHER, SHARD] {
        stage.equal(shard, "afterwards").await;
    }
    stage.stop().await;
}

/// After a power cut, two of three nodes have a damaged record at the end of a log, in different shards, and no other
/// node has it.
#[tokio::test(flavor = "multi_thread")]
async fn two_nodes_with_a_damaged_end_of_the_log_do_not_wait_for_each_other() {
    let mut stage = Stage::start().await;
    stage.send(5).await;
    stage.equal(SHARD, "at first").await;
    for _ in 0..3 {
        stage.stop_damaged().await;
    }
    for (node, shard) in [(2, OTHER), (3, SHARD)] {
        let last = append_one(stage.engine_options(node), shard).await;
        let it = |record: &storage::damage::StoredRecord| {
            record.shard == shard && record.space == "log" && record.key == last.index.to_string()
        };
        assert_eq!(stage.flip_of(node, it).await.len(), 1);
    }
    let (first, second, third) = tokio::join!(stage.open(1), stage.open(2), stage.open(3));
    stage.nodes.extend([first.unwrap(), second.unwrap(), third.unwrap()]);
    stage.send(5).await;
    for shard in [ShardId::META, OTHER, SHARD] {
        stage.equal(shard, "afterwards").await;
    }
    stage.stop().await;
}
