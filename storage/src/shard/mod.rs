//! The data of one shard on a node: its log ([`LogStore`]) and its state ([`StateStore`]). Copies of both go to other
//! nodes and into backups, and replace the data of this node.

mod bulk;
mod collect;
mod copies;
mod copy;
mod digest;
mod frozen;
mod install;
mod layers;
mod let_go;
mod log;
mod mend;
mod rebuild;
mod receive;
mod seal;
mod snapshot;
mod state;

pub use collect::Collected;
pub use copies::ShardRemoval;
pub use copy::{PinnedShard, ShardCopy, ShardCut};
pub(crate) use digest::PairHasher;
pub use digest::StateDigest;
pub use frozen::FrozenState;
pub use install::ReplacedState;
pub(crate) use install::{remove_range, staged_records};
pub use layers::{LayerFrame, LayerRequest, LayeredCopy};
pub(crate) use layers::{change_bytes, in_batches};
pub(crate) use log::LogShared;
pub use log::LogStore;
pub use mend::{DamagedSegment, HistoryPage, MendedSegment};
pub use rebuild::StagedState;
pub use receive::RecordReceiver;
pub use seal::SegmentSizes;
pub use snapshot::{Snapshot, SnapshotSource};
pub(crate) use state::StateShared;
pub use state::StateStore;
