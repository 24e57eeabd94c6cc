//! One replica of three is damaged while its node is down: records of every kind, a state that differs, and promises
//! that no other node can restore. Everything is repaired from the others, or the node refuses to start and names the
//! record. At the end all replicas are equal.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::path::Path;
use std::time::{Duration, Instant};

use crate::support::{DAMAGED, DEADLINE, NEVER, SHARD, Stage, app, append_one, conversation, is, until};
use bytes::Bytes;
use chat::command::{Command, RetentionCommand};
use chat::retention::Retention;
use chat::state::{View, query};
use cluster::Housekeeping;
use storage::damage::StoredRecord;
use storage::{Engine, EngineOptions, SegmentSizes, StorageError};

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_record_is_repaired_from_the_other_members() {
    let mut stage = Stage::start().await;
    stage.send(20).await;
    // Compacted, so that there is a purge marker too.
    until("all is applied", || stage.status().applied >= 20).await;
    stage.damaged().compact(SHARD).await.unwrap();
    stage.send(20).await;

    // The space and the key of the damaged records, and whether reads find the damage. Otherwise it is found when the
    // node starts.
    let kinds = [("log", "", true), ("log", "5", true), ("state", "", true), ("meta", "committed", false)];
    for (space, key, is_counted) in kinds {
        let what = format!("{space} {key}");
        stage.stop_damaged().await;
        let flipped = stage.flip(is(space, key)).await;
        assert!(!flipped.is_empty(), "{what}: nothing is there");
        // The log has grown when the node returns.
        stage.send(10).await;
        stage.start_damaged().await;
        stage.send(10).await;
        stage.scrubbed_and_equal(&what).await;
        let integrity = stage.integrity();
        assert_eq!(integrity.found > 0, is_counted, "{what}: {integrity:?}");
        assert_eq!((integrity.found, integrity.stuck), (integrity.repaired, None), "{what}");
    }
    // Every kind at once, also in the metadata shard.
    stage.stop_damaged().await;
    stage.flip(|record| record.space != "meta" || record.key == "committed").await;
    stage.start_damaged().await;
    stage.send(10).await;
    stage.scrubbed_and_equal("all").await;
    stage.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_node_promised_and_no_peer_can_give_back_is_refused_by_name() {
    let mut stage = Stage::start().await;
    stage.send(5).await;
    until("all is applied", || stage.status().applied >= 5).await;
    stage.damaged().compact(SHARD).await.unwrap();
    until("its log is purged", || stage.status().purged > 0).await;
    stage.stop_damaged().await;
    for name in ["vote", "applied", "purged"] {
        assert_eq!(stage.flip(is("meta", name)).await.len(), 1, "{name}");
        let refused = stage.open(DAMAGED).await.err().unwrap();
        let expected = format!("corrupt meta record {name} of shard 2: decryption failed");
        assert!(refused.contains(&expected), "{refused}");
        // Flips the same bit again, which repairs the record.
        stage.flip(is("meta", name)).await;
    }
    for name in ["identity", "wal"] {
        stage.flip(|record| record.key == name).await;
        let refused = stage.open(DAMAGED).await.err().unwrap();
        assert!(refused.contains(&format!("corrupt meta record {name}")), "{refused}");
        stage.flip(|record| record.key == name).await;
    }
    stage.start_damaged().await;
    stage.send(5).await;
    stage.scrubbed_and_equal("nothing").await;
    stage.stop().await;
}

/// A record at the end of the log, whose content is stored nowhere else.
#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_end_of_the_log_is_decided_by_the_others() {
    let mut stage = Stage::start().await;
    stage.send(10).await;
    until("all is applied", || stage.status().applied >= 10).await;
    stage.stop_damaged().await;
    let last = append_one(stage.engine_options(DAMAGED), SHARD).await;
    assert_eq!(stage.flip(|record| is("log", "")(record) && record.key == last.index.to_string()).await.len(), 1);
    // By now the others have committed another entry at this index.
    stage.send(10).await;
    stage.start_damaged().await;
    stage.send(10).await;
    stage.scrubbed_and_equal("the end of the log").await;
    let record = stage.nodes[2].engine.log(SHARD).unwrap().get(last.index).unwrap();
    assert_eq!(record, stage.nodes[0].engine.log(SHARD).unwrap().get(last.index).unwrap());
    stage.stop().await;
}

