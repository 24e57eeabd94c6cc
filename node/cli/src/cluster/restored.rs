//! `campanile cluster open` and `allow-deletion`, and the reminders of both.

use node_control::restore::RestoreLocks;

use crate::CommandFailure;
use crate::shared::at::AdminTarget;
use crate::shared::when::time;

pub(crate) async fn open(at: AdminTarget) -> Result<(), CommandFailure> {
    let done = at.client()?.open_cluster().await?;
    at.print(&done, || match done.changed {
        true => "the cluster admits users, API keys and webhooks now",
        false => "the cluster is not closed",
    })
}

pub(crate) async fn allow_deletion(at: AdminTarget) -> Result<(), CommandFailure> {
    let done = at.client()?.allow_deletion().await?;
    at.print(&done, || match done.changed {
        true => "the cluster now deletes what is due",
        false => "deletion is not paused",
    })
}

/// Says what a restored cluster waits for, and which command ends that. `options` name the node.
pub(crate) fn reminders(locks: RestoreLocks, options: &str) -> Vec<(String, String)> {
    let closed = locks.closed_since_ms.map(|since_ms| {
        (
            format!("access has been restricted to staff since the restore of {} UTC", time(since_ms)),
            format!("repeat what the restore has undone, then run campanile cluster open{options}"),
        )
    });
    let paused = locks.deletion_paused_since_ms.map(|since_ms| {
        (
            format!("all deletion (erasures, retention) has been paused since the restore of {} UTC", time(since_ms)),
            format!("reapply the legal holds and erasure cancellations made after the backup, then run campanile cluster allow-deletion{options}"),
        )
    });
    closed.into_iter().chain(paused).collect()
}
