//! Checks that each file of the messages can be decrypted with the key in its message. The files are in the copy beside
//! the backups.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use chat::body::FileKey;
use storage::ClusterKey;
use storage::files::{FileSealer, FileStore};
use uuid::Uuid;

/// A copy of a cluster's files.
pub(super) struct FilesCopy(FileStore);

/// Results for the files of messages.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct OpenedFiles {
    pub(crate) opened: usize,
    /// Files in the S3 store, which is not read.
    pub(crate) in_store: usize,
    /// Files that are not in the copy, because it is older than their messages, or because the messages were deleted
    /// since.
    pub(crate) missing: usize,
    /// Reasons why other files cannot be decrypted.
    pub(crate) damaged: BTreeMap<Uuid, String>,
}

/// Result for one file.
enum FileOutcome {
    Opened,
    InStore,
    Missing,
    Damaged(String),
}

impl FilesCopy {
    pub(super) fn open(dir: &Path, key: &ClusterKey) -> io::Result<Self> {
        // `FileStore::at` would create a missing directory.
        std::fs::read_dir(dir)?;
        FileStore::at(dir, key).map(Self)
    }

    /// Reads each file once, until it is interrupted. Blocks.
    pub(super) fn read(&self, keys: &BTreeMap<Uuid, FileKey>, interrupted: &AtomicBool) -> OpenedFiles {
        let mut read = OpenedFiles::default();
        for (id, key) in keys {
            if interrupted.load(Ordering::Relaxed) {
                break;
            }
            match self.read_one(key).unwrap_or_else(|error| FileOutcome::Damaged(error.to_string())) {
                FileOutcome::Opened => read.opened += 1,
                FileOutcome::InStore => read.in_store += 1,
                FileOutcome::Missing => read.missing += 1,
                FileOutcome::Damaged(why) => drop(read.damaged.insert(*id, why)),
            }
        }
        read
    }

    fn read_one(&self, key: &FileKey) -> io::Result<FileOutcome> {
        let Some(facts) = self.0.facts(key.id)? else { return Ok(FileOutcome::Missing) };
        if facts.in_bucket {
            return Ok(FileOutcome::InStore);
        }
        let sealer = FileSealer::new(key.id, &key.key);
        let mut bytes = 0;
        for number in 0.. {
            let Some(part) = self.0.part(key.id, number)? else { break };
            match sealer.open(number, &part) {
                Ok(plain) => bytes += plain.len() as u64,
                Err(error) => return Ok(FileOutcome::Damaged(format!("part {number}: {error}"))),
            }
        }
        Ok(match bytes == key.size {
            true => FileOutcome::Opened,
            false => FileOutcome::Damaged(format!("{bytes} bytes of {} can be read", key.size)),
        })
    }
}

impl OpenedFiles {
    /// Errors of the copy. Some files may be missing, but not all of them.
    pub(super) fn differences(&self) -> Vec<String> {
        let damaged = self.damaged.iter().map(|(id, why)| format!("cannot decrypt file {id}: {why}"));
        let is_wrong_copy = self.missing > 0 && self.opened + self.in_store + self.damaged.len() == 0;
        let wrong_copy = is_wrong_copy.then(|| format!("the copy of files has none of the {} files", self.missing));
        damaged.chain(wrong_copy).collect()
    }

    pub(super) fn add(&mut self, other: Self) {
        self.opened += other.opened;
        self.in_store += other.in_store;
        self.missing += other.missing;
        self.damaged.extend(other.damaged);
    }
}

#[cfg(test)]
mod tests {
    use chat::files::FileFacts;
    use chat::ids::{AppId, UserId};
    use storage::files::PartFor;

    use super::*;

    #[test]
    fn a_file_opens_with_the_key_of_its_message_or_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let cluster = ClusterKey::from_bytes([1; 32]);
        assert!(FilesCopy::open(&dir.path().join("none"), &cluster).is_err());
        let copy = FilesCopy::open(dir.path(), &cluster).unwrap();
        let key = |id: u128, size| FileKey { id: Uuid::from_u128(id), key: [id as u8; 32], size };
        let facts = |size| FileFacts {
            app: AppId::new("main").unwrap(),
            owner: UserId::new("alice").unwrap(),
            size,
            made_ms: 0,
            is_whole: false,
            in_bucket: false,
            named_by: Vec::new(),
        };
        for (id, size) in [(1, 5), (2, 5), (3, 9)] {
            let part = FileSealer::new(Uuid::from_u128(id), &[id as u8; 32]).seal(0, b"hello");
            copy.0.begin(Uuid::from_u128(id), &facts(size)).unwrap();
            copy.0.put(Uuid::from_u128(id), 0, &part, PartFor::Growth).unwrap();
        }
        let wrong_key = FileKey { key: [9; 32], ..key(2, 5) };
        let keys = [key(1, 5), wrong_key, key(3, 9), key(4, 1)].map(|key| (key.id, key));
        let read = copy.read(&keys.into(), &AtomicBool::new(false));
        assert_eq!((read.opened, read.in_store, read.missing, read.damaged.len()), (1, 0, 1, 2));
        assert!(read.damaged[&Uuid::from_u128(3)].contains("5 bytes of 9"));
    }
}
