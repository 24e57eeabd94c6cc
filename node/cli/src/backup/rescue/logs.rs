//! The audit logs that stopped nodes have: their own, and their copies of those of other nodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use node_base::clock::unix_ms;
use storage::audit::copies::{LogCopies, LogSource, each_piece, read_piece};
use storage::audit::verify::{AuditTrust, Fault, verify};
use storage::audit::{AuditLogs, AuditOptions, COPY_STATE, LogCopyHead, LogCopyState, LogDirectory, LogName};
use storage::backup::{AuditFileReceiver, IncrementalWriter};
use storage::vault::Vault;

use super::survivor::Survivor;
use crate::backup::audit_logs::{describe_lost_state, last_written_ms, verify_node_logs};

/// The files of one node's logs, and their directory.
type FoundLogs = (LogCopyState, PathBuf);

/// One version of a node's logs, or the reason why it cannot be read.
type Version = Result<FoundLogs, String>;

fn is_copy(dir: &Path) -> bool {
    dir.join(COPY_STATE).exists()
}

/// Returns the first intact version, or else the first readable one, with a warning for each fault on the way. Blocks.
fn choose<'a>(source: &LogSource, versions: &'a [Version]) -> (Option<&'a FoundLogs>, Vec<String>) {
    let mut faults = Vec::new();
    let mut intact = None;
    for version in versions {
        match version {
            Err(reason) => faults.push(reason.clone()),
            Ok(logs @ (state, dir)) => {
                let mut found = verify_node_logs(source, state, dir);
                if found.is_empty() && !is_copy(dir) {
                    found = verify_original(source, dir);
                }
                if found.is_empty() && !state.files.is_empty() {
                    intact = Some(logs);
                    break;
                }
                faults.extend(found);
            }
        }
    }
    let readable = || versions.iter().flatten();
    let (chosen, outcome) = match (intact, readable().find(|(state, _)| !state.files.is_empty())) {
        (Some(copy), _) if is_copy(&copy.1) => (Some(copy), "The backup has another version, which may lack records"),
        // Intact own logs come first. After a fault, these are the ones that could not be opened.
        (Some(damaged), _) | (None, Some(damaged)) => (Some(damaged), "No named node has an intact version"),
        (None, None) => (readable().next(), "The backup has none of this node's logs"),
    };
    (chosen, faults.iter().map(|fault| format!("{fault}. {outcome}")).collect())
}

/// Returns the faults that only a node's own logs can have: a copy may lack its oldest days, but an original records
/// which ones have expired. Blocks.
fn verify_original(source: &LogSource, dir: &Path) -> Vec<String> {
    let find_fault = |log: &str| {
        let finding = verify(&LogDirectory::of_node(dir, log).ok()?, None, &AuditTrust::default()).err()?;
        // A new log has no checkpoint yet.
        (finding.fault != Fault::Unsigned).then(|| format!("{}/{log}/{finding}", source.path()))
    };
    LogName::ALL.map(LogName::as_str).into_iter().filter_map(find_fault).collect()
}

/// Adds the best version of each node's logs, and returns their faults. A restore names the nodes of which there is none.
pub(super) fn copy(nodes: &[Survivor], writer: &mut IncrementalWriter) -> anyhow::Result<Vec<String>> {
    let mut receiver = AuditFileReceiver::new(writer, nodes[0].config.node.id);
    let mut faults = Vec::new();
    for (source, versions) in find_versions(nodes)? {
        let (chosen, found) = choose(&source, &versions);
        faults.extend(found);
        let Some((state, dir)) = chosen else { continue };
        let read = |path: &str, offset, end| read_piece(dir, path, offset, end);
        each_piece(
            read,
            &source,
            state.clone(),
            |_, _| Ok(true),
            |piece| receiver.add(piece).map_err(io::Error::other),
        )?;
    }
    receiver.finish();
    Ok(faults)
}

/// Returns the versions of each node's logs in the order of preference: its own, then the copies from the newest.
fn find_versions(nodes: &[Survivor]) -> io::Result<BTreeMap<LogSource, Vec<Version>>> {
    let mut copies = nodes.iter().map(copies_on).collect::<io::Result<Vec<_>>>()?.concat();
    copies.sort_by_key(|(_, as_of_ms, _)| Reverse(*as_of_ms));
    let mut all: BTreeMap<LogSource, Vec<Version>> = BTreeMap::new();
    for (source, _, version) in copies {
        all.entry(source).or_default().push(version);
    }
    for node in nodes {
        let source = LogSource { cluster: node.config.cluster.id.clone(), node: node.config.node.id };
        let versions = all.entry(source).or_default();
        let replaced_ms = versions.iter().flatten().next().and_then(|(copy, _)| copy.head.replaced_ms);
        match own_logs(node, replaced_ms) {
            Ok(own) => versions.insert(0, Ok(own)),
            Err(error) => {
                // The operator must repair the original, not the scratch copy.
                let [scratch, original] =
                    [node.copy.join("audit"), node.config.audit_dir()].map(|dir| dir.display().to_string());
                versions.insert(0, Err(format!("{error:#}").replace(&scratch, &original)));
                versions.extend(unopened_logs(node, replaced_ms).map(Ok));
            }
        }
    }
    Ok(all)
}

/// Returns a node's copies, each with the time up to which it goes.
fn copies_on(node: &Survivor) -> io::Result<Vec<(LogSource, u64, Version)>> {
    let copies = LogCopies::beside(&node.config.audit_dir())?;
    let mut found = Vec::new();
    for (source, head) in copies.heads() {
        let dir = copies.dir(&source)?;
        let version = match copies.short_files(&source)?.first() {
            Some((path, _)) => Err(format!("{} is cut short", dir.join(path).display())),
            None => Ok((copies.state(&source)?, dir)),
        };
        found.push((source, head.as_of_ms, version));
    }
    for source in copies.without_state()? {
        let reason = describe_lost_state(&copies, &source)?;
        // It may have been the newest.
        found.push((source, u64::MAX, Err(reason)));
    }
    Ok(found)
}

/// The last resort for logs that do not open: one damaged log must not cost the others. They lack what only the
/// journal has.
fn unopened_logs(node: &Survivor, replaced_ms: Option<u64>) -> Option<FoundLogs> {
    let dir = node.config.audit_dir();
    let head = LogCopyHead { as_of_ms: last_written_ms(&dir).ok()?, replaced_ms, ..LogCopyHead::default() };
    Some((LogCopyState::of_directory(&dir, head).ok()?, dir))
}

/// Opening the copy brings back the records in its journal, and closing signs them.
fn own_logs(node: &Survivor, replaced_ms: Option<u64>) -> anyhow::Result<FoundLogs> {
    let Survivor { config, keys, copy, .. } = node;
    let dir = copy.join("audit");
    // Opening would begin new logs, which are intact and have none of the records.
    let has_files = !LogCopyState::of_directory(&dir, LogCopyHead::default())?.files.is_empty();
    anyhow::ensure!(has_files, "{} has no audit logs", dir.display());
    let options = AuditOptions {
        dir: dir.clone(),
        cluster: config.cluster.id.clone(),
        node: config.node.id,
        key: keys.node.clone(),
        vault: Vault::for_reading(config.vault_contents(keys)?),
    };
    let now_ms = unix_ms();
    let (mut logs, _) = AuditLogs::open(options, now_ms)?;
    logs.goodbye(now_ms)?;
    let lengths = logs.lengths();
    let head = LogCopyHead { as_of_ms: now_ms, bytes: lengths.version(), replaced_ms, ..LogCopyHead::default() };
    Ok((lengths.state(head), dir))
}