const WRONG: &[u8] = b"\xfewrong";

async fn diverge(dir: &Path, options: EngineOptions) {
    assert!(dir.exists());
    let work = move || {
        let engine = Engine::open(options).unwrap();
        let state = engine.state(SHARD).unwrap();
        state.diverge(vec![(Bytes::from(WRONG), Some(Bytes::from("bytes")))]).unwrap();
        drop(state);
        engine.close();
    };
    tokio::task::spawn_blocking(work).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_that_differs_is_quarantined_and_rebuilt_from_one_that_most_have() {
    let mut stage = Stage::start().await;
    stage.send(20).await;
    until("all is applied", || stage.status().applied >= 20).await;
    stage.stop_damaged().await;
    diverge(&stage.data_dir(DAMAGED), stage.engine_options(DAMAGED)).await;
    stage.start_damaged().await;
    stage.send(5).await;
    // The damaged node even leads the shard.
    until("the node leads again", || stage.nodes[0].cluster.leader(SHARD) == Some(DAMAGED)).await;
    let started = Instant::now();
    loop {
        let comparison = stage.nodes[0].cluster.verify(SHARD).await.unwrap();
        match comparison.divergent().as_slice() {
            [DAMAGED] => break,
            // The node is not connected yet.
            [] if !comparison.silent().is_empty() => assert!(started.elapsed() < DEADLINE, "{comparison:?}"),
            _ => panic!("{comparison:?}"),
        }
    }

    // After the comparison the state is hidden until it is the same as that of the others.
    let view = stage.damaged().view(SHARD).unwrap();
    until("the state is rebuilt", || match view.get(WRONG) {
        Ok(value) => {
            assert_eq!(value, None, "a wrong byte was served");
            true
        }
        Err(StorageError::Quarantined { .. }) => false,
        Err(error) => panic!("{error}"),
    })
    .await;
    assert_ne!(stage.nodes[0].cluster.leader(SHARD), Some(DAMAGED), "a node that applies no entries leads no shard");
    until("nothing is left", || stage.integrity().pending == 0).await;
    let status = stage.status();
    assert_eq!((status.diverged, status.integrity.quarantined), (None, false));
    assert_eq!((status.integrity.found, status.integrity.repaired), (1, 1));
    stage.send(5).await;
    stage.scrubbed_and_equal("a state that differed").await;
    stage.stop().await;
}

/// Retention deleted the messages in these records, and the others have removed theirs. No node can restore them, and
/// none needs to.
#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_record_that_no_node_needs_any_more_is_removed() {
    let often = Duration::from_millis(100);
    let housekeeping =
        Housekeeping { sweep_every: often, purge_every: NEVER, collect_every: often, ..Housekeeping::default() };
    let mut stage = Stage::with(housekeeping).await;
    stage.send(40).await;
    until("all is applied", || stage.status().applied >= 40).await;
    // Too few entries are purged to start a garbage collection after the restart.
    stage.damaged().compact(SHARD).await.unwrap();
    until("the entries are purged", || stage.status().purged >= 40).await;
    let purged = stage.status().purged;
    assert!(purged < 64, "{purged}");
    let retention = Some(Retention { max_age_ms: None, max_count: Some(20) });
    let keep = RetentionCommand::SetConversation { app: app(), conversation: conversation(), retention };
    stage.nodes[0].cluster.submit(SHARD, Command::Retention(keep)).await.unwrap();
    stage.send(200).await;
    for node in &stage.nodes[..2] {
        let view = node.cluster.view(SHARD).unwrap();
        until("the rest is deleted", || query::oldest_seq(&view, &app(), &conversation()).unwrap() > 200).await;
        node.cluster.compact(SHARD).await.unwrap();
    }
    let first = |node: usize| stage.nodes[node].engine.log(SHARD).unwrap().first_stored().unwrap();
    until("the others have removed theirs", || [0, 1].into_iter().all(|node| first(node) > Some(64))).await;
    assert_eq!((stage.status().purged, first(2) < Some(10)), (purged, true));

    stage.stop_damaged().await;
    let indexes = 10..40u64;
    let among = |record: &StoredRecord| record.key.parse().is_ok_and(|index| indexes.contains(&index));
    let flipped = stage.flip(|record| is("log", "")(record) && among(record)).await.len() as u64;
    assert_eq!(flipped, 30);
    // The others also have the newest records in memory. A restart clears that.
    for node in [1, 2] {
        stage.restart(node).await;
    }
    // Also damages a record with a kept message.
    let view = stage.nodes[0].cluster.view(SHARD).unwrap();
    let last = query::locate(&view, &app(), &conversation(), 240, 1).unwrap().pop();
    let Some(query::Located::Message { log_index, .. }) = last else { panic!("no message is left: {last:?}") };
    let kept = log_index.to_string();
    stage.flip(|record| is("log", "")(record) && record.key == kept).await;
    stage.start_damaged().await;
    stage.send(5).await;
    stage.scrubbed_and_equal("needless records").await;
    let integrity = stage.integrity();
    // A record that is read again before its removal is counted twice.
    assert!(integrity.dropped >= flipped && integrity.repaired > 0, "{integrity:?}");
    assert_eq!((integrity.dropped + integrity.repaired, integrity.stuck), (integrity.found, None));
    let log = stage.nodes[2].engine.log(SHARD).unwrap();
    assert!(log.get(log_index).unwrap().is_some());
    assert!(indexes.clone().all(|index| log.get(index).unwrap().is_none()));
    stage.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_segments_are_fetched_from_the_other_members() {
    let mut stage = Stage::start().await;
    stage.send(40).await;
    until("all is applied", || stage.status().applied >= 40).await;
    stage.damaged().compact(SHARD).await.unwrap();
    until("the entries are purged", || stage.status().purged >= 40).await;
    stage.stop_damaged().await;
    let engine = Engine::open(stage.engine_options(DAMAGED)).unwrap();
    while engine.state(SHARD).unwrap().seal_history(SegmentSizes { log_bytes: 1_000, state_records: 1 }, 0).unwrap() {}
    engine.close();
    std::fs::remove_dir_all(stage.data_dir(DAMAGED).join("history")).unwrap();

    stage.start_damaged().await;
    until("the loss is repaired without a read or a scrub", || stage.integrity().repaired > 30).await;
    stage.send(5).await;
    stage.scrubbed_and_equal("lost segments").await;
    assert!(stage.integrity().same_file > 10, "{:?}", stage.integrity());
    let record = |node: usize, index| stage.nodes[node].engine.log(SHARD).unwrap().get(index).unwrap().unwrap();
    assert!((1..=40).all(|index| record(2, index) == record(0, index)));
    stage.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_texts_leave_a_shard_in_which_nobody_writes() {
    let often = Duration::from_millis(100);
    let housekeeping =
        Housekeeping { sweep_every: often, purge_every: NEVER, collect_every: often, ..Housekeeping::default() };
    let mut stage = Stage::with(housekeeping).await;
    stage.send(100).await;
    let node = &stage.nodes[0];
    node.cluster.read_barrier(SHARD).await.unwrap();
    node.cluster.compact(SHARD).await.unwrap();
    let first = || node.engine.log(SHARD).unwrap().first_stored().unwrap();
    until("a first pass has removed the entries without a message", || first() > Some(0)).await;
    let retention = Some(Retention { max_age_ms: None, max_count: Some(20) });
    let keep = RetentionCommand::SetConversation { app: app(), conversation: conversation(), retention };
    node.cluster.submit(SHARD, Command::Retention(keep)).await.unwrap();
    until("the texts are removed", || first() > Some(64)).await;
    stage.stop().await;
}
