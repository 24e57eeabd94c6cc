//! The audit logs in a backup. A restored cluster keeps them as copies, like those of removed nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, UNIX_EPOCH};

use chat::ids::NodeId;
use chat::state::memory::MemoryState;
use chat::state::query;
use node_base::clock::unix_ms;
use node_control::backups::AuditFilesQuery;
use node_control::client::AdminClient;
use storage::audit::copies::{LogCopies, LogKeepers, LogSource, LogVersion, read_piece};
use storage::audit::{COPY_STATE, LogCopyHead, LogCopyState, LogName};
use storage::backup::{
    AUDIT_PART, AuditFileReceiver, Backup, BackupError, IncrementalWriter, StreamFrame, StreamSealer,
};
use uuid::Uuid;

use super::files::copy_synced;

/// A day may expire while it is read, and the node may still be busy with the last shard.
const ATTEMPTS: usize = 8;
const PAUSE: Duration = Duration::from_secs(1);
/// The longest wait for a node that verifies its logs. The next backup reports what it finds later.
const CHECK_TIMEOUT: Duration = Duration::from_secs(600);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Returns the time up to which a stopped node's own logs go. The journal is written first, but it may be missing.
pub(super) fn last_written_ms(audit: &Path) -> io::Result<u64> {
    let modified = |path: &str| audit.join(path).metadata()?.modified();
    let written = modified("journal").or_else(|missing| {
        let files = LogCopyState::of_directory(audit, LogCopyHead::default())?.files;
        files.keys().filter_map(|path| modified(path).ok()).max().ok_or(missing)
    })?;
    Ok(written.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64))
}

/// The fault of a copy that [`LogCopies::without_state`] returns.
pub(super) fn describe_lost_state(copies: &LogCopies, source: &LogSource) -> io::Result<String> {
    Ok(format!("{} is missing or damaged", copies.dir(source)?.join(COPY_STATE).display()))
}

/// Adds the logs of all nodes as `node` gets them, or says why it cannot.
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

