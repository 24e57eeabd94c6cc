//! The reasons why a node's part of the cluster cannot start.

use std::net::SocketAddr;

use chat::ids::{NodeId, ShardId};

use crate::peer::trust::PeerTlsError;

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("node {node} was removed from the cluster: its id is never used again")]
    Removed { node: NodeId },
    #[error(
        "node {node} supports feature level {supports}, the cluster is at {level}: install the release that the other \
         nodes run, and start it again"
    )]
    Outgrown { node: NodeId, supports: u16, level: u16 },
    #[error("node {node} is running at {address}")]
    Duplicate { node: NodeId, address: String },
    #[error("node {node} is not in the list of members")]
    NotAMember { node: NodeId },
    #[error("{shards} shards, 1 to {max} are allowed", max = chat::limits::SHARDS_MAX)]
    Shards { shards: u16 },
    #[error("{nodes} nodes, 1 to {max} are allowed", max = chat::limits::NODES_MAX)]
    Nodes { nodes: usize },
    #[error("cannot listen for peers on {address}")]
    Listen { address: SocketAddr, source: std::io::Error },
    #[error(transparent)]
    Tls(#[from] PeerTlsError),
    #[error("storage")]
    Storage(#[source] storage::StorageError),
    #[error("invalid timing settings: {0}")]
    Timing(String),
    #[error("consensus of shard {shard} did not start: {what}")]
    Consensus { shard: ShardId, what: String },
    #[error("{what}")]
    Damaged { what: String },
    #[error("the cluster's runtime did not start")]
    Runtime(#[source] std::io::Error),
}
