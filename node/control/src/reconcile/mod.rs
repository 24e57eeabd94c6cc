//! Finds the commands that make shards agree with each other and with the user keys. A restore needs them, and so does an
//! accepted loss: after both, the shards may end at different times.

mod erasures;
mod shards;

pub use self::erasures::{RepeatedErasures, is_erased, repeat_erasures};
pub use self::shards::{RepairTarget, ShardRepairs};
