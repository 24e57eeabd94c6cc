//! What a backup asks of the nodes, and tells them at its end.

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::ShardId;
use serde::{Deserialize, Serialize};

/// A node's steps in cutting all shards at one moment. It takes them in the order of the fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CutSteps {
    /// Pauses the writes of the cluster.
    pub pause: bool,
    /// The node keeps these shards as they are now, until the backup has copied them.
    pub keep: BTreeSet<ShardId>,
    /// The shards will be read in layers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub layered: bool,
    /// Reads how far all shards have come, and ends the pause.
    pub finish: bool,
}

/// The log indexes that [`CutSteps`] have found.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CutIndexes {
    pub kept: BTreeMap<ShardId, u64>,
    /// Empty without [`CutSteps::finish`].
    pub committed: BTreeMap<ShardId, u64>,
}

/// Selects the files of audit logs for a backup.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct AuditFilesQuery {
    /// Only the logs of one node, such as `CLUSTER/node-3`.
    pub only: Option<String>,
    /// Every file is named, and sent unless it was last changed before this Unix time. Without it, all are only sent.
    pub since_ns: Option<u64>,
}

/// What a restore needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum BackupPart {
    Messages,
    /// The files of messages.
    Files,
    /// The user keys.
    Keys,
    Settings,
    /// All of these are on another disk than the node's.
    Elsewhere,
}

impl BackupPart {
    const ALL: [Self; 5] = [Self::Messages, Self::Files, Self::Keys, Self::Settings, Self::Elsewhere];

    /// As in requests and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Messages => "messages",
            Self::Files => "files",
            Self::Keys => "keys",
            Self::Settings => "settings",
            Self::Elsewhere => "elsewhere",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|part| part.name() == name)
    }
}

/// Tells a node that these parts were backed up completely.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupDone {
    pub parts: BTreeSet<BackupPart>,
    /// The copy off site has failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub copy_failed: bool,
}
