//! Background tasks that keep a node's data intact and its disk from filling up.

pub(crate) mod calls;
pub(crate) mod clock_watch;
pub(crate) mod expiry;
pub(crate) mod format_upgrade;
pub(crate) mod holds;
pub(crate) mod housekeeping;
mod id_removal;
mod imported;
pub(crate) mod log_gc;
pub(crate) mod log_purge;
pub(crate) mod maintenance_slot;
mod polls;
pub(crate) mod repair;
pub(crate) mod retention;
mod retention_plan;
mod retention_schedule;
pub(crate) mod scrub;
mod segment_repair;
pub(crate) mod segments;
pub(crate) mod shard_level;
mod state_rebuild;
pub(crate) mod verify;
