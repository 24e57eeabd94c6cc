//! The parts of a shard's log and state that are in memory, on top of sled. Readers use them, and the storage thread
//! ([`crate::writer`]) takes from them what it writes. This module neither waits for that thread nor submits work to
//! it.

mod cache;
#[cfg(test)]
mod checkpoint_tests;
mod layout;
mod log;
mod merge;
mod scans;
mod state;

#[cfg(test)]
pub(crate) use layout::encode_pair;
pub(crate) use layout::{Memtable, StateLayout, StatePair};
pub use log::LogBounds;
pub(crate) use log::{AppendedEntries, LogMemory};
pub(crate) use state::{LogAfterInstall, StagedSnapshot, StateMemory};
