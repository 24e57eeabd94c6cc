//! Deletes messages whose own lifetime is over, and ends polls. Both have an index by time. They run apart from
//! retention, which may be busy for long after a policy has changed.

use std::sync::Arc;

use chat::command::{Command, RetentionCommand};
use chat::hold::LegalHolds;
use chat::ids::ShardId;
use chat::limits;
use chat::state::hold::keeps_history;
use chat::state::query;
use futures_util::future::join_all;
use storage::StorageError;

use super::holds::{HoldsCheck, refresh_holds};
use super::housekeeping::Housekeeping;
use super::polls;
use crate::context::ClusterInner;
use crate::jobs::{Job, QuietShards};
use crate::replica::Replica;
use crate::storage_work::blocking;

pub(crate) async fn run(inner: Arc<ClusterInner>, housekeeping: Housekeeping) {
    let mut timer = inner.jobs.every(Job::Expiry, housekeeping.sweep_every);
    let mut quiet = QuietShards::default();
    loop {
        let mut round = timer.next().await;
        for replica in &inner.replicas() {
            let applied = Some(replica.applied_index());
            if !quiet.contains(replica.shard, applied, inner.clock.sure_ms().unwrap_or(0)) {
                match expire(&inner, replica).await {
                    Ok(next_ms) => quiet.insert(replica.shard, applied, next_ms),
                    Err(error) => {
                        round.fail(&error);
                        tracing::warn!(shard = %replica.shard, %error, "cannot delete expired messages, will retry");
                    }
                }
            }
            if let Err(error) = polls::sweep(&inner, replica).await {
                round.fail(&error);
                tracing::warn!(shard = %replica.shard, %error, "cannot close polls, will retry");
            }
        }
    }
}

/// Deletes the messages of one shard that have expired. Clients no longer see them. Returns the time at which
/// it has more to do, unless the log moves before.
async fn expire(inner: &Arc<ClusterInner>, replica: &Replica) -> Result<u64, StorageError> {
    let Some(meta) = inner.replica(ShardId::META).map(|meta| meta.view()) else { return Ok(0) };
    // The holds are only read once there is something to delete.
    let mut known_holds = Arc::new(LegalHolds::default());
    while replica.leader() == Some(inner.node) {
        let Some(sure_ms) = inner.clock.sure_ms() else { return Ok(0) };
        let view = replica.view();
        let meta = meta.clone();
        let kept = Arc::clone(&known_holds);
        // Extra items, so that conversations on hold do not block the others.
        let more = if kept.is_empty() { 0 } else { limits::KEPT_EXPIRED };
        let find_expired = move || {
            let mut commands = Vec::new();
            let mut next_ms = u64::MAX;
            for (app, _) in query::apps(&meta, usize::MAX)? {
                let left = limits::EXPIRE_AT_ONCE - commands.len();
                let expiring = query::expired(&view, &app, u64::MAX, left + more)?;
                next_ms = expiring.first().map_or(next_ms, |(at_ms, ..)| next_ms.min(*at_ms));
                for (at_ms, conversation, seq) in expiring.into_iter().take_while(|(at_ms, ..)| *at_ms <= sure_ms) {
                    if commands.len() < limits::EXPIRE_AT_ONCE && !keeps_history(&kept, &view, &app, &conversation)? {
                        commands.push(RetentionCommand::Expire { app: app.clone(), conversation, seq, at_ms });
                    }
                }
            }
            Ok::<_, StorageError>((commands, next_ms))
        };
        let (commands, next_ms) = blocking(find_expired).await?;
        if !commands.is_empty() {
            match refresh_holds(inner, &mut known_holds).await {
                HoldsCheck::Same => {}
                HoldsCheck::Changed => continue,
                HoldsCheck::Wait => return Ok(0),
            }
        }
        let last = commands.len() < limits::EXPIRE_AT_ONCE;
        let done = join_all(commands.into_iter().map(|command| replica.proposer.propose(Command::Retention(command))));
        if let Some(error) = done.await.into_iter().find_map(Result::err) {
            tracing::debug!(shard = %replica.shard, %error, "expired messages are deleted at the next interval");
            return Ok(0);
        }
        if last {
            return Ok(next_ms);
        }
    }
    Ok(0)
}
