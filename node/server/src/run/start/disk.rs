//! Checks that the disk has enough free space for a node to start.

use std::path::{Path, PathBuf};

use storage::DISK_OPEN_BYTES;

use crate::operators::disk_space::{FreeSpace, fullest_volume};

/// There is not enough free space to open the data directory.
#[derive(Debug, thiserror::Error)]
#[error("{} has {} MiB free, opening it needs {}", dir.display(), free_bytes >> 20, DISK_OPEN_BYTES >> 20)]
pub struct NoDiskSpace {
    dir: PathBuf,
    free_bytes: u64,
}

/// Opening writes to the disk, and starts over if it was interrupted. If the free space is unknown, the node tries to
/// open anyway.
pub(super) fn check_space(dir: &Path) -> Result<(), NoDiskSpace> {
    match fullest_volume(dir) {
        Ok(FreeSpace { dir, bytes, .. }) if bytes < DISK_OPEN_BYTES => Err(NoDiskSpace { dir, free_bytes: bytes }),
        _ => Ok(()),
    }
}
