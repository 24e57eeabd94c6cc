//! Votes of a replica that starts anew on a node which had one before.

use std::collections::BTreeSet;
use std::sync::Arc;

use chat::ids::ShardId;
use chat::level;
use storage::{DirectoryIdentity, Engine, EngineOptions, LogPayload, LogPosition, LogRecord, NodeKey};

use super::ballot::VoteRequest;
use super::{Replica, ReplicaOptions};
use crate::callbacks::{AppliedEvents, ApplyListener};
use crate::clock::{Clock, machine_ms};
use crate::consensus::copies::ShardCopies;
use crate::consensus::serve;
use crate::consensus::timing::Timing;
use crate::level::FeatureLevels;
use crate::peer::message::{Append, AppendOutcome, Response, VoteRecord};
use crate::peer::pool::PeerPool;
use crate::stream::EventStreams;

const SHARD: ShardId = ShardId(1);

struct NoListener;

impl ApplyListener for NoListener {
    fn applied(&self, _: ShardId, _: u64, _: AppliedEvents) {}
    fn jumped(&self, _: ShardId, _: u64) {}
    fn leadership(&self, _: ShardId, _: bool) {}
}

fn at(term: u64, index: u64) -> LogPosition {
    LogPosition { term, node: 1, index }
}

fn record(term: u64, index: u64) -> LogRecord {
    LogRecord { position: at(term, index), payload: LogPayload::Blank }
}

async fn replica(engine: &Engine, dir: &std::path::Path) -> Replica {
    let lanes = Arc::new(PeerPool::empty());
    let options = ReplicaOptions {
        node: 2,
        shard: SHARD,
        founders: None,
        timing: Timing::default(),
        engine,
        peers: lanes.clone(),
        shard_copies: Arc::new(ShardCopies::new(1)),
        feature_levels: Arc::new(FeatureLevels::new(level::NEWEST)),
        clock: &Clock::open(machine_ms, dir.join("clock"), &BTreeSet::new()),
        event_streams: Arc::new(EventStreams::new(Arc::new(NoListener), lanes, 1, |_| true)),
        shared_delay: Arc::default(),
        disk_pace: Arc::default(),
    };
    Replica::start(options).await.unwrap()
}

/// Returns whether a candidate gets the vote that is allowed although the leader is alive.
async fn votes_for(replica: &Replica, term: u64, last: LogPosition) -> bool {
    let vote = VoteRecord { term, node: 1, committed: false };
    let answer = replica.answer_vote_request(VoteRequest { vote, last: Some(last), transfer: true, pre: false }).await;
    matches!(answer, Response::Vote { granted: true, .. })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_that_begins_anew_votes_for_no_node_that_lacks_what_the_old_one_had() {
    let dir = tempfile::tempdir().unwrap();
    let options = EngineOptions {
        dir: dir.path().join("data"),
        node_key: NodeKey::from_bytes([7; 32]),
        identity: DirectoryIdentity { cluster: "c".to_owned(), node: 2, name: "two".to_owned() },
        cache_bytes: 8 * 1024 * 1024,
    };
    Engine::create(&options).unwrap();
    let engine = Engine::open(options).unwrap();
    let (sender, durable) = std::sync::mpsc::sync_channel(1);
    let old = (0..=40).map(|index| record(2, index).into()).collect();
    let log = engine.log(SHARD).unwrap();
    log.append(old, Box::new(move |result| sender.send(result).unwrap())).unwrap();
    durable.recv().unwrap().unwrap();
    // The old replica was elected.
    let vote = VoteRecord { term: 2, node: 2, committed: true };
    log.save_vote(chat::codec::encode(chat::codec::Kind::Engine, &vote).unwrap()).unwrap();
    engine.state(SHARD).unwrap().begin_removal().unwrap().run().unwrap();

    // Another node, with the membership from before the shard left, stands for election.
    let replica = replica(&engine, dir.path()).await;
    assert_eq!(replica.leader(), None, "a replica without a log leads nothing, whatever the old one did");
    assert!(replica.has_member(3).await.is_err(), "node 3 would remove its records");
    assert!(!votes_for(&replica, 3, at(2, 30)).await, "it lacks ten entries that the old replica had acknowledged");
    assert!(!replica.reaches_vote_floor(), "nor may this one lead");

    // The leader sends its log and one more entry.
    let vote = VoteRecord { term: 4, node: 1, committed: true };
    let records = (0..=40).map(|index| record(2, index)).chain([record(4, 41)]).collect();
    let filled = serve::append(&replica.raft, Append { vote, previous: None, records, committed: None }).await;
    assert!(matches!(filled, Response::Append(AppendOutcome::Success)), "{filled:?}");
    assert!(replica.reaches_vote_floor());
    assert!(!votes_for(&replica, 5, at(2, 40)).await && votes_for(&replica, 6, at(4, 41)).await);
    replica.raft.shutdown().await.unwrap();
    drop(replica);
    engine.close();
}
