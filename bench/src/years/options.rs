//! What a run measures.

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;

/// The steps, in the order in which they run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum YearsStep {
    Disk,
    Memory,
    Kill,
    Start,
    Page,
    Backup,
    Restore,
    Compaction,
    Erasure,
    Copy,
    Search,
    Retention,
    Join,
}

impl YearsStep {
    pub fn all() -> Vec<Self> {
        Self::value_variants().to_vec()
    }
}

#[derive(Debug, Clone)]
pub struct YearsOptions {
    /// Numbers of messages, in ascending order. None is below `users`.
    pub sizes: Vec<u64>,
    pub steps: Vec<YearsStep>,
    /// The directory that keeps the data. One of an earlier run has its own users, shards and feature level.
    pub dir: Option<PathBuf>,
    /// At least ten.
    pub users: usize,
    pub shards: u16,
    pub level: u16,
    /// The newest messages of each fill that pass through sled. Older ones go straight into segments.
    pub through_sled: u64,
    /// The time limit of each step.
    pub timeout: Duration,
}
