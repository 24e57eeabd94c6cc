//! openraft's log storage on top of [`storage::LogStore`]. Only translates.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chat::codec::{self, Kind};
use chat::limits::REPAIR_RETRY_MS;
use openraft::OptionalSend;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use storage::{LogPosition, LogStore, StorageError};

use super::types::{LogId, RaftEntry, Types, Vote, entry_of, io_error, log_id_of, position_of, record_of};
use super::vote_store::VoteStore;
use crate::integrity::LogRepair;
use crate::peer::message::VoteRecord;

/// Bytes of the log that are read at once for replication or apply. Bounds the memory and the size of a request.
const READ_BYTES: usize = 1024 * 1024;

#[derive(Clone)]
pub(crate) struct RaftLogStore {
    log: LogStore,
    log_repair: Arc<LogRepair>,
    votes: Arc<VoteStore>,
    /// Reports no committed entries at the start. Raft then learns them from the leader.
    forgets_committed: bool,
}

impl RaftLogStore {
    pub(crate) fn new(log: LogStore, repair: Arc<LogRepair>, votes: Arc<VoteStore>, forgets_committed: bool) -> Self {
        Self { log, log_repair: repair, votes, forgets_committed }
    }

    /// Repairs a damaged record from the other members first. If that fails while consensus runs, the inner error is
    /// returned, because openraft stops after an outer one.
    async fn read(&self, from: u64, to: u64, max_bytes: usize) -> io::Result<Result<Vec<RaftEntry>, StorageError>> {
        loop {
            let error = match self.log.read(from, to, max_bytes) {
                Ok(records) => {
                    return records
                        .iter()
                        .map(|record| entry_of(record).map_err(io_error))
                        .collect::<Result<_, _>>()
                        .map(Ok);
                }
                Err(error) => error,
            };
            match self.log_repair.repair_after(error.clone()).await {
                Ok(()) => {}
                Err(_) if error.damage().is_some() && self.log_repair.health().is_running() => return Ok(Err(error)),
                Err(error) => return Err(io_error(error)),
            }
        }
    }
}

impl RaftLogReader<Types> for RaftLogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<RaftEntry>, io::Error> {
        let from = match range.start_bound() {
            Bound::Included(index) => *index,
            Bound::Excluded(index) => index + 1,
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(index) => index + 1,
            Bound::Excluded(index) => *index,
            Bound::Unbounded => u64::MAX,
        };
        loop {
            match self.read(from, to, usize::MAX).await? {
                Ok(entries) => return Ok(entries),
                Err(error) => self.log_repair.health().wait_readable(error).await.map_err(io_error)?,
            }
        }
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<RaftEntry>, io::Error> {
        // Only replication reads this way, and takes no entries for a heartbeat. It must not wait for long, because
        // openraft waits for it when the members change.
        let read = self.read(start, end, READ_BYTES).await?;
        if read.is_err() {
            tokio::time::sleep(Duration::from_millis(REPAIR_RETRY_MS)).await;
        }
        Ok(read.unwrap_or_default())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        let Some(bytes) = self.log.vote().map_err(io_error)? else {
            return Ok(None);
        };
        let mut record: VoteRecord = codec::decode(Kind::Engine, &bytes).map_err(io_error)?;
        let bounds = self.log.bounds();
        if bounds.last.max(bounds.purged).is_none() {
            // The vote belongs to a replica that was removed from this node. There is no membership without an entry,
            // and openraft then takes a committed vote for this node as proof that it leads. As after any restart, only
            // the copy in memory changes.
            record.committed = false;
        }
        Ok(Some(record.into()))
    }
}

impl RaftLogStorage<Types> for RaftLogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, io::Error> {
        let bounds = self.log.bounds();
        let id = |position: Option<LogPosition>| position.map(log_id_of);
        Ok(LogState { last_purged_log_id: id(bounds.purged), last_log_id: id(bounds.last.max(bounds.purged)) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        #[cfg(feature = "simulation")]
        if crate::outside::planted(crate::outside::Bug::VoteNotKept) {
            return Ok(());
        }
        self.votes.save(VoteRecord::from(vote)).await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        self.log.save_committed(committed.as_ref().map(position_of)).map_err(io_error)
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        if self.forgets_committed {
            return Ok(None);
        }
        Ok(self.log.committed().map_err(io_error)?.map(log_id_of))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = RaftEntry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let records = entries
            .into_iter()
            .map(|entry| record_of(entry).map(Arc::new).map_err(io_error))
            .collect::<Result<Vec<_>, _>>()?;
        let votes = self.votes.clone();
        votes.open_appends.fetch_add(1, Ordering::Relaxed);
        let durable = Box::new(move |result: Result<(), StorageError>| {
            votes.open_appends.fetch_sub(1, Ordering::Release);
            callback.io_completed(result.map_err(io_error));
        });
        if self.log.would_wait() {
            let log = self.log.clone();
            // The append waits for the disk, so it must not block a runtime worker that other shards need.
            return blocking(move || log.append(records, durable)).await;
        }
        self.log.append(records, durable).map_err(io_error)
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> Result<(), io::Error> {
        #[cfg(feature = "simulation")]
        if crate::outside::planted(crate::outside::Bug::LostTruncation) {
            return Ok(());
        }
        let log = self.log.clone();
        loop {
            let log = log.clone();
            let last = last_log_id.as_ref().map(|id| id.index);
            let truncated = tokio::task::spawn_blocking(move || log.truncate_after(last)).await;
            match truncated.map_err(io::Error::other)? {
                Ok(()) => return Ok(()),
                Err(error) => self.log_repair.repair_after(error).await.map_err(io_error)?,
            }
        }
    }

    async fn purge(&mut self, log_id: LogId) -> Result<(), io::Error> {
        let log = self.log.clone();
        blocking(move || log.purge(position_of(&log_id))).await
    }
}

pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StorageError> + Send + 'static,
) -> Result<T, io::Error> {
    tokio::task::spawn_blocking(work).await.map_err(io::Error::other)?.map_err(io_error)
}
