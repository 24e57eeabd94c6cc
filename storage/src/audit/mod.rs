//! Four tamper-evident logs of a node: login, usage, admin, incident.
//!
//! Every log is a Merkle tree of RFC 6962 over its records, stored in append-only files by day under `audit/<log>/`,
//! and signed as it grows. With the log's first public key all of it can be verified without a server ([`verify`]).
//! Personal data in a record is sealed with the user's key, and proofs cover the sealed form, so that destroying a key
//! invalidates no proof ([ADR 50]). One journal makes all four logs durable with one fdatasync ([ADR 51]).
//!
//! - [`AuditLogs`]: the writer, one per node.
//! - [`copies`]: the logs of other nodes on this one.
//! - [`verify::verify`]: the verifier, pure over an [`LogArchive`].
//! - [`merkle`], [`SignedNote`], [`LogCheckpoint`]: the formats, each of a public specification.

mod archive;
mod blob;
pub mod copies;
mod day;
mod error;
mod excerpt;
mod export;
mod files;
mod intact;
mod journal;
mod lengths;
mod log;
pub mod merkle;
mod note;
mod note_file;
mod record;
mod retention;
mod signing;
mod statement;
pub mod verify;
mod witness;
mod writer;

pub use archive::{ArchiveError, LogArchive, LogDirectory, ReadRecord, Segment, newest_segment, segments};
pub use blob::{BlindIndex, open as open_blob};
pub use day::Day;
pub use error::AuditError;
pub use excerpt::{
    Anchor, ExcerptPage, ExcerptSpan, Proved, anchor, check_anchor, check_beside, check_record, excerpt, sign_beside,
};
pub use export::{Exported, MANIFEST, ManifestError, check_manifest, export, keys_of, newest_checkpoint, seal_export};
pub use intact::{IntactRecords, LogDamage};
pub use lengths::{COPY_STATE, CommittedLengths, FileLengths, LogCopyHead, LogCopyState, ProvisionalNotes};
pub use merkle::{Hash, TreeHead};
pub use note::{NoteError, PublicKey, SignedNote, Signer, Verifier};
pub use record::{AuditRecord, Before, GapCause, KeyId, RecordEntry};
pub use statement::{KeyStatement, LogCheckpoint};
pub use witness::{CheckpointProposal, CosignRefusal, Witness};
pub use writer::{AuditLogs, AuditOptions, OpenedLogs, SignedCheckpoint, WITNESS_KEY, witnessed};

/// The four audit logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogName {
    Login,
    Usage,
    Admin,
    Incident,
}

impl LogName {
    pub const ALL: [Self; 4] = [Self::Login, Self::Usage, Self::Admin, Self::Incident];

    /// Returns the name of the log's directory, which is also the end of its origin.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Login => "login",
            Self::Usage => "usage",
            Self::Admin => "admin",
            Self::Incident => "incident",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|log| log.as_str() == name)
    }
}

/// Returns the name of a node's log, which its notes and signatures contain.
pub fn origin(cluster: &str, node: u64, log: LogName) -> String {
    format!("campanile/{cluster}/node-{node}/{}", log.as_str())
}

/// Returns the name with which a node cosigns.
pub fn witness_name(cluster: &str, node: u64) -> String {
    format!("campanile/{cluster}/node-{node}/witness")
}

#[cfg(test)]
mod tests;
