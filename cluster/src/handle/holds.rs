//! Legal holds, for the parts of the server that destroy data. After an error the data must stay.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use chat::hold::{Holdable, LegalHold, LegalHolds};
use chat::ids::{AppId, ShardId, UserId};
use chat::restore::RestoreLock;
use chat::state::{containment, hold};
use futures_util::future::join_all;

use super::cluster::Cluster;
use crate::jobs::{Job, JobRound, WITHOUT_CHANGE};
use crate::maintenance::holds;
use crate::proposal::ProposeError;

impl Cluster {
    /// The holds in force, for questions about an app or about content.
    pub async fn legal_holds(&self) -> Result<LegalHolds, ProposeError> {
        holds::of_shard(&self.inner, ShardId::META).await
    }

    /// Every background job asks this before it deletes. False from a restore until the operator allows deletion.
    pub async fn may_delete(&self) -> bool {
        self.legal_holds().await.is_ok_and(|holds| !holds.locks_deletion())
    }

    /// True from a restore with `--closed` until the operator opens the cluster, and while that cannot be read.
    pub fn is_closed(&self) -> bool {
        let lock = self.view(ShardId::META).map(|meta| containment::get(&meta, &RestoreLock::Access.record()));
        !matches!(lock, Some(Ok(None)))
    }

    /// Returns a hold that forbids erasing the user or destroying the user's key.
    pub async fn legal_hold_on(&self, app: &AppId, user: &UserId) -> Result<Option<LegalHold>, ProposeError> {
        let placed = self.legal_holds().await?;
        if placed.covering(app, Holdable::App).is_none() {
            return Ok(None);
        }
        let known = holds::conversations_of(&self.inner, app.clone(), user.clone()).await?;
        let person = Holdable::Person { user, known: &known };
        // An erasure that waits asks again and again, and this spares it the lists of all held users.
        if let Some(hold) = placed.covering(app, person) {
            return Ok(Some(hold.clone()));
        }
        Ok(holds::with_conversations(&self.inner).await?.covering(app, person).cloned())
    }

    /// Returns whether any hold or lock of a restore is in force, without waiting.
    /// `None` until this node has caught up after its start.
    pub fn has_legal_holds(&self) -> Option<bool> {
        if !self.knows_holds.load(Ordering::Acquire) {
            return None;
        }
        self.local_holds().map(|(holds, _)| !holds.is_empty())
    }

    /// The holds, and the time when the last one ended. The time reveals a hold that came and went between two reads.
    fn local_holds(&self) -> Option<(LegalHolds, u64)> {
        let meta = self.view_here(ShardId::META)?;
        Some((containment::legal_holds(&meta).ok()?, hold::last_ended_ms(&meta).ok()?))
    }

    /// Returns once every shard has the holds in force.
    pub async fn spread_legal_holds(&self) -> Result<(), ProposeError> {
        let updates = (1..=self.shards()).map(|shard| holds::update_copy(&self.inner, ShardId(shard)));
        join_all(updates).await.into_iter().collect()
    }

    /// Keeps the shards that this node leads in step with the holds. Runs as long as the node.
    pub async fn follow_legal_holds(self) {
        let mut timer = self.jobs().on_change(Job::LegalHolds, WITHOUT_CHANGE);
        while let Err(error) = self.legal_holds().await {
            timer.next().await.fail(&error);
        }
        self.knows_holds.store(true, Ordering::Release);
        let mut known = None;
        let mut read_at = None;
        let mut settled = BTreeSet::new();
        loop {
            let mut round = timer.next().await;
            let applied = self.applied(ShardId::META);
            if applied != read_at {
                let Some(now) = self.local_holds() else {
                    round.fail(&"cannot read the legal holds");
                    continue;
                };
                if known.as_ref() != Some(&now) {
                    settled.clear();
                }
                known = Some(now);
                read_at = applied;
            }
            self.settle_holds(&mut settled, &mut round).await;
        }
    }

    /// All copies come first, because discarding may take long.
    async fn settle_holds(&self, settled: &mut BTreeSet<ShardId>, round: &mut JobRound) {
        let led: BTreeSet<ShardId> =
            (1..=self.shards()).map(ShardId).filter(|shard| self.leader(*shard) == Some(self.node())).collect();
        settled.retain(|shard| led.contains(shard));
        let due: Vec<ShardId> = led.difference(settled).copied().collect();
        let updates: Vec<_> = due.iter().map(|shard| holds::update_copy(&self.inner, *shard)).collect();
        let updated = join_all(updates).await;
        for (shard, updated) in due.into_iter().zip(updated) {
            if updated.is_ok() && holds::discard(&self.inner, shard).await.is_ok() {
                settled.insert(shard);
            } else {
                round.fail(&format_args!("cannot update the legal holds of shard {shard}"));
                tracing::debug!(%shard, "cannot update the legal holds of the shard, will retry");
            }
        }
    }
}
