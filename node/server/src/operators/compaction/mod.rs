//! A node whose database is mostly dead data compacts it by itself: it waits until the cluster can do without it, takes
//! its turn, stops as if an operator had stopped it, and starts again with the compaction (ADR 30). `core`
//! decides when.

mod core;

use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::ids::ShardId;
use cluster::Cluster;
use parking_lot::Mutex;
use storage::{Compaction, DatabaseSpace, Engine};
use tokio::time::{MissedTickBehavior, interval};

pub(crate) use self::core::WaitReason;
use self::core::{NodeState, obstacle, turn_ms};
use crate::messaging::drain::DrainControl;
use crate::operators::backup_source::BackupService;
use crate::operators::disk_space::DiskSpaceWatch;

/// Interval of the check.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Delay between two attempts to release the turn.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The settings of compaction.
pub struct CompactionOptions {
    /// The condition for a compaction.
    pub when: Compaction,
    /// True if the node restarts by itself to compact. Otherwise it compacts when it is restarted.
    pub automatic: bool,
    /// Minimum time between the node's start and a compaction by itself.
    pub pause: Duration,
    /// Free bytes that the node needs for its work.
    pub stop_below: u64,
}

/// The parts of a node that the decision depends on.
pub struct CompactionParts<'n> {
    pub cluster: &'n Cluster,
    pub engine: &'n Engine,
    pub drain_control: &'n DrainControl,
    pub backups: &'n BackupService,
    pub disk_space: &'n DiskSpaceWatch,
    /// The time when the process started.
    pub up_since: Instant,
}

/// Decides when one node's database is compacted. Clones share the state.
#[derive(Clone)]
pub struct CompactionWatch(Arc<CompactionShared>);

struct CompactionShared {
    options: CompactionOptions,
    wait_reason: Mutex<Option<WaitReason>>,
}

impl CompactionWatch {
    pub fn new(options: CompactionOptions) -> Self {
        Self(Arc::new(CompactionShared { options, wait_reason: Mutex::default() }))
    }

    /// True if the database should be compacted.
    pub fn is_due(&self, space: &DatabaseSpace) -> bool {
        space.wants(self.0.options.when)
    }

    /// The reason why a compaction that is due has not started.
    pub fn wait_reason(&self) -> Option<String> {
        self.0.wait_reason.lock().as_ref().map(ToString::to_string)
    }

    /// Returns once this node has its turn. It must then stop, and start again with the compaction.
    pub async fn await_turn(&self, parts: &CompactionParts<'_>) {
        let mut clock = interval(CHECK_INTERVAL);
        clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            clock.tick().await;
            let space = parts.engine.stats().space;
            if !self.is_due(&space) {
                *self.0.wait_reason.lock() = None;
                continue;
            }
            match self.0.try_take_turn(parts, &space).await {
                Ok(()) => {
                    tracing::warn!(
                        event = "compaction_turn",
                        database_bytes = space.disk_bytes,
                        live_bytes = space.live_bytes,
                        "the node restarts to compact its database"
                    );
                    return;
                }
                Err(reason) => self.0.set_wait_reason(reason),
            }
        }
    }
}

impl CompactionShared {
    /// Takes the turn, if nothing prevents it.
    async fn try_take_turn(&self, parts: &CompactionParts<'_>, space: &DatabaseSpace) -> Result<(), WaitReason> {
        let CompactionParts { cluster, drain_control, backups, disk_space, up_since, .. } = parts;
        let node = NodeState {
            up: up_since.elapsed(),
            draining: drain_control.is_draining(),
            backing_up: backups.is_busy(),
            program_exists: std::env::current_exe().is_ok_and(|program| program.exists()),
            live_bytes: space.live_bytes,
            free_bytes: disk_space.last_reading().fullest.bytes,
            stop_below: self.options.stop_below,
        };
        if let Some(reason) = obstacle(&node, self.options.automatic, self.options.pause) {
            return Err(reason);
        }
        cluster.can_go().await?;
        cluster.take_turn(turn_ms(space.disk_bytes)).await?;
        // Another node may have had its turn between the check and this node's turn.
        if let Err(not_now) = cluster.can_go().await {
            release_turn(Cluster::clone(cluster)).await;
            return Err(not_now.into());
        }
        Ok(())
    }

    fn set_wait_reason(&self, reason: WaitReason) {
        let mut current = self.wait_reason.lock();
        // The numbers in a reason change with every check.
        let same =
            current.as_ref().is_some_and(|known| std::mem::discriminant(known) == std::mem::discriminant(&reason));
        if !same {
            tracing::info!(event = "compaction_waits", waits = %reason, "the database should be compacted, but has to wait");
        }
        *current = Some(reason);
    }
}

/// Releases the turn of a node that has restarted, if it has one. Retries until the release is committed.
pub async fn release_turn(cluster: Cluster) {
    // A replica that has just started may not know yet what it applied before it stopped.
    while cluster.read_barrier(ShardId::META).await.is_err() {
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
    if cluster.turn().is_none_or(|turn| turn.node != cluster.node()) {
        return;
    }
    while let Err(error) = cluster.end_turn().await {
        tracing::debug!(%error, "cannot release the compaction turn, will retry");
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
    tracing::info!(event = "compaction_turn_ended", "compaction turn released");
}
