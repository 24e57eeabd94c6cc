//! A child process that appends and applies as fast as it can and prints every acknowledgement, a parent that reads
//! them and kills the child at a random moment, and the check of the remaining data.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::ids::ShardId;
use storage::{Compaction, Engine, LogPayload, LogRecord, LogStore, SegmentSizes, SnapshotSource, StateStore};

use super::{DEADLINE, applied, history_key, open, options, position};

const SHARDS: u16 = 5;
/// A shard with large records. Only a busy child writes to it.
const LARGE: u16 = 4;
/// Shards that a busy child refills with snapshots of the first one.
const REFILLED: std::ops::Range<u16> = 8..11;
const DIR: &str = "CAMPANILE_STORAGE_TEST_CHILD_DIR";
/// Set for a child that compacts its database first.
pub(crate) const COMPACT: &str = "CAMPANILE_STORAGE_TEST_COMPACT";
/// Set for a child that also refills shards and copies them for backups.
pub(crate) const BUSY: &str = "CAMPANILE_STORAGE_TEST_BUSY";
/// Unacknowledged appends of one shard at a time.
const IN_FLIGHT: usize = 8;

fn record(shard: u16, index: u64) -> Arc<LogRecord> {
    let payload = Bytes::from(format!("{shard}/{index}/").repeat(if shard == LARGE { 2_000 } else { 40 }));
    Arc::new(LogRecord { position: position(1, index), payload: LogPayload::Batch(payload) })
}

fn state_key(index: u64) -> Bytes {
    history_key(0, index)
}

fn apply(state: &StateStore, index: u64) {
    state.apply([(state_key(index), Some(Bytes::from(vec![b'x'; 100])))], applied(1, index)).unwrap();
}

/// Writes for ever in a child process, and returns at once in any other. `CHILD_TEST` begins with it.
pub(crate) fn run_if_child() {
    let Some(dir) = std::env::var_os(DIR) else { return };
    let engine = match std::env::var_os(COMPACT) {
        Some(_) => Engine::open_compacted(options(Path::new(&dir)), Compaction::Now).unwrap().0,
        None => open(Path::new(&dir)),
    };
    let busy = std::env::var_os(BUSY).is_some();
    if busy {
        let refilling = engine.clone();
        let copying = engine.clone();
        std::thread::spawn(move || refill_forever(&refilling));
        std::thread::spawn(move || copy_forever(&copying));
    }
    let sealing = engine.clone();
    std::thread::spawn(move || seal_forever(&sealing));
    let threads: Vec<_> = (0..if busy { SHARDS } else { LARGE })
        .map(|shard| {
            let log = engine.log(ShardId(shard)).unwrap();
            let state = engine.state(ShardId(shard)).unwrap();
            std::thread::spawn(move || write_forever(shard, &log, &state))
        })
        .collect();
    for thread in threads {
        thread.join().unwrap();
    }
}

/// Purges logs and moves history into small segments, like a node.
fn seal_forever(engine: &Engine) {
    for shard in (0..SHARDS).cycle().map(ShardId) {
        let state = engine.state(shard).unwrap();
        let Some(applied) = state.applied().position else { continue };
        state.checkpoint().unwrap();
        engine.log(shard).unwrap().purge(applied).unwrap();
        while state.seal_history(SegmentSizes { log_bytes: 32 * 1024, state_records: 64 }, 0).unwrap() {}
    }
}

/// Refills shards like a node that returns after a long time: each snapshot replaces the one before.
fn refill_forever(engine: &Engine) {
    for shard in REFILLED.cycle().map(ShardId) {
        let mut copy = engine.state(ShardId(0)).unwrap().snapshot();
        engine.state(shard).unwrap().install(&mut copy).unwrap();
    }
}

/// Copies shards like a backup.
fn copy_forever(engine: &Engine) {
    for shard in (0..SHARDS).cycle().map(ShardId) {
        let mut copy = engine.state(shard).unwrap().copy(&engine.spools()).unwrap();
        while copy.next_chunk().unwrap().is_some() {}
    }
}

fn write_forever(shard: u16, log: &LogStore, state: &StateStore) {
    let mut next = log.bounds().last.map_or(0, |last| last.index + 1);
    // Applies the records again that are in the log and not in the state, as Raft does after a restart.
    let first = state.applied().position.map_or(0, |position| position.index + 1);
    (first..next).for_each(|index| apply(state, index));
    let (free, slots) = mpsc::channel();
    (0..IN_FLIGHT).for_each(|_| free.send(()).unwrap());
    for round in 0u64.. {
        slots.recv().unwrap();
        let end = next + 1 + round % 7;
        let free = free.clone();
        let durable = Box::new(move |result: Result<(), storage::StorageError>| {
            result.unwrap();
            acknowledge(shard, end - 1);
            let _ = free.send(());
        });
        log.append((next..end).map(|index| record(shard, index)).collect(), durable).unwrap();
        // Applies the records before this node's disk has them, as a follower may do when the others are faster: the
        // state's marker must wait.
        (next..end).for_each(|index| apply(state, index));
        if round % 400 == 399 {
            log.save_vote(Bytes::from(round.to_be_bytes().to_vec())).unwrap();
            let mut snapshot = state.snapshot();
            while snapshot.next().unwrap().is_some() {}
        }
        next = end;
    }
}

#[expect(clippy::print_stdout, reason = "the pipe to the parent")]
fn acknowledge(shard: u16, index: u64) {
    println!("ack {shard} {index}");
}

