//! Keeps shards as they were at one moment, until a backup has read them (ADR 136).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::limits::{BACKUP_RENEW_MS, BACKUP_STALL_MS};
use cluster::Cluster;
use futures_util::future::try_join_all;
use node_base::operator_error::OperatorRefusal;
use node_control::backups::{CutIndexes, CutSteps};
use parking_lot::Mutex;
use storage::{Engine, LayeredCopy, PinnedShard, ShardCopy, StorageError};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

/// Another backup may replace a cut that was not renewed for this long: its command was probably killed.
const ABANDONED_AFTER: Duration = Duration::from_millis(3 * BACKUP_RENEW_MS);
const DROPPED_AFTER: Duration = Duration::from_millis(BACKUP_STALL_MS);
/// Shards whose leaders are asked at once.
const BARRIERS: usize = 128;

pub(crate) enum SpooledCopy {
    Whole(Box<ShardCopy>),
    Layered(Box<LayeredCopy>),
}

pub(crate) type SpooledShard = Result<SpooledCopy, StorageError>;
/// Gives the copy of a shard once its state is on the disk.
pub(crate) type KeptShard = oneshot::Receiver<SpooledShard>;

struct KeptCut {
    backup: Uuid,
    renewed: Instant,
    shards: BTreeMap<ShardId, KeptShard>,
}

/// A node keeps one cut at a time. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct CutKeeper(Arc<Mutex<Option<KeptCut>>>);

pub(crate) fn busy() -> OperatorRefusal {
    OperatorRefusal::new(ErrorCode::Overloaded, "another backup of this node is already running")
}

impl CutKeeper {
    pub(crate) async fn take_steps(
        &self,
        cluster: &Cluster,
        engine: &Engine,
        backup: Uuid,
        steps: &CutSteps,
    ) -> Result<CutIndexes, OperatorRefusal> {
        if let Some(shard) = steps.keep.iter().find(|shard| !cluster.holds(**shard)) {
            return Err(OperatorRefusal::new(ErrorCode::Unavailable, format!("shard {shard} is not on this node")));
        }
        if self.serves_another(backup) {
            return Err(busy());
        }
        let all: BTreeSet<ShardId> = (0..=cluster.shards()).map(ShardId).collect();
        if steps.pause {
            // Writes must not wait while a shard elects its leader or this node catches up.
            committed(cluster, &all).await?;
            cluster.pause_writes(true).await;
        }
        committed(cluster, &steps.keep).await?;
        let mut indexes = CutIndexes::default();
        if !steps.keep.is_empty() {
            indexes.kept = self.keep(engine, backup, &steps.keep, steps.layered)?;
        }
        if steps.finish {
            indexes.committed = committed(cluster, &all).await?;
            cluster.pause_writes(false).await;
        }
        Ok(indexes)
    }

    fn serves_another(&self, backup: Uuid) -> bool {
        self.0.lock().as_ref().is_some_and(|cut| cut.backup != backup && cut.renewed.elapsed() < ABANDONED_AFTER)
    }

    /// Keeps the shards as they are now, and returns their last entries.
    pub(crate) fn keep(
        &self,
        engine: &Engine,
        backup: Uuid,
        shards: &BTreeSet<ShardId>,
        layered: bool,
    ) -> Result<BTreeMap<ShardId, u64>, StorageError> {
        let mut cut = KeptCut { backup, renewed: Instant::now(), shards: BTreeMap::new() };
        let mut indexes = BTreeMap::new();
        let mut pins = Vec::new();
        for shard in shards {
            let pinned = engine.state(*shard)?.pin_for_copy();
            let (sender, kept) = oneshot::channel();
            indexes.insert(*shard, pinned.index());
            cut.shards.insert(*shard, kept);
            pins.push((pinned, sender));
        }
        *self.0.lock() = Some(cut);
        let engine = engine.clone();
        tokio::task::spawn_blocking(move || spool(&engine, pins, layered));
        tokio::spawn(self.clone().expire());
        Ok(indexes)
    }

    async fn expire(self) {
        while self.has_cut() {
            sleep(ABANDONED_AFTER).await;
            self.0.lock().take_if(|cut| cut.renewed.elapsed() >= DROPPED_AFTER);
        }
    }

    pub(crate) fn has_cut(&self) -> bool {
        self.0.lock().is_some()
    }

    /// Notes that the backup still runs. Returns false if nothing is kept for it.
    pub(crate) fn renew(&self, backup: Uuid) -> bool {
        let mut kept = self.0.lock();
        let Some(cut) = kept.as_mut().filter(|cut| cut.backup == backup) else { return false };
        cut.renewed = Instant::now();
        true
    }

    /// Hands a shard over until it comes back through `returned`.
    pub(crate) fn lend(&self, backup: Uuid, shard: ShardId, returned: KeptShard) -> Option<KeptShard> {
        let mut kept = self.0.lock();
        let place = kept.as_mut().filter(|cut| cut.backup == backup)?.shards.get_mut(&shard)?;
        Some(std::mem::replace(place, returned))
    }

    /// Hands a shard over. The cut ends with its last one.
    pub(crate) fn take(&self, backup: Uuid, shard: ShardId) -> Option<KeptShard> {
        let mut kept = self.0.lock();
        let taken = kept.as_mut().filter(|cut| cut.backup == backup)?.shards.remove(&shard);
        kept.take_if(|cut| cut.shards.is_empty());
        taken
    }
}

/// Waits until this node shows everything that the shards have committed, and returns their last entries.
async fn committed(cluster: &Cluster, shards: &BTreeSet<ShardId>) -> Result<BTreeMap<ShardId, u64>, OperatorRefusal> {
    let shards: Vec<ShardId> = shards.iter().copied().collect();
    let mut indexes = BTreeMap::new();
    for some in shards.chunks(BARRIERS) {
        let found = try_join_all(some.iter().map(|shard| cluster.read_barrier(*shard))).await?;
        indexes.extend(some.iter().copied().zip(found));
    }
    Ok(indexes)
}

/// Writes the states to the disk without waiting for the reader, because later changes stay in memory until then.
fn spool(engine: &Engine, mut pins: Vec<(PinnedShard, oneshot::Sender<SpooledShard>)>, layered: bool) {
    while !pins.is_empty() {
        let urgent = pins.iter().position(|(pinned, _)| pinned.delays_writes());
        let (pinned, sender) = pins.remove(urgent.unwrap_or(0));
        if !sender.is_closed() {
            let copy = match layered {
                true => pinned.copy_layers(&engine.spools()).map(Box::new).map(SpooledCopy::Layered),
                false => pinned.copy(&engine.spools()).map(Box::new).map(SpooledCopy::Whole),
            };
            drop(sender.send(copy));
        }
    }
}
