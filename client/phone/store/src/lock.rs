//! Keeps a second client out of a store. On Android, neither redb nor the standard library locks files.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use crate::error::StoreError;

/// An empty file beside the store, which is locked and exists while the store is open.
pub(crate) struct StoreLock {
    path: PathBuf,
    _file: File,
}

impl StoreLock {
    pub(crate) fn acquire(store: &Path) -> Result<Self, StoreError> {
        let path = store.with_added_extension("lock");
        let file = File::create(&path)?;
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) if file.metadata()?.nlink() > 0 => Ok(Self { path, _file: file }),
            // The lock of a file that its holder has just removed would keep nobody out.
            Ok(()) | Err(Errno::WOULDBLOCK) => Err(StoreError::InUse),
            Err(error) => Err(io::Error::from(error).into()),
        }
    }
}

impl Drop for StoreLock {
    fn drop(&mut self) {
        // If it stays, the next client uses it, as after a crash.
        let _ = fs::remove_file(&self.path);
    }
}
