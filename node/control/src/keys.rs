//! The state of the nodes' vaults, and the destruction of a user's key.

use chat::ids::{AppId, NodeId, UserId};
use serde::{Deserialize, Serialize};
use storage::vault::Assurance;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeysStatus {
    /// The generation of keys that seals. If `newest` differs, it is still being copied to all nodes.
    pub generation: u32,
    pub newest: u32,
    /// Users and apps whose keys must be destroyed on every node.
    pub destroyed: u64,
    /// The level of assurance with which this node destroys keys.
    pub assurance: Assurance,
    /// Number of users' values that this node could not open since its start, although it has their keys. They were
    /// changed or moved.
    pub unopened: u64,
    pub nodes: Vec<VaultStatus>,
}

/// The reported state of a node's vault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VaultStatus {
    pub node: NodeId,
    /// Number of destroyed keys that this node has destroyed. `None` if it has not reported yet.
    pub purged: Option<u64>,
    /// The newest generation on the node.
    pub generation: Option<u32>,
}

/// A requested generation of keys. It is active as soon as every node has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Renewal {
    pub generation: u32,
}

/// `POST /v1/keys/destroy`: makes the data of a user, or of all users of an app, permanently unreadable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Destroy {
    pub app: AppId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
}

/// The length of the ledger after the operation. Nodes that have purged as many entries have destroyed the keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Destruction {
    pub through: u64,
    /// Only for a whole app. The client listener has the certificate with all nodes at `GET /v1/erasures/COMMITMENT`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commitment: Option<String>,
}
