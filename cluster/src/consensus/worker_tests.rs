//! Operations that wait for the disk, or for a copy of a state, must not block a worker of the cluster's runtime,
//! because all other shards need them.

use std::sync::mpsc;
use std::time::Duration;

use openraft::EntryPayload;
use openraft::storage::{IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::testing::log::StoreBuilder;
use storage::{
    AppliedPosition, LogPosition, STATE_VALUE_BYTES, SnapshotChunk, SnapshotMeta, SnapshotSource, StateStore,
    StorageError,
};
use tokio::runtime::Runtime;

use super::log_store::RaftLogStore;
use super::state_machine::ShardStateMachine;
use super::suite::{Guard, SHARD, SuiteBuilder};
use super::types::{RaftEntry, log_id_of};

const DEADLINE: Duration = Duration::from_secs(180);

/// A runtime with a single worker, which may stay blocked after a failure.
fn setup() -> (&'static Runtime, Guard, RaftLogStore, ShardStateMachine) {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let runtime: &Runtime = Box::leak(Box::new(runtime));
    let (guard, log, machine) = runtime.block_on(SuiteBuilder.build()).unwrap();
    (runtime, guard, log, machine)
}

/// Runs `waits` on the only worker and then `then`, which must get its turn.
fn meanwhile(
    runtime: &Runtime,
    waits: impl Future<Output = std::io::Result<()>> + Send + 'static,
    then: impl FnOnce() + Send + 'static,
) {
    let (begin, begun) = mpsc::channel();
    let waiting = runtime.spawn(async move {
        begin.send(()).unwrap();
        waits.await
    });
    begun.recv_timeout(DEADLINE).unwrap();
    let (turn, had) = mpsc::channel();
    runtime.spawn(async move {
        then();
        turn.send(()).unwrap();
    });
    had.recv_timeout(DEADLINE).expect("the only worker is free");
    runtime.block_on(waiting).unwrap().unwrap();
}

fn blank(index: u64) -> RaftEntry {
    RaftEntry { log_id: log_id_of(LogPosition { term: 1, node: 1, index }), payload: EntryPayload::Blank }
}

/// A snapshot that reports when it is read, and fails once the other end is dropped.
struct Held {
    meta: SnapshotMeta,
    asked: mpsc::Sender<()>,
    end: mpsc::Receiver<()>,
}

impl SnapshotSource for Held {
    fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    fn next(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
        self.asked.send(()).unwrap();
        let _ = self.end.recv();
        Err(StorageError::Source { reason: "the other end was dropped".to_owned() })
    }
}

#[test]
fn an_append_to_a_log_that_is_being_replaced() {
    let (runtime, guard, mut log, _machine) = setup();
    let state: StateStore = guard.engine().state(SHARD).unwrap();
    let (asked, begun) = mpsc::channel();
    let (hold, end) = mpsc::channel::<()>();
    let meta = SnapshotMeta { applied: AppliedPosition::default(), id: "held".to_owned() };
    let installing = std::thread::spawn(move || state.install(&mut Held { meta, asked, end }).map(drop));
    begun.recv_timeout(DEADLINE).unwrap();
    let append = async move { log.append([blank(0)], IOFlushed::noop()).await };
    meanwhile(runtime, append, move || drop(hold));
    assert!(installing.join().unwrap().is_err());
    assert_eq!(guard.engine().log(SHARD).unwrap().bounds().last.map(|last| last.index), Some(0));
}

#[test]
fn an_entry_that_there_is_no_room_for_until_a_copy_is_made() {
    let (runtime, guard, _log, mut machine) = setup();
    let state = guard.engine().state(SHARD).unwrap();
    let copy = state.freeze();
    let change = || (bytes::Bytes::from("key"), Some(bytes::Bytes::from(vec![0; STATE_VALUE_BYTES])));
    while state.has_room() {
        state.apply([change()], state.applied()).unwrap();
        // Another copy, so that the changes before it and after it are both kept.
        drop(state.freeze());
    }
    let apply = async move { machine.apply(futures_util::stream::iter([Ok((blank(0), None))])).await };
    // The reader of the copy needs the same worker.
    meanwhile(runtime, apply, move || drop(copy));
    assert_eq!(state.applied().position.map(|position| position.index), Some(0));
}
