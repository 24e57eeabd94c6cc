//! The cluster layer: shards that are replicated with Raft, connections to peers, and the routing of commands. Only
//! this crate uses openraft.
//!
//! A [`Cluster`] runs a replica of the metadata shard and of each shard that is placed on this node. Commands are
//! proposed on a shard's leader ([`Cluster::propose`]) or forwarded to it ([`Cluster::submit`]). The server receives
//! applied events through [`ApplyListener`], from the local replica or from another node's, and reads every shard in
//! the same way.
//!
//! Modules use only those below them. From the bottom: the nodes' identities (`identity`), the judgement of their logs (`survey`),
//! communication between nodes (`peer`), one shard on this node
//! (`integrity`, `consensus`, `proposer`, `replica`), the state that all parts of a running node share (`context`),
//! shards without a local replica (`remote`), background tasks (`leadership`, `membership`, `fitness`, `recovery`, `maintenance`, `outbox`),
//! the start and removal of replicas (`holding`), requests of peers (`requests`), and the public handle (`handle`).

#![cfg_attr(feature = "simulation", allow(warnings, reason = "this source is linted where nodes compile it"))]

mod admission;
mod callbacks;
mod clock;
mod consensus;
mod context;
mod disk_pace;
mod disk_space;
mod fitness;
mod gathering;
mod handle;
mod holding;
mod identity;
mod integrity;
pub mod jobs;
mod leadership;
mod level;
mod load;
mod maintenance;
#[cfg(test)]
#[path = "../../chat/src/mangled.rs"]
#[allow(dead_code, reason = "nothing here is a text")]
mod mangled;
mod membership;
mod outbox;
pub mod outcome;
mod outside;
mod pace;
mod peer;
pub mod pending_calls;
pub mod process_clock;
mod proposal;
mod proposer;
mod recovery;
mod remote;
mod replica;
mod requests;
mod restore;
mod roster;
pub mod serving;
mod start_error;
mod storage_work;
mod stream;
mod survey;
mod ticks;
mod write_pause;

pub use callbacks::{AppliedEvents, ApplyListener, PeerService};
pub use clock::status::{ClockState, ClockStatus, OtherClock};
pub use clock::{Clock, machine_ms};
pub use consensus::timing::Timing;
pub use disk_space::DiskSpace;
pub use handle::{
    Cluster, ClusterOptions, ClusterStatus, LinkFault, Listening, PeerStatus, ReadAhead, ReplicaReadError, ShardDigest,
    ShardStatus,
};
pub use integrity::{Integrity, ShardView};
pub use maintenance::housekeeping::Housekeeping;
pub use maintenance::maintenance_slot::NotNow;
pub use maintenance::scrub::{ScrubProgress, Scrubbing};
pub use maintenance::verify::{Compared, Comparison};
pub use membership::placement::{NodeShare, PlacementPlan, PlannedMove, PlannedNode};
pub use peer::connection::CallError;
pub use peer::facts::CertificateFacts;
pub use peer::hello::Versions;
pub use peer::rejected::{PeerRefusal, RejectedPeer};
pub use peer::report::{ReplicaLag, Unfit, UnfitCause};
pub use peer::tls::{LiveCertificate, PeerTls};
pub use peer::trust::{LiveAuthorities, PeerTlsError};
pub use proposal::{Fence, ProposeError, ProposeReply, Proposed};
pub use replica::ShardLeader;
pub use restore::{LostEvents, RestoredShard, RestoredView, ShardRestoreError, StoppedShard};
pub use roster::Peer;
pub use start_error::StartError;
pub use survey::{ContinuedShard, History, LossRefusal, Recovery, Remedy, WaitingShard};
pub use ticks::Ticks;
