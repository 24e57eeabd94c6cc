//! Data that all stores of an engine share with the storage thread.

use std::fs::File;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;
use std::time::Duration;

use parking_lot::Mutex;

use super::queue::{OnDurable, Queue, WriterJob, WriterWork};
#[cfg(feature = "simulation")]
use super::slot::WriterSlot;
use crate::disk::{RecordDatabase, Write};
use crate::durations::{DurationCounts, Durations};
use crate::error::StorageError;
use crate::format::DirectoryFormat;
use crate::medium::Instant;

pub(crate) struct EngineShared {
    pub(crate) disk: RecordDatabase,
    pub(crate) queue: Queue,
    pub(crate) counters: EngineCounters,
    pub(crate) failure: EngineFailure,
    format: Mutex<DirectoryFormat>,
    #[cfg(feature = "simulation")]
    pub(super) slot: WriterSlot,
    /// Locks the directory against other processes and other engines, as long as sled is open.
    pub(crate) lock: File,
}

impl EngineShared {
    pub(crate) fn new(disk: RecordDatabase, lock: File, format: DirectoryFormat) -> Self {
        Self {
            disk,
            queue: Queue::default(),
            counters: EngineCounters::default(),
            failure: EngineFailure::default(),
            format: Mutex::new(format),
            #[cfg(feature = "simulation")]
            slot: WriterSlot::default(),
            lock,
        }
    }

    pub(crate) fn format(&self) -> DirectoryFormat {
        *self.format.lock()
    }

    pub(crate) fn set_format(&self, format: DirectoryFormat) {
        *self.format.lock() = format;
    }

    /// True if keys of state records are encrypted ([`crate::memory`]).
    pub(crate) fn encrypts_keys(&self) -> bool {
        self.format() >= DirectoryFormat::EncryptedKeys
    }

    /// True if old history moves into segments ([`crate::history`]).
    pub(crate) fn writes_segments(&self) -> bool {
        self.format() >= DirectoryFormat::Segments
    }

    /// Submits writes that become durable with the next commit.
    pub(crate) fn write(&self, writes: Vec<Write>) -> Result<(), StorageError> {
        self.queue.push(WriterJob { work: WriterWork::Writes(writes), done: None })
    }

    /// Submits `work` and waits until it is durable.
    pub(crate) fn submit_and_wait(&self, work: WriterWork) -> Result<(), StorageError> {
        let (done, receiver) = completion();
        self.queue.push(WriterJob { work, done: Some(done) })?;
        self.wait(&receiver)
    }

    #[cfg(not(feature = "simulation"))]
    fn wait(&self, receiver: &mpsc::Receiver<Result<(), StorageError>>) -> Result<(), StorageError> {
        receiver.recv().unwrap_or(Err(StorageError::Closed))
    }

    /// A checkpoint that is deferred for a copy may need more rounds than this. Then it fails.
    #[cfg(feature = "simulation")]
    fn wait(&self, receiver: &mpsc::Receiver<Result<(), StorageError>>) -> Result<(), StorageError> {
        const ROUNDS: usize = 4;
        for _ in 0..ROUNDS {
            let has_more = self.slot.round();
            if let Ok(result) = receiver.try_recv() {
                return result;
            }
            if !has_more {
                break;
            }
        }
        Err(StorageError::Closed)
    }
}

/// Returns a callback and the receiver of its result.
fn completion() -> (OnDurable, mpsc::Receiver<Result<(), StorageError>>) {
    let (sender, receiver) = mpsc::sync_channel(1);
    let done: OnDurable = Box::new(move |result| {
        // The receiver may be gone: then the result is not needed.
        let _ = sender.send(result);
    });
    (done, receiver)
}

#[derive(Default)]
pub(crate) struct EngineCounters {
    commits: AtomicU64,
    records: AtomicU64,
    wal_bytes: AtomicU64,
    syncs: Durations,
    /// The start of the write to the write-ahead log that is in progress.
    pub(super) syncing: Mutex<Option<Instant>>,
}

impl EngineCounters {
    pub(crate) fn record_commit(&self, records: u64, wal_bytes: u64) {
        self.wal_bytes.store(wal_bytes, Ordering::Relaxed);
        self.commits.fetch_add(1, Ordering::Relaxed);
        self.records.fetch_add(records, Ordering::Relaxed);
    }

    /// Counts a finished write to the write-ahead log with its sync.
    pub(crate) fn record_sync(&self, took: Duration) {
        self.syncing.lock().take();
        self.syncs.add(took);
    }

    pub(crate) fn syncs(&self) -> DurationCounts {
        self.syncs.counts()
    }

    /// Returns the duration so far of the write that is in progress.
    pub(crate) fn syncing(&self) -> Duration {
        self.syncing.lock().map_or(Duration::ZERO, |begun| begun.elapsed())
    }

    pub(crate) fn commits(&self) -> u64 {
        self.commits.load(Ordering::Relaxed)
    }

    pub(crate) fn wal_bytes(&self) -> u64 {
        self.wal_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn records(&self) -> u64 {
        self.records.load(Ordering::Relaxed)
    }
}

/// Called with the error when storage fails.
pub type FailureHook = Box<dyn FnOnce(&StorageError) + Send>;

#[derive(Default)]
pub(crate) struct EngineFailure(Mutex<(Option<StorageError>, Option<FailureHook>)>);

impl EngineFailure {
    pub(crate) fn report(&self, error: StorageError) {
        let hook = {
            let mut failure = self.0.lock();
            failure.0 = Some(error.clone());
            failure.1.take()
        };
        if let Some(hook) = hook {
            hook(&error);
        }
    }

    /// Sets the hook, or calls it at once if storage has failed already.
    pub(crate) fn set_hook(&self, hook: FailureHook) {
        let mut failure = self.0.lock();
        match failure.0.clone() {
            None => failure.1 = Some(hook),
            Some(error) => {
                drop(failure);
                hook(&error);
            }
        }
    }

    pub(crate) fn error(&self) -> Option<StorageError> {
        self.0.lock().0.clone()
    }
}
