//! Keeps a stopped node from starting, without opening its database.

use std::fs::{File, TryLockError};
use std::path::Path;

pub(crate) struct StoppedLock {
    /// A directory that was copied may have no lock file.
    _file: Option<File>,
}

impl StoppedLock {
    /// Returns `None` if the node is running.
    pub(crate) fn take(data_dir: &Path) -> Option<Self> {
        let file = File::open(data_dir.join("lock")).ok();
        let is_held = file.as_ref().is_some_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)));
        (!is_held).then_some(Self { _file: file })
    }
}