/// The last acknowledged index of each shard, and the number of acknowledgements.
#[derive(Debug, Clone, Default)]
pub(crate) struct Acks {
    pub(crate) last: BTreeMap<u16, u64>,
    pub(crate) count: usize,
}

impl Acks {
    /// Combines these acknowledgements with later ones.
    pub(crate) fn and(&self, later: &Self) -> Self {
        let mut last = self.last.clone();
        for (shard, index) in &later.last {
            let known = last.entry(*shard).or_default();
            *known = (*known).max(*index);
        }
        Self { last, count: self.count + later.count }
    }
}

pub(crate) struct Writer {
    child: Child,
    acks: Arc<Mutex<Acks>>,
    listener: Option<std::thread::JoinHandle<()>>,
}

impl Writer {
    pub(crate) fn start(dir: &Path) -> Self {
        Self::start_with(dir, &[])
    }

    pub(crate) fn start_with(dir: &Path, environment: &[(&str, &str)]) -> Self {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([crate::CHILD_TEST, "--exact", "--nocapture"])
            .env(DIR, dir)
            .envs(environment.iter().copied())
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let acks = Arc::new(Mutex::new(Acks::default()));
        let received = acks.clone();
        let listener = std::thread::spawn(move || {
            for line in lines {
                let line = line.unwrap();
                // A kill may cut the last line short: it has no newline and may lack digits.
                let Some(rest) = line.strip_prefix("ack ") else { continue };
                let Some((shard, index)) = rest.split_once(' ') else { continue };
                let (Ok(shard), Ok(index)) = (shard.parse(), index.parse()) else { continue };
                let mut acks = received.lock().unwrap();
                let last: &mut u64 = acks.last.entry(shard).or_default();
                *last = (*last).max(index);
                acks.count += 1;
            }
        });
        Self { child, acks, listener: Some(listener) }
    }

    pub(crate) fn pid(&self) -> rustix::process::Pid {
        rustix::process::Pid::from_child(&self.child)
    }

    pub(crate) fn acks(&self) -> Acks {
        self.acks.lock().unwrap().clone()
    }

    /// Waits for this number of acknowledgements.
    pub(crate) fn wait_for(&mut self, count: usize) {
        let deadline = Instant::now() + DEADLINE;
        while self.acks().count < count {
            assert!(self.child.try_wait().unwrap().is_none(), "the child ended by itself");
            assert!(Instant::now() < deadline, "too few acknowledgements: {:?}", self.acks());
            std::thread::yield_now();
        }
    }

    /// Waits for this time, whatever the child is doing.
    pub(crate) fn wait_ms(&self, ms: usize) {
        let (_sender, receiver) = mpsc::channel::<()>();
        let _ = receiver.recv_timeout(Duration::from_millis(ms as u64));
    }

    /// Kills the child with `kill -9` and returns all of its acknowledgements.
    pub(crate) fn kill(mut self) -> Acks {
        self.end();
        self.acks()
    }

    fn end(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if let Some(listener) = self.listener.take() {
            listener.join().unwrap();
        }
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.end();
    }
}

/// Returns a random number in `0..end`.
pub(crate) fn random(end: usize) -> usize {
    let mut bytes = [0; 8];
    getrandom::fill(&mut bytes).unwrap();
    (u64::from_le_bytes(bytes) % end as u64) as usize
}

/// Checks that all acknowledged records exist, that the state matches its marker, and that the marker is not ahead of
/// the log.
pub(crate) fn check(engine: &Engine, acks: &Acks) {
    for shard in 0..SHARDS {
        let log = engine.log(ShardId(shard)).unwrap();
        let state = engine.state(ShardId(shard)).unwrap();
        let purged = 0..log.bounds().purged.map_or(0, |purged| purged.index + 1);
        let mut records: Vec<_> = purged.map(|index| log.get(index).unwrap().unwrap()).collect();
        records.extend(log.read(0, u64::MAX, usize::MAX).unwrap());
        for (index, found) in records.iter().enumerate() {
            assert_eq!(*found, record(shard, index as u64));
        }
        let acked = acks.last.get(&shard).map_or(0, |last| last + 1);
        assert!(records.len() as u64 >= acked, "shard {shard}: {} of {acked} acknowledged records", records.len());

        let applied = state.applied().position.map_or(0, |position| position.index + 1);
        assert!(applied <= records.len() as u64, "shard {shard}: applied {applied} of {}", records.len());
        let keys: Vec<_> = state.scan(b"", None, usize::MAX).unwrap().into_iter().map(|(key, _)| key).collect();
        assert_eq!(keys, (0..applied).map(state_key).collect::<Vec<_>>(), "shard {shard}");
        assert!(state.snapshot().next().is_ok(), "shard {shard}: it can be copied");
    }
    REFILLED.for_each(|shard| check_copy(engine, ShardId(shard)));
}

/// Checks that a refilled shard is empty or a complete snapshot of the first one.
fn check_copy(engine: &Engine, shard: ShardId) {
    let log = engine.log(shard).unwrap();
    let state = engine.state(shard).unwrap();
    let applied = state.applied().position.map_or(0, |position| position.index + 1);
    let keys: Vec<_> = state.scan(b"", None, usize::MAX).unwrap().into_iter().map(|(key, _)| key).collect();
    assert_eq!(keys, (0..applied).map(state_key).collect::<Vec<_>>(), "copy {shard}");
    for index in 0..applied {
        assert_eq!(log.get(index).unwrap(), Some(record(0, index)), "copy {shard}");
    }
}