/// Returns the faults that the node could not repair, after the verification that a copy starts.
pub(super) async fn known_damage(admin: &AdminClient) -> Vec<String> {
    let deadline = Instant::now() + CHECK_TIMEOUT;
    // A node that has stopped since must not fail a backup that is complete.
    while let Ok(status) = admin.status().await {
        if !status.audit_logs.checking || Instant::now() >= deadline {
            return status.audit_logs.damage;
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
    Vec::new()
}

/// Copies the files that were changed from `since_ns` on. Returns an earlier time if the backup lacks older ones.
async fn copy(
    admin: &AdminClient,
    sealer: &StreamSealer,
    backup: Uuid,
    since_ns: u64,
    mut logs: AuditFileReceiver<'_>,
) -> anyhow::Result<Option<u64>> {
    let query = AuditFilesQuery { only: None, since_ns: Some(since_ns) };
    let add = |frame| match frame {
        StreamFrame::AuditFile(stamp) => {
            logs.begin_file(stamp);
            Ok(())
        }
        StreamFrame::Audit(piece) => Ok(logs.add(piece)?),
        _ => anyhow::bail!("the node sent data other than audit logs"),
    };
    read_frames(admin, sealer, backup, &query, add).await?;
    Ok(logs.finish())
}

/// Asks a node for audit files, and passes on each frame but the last. Fails unless all have arrived.
pub(crate) async fn read_frames(
    admin: &AdminClient,
    sealer: &StreamSealer,
    id: Uuid,
    query: &AuditFilesQuery,
    mut take: impl FnMut(StreamFrame) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut frames = admin.copy_audit_logs(&id, query).frames().await?;
    let mut number = 0;
    while let Some(frame) = frames.next().await? {
        match sealer.open(id, AUDIT_PART, number, &frame)? {
            StreamFrame::End { chunks } if chunks == number => return Ok(()),
            StreamFrame::End { .. } => break,
            StreamFrame::Failed { reason } => anyhow::bail!(reason),
            frame => take(frame)?,
        }
        number += 1;
    }
    anyhow::bail!("the transfer was incomplete")
}

/// Gives the logs to the new nodes, whose own will be in `audits`. `later` has directories with newer versions of some.
pub(super) fn restore_logs(
    backup: &Backup,
    later: &BTreeMap<LogSource, PathBuf>,
    meta: &MemoryState,
    audits: &[PathBuf],
) -> Result<(), BackupError> {
    // All logs are of former clusters, so the new one needs no name here.
    let keepers = LogKeepers::new("", (1..).zip(audits).map(|(node, _)| (node, String::new())).collect());
    for (node, audit) in (1..).zip(audits) {
        restore_to_node(backup, later, meta, audit, |source| keepers.of(source).contains(&node))?;
    }
    Ok(())
}

/// It also notes the old nodes of which this one gets no logs, so that answers can name them.
fn restore_to_node(
    backup: &Backup,
    later: &BTreeMap<LogSource, PathBuf>,
    meta: &MemoryState,
    audit: &Path,
    is_kept: impl Fn(&LogSource) -> bool,
) -> Result<(), BackupError> {
    let failed = |source| BackupError::Io { what: "cannot restore the audit logs beside", path: audit.into(), source };
    let empty = LogCopies::beside(audit).map_err(failed)?;
    let now_ms = unix_ms();
    for (source, from) in later {
        let copy = || if is_kept(source) { copy_tree(from, &empty.dir(source)?) } else { empty.end(source, now_ms) };
        copy().map_err(failed)?;
    }
    backup.read_audit_logs(|piece| match is_kept(&piece.source) {
        _ if later.contains_key(&piece.source) => Ok(()),
        true => empty.write(&piece).map_err(failed),
        false if piece.path == COPY_STATE => empty.end(&piece.source, now_ms).map_err(failed),
        false => Ok(()),
    })?;
    let copies = LogCopies::beside(audit).map_err(failed)?;
    let nodes = query::nodes(meta).unwrap_or_else(|never| match never {});
    let settings = query::cluster_settings(meta).unwrap_or_else(|never| match never {});
    let restored_ms = settings.is_some_and(|settings| settings.stream_epoch > 1).then_some(now_ms);
    for (source, head) in copies.expected(&backup.manifest().cluster, &nodes, restored_ms) {
        copies.end(&source, head.ended_ms.unwrap_or(now_ms)).map_err(failed)?;
    }
    Ok(())
}

fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    if !from.is_dir() {
        return copy_synced(from, to);
    }
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        copy_tree(&from.join(&name), &to.join(&name))?;
    }
    File::open(to)?.sync_all()
}

/// Verifies the logs that [`restore_logs`] has written, and returns the first fault of each. Blocks.
pub(super) fn verify_restored_logs(audits: &[PathBuf]) -> Result<Vec<String>, BackupError> {
    let mut verified = BTreeSet::new();
    let faults: Result<Vec<_>, _> = audits.iter().map(|audit| verify_copies(audit, &mut verified)).collect();
    Ok(faults?.concat())
}

/// Skips the nodes that are `verified` already: all got the same bytes of their logs.
fn verify_copies(audit: &Path, verified: &mut BTreeSet<LogSource>) -> Result<Vec<String>, BackupError> {
    let failed = |source| BackupError::Io { what: "cannot read the audit logs beside", path: audit.into(), source };
    let copies = LogCopies::beside(audit).map_err(failed)?;
    let mut faults = Vec::new();
    for source in copies.heads().into_keys() {
        let dir = copies.dir(&source).map_err(failed)?;
        let state = copies.state(&source).map_err(failed)?;
        if !state.files.is_empty() && verified.insert(source.clone()) {
            faults.extend(
                verify_node_logs(&source, &state, &dir).iter().map(|fault| format!("damaged audit log {fault}")),
            );
        }
    }
    Ok(faults)
}

/// Returns the first fault of each of a node's logs in `dir`. Blocks.
pub(super) fn verify_node_logs(source: &LogSource, state: &LogCopyState, dir: &Path) -> Vec<String> {
    let read = |path: &str, offset, end| read_piece(dir, path, offset, end);
    let find_fault = |log: LogName| {
        let finding = LogVersion { source, log, state, read: &read }.find_fault()?;
        Some(format!("{}/{}/{finding}", source.path(), log.as_str()))
    };
    LogName::ALL.into_iter().filter_map(find_fault).collect()
}
