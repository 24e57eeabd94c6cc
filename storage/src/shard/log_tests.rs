//! Tests of the moment between the two steps of an append: the record is in memory, and not on disk yet.

use std::path::Path;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use super::*;
use crate::damage_tests::options;
use crate::{AppliedPosition, Engine, LogPayload};

const SHARD: ShardId = ShardId(2);
const DEADLINE: Duration = Duration::from_secs(180);
/// Longer than an operation takes that does not wait.
const LONG: Duration = Duration::from_millis(300);

fn record(index: u64) -> Arc<LogRecord> {
    let position = LogPosition { term: 1, node: 1, index };
    Arc::new(LogRecord { position, payload: LogPayload::Batch(Bytes::from("text")) })
}

/// Copies the directory as a crash would leave it.
fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let to = to.join(entry.file_name());
        match entry.file_type().unwrap().is_dir() {
            true => copy(&entry.path(), &to),
            false => drop(std::fs::copy(entry.path(), to).unwrap()),
        }
    }
}

#[test]
fn a_rebuilt_state_is_never_on_the_disk_before_the_record_that_it_rests_on() {
    let temp = tempfile::tempdir().unwrap();
    let dir = temp.path().join("node");
    Engine::create(&options(&dir)).unwrap();
    let engine = Engine::open(options(&dir)).unwrap();
    let log = engine.log(SHARD).unwrap();
    let state = engine.state(SHARD).unwrap();
    let applied = AppliedPosition { position: Some(record(0).position), membership: Bytes::new() };
    let pairs = vec![(Bytes::from("key"), Bytes::from("value"))];
    let staged = state.stage(applied.clone(), std::iter::once(Ok(pairs))).unwrap();

    // Simulates an append that waits for space in the queue: its record is already visible.
    let lock = log.0.lock_writes();
    let appended = [record(0)];
    let writes = log.seal_records(&appended).unwrap();
    log.0.memory.append(&appended).unwrap();
    let (sender, replaced) = mpsc::channel();
    let replacing = thread::spawn(move || sender.send(staged.install()).unwrap());
    drop(replaced.recv_timeout(LONG));
    let crashed = temp.path().join("crashed");
    copy(&dir, &crashed);
    Engine::open(options(&crashed)).unwrap().close();

    log.0.shared.write(writes).unwrap();
    drop(lock);
    replaced.recv_timeout(DEADLINE).unwrap().unwrap();
    replacing.join().unwrap();
    let crashed = temp.path().join("crashed-later");
    copy(&dir, &crashed);
    let engine = Engine::open(options(&crashed)).unwrap();
    assert_eq!(engine.state(SHARD).unwrap().applied(), applied);
    assert_eq!(engine.log(SHARD).unwrap().get(0).unwrap(), Some(record(0)));
}
