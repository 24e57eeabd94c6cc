//! The audit logs that stopped nodes have: their own, and their copies of those of other nodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

use node_base::clock::unix_ms;
use storage::audit::copies::{LogCopies, LogSource, each_piece, read_piece};
use storage::audit::{AuditLogs, AuditOptions, LogCopyHead, LogCopyState};
use storage::backup::{AuditFileReceiver, IncrementalWriter};
use storage::vault::Vault;

use super::survivor::Survivor;
use crate::backup::audit_logs::verify_node_logs;

/// The files of one node's logs, and their directory.
type FoundLogs = (LogCopyState, PathBuf);

/// What the nodes have of one node's logs.
#[derive(Default)]
struct LogVersions {
    /// The newest comes first.
    readable: Vec<FoundLogs>,
    /// Why the others cannot be read.
    faults: Vec<String>,
}

impl LogVersions {
    /// Returns the newest intact version, or else the newest, with the faults that were found. Blocks.
    fn choose(mut self, source: &LogSource) -> io::Result<(Option<FoundLogs>, Vec<String>)> {
        let mut intact = None;
        for (index, (_, dir)) in self.readable.iter().enumerate() {
            match verify_node_logs(source, dir)? {
                Some(faults) if faults.is_empty() => {
                    intact = Some(index);
                    break;
                }
                faults => self.faults.extend(faults.into_iter().flatten()),
            }
        }
        let chosen = self.readable.into_iter().nth(intact.unwrap_or(0));
        let outcome = match &chosen {
            Some(_) if intact.is_some() => "The backup has an intact version from another node, which may end earlier",
            Some((state, _)) if !state.files.is_empty() => "No named node has an intact version",
            _ => "The backup has none of this node's logs",
        };
        Ok((chosen, self.faults.iter().map(|fault| format!("{fault}. {outcome}")).collect()))
    }
}

/// Adds the best version of each node's logs, and returns their faults. A restore names the nodes of which there is none.
pub(super) fn copy(nodes: &[Survivor], writer: &mut IncrementalWriter) -> anyhow::Result<Vec<String>> {
    let mut receiver = AuditFileReceiver::new(writer, nodes[0].config.node.id);
    let mut faults = Vec::new();
    for (source, versions) in find_versions(nodes)? {
        let (chosen, found) = versions.choose(&source)?;
        faults.extend(found);
        let Some((state, dir)) = chosen else { continue };
        let read = |path: &str, offset, end| read_piece(&dir, path, offset, end);
        each_piece(read, &source, state, |_, _| Ok(true), |piece| receiver.add(piece).map_err(io::Error::other))?;
    }
    receiver.finish();
    Ok(faults)
}

fn find_versions(nodes: &[Survivor]) -> io::Result<BTreeMap<LogSource, LogVersions>> {
    let mut all: BTreeMap<LogSource, LogVersions> = BTreeMap::new();
    for node in nodes {
        let copies = LogCopies::beside(&node.config.audit_dir())?;
        for source in copies.heads().into_keys() {
            let versions = all.entry(source.clone()).or_default();
            let dir = copies.dir(&source)?;
            match copies.short_files(&source)?.first() {
                Some((path, _)) => versions.faults.push(format!("{} is cut short", dir.join(path).display())),
                None => versions.readable.push((copies.state(&source)?, dir)),
            }
            versions.readable.sort_by_key(|(state, _)| Reverse(state.head.as_of_ms));
        }
    }
    for node in nodes {
        let source = LogSource { cluster: node.config.cluster.id.clone(), node: node.config.node.id };
        let versions = all.entry(source).or_default();
        let replaced_ms = versions.readable.first().and_then(|(copy, _)| copy.head.replaced_ms);
        match own_logs(node, replaced_ms) {
            Ok(own) => versions.readable.insert(0, own),
            Err(error) => {
                // The operator must repair the original, not the scratch copy.
                let [scratch, original] =
                    [node.copy.join("audit"), node.config.audit_dir()].map(|dir| dir.display().to_string());
                versions.faults.push(format!("{error:#}").replace(&scratch, &original));
            }
        }
    }
    Ok(all)
}

/// Opening the copy brings back the records in its journal, and closing signs them.
fn own_logs(node: &Survivor, replaced_ms: Option<u64>) -> anyhow::Result<FoundLogs> {
    let Survivor { config, keys, copy, .. } = node;
    let dir = copy.join("audit");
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
