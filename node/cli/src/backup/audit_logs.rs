//! The audit logs in a backup. A restored cluster keeps them as copies, like those of removed nodes.

use std::path::Path;
use std::time::Duration;

use chat::ids::NodeId;
use chat::state::memory::MemoryState;
use chat::state::query;
use node_base::clock::unix_ms;
use node_control::backups::AuditFilesQuery;
use node_control::client::AdminClient;
use storage::audit::copies::LogCopies;
use storage::audit::verify::{AuditTrust, Fault, verify};
use storage::audit::{LogArchive, LogDirectory, LogName, origin};
use storage::backup::{
    AUDIT_PART, AuditFileReceiver, Backup, BackupError, IncrementalWriter, StreamFrame, StreamSealer,
};
use uuid::Uuid;

/// A day may expire while it is read, and the node may still be busy with the last shard.
const ATTEMPTS: usize = 8;
const PAUSE: Duration = Duration::from_secs(1);

/// Adds the logs of all nodes as `node` has them, or says why it cannot.
pub(super) async fn back_up_logs(
    admin: &AdminClient,
    node: NodeId,
    sealer: &StreamSealer,
    backup: Uuid,
    writer: &mut IncrementalWriter,
) -> Result<(), String> {
    let mut since_ns = AuditFileReceiver::new(writer, node).since_ns();
    let mut reason = "their files keep changing".to_owned();
    for _ in 0..ATTEMPTS {
        match copy(admin, sealer, backup, since_ns, AuditFileReceiver::new(writer, node)).await {
            Ok(None) => return Ok(()),
            Ok(Some(earlier_ns)) => since_ns = earlier_ns,
            Err(error) => {
                reason = format!("{error:#}");
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
    Err(reason)
}

/// Copies the files that were changed from `since_ns` on. Returns an earlier time if the backup lacks older ones.
async fn copy(
    admin: &AdminClient,
    sealer: &StreamSealer,
    backup: Uuid,
    since_ns: u64,
    mut logs: AuditFileReceiver<'_>,
) -> anyhow::Result<Option<u64>> {
    let mut frames = admin.copy_audit_logs(&backup, &AuditFilesQuery { since_ns: Some(since_ns) }).frames().await?;
    let mut number = 0;
    while let Some(frame) = frames.next().await? {
        match sealer.open(backup, AUDIT_PART, number, &frame)? {
            StreamFrame::AuditFile(stamp) => logs.begin_file(stamp),
            StreamFrame::Audit(piece) => logs.add(piece)?,
            StreamFrame::End { chunks } if chunks == number => return Ok(logs.finish()),
            StreamFrame::Failed { reason } => anyhow::bail!(reason),
            _ => break,
        }
        number += 1;
    }
    anyhow::bail!("they did not arrive completely")
}

/// Gives the logs to a new node, whose own will be in `audit`. It also notes the old nodes of which the backup has no
/// logs, so that answers can name them.
pub(super) fn restore_logs(backup: &Backup, meta: &MemoryState, audit: &Path) -> Result<(), BackupError> {
    let failed = |source| BackupError::Io { what: "cannot restore the audit logs beside", path: audit.into(), source };
    let empty = LogCopies::beside(audit).map_err(failed)?;
    backup.read_audit_logs(|piece| empty.write(&piece).map_err(failed))?;
    let copies = LogCopies::beside(audit).map_err(failed)?;
    let now_ms = unix_ms();
    let nodes = query::nodes(meta).unwrap_or_else(|never| match never {});
    let settings = query::cluster_settings(meta).unwrap_or_else(|never| match never {});
    let restored_ms = settings.is_some_and(|settings| settings.stream_epoch > 1).then_some(now_ms);
    for (source, head) in copies.expected(&backup.manifest().cluster, &nodes, restored_ms) {
        copies.end(&source, head.ended_ms.unwrap_or(now_ms)).map_err(failed)?;
    }
    Ok(())
}

/// Verifies the logs that [`restore_logs`] has written, and returns the first fault of each. Blocks.
pub(super) fn verify_restored_logs(audit: &Path) -> Result<Vec<String>, BackupError> {
    let failed = |source| BackupError::Io { what: "cannot read the audit logs beside", path: audit.into(), source };
    let copies = LogCopies::beside(audit).map_err(failed)?;
    let trust = AuditTrust { is_copy: true, ..AuditTrust::default() };
    let mut faults = Vec::new();
    for source in copies.heads().into_keys() {
        let dir = copies.dir(&source).map_err(failed)?;
        for log in LogName::ALL {
            let directory = LogDirectory::of_node(&dir, log.as_str()).map_err(failed)?;
            if directory.names().map_err(failed)?.is_empty() {
                continue;
            }
            // A backup may be older than the first checkpoint of a new node.
            if let Err(finding) = verify(&directory, Some(&origin(&source.cluster, source.node, log)), &trust)
                && finding.fault != Fault::Unsigned
            {
                faults.push(format!("damaged audit log {}/{}/{finding}", source.path(), log.as_str()));
            }
        }
    }
    Ok(faults)
}
