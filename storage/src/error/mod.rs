//! Errors of this crate, by what a caller can do about them.

mod fault;
mod listeners;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use chat::ids::ShardId;

pub use fault::DiskFault;
pub(crate) use fault::{FaultPoint, PlannedFaults, WriterError};
pub(crate) use listeners::DamageListeners;

/// Errors of an open engine. They are cloned when one failure ends many waiting requests.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StorageError {
    /// A write, flush or fsync failed. Nothing is acknowledged after it; the process must end.
    #[error("storage has failed: {reason}")]
    Failed { reason: Arc<str>, fault: DiskFault },
    /// The engine was closed while the request waited, or before.
    #[error("storage is closed")]
    Closed,
    /// The stored bytes are not those that were written. They are never returned.
    #[error("corrupt {space} record {key} of shard {shard}: {what}")]
    Corrupt { shard: ShardId, space: &'static str, key: String, what: String },
    /// sled could not read.
    #[error("cannot read {space} records of shard {shard} in {}: {why}", path.display())]
    Read { shard: ShardId, space: &'static str, path: PathBuf, why: String },
    #[error("{what} has {len} bytes, at most {max} are allowed")]
    TooLarge { what: &'static str, len: usize, max: usize },
    /// The caller violated the order of the log, which is a bug in the caller. Nothing was changed.
    #[error("log of shard {shard}: {what}")]
    OutOfOrder { shard: ShardId, what: String },
    /// The snapshot or the state was replaced while it was read. The caller may retry.
    #[error("the snapshot of shard {shard} was replaced while it was read")]
    Replaced { shard: ShardId },
    /// A copy of the shard is being read, so the shard cannot be removed from this node yet.
    #[error("shard {shard} is being copied")]
    BeingCopied { shard: ShardId },
    /// The shard left this node before its copy was complete. Another node has the shard.
    #[error("shard {shard} was moved to another node while it was copied")]
    Removed { shard: ShardId },
    /// The state differs from that of the other replicas. It cannot be read until it is rebuilt.
    #[error("the replica of shard {shard} is being rebuilt")]
    Quarantined { shard: ShardId },
    /// This node has no replica of the shard and reaches no node that has one.
    #[error("no node with shard {shard} responds")]
    Elsewhere { shard: ShardId },
    /// The source of an incoming snapshot failed. The state is unchanged.
    #[error("the incoming snapshot ended early: {reason}")]
    Source { reason: String },
    /// A file of old history could not be opened, written or removed. Nothing is lost.
    #[error("{}: {error}", path.display())]
    Segment { path: PathBuf, error: Arc<io::Error> },
}

/// A damaged record, by the way to repair it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Damage {
    /// A log record. Other members have it, too.
    Log { index: u64 },
    /// A part of a state segment. Other replicas have the same keys.
    Segment { id: u128 },
    /// A state record in sled. Other replicas have the same state.
    State,
    /// A named record. An open engine has its content in memory.
    Meta,
    /// A page of sled. It can be neither read nor written again.
    Database,
}

/// In place of a key space in the damage of a state segment, whose id is the key.
pub(crate) const SEGMENT_SPACE: &str = "history";

/// Follows the path of a segment in the description of its records' damage.
pub(crate) const LOST_FILE: &str = " is missing, truncated or unreadable";

impl StorageError {
    /// Returns the damaged record if the error reports one.
    pub fn damage(&self) -> Option<Damage> {
        let Self::Corrupt { space, key, .. } = self else {
            return matches!(self, Self::Read { .. }).then_some(Damage::Database);
        };
        match *space {
            SEGMENT_SPACE => u128::from_str_radix(key, 16).ok().map(|id| Damage::Segment { id }),
            "log" => key.parse().ok().map(|index| Damage::Log { index }),
            "state" => Some(Damage::State),
            "meta" => Some(Damage::Meta),
            _ => None,
        }
    }

    /// Returns the path of the segment whose loss has caused this error.
    pub fn lost_file(&self) -> Option<&str> {
        let Self::Corrupt { what, .. } = self else { return None };
        what.strip_suffix(LOST_FILE)
    }

    /// True if the same read can succeed once the replica is repaired or another node responds.
    pub fn is_repairable(&self) -> bool {
        matches!(self, Self::Corrupt { .. } | Self::Quarantined { .. } | Self::Elsewhere { .. })
    }
}

/// Errors of creating or opening a data directory.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("{} already contains a data directory", dir.display())]
    Exists { dir: PathBuf },
    #[error("{} has a database but no identity.toml: an interrupted creation, or the file was removed", dir.display())]
    Unfinished { dir: PathBuf },
    #[error("{} is not a data directory: identity.toml is missing", dir.display())]
    Missing { dir: PathBuf },
    #[error("{} belongs to cluster {found}, this node belongs to cluster {expected}", dir.display())]
    OtherCluster { dir: PathBuf, found: String, expected: String },
    #[error("{} belongs to node {found}, this is node {expected}", dir.display())]
    OtherNode { dir: PathBuf, found: u64, expected: u64 },
    #[error("{} was encrypted with a different node key", dir.display())]
    WrongKey { dir: PathBuf },
    #[error("{} is in use by another process, or still open in this one", dir.display())]
    InUse { dir: PathBuf },
    #[error("{} is corrupt: {what}", path.display())]
    Corrupt { path: PathBuf, what: String },
    #[error("{} was not compacted", path.display())]
    Compact { path: PathBuf, source: Box<CompactError> },
    #[error("{what} {}", path.display())]
    Io { what: &'static str, path: PathBuf, source: io::Error },
}

impl OpenError {
    /// Returns the problem of the disk if that is the reason.
    pub fn fault(&self) -> Option<DiskFault> {
        match self {
            Self::Io { source, .. } => Some(DiskFault::of(source)),
            _ => None,
        }
    }
}

/// Errors of a compaction. The database is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum CompactError {
    #[error("writing the copy: {0}")]
    Write(String),
    #[error("{what} {}", path.display())]
    Io { what: &'static str, path: PathBuf, source: io::Error },
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("the copy differs from the database")]
    Differs,
}

impl From<WriterError> for CompactError {
    fn from(error: WriterError) -> Self {
        Self::Write(error.to_string())
    }
}

/// A sealed value did not open: another key, another context or changed bytes. The cipher cannot tell which.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    #[error("{len} bytes are too few for an encrypted value")]
    Short { len: usize },
    #[error("unknown encryption format {found}")]
    Format { found: u8 },
    #[error("encrypted with key {found}, this is key {expected}")]
    KeyId { found: u32, expected: u32 },
    #[error("decryption failed: the data was changed or moved, or the key is wrong")]
    Broken,
    /// The key belonged to an erased user.
    #[error("the key of this value was destroyed")]
    Destroyed,
}
