//! An index of all files in memory, so that a comparison with other nodes reads no disk.

use std::collections::BTreeMap;
use std::ops::Bound;

use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::FileFacts;
use super::usage::FileUsage;

/// The state of a file on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileEntry {
    /// Bytes before sealing.
    pub size: u64,
    pub is_whole: bool,
    pub in_bucket: bool,
    /// The digest of the messages that refer to the file. It is equal on two nodes that know the same ones, and 0 if
    /// there are none.
    pub names: u128,
}

/// Bytes with which the files on this node count for one owner and for the whole app.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsedSpace {
    pub owner: u64,
    pub app: u64,
}

/// The number of files on this node, and their bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct StoredFiles {
    pub files: u64,
    pub bytes: u64,
}

type Batch = BTreeMap<Uuid, FileEntry>;

/// By the last two digits of the id, as on the disk. None until the directory has been read.
pub(super) struct FileIndex {
    batches: [Mutex<Option<Batch>>; 256],
    usage: Mutex<FileUsage>,
}

impl Default for FileIndex {
    fn default() -> Self {
        Self { batches: std::array::from_fn(|_| Mutex::default()), usage: Mutex::default() }
    }
}

/// Returns the number of the directory that contains the file.
pub fn batch_of(file: Uuid) -> u8 {
    file.as_bytes()[15]
}

impl FileIndex {
    fn batch(&self, file: Uuid) -> &Mutex<Option<Batch>> {
        &self.batches[usize::from(batch_of(file))]
    }

    pub(super) fn is_loaded(&self, batch: u8) -> bool {
        self.batches[usize::from(batch)].lock().is_some()
    }

    pub(super) fn load(&self, batch: u8, files: Vec<(Uuid, FileEntry, FileFacts)>) {
        files.iter().for_each(|(file, entry, facts)| self.usage().add(*file, entry, facts));
        let loaded = files.into_iter().map(|(file, entry, _)| (file, entry)).collect();
        *self.batches[usize::from(batch)].lock() = Some(loaded);
    }

    pub(super) fn get(&self, file: Uuid) -> Option<FileEntry> {
        self.batch(file).lock().as_ref()?.get(&file).copied()
    }

    /// Returns up to `limit` entries behind `after`, in the order of their ids. None until the directory has been read.
    pub(super) fn page(&self, batch: u8, after: Option<Uuid>, limit: usize) -> Option<Vec<(Uuid, FileEntry)>> {
        let files = self.batches[usize::from(batch)].lock();
        let first = after.map_or(Bound::Unbounded, Bound::Excluded);
        let behind = files.as_ref()?.range((first, Bound::Unbounded));
        Some(behind.take(limit).map(|(file, entry)| (*file, *entry)).collect())
    }

    /// Adds a new file.
    pub(super) fn add(&self, file: Uuid, entry: FileEntry, facts: &FileFacts) {
        self.usage().add(file, &entry, facts);
        self.set(file, entry);
    }

    pub(super) fn set(&self, file: Uuid, entry: FileEntry) {
        self.usage().update(file, &entry);
        if let Some(files) = self.batch(file).lock().as_mut() {
            files.insert(file, entry);
        }
    }

    /// Removes a file if `may_remove` returns true for its entry. Later readers of the index do not find it.
    pub(super) fn remove_if(&self, file: Uuid, may_remove: impl FnOnce(&FileEntry) -> bool) -> Option<FileEntry> {
        let mut files = self.batch(file).lock();
        let files = files.as_mut()?;
        let entry = files.get(&file).copied().filter(may_remove)?;
        files.remove(&file);
        Some(entry)
    }

    pub(super) fn usage(&self) -> MutexGuard<'_, FileUsage> {
        self.usage.lock()
    }
}
