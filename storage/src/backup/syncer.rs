//! Syncs new chunk files on a thread of its own, so that a backup goes on copying meanwhile.

use std::fs::{self, File};
use std::panic::resume_unwind;
use std::path::PathBuf;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::{JoinHandle, spawn};

use super::error::{BackupError, io_error};

/// Files that wait for the disk. The next one makes the backup wait, too.
const WAITING_FILES: usize = 8;

pub(super) struct FileSyncer {
    files: SyncSender<(PathBuf, File)>,
    thread: JoinHandle<Result<(), BackupError>>,
}

impl FileSyncer {
    pub(super) fn start() -> Self {
        let (files, waiting) = sync_channel::<(PathBuf, File)>(WAITING_FILES);
        let thread = spawn(move || {
            let mut result = Ok(());
            for (path, file) in waiting {
                if let Err(error) = file.sync_all() {
                    // The next run would find it intact in the page cache.
                    drop(fs::remove_file(&path));
                    result = result.and(Err(io_error("cannot write", &path)(error)));
                }
            }
            result
        });
        Self { files, thread }
    }

    pub(super) fn add(&self, path: PathBuf, file: File) {
        self.files.send((path, file)).expect("the thread ends only after its sender");
    }

    /// Waits until all files so far are durable.
    pub(super) fn wait(&mut self) -> Result<(), BackupError> {
        let Self { files, thread } = std::mem::replace(self, Self::start());
        drop(files);
        thread.join().unwrap_or_else(|panic| resume_unwind(panic))
    }
}
