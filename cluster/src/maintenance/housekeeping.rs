//! Intervals of the tasks that limit the size of the log and the database: [`super::retention`] deletes messages,
//! [`super::log_purge`] purges the log, and [`super::log_gc`] removes log records without kept messages. And the time
//! after which a missing node is replaced.

use std::time::Duration;

/// Intervals of a node's background tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Housekeeping {
    /// Interval at which each shard deletes the messages and closes the polls that are due.
    pub sweep_every: Duration,
    /// Interval at which each shard's log is purged.
    pub purge_every: Duration,
    /// Interval at which log records without kept messages are removed from each shard.
    pub collect_every: Duration,
    /// Number of log entries that a shard keeps for a member that is away. A member that lacks more gets a copy of the
    /// state.
    pub log_keep_entries: u64,
    /// A node that no peer has reached for this long gives its votes to other nodes.
    pub replace_after: Duration,
}

impl Default for Housekeeping {
    fn default() -> Self {
        Self {
            sweep_every: Duration::from_secs(60),
            purge_every: Duration::from_secs(30),
            collect_every: Duration::from_secs(900),
            log_keep_entries: 100_000,
            replace_after: Duration::from_secs(300),
        }
    }
}
