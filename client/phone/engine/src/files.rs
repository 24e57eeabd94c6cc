//! Makes sure that what leaves the phone is the file that the user chose, whole and without its camera's metadata.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::io;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::error::ChatError;
use crate::input::field;
use crate::metadata::{self, Blank};

/// The engine's access to the files that the user sends, and to what it keeps beside the store. Without a store, nothing
/// is kept.
pub trait FileSystem: Send {
    fn stamp(&self, path: &str) -> io::Result<FileStamp>;

    /// Fills all of `bytes`, or fails.
    fn read(&self, path: &str, offset: u64, bytes: &mut [u8]) -> io::Result<()>;

    /// Copies a file under a new name, and returns the path by which the copy is read, also after a restart.
    fn copy(&self, path: &str, _name: &str) -> io::Result<String> {
        Ok(path.to_owned())
    }

    /// Deletes all other copies.
    fn retain_copies(&self, _paths: &BTreeSet<String>) {}

    /// The notes of [`Self::set_logout`], of all users of this app.
    fn logouts(&self) -> Vec<Vec<u8>> {
        Vec::new()
    }

    /// Writes or deletes a note that outlives the store and its key.
    fn set_logout(&self, _name: &str, _note: Option<&[u8]>) -> io::Result<()> {
        Ok(())
    }
}

/// Tells the versions of a file apart.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FileStamp {
    size: u64,
    modified_ms: u64,
}

impl FileStamp {
    pub fn new(size: u64, modified_ms: u64) -> Self {
        Self { size, modified_ms }
    }
}

/// What the outbox keeps of a file. Apps reuse paths, for example for the camera's next photo.
#[derive(Serialize, Deserialize)]
pub(crate) struct ChosenFile {
    path: String,
    #[serde(flatten)]
    stamp: FileStamp,
}

impl ChosenFile {
    /// Takes a `LocalFile` or a `LocalThumbnail`, and names its copy `name`.
    pub(crate) fn new(file: &Value, name: &str, disk: &dyn FileSystem) -> Result<Self, ChatError> {
        let path: String = field(file, "path")?;
        let size: u64 = field(file, "size")?;
        let stamp = disk.stamp(&path).map_err(|why| unreadable(format!("{path}: {why}")))?;
        if stamp.size != size {
            return Err(unreadable(format!("{path} has {} bytes, but `size` is {size}", stamp.size)));
        }
        Self { path, stamp }.copy(name, disk).map_err(|why| match why.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                ChatError::new("disk_full", 0, "the disk has no room for a copy of the file")
            }
            _ => unreadable(why),
        })
    }

    fn copy(self, name: &str, disk: &dyn FileSystem) -> io::Result<Self> {
        let path = disk.copy(&self.path, name)?;
        self.check(disk)?;
        Ok(Self { stamp: disk.stamp(&path)?, path })
    }

    pub(crate) fn find_metadata(&self, disk: &dyn FileSystem) -> io::Result<Vec<Blank>> {
        self.check(disk)?;
        metadata::find(self.stamp.size, &|offset, bytes| disk.read(&self.path, offset, bytes))
    }

    pub(crate) fn read(
        &self,
        offset: u64,
        length: u64,
        blanks: &[Blank],
        disk: &dyn FileSystem,
    ) -> io::Result<Vec<u8>> {
        let mut piece = vec![0; length as usize];
        let outcome = disk.read(&self.path, offset, &mut piece);
        // The check comes second, because the file may change while it is read.
        self.check(disk).and(outcome)?;
        blanks.iter().for_each(|blank| blank.apply(offset, &mut piece));
        Ok(piece)
    }

    fn check(&self, disk: &dyn FileSystem) -> io::Result<()> {
        if disk.stamp(&self.path)? != self.stamp {
            return Err(io::Error::other("it has changed since it was chosen"));
        }
        Ok(())
    }
}

pub(crate) fn unreadable(why: impl Display) -> ChatError {
    ChatError::new("file_unreadable", 0, format!("The file cannot be read: {why}"))
}
