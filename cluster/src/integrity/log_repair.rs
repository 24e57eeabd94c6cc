//! Replaces damaged log records by those of the other members.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;
use chat::limits::{REPAIR_PATIENCE_MS, REPAIR_RETRY_MS};
use futures_util::future::join_all;
use storage::{Damage, LogPosition, LogRecord, LogStore, StateStore, StorageError};
use tokio::time::{Instant, sleep};

use super::core::{HeldRecord, KnownRecord, RepairVerdict, decide};
use super::health::Health;
use super::needless;
use crate::peer::PEER_TIMEOUT;
use crate::peer::connection::PeerConnection;
use crate::peer::message::{PeerFailure, PeerRequest, Response};
use crate::peer::pool::PeerPool;

const RESPONSE_TIMEOUT: Duration = Duration::from_millis(REPAIR_PATIENCE_MS);
const RETRY_PAUSE: Duration = Duration::from_millis(REPAIR_RETRY_MS);

/// Repairs the log of one replica. Also works before its consensus runs.
pub(crate) struct LogRepair {
    shard: ShardId,
    log: LogStore,
    state: StateStore,
    peers: Arc<PeerPool>,
    health: Arc<Health>,
    /// Held during a repair, so that only one record is repaired at a time.
    repair_lock: tokio::sync::Mutex<()>,
}

/// The reason why a log record was not repaired.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotRepaired {
    #[error("log record {index} of shard {shard} is damaged, and cannot be recovered from other members: {why}")]
    Undecided { shard: ShardId, index: u64, why: String },
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl LogRepair {
    pub(crate) fn new(
        shard: ShardId,
        log: LogStore,
        state: StateStore,
        peers: Arc<PeerPool>,
        health: Arc<Health>,
    ) -> Self {
        Self { shard, log, state, peers, health, repair_lock: tokio::sync::Mutex::default() }
    }

    /// Repairs the record that `error` names. Waits for the other members.
    ///
    /// # Errors
    ///
    /// Returns the same error if it names no log record, or the reason why the record cannot be repaired.
    pub(crate) async fn repair_after(&self, error: StorageError) -> Result<(), NotRepaired> {
        let Some(Damage::Log { index }) = error.damage() else { return Err(error.into()) };
        self.repair(index).await
    }

    pub(crate) fn health(&self) -> &Health {
        &self.health
    }

    /// Repairs the end of a log whose last records were damaged when it was opened.
    pub(crate) async fn repair_end(&self) -> Result<(), NotRepaired> {
        while let Some(index) = self.log.damaged_tail().first().copied() {
            let shard = self.shard;
            tracing::error!(event = "record_damaged", %shard, index, "the log ends with a damaged record: requesting it from the other members");
            self.repair(index).await?;
        }
        Ok(())
    }

    pub(crate) async fn repair(&self, index: u64) -> Result<(), NotRepaired> {
        let _busy = self.repair_lock.lock().await;
        let begun = Instant::now();
        loop {
            let ends_log = self.log.damaged_tail().first() == Some(&index);
            if !ends_log && self.is_intact(index)? {
                return Ok(());
            }
            let why = match self.verdict(index, ends_log).await {
                RepairVerdict::Take(record) => {
                    let log = self.log.clone();
                    let rewritten = tokio::task::spawn_blocking(move || log.rewrite(&record)).await;
                    rewritten.map_err(|_| StorageError::Closed)??;
                    self.health.repaired(Damage::Log { index });
                    return Ok(());
                }
                RepairVerdict::Drop => {
                    let log = self.log.clone();
                    tokio::task::spawn_blocking(move || log.remove_damaged_tail())
                        .await
                        .map_err(|_| StorageError::Closed)??;
                    tracing::warn!(event = "record_dropped", shard = %self.shard, index, "damaged record removed: no other member has it");
                    return Ok(());
                }
                RepairVerdict::Refuse(why) => why,
                RepairVerdict::Wait if begun.elapsed() < RESPONSE_TIMEOUT => {
                    sleep(RETRY_PAUSE).await;
                    continue;
                }
                RepairVerdict::Wait => "too few members responded".to_owned(),
            };
            // If data for this decision is damaged itself, that is repaired first, and this is tried again.
            if !ends_log && needless::remove_unused(&self.log, &self.state, &self.health, index).await.unwrap_or(false)
            {
                return Ok(());
            }
            return Err(NotRepaired::Undecided { shard: self.shard, index, why });
        }
    }

    /// Returns whether the stored record is readable now. Another task may have repaired it, or a truncation removed
    /// it.
    fn is_intact(&self, index: u64) -> Result<bool, StorageError> {
        if self.log.cached(index).is_some() {
            return Ok(false);
        }
        match self.log.get(index) {
            Ok(Some(_)) => Ok(true),
            Ok(None) => Ok(self.log.bounds().last.is_none_or(|last| index > last.index)),
            Err(error) if error.damage().is_some() => Ok(false),
            Err(error) => Err(error),
        }
    }

    async fn verdict(&self, index: u64, ends_log: bool) -> RepairVerdict {
        if let Some(record) = self.log.cached(index) {
            return RepairVerdict::Take(record.as_ref().clone());
        }
        let position = |index: Option<u64>| position(&self.log, index?);
        let stored = [self.state.applied().position, self.log.committed().ok().flatten()];
        let known = KnownRecord {
            index,
            before: position(index.checked_sub(1)),
            after: if ends_log { None } else { position(index.checked_add(1)) },
            exact: stored.into_iter().flatten().find(|position| position.index == index),
            ends_log,
        };
        let peers = self.peers.all();
        let requests = peers.iter().map(|connection| request_record(connection, self.shard, index));
        let answers = join_all(requests).await;
        // Nodes without a replica are no members.
        let non_members = answers.iter().filter(|answer| matches!(answer, RecordAnswer::NoReplica)).count();
        let held = |answer| if let RecordAnswer::Held(held) = answer { Some(held) } else { None };
        let answers: Vec<HeldRecord> = answers.into_iter().filter_map(held).collect();
        match peers.len() - non_members {
            0 => RepairVerdict::Refuse("no other node has the shard".to_owned()),
            others => decide(&known, &answers, others + 1),
        }
    }
}

fn position(log: &LogStore, index: u64) -> Option<LogPosition> {
    log.get(index).ok().flatten().map(|record| record.position)
}

enum RecordAnswer {
    Held(HeldRecord),
    NoReplica,
    Silent,
}

async fn request_record(peer: &PeerConnection, shard: ShardId, index: u64) -> RecordAnswer {
    match peer.call(PeerRequest::LogRecord { shard, index }, PEER_TIMEOUT).await {
        Ok(Response::LogRecord { record, before, committed }) => {
            RecordAnswer::Held(HeldRecord { record, before, committed })
        }
        Ok(Response::Failed(PeerFailure::NoShard)) => RecordAnswer::NoReplica,
        _ => RecordAnswer::Silent,
    }
}

/// Returns the record at an index that a peer requests, and the position of the record before it. Fails if the record
/// is damaged here too.
pub(crate) fn record_at(log: &LogStore, index: u64) -> Result<(Option<LogRecord>, Option<LogPosition>), StorageError> {
    let record = log.get(index)?;
    let before = index.checked_sub(1).and_then(|before| position(log, before));
    Ok((record.map(|record| record.as_ref().clone()), before))
}
