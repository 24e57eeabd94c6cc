//! Storage of a node: one sled database behind types of our own. Only this crate uses sled and the cipher.
//!
//! - [`Engine`]: a node's data directory, opened with its key and identity.
//! - [`LogStore`], [`StateStore`]: the Raft log and the state machine's records of one shard.
//! - [`Snapshot`], [`SnapshotSource`]: copies of a shard for other nodes.
//! - [`files`]: files of messages, in sealed parts.
//! - [`vault`]: keys of users. [`BodySealer`], [`Texts`]: encrypted message bodies and other texts of users.
//! - [`audit`]: four signed append-only logs.

#![cfg_attr(feature = "simulation", allow(warnings, reason = "this source is linted where nodes compile it"))]

pub mod audit;
pub mod backup;
mod cipher;
#[cfg(not(feature = "simulation"))]
pub mod damage;
mod derived;
mod disk;
mod durations;
mod engine;
mod error;
pub mod files;
mod format;
mod history;
mod key;
mod limits;
mod medium;
mod memory;
pub mod place;
mod record;
mod seal;
mod secret;
mod shard;
mod spool;
pub mod thief;
pub mod vault;
mod wal;
mod writer;

pub use derived::DerivedFiles;
pub use disk::{Compaction, DatabaseSpace};
pub use durations::{CLASS_ENDS_US, DurationCounts, Durations};
pub use engine::{
    Compacted, DirectoryIdentity, Engine, EngineOptions, EngineStats, ScrubCursor, ScrubbedPiece, is_opening_database,
};
pub use error::{CompactError, Damage, DiskFault, OpenError, SealError, StorageError};
pub use format::DirectoryFormat;
pub use history::log::SegmentCursor;
pub use history::{Change, KeyRange};
pub use key::hex;
pub use limits::{
    AUDIT_BLOB_BYTES, AUDIT_KEY_MS, AUDIT_NOTE_BYTES, AUDIT_SILENCE_MS, AUDIT_SKELETON_BYTES, BACKUP_FRAME_BYTES,
    COMPACT_MIN_BYTES, DISK_OPEN_BYTES, DISK_STOP_BYTES, DISK_WARN_BYTES, STATE_KEY_BYTES, STATE_PIECE_BYTES,
    STATE_VALUE_BYTES,
};
pub use memory::LogBounds;
pub use record::{AppliedPosition, LogPayload, LogPosition, LogRecord, SnapshotChunk, SnapshotMeta};
pub use seal::{BodyContext, BodySealer, FieldSealer, Owner, TextKind, Texts, WordSealer};
pub use secret::{ClusterKey, NodeKey};
pub use shard::{
    Collected, FrozenState, LogStore, PinnedShard, RecordReceiver, ReplacedState, SegmentSizes, ShardCopy, ShardCut,
    ShardRemoval, Snapshot, SnapshotSource, StagedState, StateDigest, StateStore,
};
pub use shard::{DamagedSegment, HistoryPage, LayerFrame, LayerRequest, LayeredCopy, MendedSegment};
pub use spool::{Scratch, ScratchWriter, SpoolReader, SpoolWriter, Spools};
pub use writer::{FailureHook, OnDurable};

#[cfg(test)]
mod damage_tests;
#[cfg(test)]
mod golden_tests;
#[cfg(test)]
#[path = "../../chat/src/mangled.rs"]
mod mangled;
#[cfg(test)]
mod mangled_tests;
