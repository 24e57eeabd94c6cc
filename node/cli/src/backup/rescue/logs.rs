//! The audit logs that stopped nodes have: their own, and their copies of those of other nodes.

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

/// Adds the newest version of each node's logs, and returns their faults. A restore names the nodes of which there is none.
pub(super) fn copy(nodes: &[Survivor], writer: &mut IncrementalWriter) -> anyhow::Result<Vec<String>> {
    let mut newest: BTreeMap<LogSource, FoundLogs> = BTreeMap::new();
    for node in nodes {
        let copies = LogCopies::beside(&node.config.audit_dir())?;
        for (source, head) in copies.heads() {
            let is_newer = newest.get(&source).is_none_or(|(known, _)| known.head.as_of_ms < head.as_of_ms);
            if is_newer && copies.short_files(&source)?.is_empty() {
                let found = (copies.state(&source)?, copies.dir(&source)?);
                newest.insert(source, found);
            }
        }
    }
    let mut faults = Vec::new();
    for node in nodes {
        let source = LogSource { cluster: node.config.cluster.id.clone(), node: node.config.node.id };
        let replaced_ms = newest.get(&source).and_then(|(copy, _)| copy.head.replaced_ms);
        match own_logs(node, replaced_ms) {
            Ok(own) => drop(newest.insert(source, own)),
            Err(error) => {
                let instead = if newest.contains_key(&source) { "another node's copy" } else { "none" };
                faults.push(format!("{}: {error:#}. The backup has {instead} of this node's logs", source.path()));
            }
        }
    }
    let mut receiver = AuditFileReceiver::new(writer, nodes[0].config.node.id);
    for (source, (state, dir)) in newest {
        faults.extend(verify_node_logs(&source, &dir)?.into_iter().flatten());
        let read = |path: &str, offset, end| read_piece(&dir, path, offset, end);
        each_piece(read, &source, state, |_, _| Ok(true), |piece| receiver.add(piece).map_err(io::Error::other))?;
    }
    receiver.finish();
    Ok(faults)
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
