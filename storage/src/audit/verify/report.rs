//! The input and the result of the verifier.

use serde::Serialize;

use crate::audit::archive::{self, ArchiveError};
use crate::audit::note::{PublicKey, SignedNote, Verifier};
use crate::audit::record::Before;

/// Data that the auditor trusts.
#[derive(Debug, Clone, Default)]
pub struct AuditTrust {
    /// The log's first signing key. Without it the log's own statement is trusted, and a log that was completely
    /// rewritten is not detected.
    pub first_key: Option<PublicKey>,
    /// Witnesses whose cosignatures are verified. If there are none, cosignatures are ignored.
    pub witnesses: Vec<Verifier>,
    /// Checkpoints from other sources: earlier exports, other nodes, the cluster's state.
    pub seen: Vec<SignedNote>,
    /// Requires that the newest checkpoint covers all records, as in an export. The last records of a running log are
    /// not signed yet.
    pub complete: bool,
    /// Accepts that the oldest days are gone without a signed record: the keeper of a copy cannot sign for the log.
    pub is_copy: bool,
}

/// Problems of a log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    #[error("it cannot be read: {why}")]
    Unreadable { why: String },
    #[error("the file does not belong to a log")]
    StrangeFile,
    #[error("the log's first signing key differs from the given one")]
    OtherKey,
    #[error("invalid introduction of a signing key: {why}")]
    Key { why: String },
    #[error("the record has sequence {found}")]
    Sequence { found: u64 },
    #[error("the record has time {time_ms} ms, the one before it {before_ms} ms")]
    Time { time_ms: u64, before_ms: u64 },
    #[error("the record differs from what was signed")]
    Changed,
    #[error("a record between this one and {end} differs from what was signed")]
    ChangedBefore { end: u64 },
    #[error("the hash does not match the record")]
    OtherHash,
    #[error("the records from this one up to {end} are missing")]
    Missing { end: u64 },
    #[error("records are duplicated")]
    Twice,
    #[error("the log ends here, but {size} records were signed")]
    Truncated { size: u64 },
    #[error("the log ends here, but {size} records were seen elsewhere: it was rolled back")]
    RolledBack { size: u64 },
    #[error("a conflicting history of the first {size} records was also signed")]
    Fork { size: u64 },
    #[error("checkpoint {number}: {why}")]
    Checkpoint { number: u64, why: String },
    #[error("no checkpoint covers the records from here on")]
    Unsigned,
    #[error("{why}")]
    Rule { why: String },
}

/// The first problem of a log, and its position.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{file}, record {leaf}: {fault}")]
pub struct Finding {
    pub file: String,
    /// The first affected record. All records before it are as they were signed.
    pub leaf: u64,
    pub fault: Fault,
}

/// A summary of a valid log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct AuditReport {
    pub origin: String,
    /// All records, including expired ones.
    pub records: u64,
    /// Records whose content has expired.
    pub expired: u64,
    pub checkpoints: u64,
    /// Checkpoints that a witness has cosigned.
    pub cosigned: u64,
    /// Records behind the newest checkpoint.
    pub unsigned: u64,
    pub keys: u64,
    /// True if the auditor provided the first key.
    pub anchored: bool,
    pub first_ms: u64,
    pub last_ms: u64,
    /// Gap records, and the number of records that they stand for.
    pub gaps: u64,
    pub missed: u64,
    /// The number of openings without a goodbye before them.
    pub crashes: u64,
    pub stopped: bool,
    /// The longest time between two checkpoints while the log was open, in milliseconds.
    pub longest_silence_ms: u64,
    pub clock_set_back: u64,
    /// The root of the tree, in hexadecimal.
    pub root: String,
}

impl AuditReport {
    pub(super) fn opened(&mut self, before: Before) {
        self.crashes += u64::from(before == Before::Crash);
    }
}

pub(super) fn finding(file: &str, leaf: u64, fault: Fault) -> Finding {
    Finding { file: file.to_owned(), leaf, fault }
}

pub(super) fn unreadable(file: &str, leaf: u64, error: &ArchiveError) -> Finding {
    let why = error.to_string();
    let fault = if file == archive::KEYS { Fault::Key { why } } else { Fault::Unreadable { why } };
    finding(file, leaf, fault)
}
