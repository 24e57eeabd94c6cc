//! The volumes of a data directory. The database or the files of messages may be on others than the directory itself, and
//! any of them that is full stops the node.

use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::{StatVfs, StatVfsMountFlags, statvfs};
use storage::DISK_OPEN_BYTES;

/// The volume with the least space, of those that the node writes to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreeSpace {
    /// A directory on the volume.
    pub dir: PathBuf,
    /// Bytes that this process could still write.
    pub bytes: u64,
    /// Number of files that it could still create. `None` if the file system has no limit.
    pub files: Option<u64>,
}

/// The data directory and those directly in it.
fn directories(data_dir: &Path) -> impl Iterator<Item = PathBuf> {
    let below = std::fs::read_dir(data_dir).into_iter().flatten().flatten().map(|entry| entry.path());
    std::iter::once(data_dir.to_owned()).chain(below.filter(|path| path.is_dir()))
}

fn free_space(dir: PathBuf, volume: &StatVfs) -> FreeSpace {
    FreeSpace {
        dir,
        bytes: volume.f_bavail.saturating_mul(volume.f_frsize),
        files: (volume.f_files > 0).then_some(volume.f_favail),
    }
}

/// Returns the fullest volume. If several directories are on it, the data directory itself comes first.
pub fn fullest_volume(data_dir: &Path) -> io::Result<FreeSpace> {
    let own = free_space(data_dir.to_owned(), &statvfs(data_dir)?);
    // A directory may vanish meanwhile.
    let others =
        directories(data_dir).skip(1).filter_map(|dir| statvfs(&dir).ok().map(|volume| free_space(dir, &volume)));
    Ok(std::iter::once(own).chain(others).reduce(fuller).expect("there is at least the directory itself"))
}

fn fuller(first: FreeSpace, second: FreeSpace) -> FreeSpace {
    let files = |space: &FreeSpace| space.files.unwrap_or(u64::MAX);
    let has_fewer_files = files(&second) < FILES_NEEDED && files(&second) < files(&first);
    // Other processes write at the same time: a volume that is read twice shows slightly different figures.
    let has_fewer_bytes = second.bytes.saturating_add(SAME_VOLUME_BYTES) < first.bytes;
    if has_fewer_files || has_fewer_bytes && files(&first) >= FILES_NEEDED { second } else { first }
}

/// A smaller difference is no sign of another volume.
const SAME_VOLUME_BYTES: u64 = 64 * 1024 * 1024;
/// With room for fewer files, a volume counts as nearly full, however many bytes are free.
pub const FILES_NEEDED: u64 = 1_000;

/// The directory on a volume that is mounted read-only, if there is one.
pub fn read_only_volume(data_dir: &Path) -> Option<PathBuf> {
    let is_read_only =
        |dir: &PathBuf| statvfs(dir).is_ok_and(|volume| volume.f_flag.contains(StatVfsMountFlags::RDONLY));
    directories(data_dir).find(is_read_only)
}

/// Bytes that this process could still write below `dir`.
pub fn free_bytes(dir: &Path) -> io::Result<u64> {
    Ok(fullest_volume(dir)?.bytes)
}

/// There is not enough free space to open the data directory.
#[derive(Debug, thiserror::Error)]
#[error("{} has {} MiB free, opening it needs {}", dir.display(), free_bytes >> 20, DISK_OPEN_BYTES >> 20)]
pub struct NoDiskSpace {
    pub dir: PathBuf,
    pub free_bytes: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn space(dir: &str, mib: u64, files: Option<u64>) -> FreeSpace {
        FreeSpace { dir: dir.into(), bytes: mib << 20, files }
    }

    #[test]
    fn the_volume_that_is_full_first_is_named() {
        let fullest = |spaces: &[FreeSpace]| spaces.iter().cloned().reduce(fuller).unwrap().dir;
        let data = space("data", 90_000, Some(5_000_000));
        let db = space("data/db", 20, Some(60_000));
        let audit = space("data/audit", 89_999, Some(5_000_000));
        assert_eq!(fullest(&[data.clone(), audit, db.clone()]), Path::new("data/db"));
        assert_eq!(fullest(&[data.clone(), space("data/files", 80_000, Some(12)), db]), Path::new("data/files"));
        assert_eq!(fullest(&[data.clone(), space("data/files", 90_010, None)]), Path::new("data"));
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("db")).unwrap();
        assert_eq!(fullest_volume(dir.path()).unwrap().dir, dir.path());
        assert_eq!(read_only_volume(dir.path()), None);
    }
}
