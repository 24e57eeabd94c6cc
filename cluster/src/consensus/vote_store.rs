//! Stores a replica's vote, so that elections also end on slow disks (ADR 179).
//!
//! A candidate starts another election if the voters take too long to store their votes. A vote promises to refuse lower
//! ones, so it is safe to store a higher one. On a slow disk a replica stores a term that lies ahead. The next elections
//! then need no write, and the winner's vote replaces it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use chat::codec::{self, Kind};
use storage::LogStore;

use super::log_store::blocking;
use super::types::io_error;
use crate::disk_pace::DiskPace;
use crate::peer::message::VoteRecord;

/// A write may wait for another one, and both must fit into an election.
const SLOW_DISK: Duration = Duration::from_millis(200);
const TERMS_AHEAD: u64 = 8;

pub(crate) struct VoteStore {
    log: LogStore,
    disk_pace: Arc<DiskPace>,
    /// The stored vote covers all terms below this one.
    covered: AtomicU64,
    /// openraft takes a stored vote as proof that the appends before it are durable, too.
    pub(super) open_appends: AtomicUsize,
    is_writing: AtomicBool,
}

impl VoteStore {
    pub(crate) fn new(log: LogStore, disk_pace: Arc<DiskPace>) -> Self {
        let (covered, open_appends, is_writing) = Default::default();
        Self { log, disk_pace, covered, open_appends, is_writing }
    }

    /// Raft does nothing else meanwhile.
    pub(crate) fn is_writing(&self) -> bool {
        self.is_writing.load(Ordering::Relaxed)
    }

    pub(super) async fn save(&self, vote: VoteRecord) -> io::Result<()> {
        let is_covered = !vote.committed && vote.term < self.covered.load(Ordering::Relaxed);
        if is_covered && self.open_appends.load(Ordering::Acquire) == 0 {
            return Ok(());
        }
        let goes_ahead = !vote.committed && self.disk_pace.last().max(self.disk_pace.writing_for()) >= SLOW_DISK;
        let stored =
            if goes_ahead { VoteRecord { term: vote.term + TERMS_AHEAD, node: 0, committed: false } } else { vote };
        let bytes = codec::encode(Kind::Engine, &stored).map_err(io_error)?;
        let log = self.log.clone();
        self.is_writing.store(true, Ordering::Relaxed);
        // Waits for the disk, so it must not block a runtime worker that other shards need for heartbeats.
        let saved = blocking(move || log.save_vote(bytes)).await;
        self.is_writing.store(false, Ordering::Relaxed);
        self.covered.store(if goes_ahead { stored.term } else { 0 }, Ordering::Relaxed);
        saved
    }
}
