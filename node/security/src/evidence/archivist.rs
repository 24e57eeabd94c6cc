//! Reads this node's audit logs for all nodes, with proofs.

use std::path::PathBuf;

use cluster::process_clock::unix_ms;
use serde::{Deserialize, Serialize};
use storage::audit::{self, Anchor, ArchiveError, AuditRecord, ExcerptPage, ExcerptSpan, LogName, RecordEntry};

use crate::envelope::{Index, RecordSkeleton};

/// Bytes of records in a response.
const PAGE_BYTES: usize = 1 << 20;

/// Selects the records of a time span that have one of the indexes. Without indexes, all of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EvidenceQuery {
    pub since_ms: u64,
    pub until_ms: u64,
    pub indexes: Vec<Index>,
}

/// Requests a page of records of a log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordsRequest {
    pub log: LogName,
    pub wanted: EvidenceQuery,
    /// The start of the page, and the size of the tree in which the first page was proved.
    pub from: u64,
    pub size: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordsResponse {
    /// Only in the first page.
    pub anchor: Option<Anchor>,
    pub size: u64,
    pub page: ExcerptPage,
}

#[derive(Clone)]
pub struct AuditReader {
    audit: PathBuf,
}

impl AuditReader {
    pub fn new(audit: PathBuf) -> Self {
        Self { audit }
    }

    /// Reads files, so call it on the blocking pool.
    pub fn read(&self, request: &RecordsRequest) -> Result<RecordsResponse, ArchiveError> {
        let RecordsRequest { log, wanted, from, size } = request;
        let (anchor, size) = match size {
            Some(size) => (None, *size),
            None => match audit::anchor(&self.audit, *log, unix_ms())? {
                Some((anchor, checkpoint)) => (Some(anchor), checkpoint.tree.size),
                None => (None, 0),
            },
        };
        let span = ExcerptSpan { since_ms: wanted.since_ms, until_ms: wanted.until_ms, from: *from, size };
        let page =
            audit::excerpt(&self.audit, *log, &span, PAGE_BYTES, |record| matches_indexes(record, &wanted.indexes))?;
        Ok(RecordsResponse { anchor, size, page })
    }
}

fn matches_indexes(record: &AuditRecord, indexes: &[Index]) -> bool {
    if indexes.is_empty() {
        return true;
    }
    let RecordEntry::Event(facts) = &record.entry else { return false };
    RecordSkeleton::decode(facts).is_ok_and(|facts| facts.indexes.iter().any(|index| indexes.contains(index)))
}
