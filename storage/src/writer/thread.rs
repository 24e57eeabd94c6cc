//! The storage thread: the only writer of a node. It drains the queue, makes all writes durable in the write-ahead log
//! with one commit for all shards, writes them to sled, which is synced later, and calls the callbacks.
//!
//! **Invariant:** a state checkpoint at applied index `i` never becomes durable before the log records `≤ i`. A state's
//! memtable is frozen *before* the queue is drained, and a record is appended before it is applied. So every record
//! that the frozen memtable depends on is in the drained queue or already written, and is committed and goes to sled
//! ahead of the checkpoint. sled recovers a prefix of one writer's operations.
//!
//! **Invariant:** no request succeeds after a write, a flush or an fsync has failed. Nothing is retried.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;

use super::queue::{OnDurable, WriterJob, WriterWork};
use super::shared::EngineShared;
use crate::disk::Write;
use crate::error::{DiskFault, StorageError, WriterError};
use crate::format::DirectoryFormat;
use crate::limits::{
    CHECKPOINT_MS, CHECKPOINT_ROUNDS, CHECKPOINT_SKIPPED_TURNS, GROUP_COMMIT_JOBS, GROUP_COMMIT_MAX_WAIT,
    GROUP_COMMIT_MIN_RECORDS, GROUP_COMMIT_WAIT_COMMITS, KEY_ENCRYPTION_PAUSE_MS, WAL_PENDING_BYTES,
};
use crate::medium::Instant;
use crate::memory::{AppendedEntries, StagedSnapshot, StateMemory};
use crate::wal::Wal;

/// A state with changes that are to be checkpointed at `due`.
struct Dirty {
    due: Instant,
    skipped_turns: u32,
    state: Arc<StateMemory>,
}

/// Writes in the current frame of the write-ahead log. They go to sled once the frame is durable.
struct PendingWrite {
    writes: Vec<Write>,
    entries: Option<AppendedEntries>,
}

struct StorageWriter {
    shared: Arc<EngineShared>,
    wal: Wal,
    pending: Vec<PendingWrite>,
    /// The checkpoint times of all shards are relative to this.
    started: Instant,
    /// Sorted by `due`.
    dirty: VecDeque<Dirty>,
    /// Requested checkpoints with their callbacks. The next round writes them.
    requested: Vec<(Arc<StateMemory>, Option<OnDurable>)>,
    /// Requested checkpoints of states that are being copied. The end of the copy announces the state again.
    deferred: Vec<(Arc<StateMemory>, Option<OnDurable>)>,
    /// States with plain keys to encrypt, and the time of the next batch.
    encrypting: VecDeque<Arc<StateMemory>>,
    encrypt_at: Instant,
    /// Callbacks for the next commit.
    on_synced: Vec<OnDurable>,
    /// Callbacks for the next sync of sled.
    on_checkpointed: Vec<OnDurable>,
    records: u64,
    /// Records of the last commit, and its duration.
    last_records: u64,
    last_commit: Duration,
}

#[cfg(not(feature = "simulation"))]
pub(crate) use real::WriterThread;
#[cfg(feature = "simulation")]
pub(crate) use simulated::WriterThread;

/// Runs the writer. If sled panics, all waiting callers get an error.
struct RunningWriter {
    writer: StorageWriter,
    ended: bool,
}

impl RunningWriter {
    fn new(shared: Arc<EngineShared>, wal: Wal) -> Self {
        Self { writer: StorageWriter::new(shared, wal), ended: false }
    }

    /// Runs one round, after waiting for work no longer than `until`. Returns false after the last one.
    fn round(&mut self, until: Option<Instant>) -> bool {
        let ended = self.writer.round(until).unwrap_or_else(|error| {
            self.writer.fail(error.fault(), error.to_string());
            true
        });
        self.ended |= ended;
        !ended
    }
}

impl Drop for RunningWriter {
    fn drop(&mut self) {
        if !self.ended {
            self.writer.fail(DiskFault::Broken, "the storage thread panicked".to_owned());
        }
    }
}

impl StorageWriter {
    fn new(shared: Arc<EngineShared>, wal: Wal) -> Self {
        Self {
            shared,
            wal,
            pending: Vec::new(),
            started: Instant::now(),
            dirty: VecDeque::new(),
            requested: Vec::new(),
            deferred: Vec::new(),
            encrypting: VecDeque::new(),
            encrypt_at: Instant::now(),
            on_synced: Vec::new(),
            on_checkpointed: Vec::new(),
            records: 0,
            last_records: 0,
            last_commit: Duration::ZERO,
        }
    }

