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
use crate::jobs::Job;
use crate::replica::Replica;
use crate::storage_work::blocking;

pub(crate) async fn run(inner: Arc<ClusterInner>, housekeeping: Housekeeping) {
    let mut timer = inner.jobs.every(Job::Expiry, housekeeping.sweep_every);
    loop {
        let mut round = timer.next().await;
        for replica in &inner.replicas() {
            if let Err(error) = expire(&inner, replica).await {
                round.fail(&error);
                tracing::warn!(shard = %replica.shard, %error, "cannot delete expired messages, will retry");
            }
            if let Err(error) = polls::sweep(&inner, replica).await {
                round.fail(&error);
                tracing::warn!(shard = %replica.shard, %error, "cannot end polls, will retry");
            }
        }
    }
}

/// Deletes the messages of one shard that have expired. Clients no longer see them.
async fn expire(inner: &Arc<ClusterInner>, replica: &Replica) -> Result<(), StorageError> {
    let Some(meta) = inner.replica(ShardId::META).map(|meta| meta.view()) else { return Ok(()) };
    // The holds are only read once there is something to delete.
    let mut known_holds = Arc::new(LegalHolds::default());
    while replica.leader() == Some(inner.node) {
        let Some(sure_ms) = inner.clock.sure_ms() else { return Ok(()) };
        let view = replica.view();
        let meta = meta.clone();
        let kept = Arc::clone(&known_holds);
        // Extra items, so that conversations on hold do not block the others.
        let more = if kept.is_empty() { 0 } else { limits::KEPT_EXPIRED };
        let find_expired = move || {
            let mut commands = Vec::new();
            for (app, _) in query::apps(&meta, usize::MAX)? {
                let left = limits::EXPIRE_AT_ONCE - commands.len();
                let over = query::expired(&view, &app, sure_ms, left + more)?;
                for (at_ms, conversation, seq) in over {
                    if commands.len() < limits::EXPIRE_AT_ONCE && !keeps_history(&kept, &view, &app, &conversation)? {
                        commands.push(RetentionCommand::Expire { app: app.clone(), conversation, seq, at_ms });
                    }
                }
            }
            Ok::<_, StorageError>(commands)
        };
        let commands = blocking(find_expired).await?;
        if !commands.is_empty() {
            match refresh_holds(inner, &mut known_holds).await {
                HoldsCheck::Same => {}
                HoldsCheck::Changed => continue,
                HoldsCheck::Wait => return Ok(()),
            }
        }
        let last = commands.len() < limits::EXPIRE_AT_ONCE;
        let done = join_all(commands.into_iter().map(|command| replica.proposer.propose(Command::Retention(command))));
        if let Some(error) = done.await.into_iter().find_map(Result::err) {
            tracing::debug!(shard = %replica.shard, %error, "expired messages are deleted at the next interval");
            return Ok(());
        }
        if last {
            return Ok(());
        }
    }
    Ok(())
}
