//! The queue of the storage thread. It is bounded in requests and bytes, and drained as a whole.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::disk::{RecordDatabase, Write};
use crate::error::{StorageError, WriterError};
use crate::limits::{QUEUE_BYTES, QUEUE_JOBS};
use crate::medium::{Condvar, Instant};
use crate::memory::{AppendedEntries, StagedSnapshot, StateMemory};

/// Called once, on the storage thread: it must not block.
pub type OnDurable = Box<dyn FnOnce(Result<(), StorageError>) + Send>;

type LayoutChange = Box<dyn FnOnce(&RecordDatabase) -> Result<(), WriterError> + Send>;

/// Work for the storage thread.
pub(crate) enum WriterWork {
    /// Inserts and removes in order.
    Writes(Vec<Write>),
    /// Log records.
    Append { writes: Vec<Write>, entries: AppendedEntries },
    /// Checkpoints the state without delay.
    Checkpoint(Arc<StateMemory>),
    /// Replaces the state by a staged snapshot.
    InstallSnapshot(Box<StagedSnapshot>),
    /// Encrypts the record keys of the state that are still plain, in batches.
    EncryptKeys(Arc<StateMemory>),
    /// Changes where state records are, between two checkpoints. Like those, it bypasses the write-ahead log.
    ChangeLayout(LayoutChange),
}

/// One request. With `done` it triggers a commit and is notified of it. Without, it is part of the next commit.
pub(crate) struct WriterJob {
    pub(crate) work: WriterWork,
    pub(crate) done: Option<OnDurable>,
}

impl WriterJob {
    fn bytes(&self) -> usize {
        match &self.work {
            WriterWork::Writes(writes) | WriterWork::Append { writes, .. } => writes.iter().map(Write::bytes).sum(),
            WriterWork::Checkpoint(_)
            | WriterWork::InstallSnapshot(_)
            | WriterWork::EncryptKeys(_)
            | WriterWork::ChangeLayout(_) => 0,
        }
    }
}

#[derive(Default)]
struct WaitingJobs {
    jobs: Vec<WriterJob>,
    bytes: usize,
    /// States that have new changes since the last drain.
    dirty: Vec<Arc<StateMemory>>,
    /// While the storage thread lingers: the number of requests that it waits for. Fewer do not wake it.
    awaited_jobs: usize,
    /// New requests are rejected. Waiting ones are still processed.
    closing: bool,
    /// The error of all later requests, set when the storage thread has ended.
    ended: Option<StorageError>,
}

#[derive(Default)]
pub(crate) struct Queue {
    waiting: Mutex<WaitingJobs>,
    not_empty: Condvar,
    not_full: Condvar,
}

/// The requests that were waiting.
pub(crate) struct Drained {
    pub(crate) jobs: Vec<WriterJob>,
    pub(crate) closing: bool,
}

impl Queue {
    /// Adds a request. Waits while the queue is full. Fails and drops the job if the engine has ended.
    pub(crate) fn push(&self, job: WriterJob) -> Result<(), StorageError> {
        let bytes = job.bytes();
        let mut waiting = self.waiting.lock();
        while waiting.check_open()? && waiting.is_full() {
            self.not_full.wait(&mut waiting);
        }
        waiting.bytes += bytes;
        waiting.jobs.push(job);
        if waiting.has_enough() {
            self.not_empty.notify_one();
        }
        Ok(())
    }

    /// True if [`Queue::push`] would wait now.
    pub(crate) fn is_full(&self) -> bool {
        self.waiting.lock().is_full()
    }

    /// Adds a request without waiting. For small and rare ones only.
    pub(crate) fn push_unbounded(&self, job: WriterJob) {
        let mut waiting = self.waiting.lock();
        if waiting.check_open().is_ok() {
            waiting.bytes += job.bytes();
            waiting.jobs.push(job);
            self.not_empty.notify_one();
        }
    }

    /// Announces a state with changes to checkpoint.
    pub(crate) fn announce(&self, state: Arc<StateMemory>) -> Result<(), StorageError> {
        let mut waiting = self.waiting.lock();
        waiting.check_open()?;
        waiting.dirty.push(state);
        self.not_empty.notify_one();
        Ok(())
    }

    /// Returns once there may be a job.
    #[cfg(feature = "simulation")]
    pub(crate) async fn wait_for_job(&self) {
        self.not_empty.notified().await;
    }

    /// Fails if new requests are rejected.
    pub(crate) fn check_open(&self) -> Result<(), StorageError> {
        self.waiting.lock().check_open().map(|_| ())
    }

    pub(crate) fn depth(&self) -> usize {
        self.waiting.lock().jobs.len()
    }

    pub(crate) fn close(&self) {
        self.waiting.lock().closing = true;
        self.not_empty.notify_all();
        self.not_full.notify_all();
    }

    /// Waits until there is work or `until` has passed. Returns the announced states.
    pub(crate) fn wait(&self, until: Option<Instant>) -> Vec<Arc<StateMemory>> {
        let mut waiting = self.waiting.lock();
        while waiting.jobs.is_empty() && waiting.dirty.is_empty() && !waiting.closing {
            match until {
                None => self.not_empty.wait(&mut waiting),
                Some(until) => {
                    if self.not_empty.wait_until(&mut waiting, until).timed_out() {
                        break;
                    }
                }
            }
        }
        std::mem::take(&mut waiting.dirty)
    }

    /// Waits for further requests until there are `max_jobs` or `time` has passed.
    pub(crate) fn linger(&self, time: Duration, max_jobs: usize) {
        let until = Instant::now() + time;
        let mut waiting = self.waiting.lock();
        waiting.awaited_jobs = max_jobs;
        while !waiting.closing && !waiting.has_enough() {
            if self.not_empty.wait_until(&mut waiting, until).timed_out() {
                break;
            }
        }
        waiting.awaited_jobs = 0;
    }

    pub(crate) fn drain(&self) -> Drained {
        let mut waiting = self.waiting.lock();
        let drained = Drained { jobs: std::mem::take(&mut waiting.jobs), closing: waiting.closing };
        waiting.bytes = 0;
        self.not_full.notify_all();
        drained
    }

    /// Rejects all further requests with `error`. Returns the waiting ones, whose callbacks the caller must call.
    pub(crate) fn end(&self, error: StorageError) -> Vec<WriterJob> {
        let mut waiting = self.waiting.lock();
        waiting.dirty.clear();
        waiting.bytes = 0;
        waiting.ended = Some(error);
        self.not_full.notify_all();
        std::mem::take(&mut waiting.jobs)
    }
}

impl WaitingJobs {
    fn has_enough(&self) -> bool {
        self.jobs.len() >= self.awaited_jobs || self.bytes >= QUEUE_BYTES / 2
    }

    fn is_full(&self) -> bool {
        self.jobs.len() >= QUEUE_JOBS || self.bytes >= QUEUE_BYTES
    }

    fn check_open(&self) -> Result<bool, StorageError> {
        match &self.ended {
            Some(error) => Err(error.clone()),
            None if self.closing => Err(StorageError::Closed),
            None => Ok(true),
        }
    }
}
