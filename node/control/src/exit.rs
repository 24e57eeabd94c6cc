//! Exit codes of the program.

use std::path::{Path, PathBuf};

/// `campanile --help` documents these codes. Scripts depend on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    Failed = 1,
    /// Invalid arguments. The code is clap's.
    Usage = 2,
    /// The configuration, or a file that it names, is invalid.
    Configuration = 3,
    /// The service does not answer, or cannot do it now. A retry may succeed.
    Unreachable = 4,
    /// The service understood the request and refused it.
    Refused = 5,
    /// The result is unknown. A retry is safe.
    Unknown = 6,
    /// A replica of a running node cannot continue.
    Replica = 70,
    /// The disk of a node failed. It is unknown which of the last writes it has.
    Disk = 74,
    /// The disk of a node is full or read-only. A retry succeeds once that has changed.
    DiskFull = 75,
    /// A node cannot run again as it is: it was removed from its cluster, for example. An operator has to act first.
    Unfit = 78,
}

/// A file in the data directory of a node that was removed from its cluster. It tells service managers and scripts that the
/// node cannot run again.
pub fn removal_mark(data_dir: &Path) -> PathBuf {
    data_dir.join("removed")
}
