//! The server's handle on this node's part of the cluster, which starts all other modules.

mod background;
mod cluster;
mod holds;
mod listen;
mod operate;
mod options;
mod read;
mod start;
mod status;
mod write;

pub use cluster::Cluster;
pub use listen::Listening;
pub use options::ClusterOptions;
pub use read::{ReadAhead, ReplicaReadError};
pub use status::{ClusterStatus, LinkFault, PeerStatus, ShardDigest, ShardStatus};
