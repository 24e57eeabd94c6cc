//! Deletes messages whose retention has expired. The leader of a shard checks the conversations that are due,
//! decides from the policies and its clock where the kept events of each one begin, and proposes that. So all replicas
//! delete the same. The ids of deleted messages are removed later in the same way.

use std::collections::BTreeMap;
use std::sync::Arc;

use chat::hold::LegalHolds;
use chat::ids::ShardId;
use chat::state::walk;
use futures_util::future::join_all;
use storage::StorageError;

use super::holds::{HoldsCheck, refresh_holds};
use super::housekeeping::Housekeeping;
use super::retention_plan::{AppPolicies, Planned, RetentionBatch, RetentionTimes};
use super::retention_schedule::{RetentionSchedule, ScheduledConversation};
use crate::context::ClusterInner;
use crate::jobs::{Job, QuietShards};
use crate::replica::Replica;
use crate::storage_work::{PAUSE, blocking};

/// Conversations that are checked at once.
const PAGE: usize = 64;
/// Maximum number of repetitions for the same conversations. A conversation with many expired messages needs several.
const REPEATS_MAX: u32 = 64;

pub(crate) async fn run(inner: Arc<ClusterInner>, housekeeping: Housekeeping) {
    let mut timer = inner.jobs.every(Job::Retention, housekeeping.sweep_every);
    let mut shards: BTreeMap<ShardId, ShardRetention> = BTreeMap::new();
    let mut known = KnownPolicies::default();
    loop {
        let mut round = timer.next().await;
        let mut before = std::mem::take(&mut shards);
        for replica in &inner.replicas() {
            let swept = match update(&inner, replica, &mut known, before.remove(&replica.shard)).await {
                Ok(Some(shard)) => shards.entry(replica.shard).or_insert(shard).sweep(&inner, replica).await,
                idle => {
                    replica.changed_conversations.stop();
                    idle.map(drop)
                }
            };
            if let Err(error) = swept {
                round.fail(&error);
                tracing::warn!(shard = %replica.shard, %error, "retention check of the shard failed, will retry");
            }
        }
    }
}

/// The policies as they were last read.
#[derive(Default)]
struct KnownPolicies {
    of_apps: Arc<AppPolicies>,
    /// The position at which they were read.
    meta: QuietShards,
    /// The shards in which no conversation has a policy of its own.
    quiet: QuietShards,
}

impl KnownPolicies {
    /// Returns `None` if the shard keeps everything for ever.
    async fn read(&mut self, meta: &Replica, replica: &Replica) -> Result<Option<Arc<AppPolicies>>, StorageError> {
        let applied = Some(meta.applied_index());
        if !self.meta.contains(ShardId::META, applied, 0) {
            let view = meta.view();
            self.of_apps = Arc::new(blocking(move || AppPolicies::read(&view)).await?);
            self.meta.insert(ShardId::META, applied, u64::MAX);
        }
        if self.of_apps.keep_for_ever() {
            let applied = Some(replica.applied_index());
            if self.quiet.contains(replica.shard, applied, 0) {
                return Ok(None);
            }
            let view = replica.view();
            if !blocking(move || walk::has_retention(&view)).await? {
                self.quiet.insert(replica.shard, applied, u64::MAX);
                return Ok(None);
            }
        }
        Ok(Some(self.of_apps.clone()))
    }
}

/// What the leader of a shard remembers between two passes.
struct ShardRetention {
    basis: ScheduleBasis,
    schedule: RetentionSchedule,
    /// The holds are only read once there is something to delete.
    holds: Arc<LegalHolds>,
}

/// A schedule is valid as long as this stays the same. A snapshot or a rebuild changes the state without entries.
#[derive(PartialEq)]
struct ScheduleBasis {
    term: u64,
    rebuilds: u64,
    policies: Arc<AppPolicies>,
}

/// Brings the schedule up to date. Returns `None` if this node does not lead the shard, or if all is kept for ever.
async fn update(
    inner: &ClusterInner,
    replica: &Replica,
    policies: &mut KnownPolicies,
    known: Option<ShardRetention>,
) -> Result<Option<ShardRetention>, StorageError> {
    if replica.leader() != Some(inner.node) {
        return Ok(None);
    }
    let Some(meta) = inner.replica(ShardId::META) else { return Ok(None) };
    let Some(policies) = policies.read(&meta, replica).await? else { return Ok(None) };
    let basis = ScheduleBasis { term: replica.term(), rebuilds: replica.health.rebuild_count(), policies };
    // Keys are noted before they are written, so they are taken between two entries.
    let gate = replica.health.apply_lock.lock().await;
    let changed = replica.changed_conversations.take();
    drop(gate);
    let view = replica.view();
    blocking(move || match (known, changed) {
        (Some(mut known), Some(changed)) if known.basis == basis => {
            known.schedule.wake_changed(changed);
            Ok(Some(known))
        }
        _ => Ok(Some(ShardRetention { basis, schedule: RetentionSchedule::of_all(&view)?, holds: Arc::default() })),
    })
    .await
}

impl ShardRetention {
    /// Checks the conversations that are due. Those that it does not reach stay due.
    async fn sweep(&mut self, inner: &Arc<ClusterInner>, replica: &Replica) -> Result<(), StorageError> {
        let Some(sure_ms) = inner.clock.sure_ms() else { return Ok(()) };
        if !self.holds.is_empty() {
            self.check_holds(inner).await;
        }
        let due = self.schedule.due(sure_ms);
        for page in due.chunks(PAGE) {
            if !self.sweep_page(inner, replica, page.to_vec()).await? {
                break;
            }
        }
        Ok(())
    }

    /// Returns false if the pass cannot go on.
    async fn sweep_page(
        &mut self,
        inner: &Arc<ClusterInner>,
        replica: &Replica,
        mut page: Vec<ScheduledConversation>,
    ) -> Result<bool, StorageError> {
        for _ in 0..REPEATS_MAX {
            let is_leader = replica.leader() == Some(inner.node);
            let Some(now) = RetentionTimes::of(&inner.clock).filter(|_| is_leader) else { return Ok(false) };
            let policies = self.basis.policies.clone();
            let batch = RetentionBatch {
                view: replica.view(),
                log: replica.log.clone(),
                policies,
                holds: self.holds.clone(),
                now,
            };
            let conversations = self.schedule.with_cursors(&page);
            let Planned { commands, incomplete, checks } = blocking(move || batch.plan(conversations)).await?;
            if !commands.is_empty() {
                match self.check_holds(inner).await {
                    HoldsCheck::Same => {}
                    HoldsCheck::Changed => continue,
                    HoldsCheck::Wait => return Ok(false),
                }
            }
            let done = join_all(commands.into_iter().map(|command| replica.proposer.propose(command)));
            if let Some(error) = done.await.into_iter().find_map(Result::err) {
                tracing::debug!(shard = %replica.shard, %error, "retention continues at the next interval");
                return Ok(false);
            }
            for (conversation, check) in checks {
                self.schedule.set(conversation, check);
            }
            tokio::time::sleep(PAUSE).await;
            if incomplete.is_empty() {
                break;
            }
            page = incomplete;
        }
        Ok(true)
    }

    async fn check_holds(&mut self, inner: &Arc<ClusterInner>) -> HoldsCheck {
        let check = refresh_holds(inner, &mut self.holds).await;
        if matches!(check, HoldsCheck::Changed) {
            self.schedule.wake_held();
        }
        check
    }
}
