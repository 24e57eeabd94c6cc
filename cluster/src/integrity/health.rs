//! The known damage of a replica, and the tasks that wait for its repair.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use storage::{Damage, StateStore, StorageError};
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
    /// No other node can repair it, so an operator has to.
    #[serde(default)]
    pub hopeless: bool,
    /// A part of the database's file cannot be read.
    #[serde(default)]
    pub database_unreadable: bool,
    /// The replica applies no entries, because the next one needs damaged data.
    #[serde(default)]
    pub stalled: bool,
    /// The reason why the shard's copy for another node keeps failing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_failure: Option<String>,
}

/// The failures of copies for one node since its last complete one.
struct FailedCopies {
    count: u32,
    why: String,
}

impl FailedCopies {
    /// Fewer are usual when a node restarts.
    const REPORTED: u32 = 3;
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
    /// Records that views of this replica have read. An empty scan counts as one.
    pub(crate) reads: AtomicU64,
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
    /// Consensus runs, and so do repairs.
    is_running: AtomicBool,
    /// The number of tasks that keep entries from being applied until a repair is done.
    stalls: AtomicU64,
    failed_copies: Mutex<BTreeMap<NodeId, FailedCopies>>,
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
            reads: AtomicU64::new(0),
            apply_lock: tokio::sync::Mutex::default(),
            listener,
            applied,
            damages: Mutex::default(),
            found_lines: LineBudget::default(),
            handled_lines: LineBudget::default(),
            quarantined: AtomicBool::new(false),
            is_removed: AtomicBool::new(false),
            is_running: AtomicBool::new(false),
            stalls: AtomicU64::new(0),
            failed_copies: Mutex::default(),
            damage_found: Notify::new(),
            damage_handled: Notify::new(),
            rebuild_count: watch::Sender::new(0),
            snapshots: AtomicU64::new(0),
        }
    }

    /// From now on, storage reports all damage of the shard here, whoever has read it.
    pub(crate) fn listen_to(self: &Arc<Self>, state: &StateStore) {
        let health = Arc::downgrade(self);
        state.on_damage(move |error| health.upgrade().iter().for_each(|health| health.report(error)));
    }

    pub(crate) fn mark_running(&self) {
        self.is_running.store(true, Ordering::Release);
    }

    pub(crate) fn is_running(&self) -> bool {
        self.is_running.load(Ordering::Acquire)
    }

    /// Records the damage that an error reports. Other errors are ignored.
    pub(crate) fn report(&self, error: &StorageError) {
        let Some(damage) = error.damage() else { return };
        let mut damages = self.damages.lock();
        if !damages.report(damage, error.to_string()) {
            return;
        }
        if error.lost_file().is_some_and(|file| !damages.lost_files.insert(file.to_owned())) {
            damages.same_file += 1;
        } else if self.found_lines.take() {
            tracing::error!(event = "record_damaged", %error, "damaged record found: it is not served until it is repaired");
        }
        self.damage_found.notify_one();
    }

    /// Ends the pause after a failed repair.
    pub(crate) fn retry(&self) {
        self.damages.lock().is_hopeless = false;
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
        let found = read()?;
        // The result may come from a state that was emptied in the meantime.
        match self.is_removed.load(Ordering::Acquire) {
            true => Err(StorageError::Elsewhere { shard: self.shard }),
            false => Ok(found),
        }
    }

    /// Waits until the damage that keeps the next entry from being applied may be gone. The caller must not hold the lock
    /// that a repair needs.
    ///
    /// # Errors
    ///
    /// Returns the same error if it reports no damage, or if consensus has not started.
    pub(crate) async fn wait_readable(&self, error: StorageError) -> Result<(), StorageError> {
        let Some(damage) = error.damage().filter(|_| self.is_running()) else { return Err(error) };
        let _stall = self.stall();
        let handled = self.damage_handled.notified();
        if self.damages.lock().has(damage) {
            handled.await;
        }
        Ok(())
    }

    /// The replica counts as stalled while the result lives.
    pub(crate) fn stall(&self) -> impl Drop + Send + use<'_> {
        struct Stall<'a>(&'a AtomicU64);
        impl Drop for Stall<'_> {
            fn drop(&mut self) {
                self.0.fetch_sub(1, Ordering::AcqRel);
            }
        }
        self.stalls.fetch_add(1, Ordering::AcqRel);
        Stall(&self.stalls)
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.stalls.load(Ordering::Acquire) > 0
    }

    /// False if the replica applies no entries, or will stop for a rebuild.
    pub(crate) fn can_lead(&self) -> bool {
        let damages = self.damages.lock();
        !self.is_stalled() && !damages.has(Damage::State) && !damages.has(Damage::Database)
    }

    pub(crate) fn may_stall(&self) -> bool {
        self.damages.lock().may_stall()
    }

    /// The number of rebuilds of the state.
    pub(crate) fn rebuild_count(&self) -> u64 {
        *self.rebuild_count.borrow()
    }

    /// The state was replaced by another replica's after entry `index`. The caller holds the lock.
    pub(crate) fn state_replaced(&self, index: u64) {
        self.quarantined.store(false, Ordering::Release);
        self.entries_skipped(index);
    }

    /// The state has the changes up to entry `index` from another replica. The caller holds the lock.
    pub(crate) fn entries_skipped(&self, index: u64) {
        self.rebuild_count.send_modify(|times| *times += 1);
        self.applied.send_replace(index);
        // Sessions may have positions from before. They read the missing events from the log.
        self.listener.jumped(self.shard, index);
        self.damage_handled.notify_waiters();
    }

    /// Returns once all known damage is repaired, or no node can repair it, or after `within`.
    pub(crate) async fn wait_repaired(&self, within: Duration) {
        let repaired = async {
            loop {
                let mended = self.damage_handled.notified();
                if self.integrity().hopeless || self.next_damage().is_none() {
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

    pub(crate) fn failed(&self, damage: Damage, why: &str, is_hopeless: bool) {
        if self.damages.lock().failed(damage, why, is_hopeless) {
            let shard = self.shard;
            tracing::warn!(event = "repair_failed", %shard, ?damage, why, "repair failed, will retry");
        }
        self.damage_handled.notify_waiters();
    }

    /// A copy of the shard for `node` has failed. Damage needs no repetition to be reported.
    pub(crate) fn copy_failed(&self, node: NodeId, why: String, is_damage: bool) {
        let mut failed = self.failed_copies.lock();
        let before = failed.get(&node).map_or(0, |failed| failed.count);
        let count = before.saturating_add(if is_damage { FailedCopies::REPORTED } else { 1 });
        if before < FailedCopies::REPORTED && count >= FailedCopies::REPORTED {
            tracing::warn!(event = "copy_failed", shard = %self.shard, node, why, "cannot copy the shard to another node, will retry");
        }
        failed.insert(node, FailedCopies { count, why });
    }

    pub(crate) fn copy_completed(&self, node: NodeId) {
        self.failed_copies.lock().remove(&node);
    }

    /// Returns when `damage` is no longer pending.
    pub(crate) async fn wait_gone(&self, damage: Damage) {
        loop {
            let handled = self.damage_handled.notified();
            if !self.damages.lock().has(damage) {
                return;
            }
            handled.await;
        }
    }

    /// Describes the failing copies for nodes that still need one.
    pub(crate) fn copy_failure(&self, needs_copy: impl Fn(NodeId) -> bool) -> Option<String> {
        let failed = self.failed_copies.lock();
        let (node, failed) =
            failed.iter().find(|(node, failed)| failed.count >= FailedCopies::REPORTED && needs_copy(**node))?;
        Some(format!("the copy for node {node} keeps failing: {}", failed.why))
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
            hopeless: book.is_hopeless && book.last_failure.is_some(),
            database_unreadable: book.has(Damage::Database),
            stalled: self.is_stalled(),
            copy_failure: None,
        }
    }
}
