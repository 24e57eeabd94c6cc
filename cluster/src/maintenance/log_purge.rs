//! Purges the log. Raft no longer needs entries that are applied, durable in the state, and stored on every member, so
//! the log's purge marker moves behind them. Their records stay, because messages are read from them ([`super::log_gc`]
//! removes records without kept messages).
//!
//! The leader knows the progress of the members, and announces the limit to all replicas with a log entry
//! ([`RetentionCommand::Purge`]). Each replica purges once its own state is durable. A member that is away delays the
//! purge by at most [`Housekeeping::log_keep_entries`], and then gets a copy of the state when it returns.

use std::sync::Arc;

use chat::command::{Command, RetentionCommand};

use super::housekeeping::Housekeeping;
use crate::context::ClusterInner;
use crate::jobs::{Job, JobRound};
use crate::replica::Replica;

/// Minimum number of entries in a purge, because each one costs a log entry and a checkpoint.
const PURGE_MIN: u64 = 64;

pub(crate) async fn run(inner: Arc<ClusterInner>, housekeeping: Housekeeping) {
    let mut timer = inner.jobs.every(Job::LogPurge, housekeeping.purge_every);
    loop {
        let mut round = timer.next().await;
        for replica in &inner.replicas() {
            if replica.leader() == Some(inner.node) {
                propose_purge(replica, housekeeping.log_keep_entries, &mut round).await;
            }
            purge(replica, &mut round).await;
        }
    }
}

/// On the leader: announces the new limit to all replicas, if it is worthwhile.
async fn propose_purge(replica: &Replica, keep: u64, round: &mut JobRound) {
    let (matched, _) = replica.progress();
    let purged = replica.log.bounds().purged.map_or(0, |position| position.index);
    let slowest = matched.values().copied().min();
    let Some(through) =
        purgeable(slowest, replica.applied_index(), purged.max(replica.maintenance_hints().purge_through), keep)
    else {
        return;
    };
    let command = Command::Retention(RetentionCommand::Purge { through });
    if let Err(error) = replica.proposer.propose(command).await {
        round.fail(&error);
        tracing::debug!(shard = %replica.shard, %error, "cannot announce the log purge, will retry");
    }
}

/// Returns the entry up to which the log may be purged: entries that every member has, or all but `keep` entries.
fn purgeable(slowest: Option<u64>, applied: u64, purged: u64, keep: u64) -> Option<u64> {
    let through = slowest.unwrap_or(applied).min(applied).max(applied.saturating_sub(keep));
    (through >= purged + PURGE_MIN).then_some(through)
}

/// On every replica: makes the state durable, then moves the marker.
async fn purge(replica: &Replica, round: &mut JobRound) {
    let through = replica.maintenance_hints().purge_through.min(replica.applied_index());
    let purged = replica.log.bounds().purged.map_or(0, |position| position.index);
    // A node that receives a copy continues after it, and needs the entries that follow.
    if through <= purged || replica.state.is_copied() {
        return;
    }
    match replica.purge_log(through).await {
        Ok(()) => tracing::debug!(shard = %replica.shard, through, "log purged"),
        Err(error) => {
            round.fail(&error);
            tracing::warn!(shard = %replica.shard, %error, "log purge failed, will retry");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_every_member_has_is_let_go_of() {
        assert_eq!(purgeable(Some(900), 1_000, 0, 500), Some(900));
        assert_eq!(purgeable(Some(1_000), 990, 0, 500), Some(990), "but nothing that is not applied");
        assert_eq!(purgeable(None, 1_000, 0, 500), Some(1_000), "a member alone");
        assert_eq!(purgeable(Some(900), 1_000, 900 - PURGE_MIN + 1, 500), None, "too little");
    }

    #[test]
    fn a_member_that_is_away_holds_the_log_back_so_far() {
        assert_eq!(purgeable(Some(300), 400, 0, 500), Some(300));
        assert_eq!(purgeable(Some(300), 1_000, 300, 500), Some(500));
        assert_eq!(purgeable(Some(0), 400, 0, 500), None);
    }
}
