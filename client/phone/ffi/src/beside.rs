//! What a client keeps beside its store: copies of the files to send, and the logouts that the service has not heard of.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use campanile_engine::{FileStamp, FileSystem};
use campanile_store::{FileCopies, NoteCipher, Store};

use crate::disk::PhoneDisk;

/// The paths of copies begin with this, and name no folder: iOS moves an app's folder at each update.
const COPY: &str = "copy:";
const LOGOUT: &str = "campanile-logout";

pub(crate) struct StoreDisk {
    copies: FileCopies,
    /// The store's own, which those of other users may share.
    folder: PathBuf,
    /// The store's key cannot serve here: a logout destroys it, and the next user has another one.
    logout_cipher: Option<NoteCipher>,
}

impl StoreDisk {
    pub(crate) fn new(store: &Store, logout_cipher: Option<NoteCipher>) -> Self {
        Self { copies: store.copies(), folder: store.folder().to_owned(), logout_cipher }
    }
}

impl FileSystem for StoreDisk {
    fn stamp(&self, path: &str) -> io::Result<FileStamp> {
        match path.strip_prefix(COPY) {
            Some(name) => Ok(FileStamp::new(self.copies.size(name)?, 0)),
            None => PhoneDisk.stamp(path),
        }
    }

    fn read(&self, path: &str, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        match path.strip_prefix(COPY) {
            Some(name) => self.copies.read(name, offset, bytes),
            None => PhoneDisk.read(path, offset, bytes),
        }
    }

    fn copy(&self, path: &str, name: &str) -> io::Result<String> {
        // A copy never changes, so a draft and its message can share it.
        if path.starts_with(COPY) {
            return Ok(path.to_owned());
        }
        self.copies.add(name, File::open(path)?)?;
        Ok(format!("{COPY}{name}"))
    }

    fn retain_copies(&self, paths: &BTreeSet<String>) {
        self.copies.retain(|name| paths.contains(&format!("{COPY}{name}")));
    }

    fn logouts(&self) -> Vec<Vec<u8>> {
        let paths = fs::read_dir(&self.folder).into_iter().flatten().flatten().map(|entry| entry.path());
        let paths = paths.filter(|path| path.extension().is_some_and(|extension| extension == LOGOUT));
        let notes = paths.filter_map(|path| fs::read(path).ok());
        // A note may be from before the app had the key. The engine passes over one that it cannot read.
        notes.map(|note| self.logout_cipher.as_ref().and_then(|cipher| cipher.open(&note)).unwrap_or(note)).collect()
    }

    fn set_logout(&self, name: &str, note: Option<&[u8]>) -> io::Result<()> {
        let path = self.folder.join(Path::new(name).with_extension(LOGOUT));
        let Some(note) = note else { return fs::remove_file(path) };
        let sealed = self.logout_cipher.as_ref().map(|cipher| cipher.seal(note)).transpose()?;
        let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(path)?;
        file.write_all(sealed.as_deref().unwrap_or(note))?;
        file.sync_all()
    }
}
