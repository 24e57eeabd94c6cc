//! The known damage of a replica, and the tasks that wait for its repair.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use chat::ids::ShardId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use storage::{Damage, StorageError};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use super::core::DamageRegistry;
use crate::callbacks::ApplyListener;

/// The damage of a replica, for operators. Counted since the node started.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Integrity {
    /// Damaged records. A state that differs from the others counts as one.
    pub found: u64,
    /// Those of them that are in a file whose loss was known already.
    #[serde(default)]
    pub same_file: u64,
    pub repaired: u64,
    /// Log records that were removed instead, because they were no longer needed.
    #[serde(default)]
    pub dropped: u64,
    /// Damage that is not repaired yet.
    pub pending: u64,
    /// The state differs from that of the other replicas. It is not readable until it is rebuilt.
    pub quarantined: bool,
    /// The last damage found, and its location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<String>,
    /// The reason for the last failed repair, which is retried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stuck: Option<String>,
}

/// Limits the lines in the node's log, because one damaged segment has thousands of records.
#[derive(Default)]
struct LineBudget(Mutex<Vec<Instant>>);

impl LineBudget {
    const PER_MINUTE: usize = 20;

    fn take(&self) -> bool {
        let mut times = self.0.lock();
        times.retain(|time| time.elapsed() < Duration::from_secs(60));
        let is_allowed = times.len() < Self::PER_MINUTE;
        times.extend(is_allowed.then(Instant::now));
        is_allowed
    }
}

pub(crate) struct Health {
    shard: ShardId,
    /// Held while an entry is applied, and while the state is replaced.
    pub(crate) apply_lock: tokio::sync::Mutex<()>,
    listener: Arc<dyn ApplyListener>,
    applied: watch::Sender<u64>,
    damages: Mutex<DamageRegistry>,
    found_lines: LineBudget,
    handled_lines: LineBudget,
    quarantined: AtomicBool,
    /// The replica is being removed from this node.
    is_removed: AtomicBool,
    /// Consensus runs, and there are other members to repair from.
    repairable: AtomicBool,
    damage_found: Notify,
    /// Signals that damage was repaired or is no longer relevant.
    damage_handled: Notify,
    /// The number of rebuilds of the state.
    rebuild_count: watch::Sender<u64>,
    /// The number of times that the state was replaced by another node's.
    pub(crate) snapshots: AtomicU64,
}

impl Health {
    pub(crate) fn new(shard: ShardId, listener: Arc<dyn ApplyListener>, applied: watch::Sender<u64>) -> Self {
        Self {
            shard,
            apply_lock: tokio::sync::Mutex::default(),
            listener,
            applied,
            damages: Mutex::default(),
            found_lines: LineBudget::default(),
            handled_lines: LineBudget::default(),
            quarantined: AtomicBool::new(false),
            is_removed: AtomicBool::new(false),
            repairable: AtomicBool::new(false),
            damage_found: Notify::new(),
            damage_handled: Notify::new(),
            rebuild_count: watch::Sender::new(0),
            snapshots: AtomicU64::new(0),
        }
    }

    /// Sets whether there are other members to repair from. Called once consensus runs, and when members come or go.
    pub(crate) fn set_has_peers(&self, has_peers: bool) {
        if self.repairable.swap(has_peers, Ordering::AcqRel) != has_peers {
            self.damage_found.notify_one();
        }
    }

    /// Records the damage that an error reports. Other errors are ignored.
    pub(crate) fn report(&self, error: &StorageError) {
        let Some(damage) = error.damage() else { return };
        let mut damages = self.damages.lock();
        if damages.report(damage, error.to_string()) {
            if error.lost_file().is_some_and(|file| !damages.lost_files.insert(file.to_owned())) {
                damages.same_file += 1;
            } else if self.found_lines.take() {
                tracing::error!(event = "record_damaged", %error, "damaged record found: it is not served until it is repaired");
            }
        }
        self.damage_found.notify_one();
    }

    /// The state differs from that of the others after entry `index`.
    pub(crate) fn quarantine(&self, index: u64) {
        if self.quarantined.swap(true, Ordering::AcqRel) {
            return;
        }
        let shard = self.shard;
        tracing::error!(event = "replica_quarantined", %shard, index, "the replica's state differs from the others: it is hidden and rebuilt");
        let what = format!("the state of shard {shard} differs from the other replicas' after entry {index}");
        self.damages.lock().report(Damage::State, what);
        self.damage_found.notify_one();
    }

    pub(crate) fn is_quarantined(&self) -> bool {
        self.quarantined.load(Ordering::Acquire)
    }

