//! Checks that the disk has enough free space for a node to start.

use std::path::Path;

use node_control::volume::{FreeSpace, NoDiskSpace, fullest_volume};
use storage::DISK_OPEN_BYTES;

/// Opening writes to the disk, and starts over if it was interrupted. If the free space is unknown, the node tries to
/// open anyway.
pub(super) fn check_space(dir: &Path) -> Result<(), NoDiskSpace> {
    match fullest_volume(dir) {
        Ok(FreeSpace { dir, bytes, .. }) if bytes < DISK_OPEN_BYTES => Err(NoDiskSpace { dir, free_bytes: bytes }),
        _ => Ok(()),
    }
}
