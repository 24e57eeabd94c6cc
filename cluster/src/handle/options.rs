//! The options of a node's part of the cluster.

use std::net::SocketAddr;

use chat::ids::NodeId;
use storage::Engine;

use crate::clock::Clock;
use crate::consensus::timing::Timing;
use crate::maintenance::housekeeping::Housekeeping;
use crate::maintenance::scrub::Scrubbing;
use crate::peer::hello::Versions;
use crate::peer::tls::PeerTls;
use crate::roster::Peer;

pub struct ClusterOptions {
    pub node: NodeId,
    pub cluster: String,
    /// The founding members, the same on each of them, or for a node that joined later the members at that time.
    /// Includes this node. The current members are in the metadata shard.
    pub members: Vec<Peer>,
    /// Set if this node joined later. It starts without data and gets everything from `members`.
    pub joined: bool,
    /// Number of shards without the metadata shard. Fixed when the cluster is created.
    pub shards: u16,
    pub listen: SocketAddr,
    pub tls: PeerTls,
    pub timing: Timing,
    pub housekeeping: Housekeeping,
    /// The highest feature level ([`chat::level`]) that this build supports.
    pub level: u16,
    /// The level at which the cluster begins, or has begun. It decides on which founders a shard begins, so it must
    /// stay the same after an upgrade.
    pub founding_level: u16,
    /// Supported versions of the peer protocol. The default is the range of this build.
    pub versions: Versions,
    pub engine: Engine,
    pub clock: Clock,
    pub scrub: Scrubbing,
    /// Speed limit for copies of shards to other nodes.
    pub copy_bytes_per_s: u64,
}
