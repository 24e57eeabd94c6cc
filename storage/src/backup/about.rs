//! The origin of a new backup, as its manifest states it.

use chat::ids::NodeId;
use uuid::Uuid;

use super::manifest::SHARED_FORMAT;
use super::{BackupKey, BackupManifest};
use crate::key::hex;
use crate::secret::ClusterKey;

/// The description of a backup.
#[derive(Debug, Clone)]
pub struct About {
    pub backup: Uuid,
    /// The cluster's UUID as text.
    pub cluster: String,
    pub campanile: String,
    /// The time at which it was begun, for operators.
    pub created: String,
    pub node: NodeId,
    /// Shards besides the metadata group.
    pub shards: u16,
}

impl About {
    /// Returns a manifest without shards.
    pub(super) fn into_manifest(self, key: &BackupKey, cluster: &ClusterKey) -> BackupManifest {
        BackupManifest {
            format: SHARED_FORMAT,
            backup: self.backup,
            cluster: self.cluster,
            campanile: self.campanile,
            created: self.created,
            node: self.node,
            shards: self.shards,
            one_moment: false,
            key_check: key.check(),
            cluster_key: hex(&key.sealer().seal_cluster_key(self.backup, cluster)),
            audit: Vec::new(),
            round: None,
            reused_bytes: None,
            cuts: Vec::new(),
            parts: Vec::new(),
        }
    }
}