    /// Returns true in the last round: the queue is closed.
    fn round(&mut self, until: Option<Instant>) -> Result<bool, WriterError> {
        let announced = self.shared.queue.wait(until);
        self.schedule_checkpoints(announced);
        // Under load a commit costs less per record the more it contains. A single record on an idle node never waits.
        if self.last_records >= GROUP_COMMIT_MIN_RECORDS {
            let time = (self.last_commit * GROUP_COMMIT_WAIT_COMMITS).min(GROUP_COMMIT_MAX_WAIT);
            self.shared.queue.linger(time, GROUP_COMMIT_JOBS);
        }
        let checkpoints = self.freeze(false);
        #[cfg(feature = "simulation")]
        if crate::medium::planted(crate::medium::Bug::CheckpointAhead) {
            self.write_checkpoints(checkpoints.iter().map(|(state, _)| (state.clone(), None)).collect())?;
        }
        let drained = self.shared.queue.drain();
        self.process_jobs(drained.jobs)?;
        if !self.on_synced.is_empty() || !checkpoints.is_empty() || self.wal.pending_bytes() > WAL_PENDING_BYTES {
            self.commit()?;
        }
        self.write_checkpoints(checkpoints)?;
        if drained.closing {
            self.finish()?;
            return Ok(true);
        }
        self.encrypt_keys()?;
        let shared = self.shared.clone();
        self.wal.rotate(&self.shared.disk, move || shared.disk.commit())?;
        Ok(false)
    }

    /// Returns the time of the next checkpoint or key encryption. Without one the thread sleeps until a request
    /// arrives.
    fn wake_at(&self) -> Option<Instant> {
        if !self.requested.is_empty() {
            return Some(Instant::now());
        }
        let due = self.dirty.front().map(|dirty| dirty.due);
        if self.encrypting.is_empty() { due } else { Some(due.map_or(self.encrypt_at, |due| due.min(self.encrypt_at))) }
    }

    /// Encrypts keys of one state at a time, in batches with pauses, because all requests wait meanwhile.
    fn encrypt_keys(&mut self) -> Result<(), WriterError> {
        let now = Instant::now();
        if now < self.encrypt_at {
            return Ok(());
        }
        if let Some(state) = self.encrypting.pop_front() {
            if state.encrypt_some_keys(&self.shared.disk)? {
                self.encrypting.push_back(state);
            }
            self.encrypt_at = now + Duration::from_millis(KEY_ENCRYPTION_PAUSE_MS);
        }
        Ok(())
    }

    fn schedule_checkpoints(&mut self, announced: Vec<Arc<StateMemory>>) {
        let now = Instant::now();
        for state in announced {
            self.requested.extend(self.deferred.extract_if(.., |(deferred, _)| Arc::ptr_eq(deferred, &state)));
            // A state over its byte limit is announced a second time and comes before all others.
            let due =
                if state.is_urgent() { self.started } else { now + until_checkpoint(state.shard, now - self.started) };
            self.schedule(Dirty { due, skipped_turns: 0, state });
        }
    }

    fn schedule(&mut self, dirty: Dirty) {
        let position = self.dirty.partition_point(|other| other.due < dirty.due);
        self.dirty.insert(position, dirty);
    }

    /// Freezes the memtables that are due, a few at a time, because commits wait for every checkpoint.
    fn freeze(&mut self, all: bool) -> Vec<(Arc<StateMemory>, Option<OnDurable>)> {
        let now = Instant::now();
        let mut checkpoints = std::mem::take(&mut self.requested);
        let limit = if all { usize::MAX } else { 1 + self.dirty.len() / CHECKPOINT_ROUNDS };
        for _ in 0..limit {
            let Some(dirty) = self.dirty.pop_front_if(|dirty| all || dirty.due <= now) else { break };
            if !all && dirty.skipped_turns < CHECKPOINT_SKIPPED_TURNS && dirty.state.can_skip_checkpoint() {
                let due = now + until_checkpoint(dirty.state.shard, now - self.started);
                self.schedule(Dirty { due, skipped_turns: dirty.skipped_turns + 1, ..dirty });
            } else {
                checkpoints.push((dirty.state, None));
            }
        }
        for (state, _) in &checkpoints {
            state.freeze();
        }
        checkpoints
    }

