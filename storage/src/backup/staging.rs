//! Directories that are complete or absent. Only one process at a time can build one.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use super::error::{BackupError, io_error};
use crate::place;

const LOCK: &str = "lock";

/// A directory that is being built. Dropping it without [`Staging::commit`] removes it. A directory that a killed
/// process has left is removed when the same target is built again.
pub struct Staging {
    target: PathBuf,
    dir: PathBuf,
    lock: Option<File>,
    is_resumable: bool,
}

impl Staging {
    /// Begins a directory. `target` must not exist, or be an empty directory or volume.
    pub fn begin(target: &Path) -> Result<Self, BackupError> {
        Self::open(target, Self::usual_dir(target), true)
    }

    /// As [`Self::begin`], but in `dir`, whose content outlasts an interruption. `afresh` removes earlier content.
    pub fn resumable(target: &Path, dir: PathBuf, afresh: bool) -> Result<Self, BackupError> {
        let mut staging = Self::open(target, dir, afresh)?;
        staging.is_resumable = true;
        Ok(staging)
    }

    pub(super) fn usual_dir(target: &Path) -> PathBuf {
        place::building(target, ".partial")
    }

    fn open(target: &Path, dir: PathBuf, afresh: bool) -> Result<Self, BackupError> {
        if !place::is_free(target, &dir) {
            return Err(BackupError::Exists { dir: target.into() });
        }
        if let Some(parent) = parent(target) {
            fs::create_dir_all(parent).map_err(io_error("cannot make", parent))?;
        }
        if dir.exists() {
            let left = lock(&dir, target)?;
            if !afresh && !dir.is_symlink() {
                return Ok(Self { target: target.into(), dir, lock: Some(left), is_resumable: true });
            }
            fs::remove_dir_all(&dir).map_err(io_error("cannot remove", &dir))?;
        }
        DirBuilder::new().mode(0o700).create(&dir).map_err(io_error("cannot make", &dir))?;
        let mut staging = Self { target: target.into(), dir, lock: None, is_resumable: false };
        staging.lock = Some(lock(&staging.dir, target)?);
        Ok(staging)
    }

    /// Returns the path in which to build.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Renames the directory to its target. Its files must be synced already.
    pub fn commit(mut self) -> Result<(), BackupError> {
        let path = self.dir.join(LOCK);
        fs::remove_file(&path).map_err(io_error("cannot remove", &path))?;
        sync_dir(&self.dir)?;
        place::settle(&self.dir, &self.target).map_err(io_error("cannot name", &self.target))?;
        self.lock = None;
        Ok(())
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        // The lock alone is not worth keeping.
        if self.is_resumable && fs::read_dir(&self.dir).is_ok_and(|entries| entries.count() > 1) {
            return;
        }
        if self.lock.take().is_some()
            && let Err(error) = fs::remove_dir_all(&self.dir)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            tracing::warn!(%error, path = %self.dir.display(), "cannot remove an unfinished directory");
        }
    }
}

fn parent(path: &Path) -> Option<&Path> {
    path.parent().filter(|parent| !parent.as_os_str().is_empty())
}

fn lock(dir: &Path, target: &Path) -> Result<File, BackupError> {
    let path = dir.join(LOCK);
    let file = File::create(&path).map_err(io_error("cannot make", &path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(BackupError::Busy { dir: target.into() }),
        Err(TryLockError::Error(source)) => Err(io_error("cannot lock", &path)(source)),
    }
}

pub(super) fn sync_dir(dir: &Path) -> Result<(), BackupError> {
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(io_error("cannot sync", dir))
}
