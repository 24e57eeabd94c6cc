//! Bad blocks in the segments of several replicas at once, and in one that is being copied.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::fs;
use std::path::PathBuf;

use chat::command::{Command, ConversationCommand, Outcome};
use chat::event::{BodyKind, SealedBody};
use chat::ids::{ClientMsgId, NodeId};
use futures_util::future::join_all;
use storage::{Engine, SegmentSizes};
use uuid::Uuid;

use crate::support::{SHARD, Stage, app, conversation, send, until, user};

const MESSAGES: u64 = 600;

/// Each has a page of ids of its own, so the state has many blocks.
fn spread(number: u64) -> Command {
    let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: "text".into() };
    let client_msg_id = ClientMsgId(Uuid::from_u64_pair(number << 32, 1));
    let command = ConversationCommand::Send { client_msg_id, digest: [1; 16], body, relations: None };
    Command::Conversation { app: app(), conversation: conversation(), actor: user("alice"), command }
}

async fn filled() -> Stage {
    let stage = Stage::start().await;
    for first in (1..=MESSAGES).step_by(50) {
        let sent =
            join_all((first..first + 50).map(|number| stage.nodes[0].cluster.submit(SHARD, spread(number)))).await;
        assert!(sent.iter().all(Result::is_ok), "{sent:?}");
    }
    for node in &stage.nodes {
        node.cluster.read_barrier(SHARD).await.unwrap();
    }
    stage
}

/// Moves the state or the log of a stopped node into a segment, and returns its file.
fn seal(stage: &Stage, node: NodeId, sizes: SegmentSizes) -> PathBuf {
    let engine = Engine::open(stage.engine_options(node)).unwrap();
    engine.state(SHARD).unwrap().seal_history(sizes, cluster::machine_ms()).unwrap();
    engine.close();
    fs::read_dir(stage.data_dir(node).join("history/0002")).unwrap().next().unwrap().unwrap().path()
}

fn flip(file: &PathBuf, percent: usize) {
    let mut bytes = fs::read(file).unwrap();
    let at = bytes.len() * percent / 100;
    bytes[at] ^= 1;
    fs::write(file, bytes).unwrap();
}

/// The first block has the index, which each new message changes. The others have ids, which a repetition reads.
#[tokio::test(flavor = "multi_thread")]
async fn three_replicas_with_one_bad_block_each_heal_by_themselves() {
    let mut stage = filled().await;
    let of_state = SegmentSizes { log_bytes: usize::MAX, state_records: 1 };
    stage.restart_all(|stage, node| flip(&seal(stage, node, of_state), [1, 40, 70][node as usize - 1])).await;
    let cluster = &stage.nodes[0].cluster;
    cluster.submit(SHARD, send(1)).await.unwrap();
    let term = stage.status().term;
    for first in (1..=MESSAGES).step_by(50) {
        let repeat = async |number| cluster.submit(SHARD, spread(number)).await.unwrap().outcome;
        let outcomes = join_all((first..first + 50).map(repeat)).await;
        assert!(outcomes.iter().all(|outcome| matches!(outcome, Outcome::Applied { duplicate: true, .. })));
    }
    let is_healed = |node| stage.status_of(node).integrity.repaired > 0 && stage.status_of(node).integrity.pending == 0;
    until("each has repaired its block", || (1..=3).all(is_healed)).await;
    assert!(stage.status().term < term + 5, "the leadership is not passed around");
    stage.send(5).await;
    stage.scrubbed_and_equal("bad blocks").await;
    stage.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_meets_damage_names_it_and_ends_after_the_repair() {
    let mut stage = Stage::start().await;
    stage.stop_damaged().await;
    stage.send(40).await;
    for node in &stage.nodes {
        let applied = node.cluster.read_barrier(SHARD).await.unwrap();
        node.cluster.compact(SHARD).await.unwrap();
        let log = node.engine.log(SHARD).unwrap();
        until("the log is purged", || log.bounds().purged.is_some_and(|purged| purged.index >= applied)).await;
    }
    let of_log = SegmentSizes { log_bytes: 3_000, state_records: usize::MAX };
    let files = std::cell::RefCell::new(Vec::new());
    let damage_both = |stage: &Stage, node| {
        if node < 3 {
            files.borrow_mut().push(seal(stage, node, of_log));
            flip(&files.borrow()[node as usize - 1], 70);
        }
    };
    stage.restart_all(damage_both).await;
    let failure = |node| stage.status_of(node).integrity.copy_failure;
    until("the reason is shown", || {
        (1..=2).filter_map(failure).any(|why| why.contains("node 3 keeps failing: corrupt log"))
    })
    .await;

    // The follower's record was only misread.
    let follower = (1..=2).find(|node| failure(*node).is_none()).unwrap();
    flip(&files.borrow()[follower as usize - 1], 70);
    until("the copy is complete", || stage.status().snapshots > 0 && (1..=2).all(|node| failure(node).is_none())).await;
    stage.scrubbed_and_equal("a damaged source").await;
    stage.stop().await;
}