    fn process_jobs(&mut self, jobs: Vec<WriterJob>) -> Result<(), WriterError> {
        let mut jobs = jobs.into_iter();
        while let Some(WriterJob { work, done }) = jobs.next() {
            let mut result = Ok(());
            match work {
                WriterWork::Checkpoint(state) => self.requested.push((state, done)),
                WriterWork::Writes(writes) => {
                    self.add(writes, None);
                    self.on_synced.extend(done);
                }
                WriterWork::EncryptKeys(state) => self.encrypting.push_back(state),
                WriterWork::Append { mut writes, entries } => {
                    self.records += writes.len() as u64;
                    writes.extend(entries.log.take_committed_write(&self.shared.disk));
                    self.add(writes, Some(entries));
                    self.on_synced.extend(done);
                }
                WriterWork::InstallSnapshot(staged) => {
                    result = self.install_snapshot(*staged);
                    self.on_synced.extend(done);
                }
                WriterWork::ChangeLayout(change) => {
                    result = change(&self.shared.disk);
                    self.on_synced.extend(done);
                }
            }
            if result.is_err() {
                // The requests behind it get the same error.
                self.on_synced.extend(jobs.filter_map(|job| job.done));
                return result;
            }
        }
        Ok(())
    }

    fn add(&mut self, writes: Vec<Write>, entries: Option<AppendedEntries>) {
        for write in &writes {
            self.wal.add(write);
        }
        self.pending.push(PendingWrite { writes, entries });
    }

    /// The frame contains the state's marker, which checkpoints write without the write-ahead log. So sled must be
    /// synced before the next checkpoint, and the frame must not be replayed after it.
    fn install_snapshot(&mut self, staged: StagedSnapshot) -> Result<(), WriterError> {
        let writes = staged.writes(&self.shared.disk);
        for write in &writes {
            self.wal.add(write);
        }
        self.commit()?;
        let state = staged.state.clone();
        staged.install(&self.shared.disk, writes)?;
        // The snapshot was staged before key encryption was switched on.
        self.encrypting.extend(Some(state).filter(|state| self.shared.encrypts_keys() && state.has_plain_keys()));
        self.wal.flush(&self.shared.disk)
    }

    fn write_checkpoints(&mut self, states: Vec<(Arc<StateMemory>, Option<OnDurable>)>) -> Result<(), WriterError> {
        let mut states = states.into_iter();
        while let Some((state, done)) = states.next() {
            match state.checkpoint(&self.shared.disk) {
                Ok(true) => self.on_checkpointed.extend(done),
                Ok(false) if done.is_some() => self.deferred.push((state, done)),
                Ok(false) => {}
                Err(error) => {
                    self.on_synced.extend(done.into_iter().chain(states.filter_map(|(_, done)| done)));
                    return Err(error);
                }
            }
        }
        if !self.on_checkpointed.is_empty() {
            self.shared.disk.commit()?;
            notify_durable(&mut self.on_checkpointed);
        }
        Ok(())
    }

    /// Writes and syncs everything that was added, then calls the callbacks in order.
    fn commit(&mut self) -> Result<(), WriterError> {
        if self.wal.pending_bytes() > 0 {
            self.commit_frame()?;
        }
        notify_durable(&mut self.on_synced);
        Ok(())
    }

    fn commit_frame(&mut self) -> Result<(), WriterError> {
        let started = Instant::now();
        self.shared.counters.syncing.lock().replace(started);
        self.wal.sync()?;
        self.shared.counters.record_sync(started.elapsed());
        self.last_records = std::mem::take(&mut self.records);
        self.shared.counters.record_commit(self.last_records, self.wal.bytes_on_disk());
        let has_placeholders = self.shared.format() >= DirectoryFormat::Placeholders;
        for PendingWrite { writes, entries } in self.pending.drain(..) {
            if has_placeholders && entries.is_some() {
                self.shared.disk.insert_placeholders(&writes)?;
            }
            self.shared.disk.write(writes)?;
            if let Some(AppendedEntries { log, through, epoch }) = entries {
                log.mark_written(through, epoch);
            }
        }
        self.last_commit = started.elapsed();
        Ok(())
    }

    /// Runs the last round, which writes everything that is still in memory.
    fn finish(&mut self) -> Result<(), WriterError> {
        let announced = self.shared.queue.wait(Some(Instant::now()));
        self.schedule_checkpoints(announced);
        let checkpoints = self.freeze(true);
        self.commit()?;
        self.write_checkpoints(checkpoints)?;
        self.wal.flush(&self.shared.disk)?;
        let left = self.shared.queue.end(StorageError::Closed).into_iter().filter_map(|job| job.done);
        // A state that is still being copied gets no checkpoint: Raft applies its log again.
        let deferred = std::mem::take(&mut self.deferred).into_iter().filter_map(|(_, done)| done);
        for done in left.chain(deferred) {
            done(Err(StorageError::Closed));
        }
        Ok(())
    }

