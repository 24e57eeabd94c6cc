//! The files of segments: `history/SHARD/ID`, beside the database. [`crate::history`] has their contents.
//!
//! **Invariant:** a file is durable before a record of the database names it, and is removed only after the removal of
//! that record is durable. A file without a record is a leftover.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use chat::ids::ShardId;
use parking_lot::Mutex;

use super::RecordDatabase;
use crate::error::StorageError;
use crate::key::{self, KeySpace, SegmentName};
use crate::limits::{DISK_STOP_BYTES, SEGMENT_WRITE_BYTES};
use crate::medium::{self, File, FileExt};

pub(crate) struct SegmentFiles {
    dir: PathBuf,
    /// Bytes of each shard's files at its last sweep.
    bytes: Mutex<BTreeMap<ShardId, u64>>,
}

/// A file that is being written, from its start to its end.
pub(crate) struct NewSegmentFile {
    file: File,
    path: PathBuf,
    name: SegmentName,
    unwritten: Vec<u8>,
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> StorageError {
    move |error| StorageError::Segment { path: path.into(), error: Arc::new(error) }
}

impl SegmentFiles {
    pub(super) fn beside(database: &Path) -> Self {
        Self { dir: database.with_file_name("history"), bytes: Mutex::default() }
    }

    fn shard_dir(&self, shard: ShardId) -> PathBuf {
        self.dir.join(format!("{:04}", shard.0))
    }

    pub(crate) fn path(&self, shard: ShardId, id: u128) -> PathBuf {
        self.shard_dir(shard).join(format!("{id:032x}"))
    }

    pub(crate) fn create(&self, shard: ShardId) -> Result<NewSegmentFile, StorageError> {
        let dir = self.shard_dir(shard);
        medium::create_dir_all(&dir).map_err(failed(&dir))?;
        let id = medium::random_id().map_err(failed(&dir))?;
        let path = self.path(shard, id);
        let file = File::create(&path).map_err(failed(&path))?;
        Ok(NewSegmentFile { file, path, name: SegmentName { id, bytes: 0 }, unwritten: Vec::new() })
    }

    /// Returns none if the file is missing. Other errors, such as too many open files, are no damage.
    pub(crate) fn open(&self, shard: ShardId, id: u128) -> Result<Option<File>, StorageError> {
        let path = self.path(shard, id);
        match File::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            opened => opened.map(Some).map_err(failed(&path)),
        }
    }

    /// Fails if a large file would take the space that the node needs for messages.
    pub(crate) fn check_space(&self, bytes: u64) -> Result<(), StorageError> {
        let is_short = medium::free_bytes(&self.dir).is_ok_and(|free| free < bytes + bytes.min(DISK_STOP_BYTES));
        if is_short { Err(failed(&self.dir)(io::ErrorKind::StorageFull.into())) } else { Ok(()) }
    }

    pub(crate) fn shard_bytes(&self, shard: ShardId) -> u64 {
        self.bytes.lock().get(&shard).copied().unwrap_or(0)
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.lock().values().sum()
    }
}

/// Reads a part of a segment's file, which may be missing.
pub(crate) fn read_at(file: Option<&File>, offset: u64, len: usize) -> io::Result<Vec<u8>> {
    let file = file.ok_or_else(|| io::Error::other("the file is missing"))?;
    let mut bytes = vec![0; len];
    file.read_exact_at(&mut bytes, offset)?;
    Ok(bytes)
}

impl NewSegmentFile {
    pub(crate) fn id(&self) -> u128 {
        self.name.id
    }

    /// The offset of the next bytes.
    pub(crate) fn end(&self) -> u64 {
        self.name.bytes + self.unwritten.len() as u64
    }

    pub(crate) fn append(&mut self, bytes: &[u8]) -> Result<(), StorageError> {
        self.unwritten.extend_from_slice(bytes);
        if self.unwritten.len() >= SEGMENT_WRITE_BYTES { self.flush() } else { Ok(()) }
    }

    /// Syncs each time, because commits would wait behind the sync of a whole large file.
    fn flush(&mut self) -> Result<(), StorageError> {
        if !self.unwritten.is_empty() {
            self.file.write_all_at(&self.unwritten, self.name.bytes).map_err(failed(&self.path))?;
        }
        self.name.bytes = self.end();
        self.unwritten.clear();
        #[cfg(feature = "simulation")]
        if medium::planted(medium::Bug::SegmentNotSynced) {
            return Ok(());
        }
        self.file.sync_data().map_err(failed(&self.path))
    }

    /// Makes the file durable, with the directories that may be new.
    pub(crate) fn finish(mut self) -> Result<SegmentName, StorageError> {
        self.flush()?;
        for dir in self.path.ancestors().skip(1).take(3) {
            File::open(dir).and_then(|dir| dir.sync_all()).map_err(failed(dir))?;
        }
        Ok(self.name)
    }
}

impl RecordDatabase {
    /// Removes the shard's files that no record names, and counts the others. None may be written meanwhile.
    pub(crate) fn sweep_segments(&self, shard: ShardId) -> Result<(), StorageError> {
        let files = &self.segment_files;
        let mut kept = BTreeSet::new();
        let mut bytes = 0;
        for space in [KeySpace::LogSegment, KeySpace::StateSegment] {
            let keys = self.keys(key::space_range(shard, space), usize::MAX)?;
            for name in keys.iter().filter_map(|key| SegmentName::in_key(key)) {
                kept.insert(name.id);
                bytes += name.bytes;
            }
        }
        files.bytes.lock().insert(shard, bytes);
        let dir = files.shard_dir(shard);
        for path in medium::files_in(&dir).map_err(failed(&dir))? {
            let id = path.file_name().and_then(|name| u128::from_str_radix(name.to_str()?, 16).ok());
            if id.is_some_and(|id| !kept.contains(&id)) {
                medium::remove_file(&path).map_err(failed(&path))?;
            }
        }
        Ok(())
    }
}
