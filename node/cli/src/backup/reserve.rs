//! Ends a backup before it takes the disk space that a node on the same volume needs.

use std::fs::DirEntry;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use node_base::config::NodeConfig;
use rustix::fs::statvfs;

use super::catalog::directories_in;
use super::error::NightlyError;

const LOOK_EVERY: Duration = Duration::from_millis(5);
/// More than a backup writes between two looks.
const MARGIN_BYTES: u64 = 64 << 20;

/// Returns whether `dir` is on a volume that has data of the node.
pub(crate) fn is_on_own_disk(dir: &Path, config: &NodeConfig) -> bool {
    let volume = |path: &Path| path.metadata().ok().map(|metadata| metadata.dev());
    let data_dir = &config.node.data_dir;
    let mut of_node = directories_in(data_dir).into_iter().flatten().chain([data_dir.clone()]);
    of_node.any(|path| volume(&path) == volume(dir))
}

/// Returns when the free space in `dir` comes near `[storage] stop_below`, and never on another volume than the node's.
pub(super) async fn reached(dir: &Path, config: &NodeConfig) -> NightlyError {
    if !is_on_own_disk(dir, config) {
        return std::future::pending().await;
    }
    let bytes = config.storage.stop_below_bytes.saturating_add(MARGIN_BYTES);
    while !statvfs(dir).is_ok_and(|space| space.f_bavail.saturating_mul(space.f_frsize) < bytes) {
        tokio::time::sleep(LOOK_EVERY).await;
    }
    NightlyError::Reserve { dir: dir.to_owned(), bytes }
}

/// True if the disk of a backup can take it twice more, and still has the node's reserve then.
pub(super) fn has_room_for(backup: &Path, config: &NodeConfig) -> bool {
    let needed = bytes_in(backup).saturating_mul(2).saturating_add(config.storage.stop_below_bytes);
    statvfs(backup).is_ok_and(|space| space.f_bavail.saturating_mul(space.f_frsize) > needed)
}

fn bytes_in(dir: &Path) -> u64 {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let bytes = |entry: DirEntry| {
        entry.metadata().ok().map(|found| if found.is_dir() { bytes_in(&entry.path()) } else { found.len() })
    };
    entries.filter_map(bytes).sum()
}
