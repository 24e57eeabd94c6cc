//! Writes evidence packages about a period, for auditors: what the service shows about itself, with the logs of all
//! nodes. They are signed and verified like packages about an incident.

use cluster::process_clock::unix_ms;
use serde::{Deserialize, Serialize};
use serde_json::json;
use storage::audit::LogName;

use super::logs::AddedLogs;
use super::{PackageError, PackedEvidence, Packer, lines};
use crate::evidence::age::AgeRecipient;
use crate::evidence::archivist::EvidenceQuery;

/// From `since_ms` until before `until_ms`, Unix milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Period {
    pub since_ms: u64,
    pub until_ms: u64,
}

/// The content of a package about a period.
#[derive(Debug, Clone)]
pub struct PeriodRequest {
    pub period: Period,
    /// What the service shows about itself, by file names.
    pub files: Vec<(String, Vec<u8>)>,
    /// What the caller could not find out, for people.
    pub missing: Vec<String>,
    /// The logs whose records are in it. Of the others it has the signed checkpoints.
    pub logs: Vec<LogName>,
    /// The requester, for the chain of custody.
    pub by: String,
    /// Recipients besides those of every package.
    pub recipients: Vec<AgeRecipient>,
}

/// The name of the file with the checkpoints of all logs.
const CHECKPOINTS: &str = "proof/checkpoints.json";

impl Packer {
    /// Makes a package about a period. It is not kept on the node.
    pub async fn pack_period(&self, request: PeriodRequest) -> Result<PackedEvidence, PackageError> {
        let _turn = self.lock.lock().await;
        let PeriodRequest { period, files, missing, logs, by, recipients } = request;
        let failed = |source| self.io_error(source);
        let mut draft = self.begin(&format!("period-{}-{}", period.since_ms, period.until_ms), &recipients)?;
        let archive = &mut draft.archive;
        for (name, bytes) in &files {
            archive.add(name, bytes).map_err(failed)?;
        }
        let query = |log| {
            // Of the other logs, it only has the checkpoints.
            let Period { since_ms, until_ms } =
                if logs.contains(&log) { period } else { Period { since_ms: 0, until_ms: 0 } };
            EvidenceQuery { since_ms, until_ms, indexes: Vec::new() }
        };
        let AddedLogs { records, missing, checkpoints } =
            self.add_logs(archive, missing, query).await.map_err(failed)?;
        let checkpoints = serde_json::to_vec_pretty(&checkpoints).map_err(|error| failed(error.into()))?;
        archive.add(CHECKPOINTS, &checkpoints).map_err(failed)?;
        let custody = json!({ "at_ms": unix_ms(), "by": by, "what": "this package was made" });
        archive.add("custody.ndjson", &lines([custody])).map_err(failed)?;
        self.add_manifest(archive, 0, Some(period))?;
        let (path, content) = self.complete(draft)?;
        // Who requested the package has it. Only evidence of incidents is kept on the node.
        std::fs::remove_file(&path).map_err(failed)?;
        Ok(PackedEvidence { path, content, records, missing })
    }
}
