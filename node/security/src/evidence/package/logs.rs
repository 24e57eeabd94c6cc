//! The logs of all nodes in an evidence package.

use std::collections::BTreeSet;
use std::io;

use chat::ids::NodeId;
use chat::limits;
use serde::Serialize;
use storage::audit::{Anchor, LogName};

use super::{ListedFile, MISSING, PackageArchive, Packer, RecordsHead, cut_log, lines, record_line};
use crate::evidence::archivist::EvidenceQuery;
use crate::evidence::inquiry::Records;

/// Room for the headers of the archive, and for the files after the logs.
const RESERVED_BYTES: u64 = 64 << 20;

/// What a package has of the nodes' logs.
pub(super) struct AddedLogs {
    pub(super) records: u64,
    /// What the package lacks, for people.
    pub(super) missing: Vec<String>,
    pub(super) checkpoints: Vec<SignedCheckpoint>,
}

/// The newest signed checkpoint of a node's log, with the keys that lead to it.
#[derive(Serialize)]
pub(super) struct SignedCheckpoint {
    node: NodeId,
    log: LogName,
    #[serde(flatten)]
    anchor: Anchor,
}

impl Packer {
    /// Adds the logs of all nodes, one after the other, to save memory. Copies stand in for nodes that are gone or do not
    /// answer. `missing` has what the package lacks anyway.
    pub(super) async fn add_logs(
        &self,
        archive: &mut PackageArchive,
        missing: Vec<String>,
        query: impl Fn(LogName) -> EvidenceQuery,
    ) -> io::Result<AddedLogs> {
        let cluster = &self.parts.cluster;
        let inquiries = &self.parts.inquiries;
        let mut added = AddedLogs { records: 0, missing, checkpoints: Vec::new() };
        let mut cut = Vec::new();
        let mut gaps = BTreeSet::new();
        for log in LogName::ALL {
            let query = query(log);
            let mut answered = Vec::new();
            for node in self.nodes() {
                match inquiries.records(cluster, node, None, log, &query, limits::EVIDENCE_RECORDS).await {
                    Ok(found) => {
                        answered.push(node);
                        added.add(archive, "", found, &mut cut)?;
                    }
                    Err(why) => added.missing.push(format!("node {node}, log {}: {why}", log.as_str())),
                }
            }
            let other = inquiries.other_logs(cluster, &answered, &query).await;
            gaps.extend(other.gaps);
            for copy in &other.copies {
                let source = &copy.source;
                // The nodes before a restore had the same numbers as the present ones.
                let prefix =
                    if source.cluster == cluster.cluster() { String::new() } else { format!("{}.", source.cluster) };
                match inquiries.records_of_copy(cluster, copy, log, &query, limits::EVIDENCE_RECORDS).await {
                    Ok(found) => added.add(archive, &prefix, found, &mut cut)?,
                    Err(why) => added.missing.push(format!("copy {}, log {}: {why}", source.path(), log.as_str())),
                }
            }
        }
        added.missing.extend(gaps.iter().map(ToString::to_string));
        archive.add(MISSING, &lines(&added.missing))?;
        added.missing.extend(cut);
        added.checkpoints.sort_by_key(|signed| (signed.node, signed.log));
        Ok(added)
    }

    fn nodes(&self) -> Vec<NodeId> {
        let cluster = &self.parts.cluster;
        let mut nodes: Vec<NodeId> = cluster.reached().into_iter().map(|(node, _)| node).collect();
        nodes.push(cluster.node());
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }
}

impl AddedLogs {
    fn add(
        &mut self,
        archive: &mut PackageArchive,
        prefix: &str,
        found: Records,
        cut: &mut Vec<String>,
    ) -> io::Result<()> {
        let Records { node, log, .. } = found;
        cut.extend(found.cut.then(|| cut_log(node, log)));
        self.checkpoints.extend(found.anchor.clone().map(|anchor| SignedCheckpoint { node, log, anchor }));
        match add_records(archive, prefix, found)? {
            Some(added) => self.records += added,
            None => self.missing.push(format!(
                "node {node}, log {}: the package is full; make further ones for shorter periods",
                log.as_str()
            )),
        }
        Ok(())
    }
}

/// Returns the number of records, or `None` if they do not fit.
fn add_records(archive: &mut PackageArchive, prefix: &str, records: Records) -> io::Result<Option<u64>> {
    let Records { node, log, anchor, records, cut } = records;
    let Some(anchor) = anchor.filter(|_| !records.is_empty()) else { return Ok(Some(0)) };
    let origin = anchor.origin().to_owned();
    let mut text = lines([RecordsHead { node, log, cut, anchor }]);
    text.extend(lines(records.iter().map(|proved| record_line(log, &origin, proved))));
    if !has_room(&archive.files, text.len() as u64) {
        return Ok(None);
    }
    archive.add(&format!("logs/{prefix}node-{node}.{}.ndjson", log.as_str()), &text)?;
    Ok(Some(records.len() as u64))
}

/// Returns true if a package with these files can still be verified with so many more bytes.
fn has_room(files: &[ListedFile], bytes: u64) -> bool {
    files.iter().map(|file| file.bytes).sum::<u64>() + bytes + RESERVED_BYTES <= limits::EVIDENCE_BYTES
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_leave_room_for_the_manifest() {
        let file = |bytes| ListedFile { name: String::new(), bytes, sha256: String::new() };
        let files = [file(limits::EVIDENCE_BYTES / 2), file(limits::EVIDENCE_BYTES / 4)];
        assert!(has_room(&files, limits::EVIDENCE_BYTES / 8));
        assert!(!has_room(&files, limits::EVIDENCE_BYTES / 4 - 1));
    }
}
