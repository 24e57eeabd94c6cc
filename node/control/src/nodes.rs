//! JSON types of the admin listener for nodes and placement.

use chat::command::NodeFacts;
use chat::ids::{NodeId, ShardId};
/// `GET /v1/plan`.
pub use cluster::PlacementPlan;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::files::LeavingFiles;
use crate::saved_settings::SavedSettings;

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewJoinToken {
    /// Number of nodes that may join with it.
    pub uses: u32,
    pub lifetime_ms: u64,
}

#[derive(Serialize, Deserialize)]
pub struct CreatedJoinToken {
    pub token: Zeroizing<String>,
    /// Unix milliseconds.
    pub expires_ms: u64,
}

/// `POST /v1/join`. It needs no admin token, since it contains the secret of a join token.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeJoin {
    pub secret: Zeroizing<String>,
    /// A certificate signing request, PEM.
    pub request: String,
    pub facts: NodeFacts,
    /// The highest feature level that the node's release supports, and the version of the release.
    pub level: u16,
    pub version: String,
}

/// `DELETE /v1/nodes/{node}`. Without a body no loss of data is accepted.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRemoval {
    /// Removes a node that is lost, with the files that no other node has.
    #[serde(default)]
    pub accept_loss: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeavingNode {
    /// The files that it still has to hand over, or would have to.
    pub files: LeavingFiles,
    /// An operator has accepted the loss of files that only this node has.
    pub loss_accepted: bool,
}

/// `PUT /v1/level`: switches on all feature levels up to this one. This cannot be undone.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RaiseLevel {
    pub level: u16,
}

/// Everything that a new node needs to be a member of this cluster.
#[derive(Serialize, Deserialize)]
pub struct Joined {
    pub node: NodeId,
    pub cluster: String,
    /// The cluster's feature level.
    pub level: u16,
    pub shards: u16,
    /// PEM, signed by the cluster's authority.
    pub certificate: String,
    /// All nodes, the new one included.
    pub members: Vec<JoinedMember>,
    pub client_tls: bool,
    /// Both are always true. At level 10, a receiver may take a missing one for a guard that is off.
    pub guard_accounts: bool,
    pub guard_users: bool,
    pub cluster_key: Zeroizing<String>,
    /// Keys of users, as `storage::vault::VaultContents` encodes them.
    pub vault: Zeroizing<String>,
    pub ca_key: Zeroizing<String>,
    pub admin_token: Zeroizing<String>,
    pub apps: Vec<JoinedApp>,
    /// The settings of the cluster, with their files. `None` if the answering node cannot read its configuration.
    pub settings: Option<SavedSettings>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JoinedMember {
    pub id: NodeId,
    pub peer: String,
    pub client: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JoinedApp {
    pub id: String,
    /// The public key of its tokens, PEM.
    pub token_public_key: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rebalance {
    /// Number of voters of each shard from now on. 0 or absent keeps the current number.
    #[serde(default)]
    pub replicas: u8,
}

/// `POST /v1/place`: the voters of a shard, in the order in which they should lead.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ShardPlacement {
    pub shard: ShardId,
    pub voters: Vec<NodeId>,
}
