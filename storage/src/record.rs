//! Stored records before they are sealed: [`chat::codec`] envelopes. Golden files in `storage/golden` cover every
//! layout.

use bytes::Bytes;
use chat::codec::{self, CodecError, Kind};
use chat::ids::NodeId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A position in a shard's log: Raft's log id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, Hash)]
pub struct LogPosition {
    pub term: u64,
    /// The leader of `term` that proposed the record.
    pub node: NodeId,
    pub index: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LogRecord {
    pub position: LogPosition,
    pub payload: LogPayload,
}

/// The payload of a log record. The order of variants is the stored format: new ones go last.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum LogPayload {
    Blank,
    /// An encoded `EntryBatch` envelope, stored as it is: the log record is the message record.
    Batch(Bytes),
    /// An encoded Raft membership, opaque here.
    Membership(Bytes),
}

impl LogPayload {
    /// Bytes of the payload itself.
    pub fn len(&self) -> usize {
        match self {
            Self::Blank => 0,
            Self::Batch(bytes) | Self::Membership(bytes) => bytes.len(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The last entry that a shard's state machine has applied.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AppliedPosition {
    pub position: Option<LogPosition>,
    /// The last applied membership with its own log position inside, opaque here.
    pub membership: Bytes,
}

impl AppliedPosition {
    /// The index of the entry, or 0 before the first one.
    pub fn index(&self) -> u64 {
        self.position.map_or(0, |position| position.index)
    }
}

/// The id of a snapshot and the entry up to which it was applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotMeta {
    pub applied: AppliedPosition,
    pub id: String,
}

/// A piece of a streamed snapshot, at most 256 KiB encoded. The order of variants is the format between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SnapshotChunk {
    /// Pairs of the state in key order.
    State(Vec<(Bytes, Bytes)>),
    /// Log records in order. Removed ones are left out.
    Records(Vec<LogRecord>),
}

impl LogRecord {
    /// The approximate size of the record when it is sent, in bytes.
    pub fn size_hint(&self) -> usize {
        self.payload.len() + 32
    }
}

impl SnapshotChunk {
    /// The approximate size of the chunk when it is sent, in bytes.
    pub fn size_hint(&self) -> usize {
        match self {
            Self::State(pairs) => pairs.iter().map(|(key, value)| key.len() + value.len() + 8).sum(),
            Self::Records(records) => records.iter().map(LogRecord::size_hint).sum(),
        }
    }
}

/// The marker of a shard's state in sled.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct StateMarker {
    /// The generation of the valid state records.
    pub(crate) generation: u32,
    pub(crate) applied: AppliedPosition,
}

/// Present while a snapshot is being installed. If the process ends meanwhile, recovery undoes the installation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct InstallInProgress {
    /// Log records with a greater index were staged.
    pub(crate) last: Option<LogPosition>,
}

/// The sealed copy of the data in `identity.toml`. It reveals a database that was moved to another data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IdentityRecord {
    pub(crate) cluster: String,
    pub(crate) node: NodeId,
}

pub(crate) fn encode<T: Serialize>(value: &T) -> Bytes {
    encode_with(value, Bytes::copy_from_slice)
}

/// Passes the encoded value to `read`, without a copy.
pub(crate) fn encode_with<T: Serialize, R>(value: &T, read: impl FnOnce(&[u8]) -> R) -> R {
    codec::encode_with(Kind::Engine, value, read).expect("engine records are bounded and have no unencodable parts")
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    codec::decode(Kind::Engine, bytes)
}
