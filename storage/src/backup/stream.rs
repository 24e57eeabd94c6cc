//! The stream in which a node sends a shard for a backup. It is sealed with the cluster's key, which the receiver must
//! have anyway. So the admin token alone reads nothing.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::parts::short_checksum;
use super::{BackupError, chunk_context};
use crate::audit::copies::LogPiece;
use crate::cipher::{SealContext, ValueSealer};
use crate::record::{self, SnapshotChunk};
use crate::secret::ClusterKey;
use crate::shard::{LayerFrame, ShardCut};

const CONTEXT: &str = "campanile 2026 backup stream v1";

/// One frame of a shard's stream. The order of variants is the format: new ones go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum StreamFrame {
    /// The first frame.
    Cut(ShardCut),
    Chunk(SnapshotChunk),
    /// The last frame, with the number of chunks before it. A stream without it is incomplete.
    End {
        chunks: u64,
    },
    /// The last frame after an error.
    Failed {
        reason: String,
    },
    /// The stream of the audit logs has these instead of a cut and chunks.
    Audit(LogPiece),
    /// The answer to a [`crate::LayerRequest`] has these instead of a cut and chunks.
    Layer(LayerFrame),
    AuditFile(AuditFileStamp),
}

/// Names a file of an audit log as it is now on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditFileStamp {
    pub(super) id: String,
    /// The file system's time of the last change, which a repair moves, too.
    pub(super) changed_ns: u64,
    /// The pieces of the file come next.
    pub follows: bool,
}

impl AuditFileStamp {
    /// Describes the first `len` bytes of a file. They follow unless it was last changed before `since_ns`.
    pub fn of(path: &Path, len: u64, since_ns: u64) -> io::Result<Self> {
        let found = path.metadata()?;
        let changed_ns = found.ctime().saturating_mul(1_000_000_000).saturating_add(found.ctime_nsec());
        let changed_ns = u64::try_from(changed_ns).unwrap_or(0);
        let id = short_checksum(format!("{} {} {len} {changed_ns}", path.display(), found.ino()).as_bytes());
        Ok(Self { id, changed_ns, follows: changed_ns >= since_ns })
    }

    /// Tells the file from one on another machine that was set up in the same way.
    #[must_use]
    pub fn on_node(self, node: NodeId) -> Self {
        Self { id: short_checksum(format!("{} {node}", self.id).as_bytes()), ..self }
    }
}

/// Seals and opens the frames of streams.
#[derive(Clone)]
pub struct StreamSealer(ValueSealer);

impl StreamSealer {
    pub fn new(key: &ClusterKey) -> Self {
        Self(ValueSealer::new(&key.derive(CONTEXT)))
    }

    /// Seals a frame. `number` counts the frames of a shard in a backup from 0.
    pub fn seal(&self, backup: Uuid, shard: ShardId, number: u64, frame: &StreamFrame) -> Bytes {
        let context = chunk_context(b"stream", backup, shard, number);
        self.0.seal(&SealContext::bytes(&context), &record::encode(frame)).into()
    }

    pub fn open(&self, backup: Uuid, shard: ShardId, number: u64, bytes: &[u8]) -> Result<StreamFrame, BackupError> {
        let plain = self.0.open(&SealContext::bytes(&chunk_context(b"stream", backup, shard, number)), bytes)?;
        record::decode(&plain).map_err(|error| BackupError::Content { shard, what: error.to_string() })
    }
}
