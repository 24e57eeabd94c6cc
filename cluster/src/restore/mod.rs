//! Creates the data directories of a new cluster from a backup of another one, and mends that of a stopped node.

mod gaps;
mod salvage;
mod shard;
mod tail;
mod view;

pub use salvage::{LostEvents, StoppedShard};
pub use shard::{RestoredShard, ShardRestoreError};
pub use view::RestoredView;
