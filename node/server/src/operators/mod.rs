//! The listener for operators and staff, and the upkeep of a node: membership, certificates, compaction and disk space.
//!
//! `admin` serves requests. `compaction` and `disk_space` act without one: they compact the database, and hand over
//! leaderships when a disk fills up. `backup_cut` keeps shards for a backup, and `backup_source` streams them. `importing`
//! writes history from other services. `after_loss` completes an accepted loss.
//!
//! Imports: all rooms but `run`, and the modules at the crate's root.
//!
//! Start with `admin` for the admin API and the console, `nodes` for joining and leaving.

pub mod admin;
pub(crate) mod after_loss;
pub(crate) mod backup_cut;
mod backup_logs;
pub(crate) mod backup_source;
pub(crate) mod backup_times;
pub mod compaction;
pub mod disk_space;
pub mod importing;
pub(crate) mod node_reports;
pub mod nodes;
pub mod outbound;