    /// Reports the failure first, so that the node stops before follow-up errors hide the cause in its log. Then all
    /// waiting requests get the error, and so do all later ones.
    fn fail(&mut self, fault: DiskFault, reason: String) {
        tracing::error!(reason, "storage failed");
        let error = StorageError::Failed { reason: reason.into(), fault };
        let left = self.shared.queue.end(error.clone());
        self.shared.failure.report(error.clone());
        let requested = self.requested.drain(..).chain(self.deferred.drain(..)).filter_map(|(_, done)| done);
        let requested: Vec<OnDurable> = requested.collect();
        let mut waiting = std::mem::take(&mut self.on_synced);
        waiting.append(&mut self.on_checkpointed);
        for done in waiting.into_iter().chain(requested).chain(left.into_iter().filter_map(|job| job.done)) {
            done(Err(error.clone()));
        }
        self.dirty.clear();
    }
}

/// Returns the time until the next checkpoint of a shard's state, `elapsed` after the storage thread started. Each
/// shard has its own offset in every period. Otherwise shards that become active at the same moment would delay all
/// commits at once.
fn until_checkpoint(shard: ShardId, elapsed: Duration) -> Duration {
    // Multiples of the golden ratio are spread evenly, whatever their number.
    let offset = u64::from(shard.0.wrapping_mul(40_503)) * CHECKPOINT_MS / (1 << 16);
    let passed = elapsed.as_millis() as u64 % CHECKPOINT_MS;
    Duration::from_millis((offset + CHECKPOINT_MS - passed - 1) % CHECKPOINT_MS + 1)
}

fn notify_durable(waiting: &mut Vec<OnDurable>) {
    for done in waiting.drain(..) {
        done(Ok(()));
    }
}

#[cfg(not(feature = "simulation"))]
mod real {
    use std::io;
    use std::sync::Arc;
    use std::thread::{Builder, JoinHandle, current};

    use super::RunningWriter;
    use crate::wal::Wal;
    use crate::writer::shared::EngineShared;

    pub(crate) struct WriterThread(JoinHandle<()>);

    impl WriterThread {
        pub(crate) fn start(shared: Arc<EngineShared>, wal: Wal) -> io::Result<Self> {
            let mut running = RunningWriter::new(shared, wal);
            let rounds = move || while running.round(running.writer.wake_at()) {};
            Builder::new().name("storage".to_owned()).spawn(rounds).map(Self)
        }

        /// Waits for the end of the thread, which ends once the queue is closed.
        pub(crate) fn join(self) {
            // A callback may hold the last clone of the engine: the thread cannot wait for itself.
            if self.0.thread().id() != current().id() && self.0.join().is_err() {
                tracing::error!("the storage thread panicked");
            }
        }
    }
}

/// In a simulation the storage thread is a task, and a caller that waits for it runs its rounds itself.
#[cfg(feature = "simulation")]
mod simulated {
    use std::io;
    use std::sync::Arc;

    use super::RunningWriter;
    use crate::medium::Instant;
    use crate::wal::Wal;
    use crate::writer::shared::EngineShared;
    use crate::writer::slot::Rounds;

    impl Rounds for RunningWriter {
        fn round(&mut self, until: Option<Instant>) -> bool {
            Self::round(self, until)
        }

        fn wake_at(&self) -> Option<Instant> {
            self.writer.wake_at()
        }
    }

    pub(crate) struct WriterThread(Arc<EngineShared>);

    impl WriterThread {
        pub(crate) fn start(shared: Arc<EngineShared>, wal: Wal) -> io::Result<Self> {
            shared.slot.put(Box::new(RunningWriter::new(shared.clone(), wal)));
            drop(world::spawn(run(shared.clone())));
            Ok(Self(shared))
        }

        pub(crate) fn join(self) {
            while self.0.slot.round() {}
        }
    }

    async fn run(shared: Arc<EngineShared>) {
        loop {
            match shared.slot.wake_at() {
                Some(due) => {
                    let left = due - Instant::now();
                    // A request may end the wait early.
                    let _ = world::time::timeout(left, shared.queue.wait_for_job()).await;
                }
                None => shared.queue.wait_for_job().await,
            }
            world::time::sleep(world::machine::disk_time()).await;
            if !shared.slot.round() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_that_are_used_from_the_same_moment_on_have_their_turns_apart() {
        let period = Duration::from_millis(CHECKPOINT_MS);
        for elapsed in [0, 1, 2_999, 7_000].map(Duration::from_millis) {
            let mut turns: Vec<_> = (0..16).map(|shard| until_checkpoint(ShardId(shard), elapsed)).collect();
            assert_eq!(until_checkpoint(ShardId(0), elapsed + turns[0]), period, "its next turn is a period later");
            turns.sort_unstable();
            assert!(turns[0] > Duration::ZERO && turns[15] <= period);
            assert!(turns.windows(2).all(|pair| pair[1] - pair[0] >= period / 40), "{turns:?}");
        }
    }
}
