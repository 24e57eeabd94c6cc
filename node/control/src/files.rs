//! Counts and lists of the files that nodes keep.

use chat::ids::NodeId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The beginning of the message with which a node refuses to copy a file because of the store.
pub const BUCKET_UNREADABLE: &str = "the S3 store cannot be read";

/// The response to `GET /v1/files/BATCH` of the admin listener: files whose ids have the same last byte.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileList {
    pub files: Vec<Uuid>,
    /// True if every node has responded. Then all other files are deleted.
    pub complete: bool,
    /// For each file, a digest of the messages that refer to it, as [`storage::files::FileStore::digest`] in
    /// hexadecimal digits. Empty while nodes have different ones.
    pub names: Vec<String>,
    /// Those of the files that this node has found missing or damaged everywhere.
    pub lost: Vec<Uuid>,
}

/// Files of a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileCounts {
    pub files: u64,
    pub bytes: u64,
    /// Files with too few copies. Each is counted by one node only.
    pub lacking: u64,
    /// `lacking` is current: this node has compared all files since members or connections last changed.
    pub known: bool,
    /// Files of messages that this node has found missing or damaged on all nodes.
    pub missing: u64,
    /// A scrub is checking the files.
    pub checking: bool,
}

/// Files of all nodes that respond, each counted once.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterFiles {
    pub files: u64,
    /// Files with too few copies.
    pub lacking: u64,
    /// True if all files were compared since members or connections last changed. Otherwise the numbers are old or
    /// incomplete.
    pub known: bool,
    /// Members that did not respond.
    pub silent: Vec<NodeId>,
}

/// Files of a node that leaves the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeavingFiles {
    /// Number of files at the first count.
    pub total: u64,
    /// Files that are still to be copied to other nodes.
    pub left: u64,
    /// `left` is current.
    pub known: bool,
    pub reached: bool,
    /// Files that no other node has. They are lost if the node does not come back. `None` if this is unknown.
    pub only_there: Option<u64>,
}