    /// The replica is being removed. Its state is not readable from now on.
    pub(crate) fn mark_removed(&self) {
        self.is_removed.store(true, Ordering::Release);
    }

    /// Reads the state. Fails if the state is quarantined or the replica is being removed.
    pub(crate) fn read_state<T>(&self, read: impl FnOnce() -> Result<T, StorageError>) -> Result<T, StorageError> {
        if self.is_quarantined() {
            return Err(StorageError::Quarantined { shard: self.shard });
        }
        let found = self.check(read())?;
        // The result may come from a state that was emptied in the meantime.
        match self.is_removed.load(Ordering::Acquire) {
            true => Err(StorageError::Elsewhere { shard: self.shard }),
            false => Ok(found),
        }
    }

    /// Returns the result unchanged, after recording the damage that it reports.
    pub(crate) fn check<T>(&self, result: Result<T, StorageError>) -> Result<T, StorageError> {
        if let Err(error) = &result {
            self.report(error);
        }
        result
    }

    /// Waits until the state that caused `error` is rebuilt. The caller must not hold the lock that the rebuild needs.
    ///
    /// # Errors
    ///
    /// Returns the same error if it reports no damage of the state, or if there is no member to rebuild from.
    pub(crate) async fn wait_rebuilt(&self, error: StorageError) -> Result<(), StorageError> {
        let mut rebuilt = self.rebuild_count.subscribe();
        self.report(&error);
        if error.damage() != Some(Damage::State) || !self.repairable.load(Ordering::Acquire) {
            return Err(error);
        }
        // The sender lives as long as `self`.
        rebuilt.changed().await.map_err(|_| error)
    }

    /// The number of rebuilds of the state.
    pub(crate) fn rebuild_count(&self) -> u64 {
        *self.rebuild_count.borrow()
    }

    /// The state was replaced by another replica's after entry `index`. The caller holds the lock.
    pub(crate) fn state_replaced(&self, index: u64) {
        self.quarantined.store(false, Ordering::Release);
        self.rebuild_count.send_modify(|times| *times += 1);
        self.applied.send_replace(index);
        // Sessions may have positions from before. They read the missing events from the log.
        self.listener.jumped(self.shard, index);
    }

    /// Returns once all known damage is repaired, or a node without peers has failed to, or after `within`.
    pub(crate) async fn wait_repaired(&self, within: Duration) {
        let repaired = async {
            loop {
                let mended = self.damage_handled.notified();
                let is_hopeless =
                    !self.repairable.load(Ordering::Acquire) && self.damages.lock().last_failure.is_some();
                if is_hopeless || self.next_damage().is_none() {
                    return;
                }
                mended.await;
            }
        };
        // Remaining damage is visible in the status.
        let _ = timeout(within, repaired).await;
    }

    pub(crate) async fn wait_damaged(&self) {
        self.damage_found.notified().await;
    }

    pub(crate) fn next_damage(&self) -> Option<Damage> {
        self.damages.lock().next()
    }

    pub(crate) fn repaired(&self, damage: Damage) {
        if self.damages.lock().repaired(damage) && self.handled_lines.take() {
            let shard = self.shard;
            tracing::warn!(event = "record_repaired", %shard, ?damage, "damaged record repaired");
        }
        self.damage_handled.notify_waiters();
    }

    /// The damaged log records up to `through`.
    pub(crate) fn damaged_records(&self, through: u64) -> BTreeSet<u64> {
        self.damages.lock().records(through)
    }

    /// The damaged record was removed because it is no longer needed.
    pub(super) fn dropped(&self, damage: Damage) {
        if self.damages.lock().dropped(damage) && self.handled_lines.take() {
            let shard = self.shard;
            tracing::warn!(event = "record_dropped", %shard, ?damage, "damaged record removed: it was no longer needed");
        }
        self.damage_handled.notify_waiters();
    }

    pub(crate) fn failed(&self, damage: Damage, why: String) {
        self.damages.lock().has_log_failed = matches!(damage, Damage::Log { .. });
        if self.damages.lock().failed(&why) {
            let shard = self.shard;
            tracing::warn!(event = "repair_failed", %shard, ?damage, why, "repair failed, will retry");
        }
    }

    pub(crate) fn integrity(&self) -> Integrity {
        let book = self.damages.lock();
        Integrity {
            found: book.found,
            same_file: book.same_file,
            repaired: book.repaired,
            dropped: book.dropped,
            pending: book.pending() as u64,
            quarantined: self.is_quarantined(),
            last: book.last.clone(),
            stuck: book.last_failure.clone(),
        }
    }
}
