//! The logs of all nodes in an evidence package.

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
    /// Adds the logs of all nodes that answer, one after the other, to save memory. `missing` has what the package lacks
    /// anyway.
    pub(super) async fn add_logs(
        &self,
        archive: &mut PackageArchive,
        mut missing: Vec<String>,
        query: impl Fn(LogName) -> EvidenceQuery,
    ) -> io::Result<AddedLogs> {
        let cluster = &self.parts.cluster;
        let mut records = 0;
        let mut cut = Vec::new();
        let mut checkpoints = Vec::new();
        for node in self.nodes() {
            for log in LogName::ALL {
                let query = query(log);
                match self.parts.inquiries.records(cluster, node, log, &query, limits::EVIDENCE_RECORDS).await {
                    Ok(found) => {
                        cut.extend(found.cut.then(|| cut_log(node, log)));
                        let anchor = found.anchor.clone();
                        checkpoints.extend(anchor.map(|anchor| SignedCheckpoint { node, log, anchor }));
                        match add_records(archive, found)? {
                            Some(added) => records += added,
                            None => missing.push(format!(
                                "node {node}, log {}: the package is full; make further ones for shorter periods",
                                log.as_str()
                            )),
                        }
                    }
                    Err(why) => missing.push(format!("node {node}, log {}: {why}", log.as_str())),
                }
            }
        }
        archive.add(MISSING, &lines(&missing))?;
        missing.extend(cut);
        Ok(AddedLogs { records, missing, checkpoints })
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

/// Returns the number of records, or `None` if they do not fit.
fn add_records(archive: &mut PackageArchive, records: Records) -> io::Result<Option<u64>> {
    let Records { node, log, anchor, records, cut } = records;
    let Some(anchor) = anchor.filter(|_| !records.is_empty()) else { return Ok(Some(0)) };
    let origin = anchor.origin().to_owned();
    let mut text = lines([RecordsHead { node, log, cut, anchor }]);
    text.extend(lines(records.iter().map(|proved| record_line(log, &origin, proved))));
    if !has_room(&archive.files, text.len() as u64) {
        return Ok(None);
    }
    archive.add(&format!("logs/node-{node}.{}.ndjson", log.as_str()), &text)?;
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
