//! The files of messages in a backup: their checksums, their damage, and how another directory gets them.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use chat::limits::FILE_PART_BYTES;
use storage::ClusterKey;
use storage::backup::FileChecksum;
use storage::files::{FileStore, batch_of, path_in};
use uuid::Uuid;

use super::files::copy_synced;
use super::manifest::FileChecksums;

pub(super) const PARTS: &str = "parts";
const NAMES: &str = "names";
/// The metadata comes last, because a file exists once it has that.
const EXTENSIONS: [&str; 3] = [PARTS, NAMES, "about"];

/// A path in a backup, and what is wrong with it.
pub(super) type PathDamage = (PathBuf, String);

/// Compares a file with its checksum. Without `reads`, only its length is compared.
pub(super) fn compare(path: &Path, expected: FileChecksum, reads: bool) -> Result<(), PathDamage> {
    let unreadable = |error: io::Error| match error.kind() {
        ErrorKind::NotFound => (path.to_owned(), "it is missing".to_owned()),
        _ => (path.to_owned(), error.to_string()),
    };
    let bytes = path.metadata().map_err(unreadable)?.len();
    if bytes != expected.bytes() {
        return Err((path.to_owned(), format!("it has {bytes} bytes, {} were written", expected.bytes())));
    }
    if reads && FileChecksum::of(path).map_err(unreadable)? != expected {
        return Err((path.to_owned(), "it was changed: its checksum is wrong".to_owned()));
    }
    Ok(())
}

/// A directory in the layout of [`storage::files`]. Whatever else is in it is ignored.
#[derive(Debug, Clone)]
pub(crate) struct FileDirectory(pub(crate) PathBuf);

impl FileDirectory {
    fn batch_dir(&self, batch: u8) -> PathBuf {
        self.0.join(format!("{batch:02x}"))
    }

    pub(super) fn path(&self, file: Uuid, extension: &str) -> PathBuf {
        path_in(&self.0, file, extension)
    }

    /// Opens the files for reading. Returns `None` if the directory is missing.
    pub(super) fn store(&self, key: &ClusterKey) -> Option<FileStore> {
        self.0.is_dir().then(|| FileStore::at(&self.0, key).ok())?
    }

    /// The files that have metadata.
    pub(super) fn ids(store: &FileStore) -> io::Result<Vec<Uuid>> {
        let batches = (0..=u8::MAX).map(|batch| match store.batch(batch) {
            // A foreign file has the name of a directory.
            Err(error) if error.kind() == ErrorKind::NotADirectory => Ok(Vec::new()),
            files => files,
        });
        batches.collect::<io::Result<Vec<_>>>().map(|batches| batches.concat())
    }

    /// Counts those of the files whose content is in the S3 store.
    pub(super) fn count_in_bucket<'a>(&self, key: &ClusterKey, files: impl IntoIterator<Item = &'a Uuid>) -> usize {
        let Some(store) = self.store(key) else { return 0 };
        files.into_iter().filter(|file| store.facts(**file).ok().flatten().is_some_and(|facts| facts.in_bucket)).count()
    }

    /// Reads a whole file for which no manifest has checksums. Its parts have their own.
    pub(super) fn examine(&self, store: &FileStore, file: Uuid) -> Result<(), PathDamage> {
        let damage = |extension, what: &str| (self.path(file, extension), what.to_owned());
        let facts = store.facts(file).ok().flatten().ok_or_else(|| damage("about", "it cannot be decrypted"))?;
        let parts = if facts.in_bucket { 0 } else { facts.size.div_ceil(FILE_PART_BYTES as u64) };
        let read = |number| Some(store.part(file, number).ok()??.unsealed() as u64);
        let bytes: Option<u64> = (0..parts).map(read).sum();
        match facts.in_bucket || bytes == Some(facts.size) {
            true => Ok(()),
            false => Err(damage(PARTS, "it is missing, truncated or changed")),
        }
    }

    /// Compares a file with a manifest. `reads_parts` decides whether its content is read.
    pub(super) fn compare(
        &self,
        file: Uuid,
        checksums: &FileChecksums,
        reads_parts: impl Fn(FileChecksum) -> bool,
    ) -> Result<(), PathDamage> {
        checksums.iter().try_for_each(|(extension, checksum)| {
            compare(&self.path(file, extension), *checksum, extension != PARTS || reads_parts(*checksum))
        })
    }

    /// Returns the checksums of a file, or `None` if it is damaged. Parts never change, so those that an earlier manifest
    /// has are not read.
    pub(super) fn checksums(
        &self,
        store: &FileStore,
        file: Uuid,
        earlier: Option<&FileChecksums>,
    ) -> io::Result<Option<FileChecksums>> {
        let known = earlier.and_then(|earlier| earlier.get(PARTS)).copied();
        let known = known.filter(|known| compare(&self.path(file, PARTS), *known, false).is_ok());
        if known.is_none() && self.examine(store, file).is_err() {
            return Ok(None);
        }
        let mut checksums = FileChecksums::new();
        for extension in EXTENSIONS {
            let path = self.path(file, extension);
            match known.filter(|_| extension == PARTS).map_or_else(|| FileChecksum::of(&path), Ok) {
                Ok(checksum) => drop(checksums.insert(extension.to_owned(), checksum)),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Some(checksums))
    }

    /// Takes a file from another directory. With `shares`, both then have the same parts and metadata, which are never
    /// changed in place. The file is durable after [`Self::sync`].
    pub(super) fn take(&self, from: &Self, file: Uuid, shares: bool) -> io::Result<()> {
        self.take_some(from, file, &EXTENSIONS, shares)
    }

    /// The same for a file that is damaged here. Intact metadata stays, because it may know of more messages.
    pub(super) fn take_damaged(&self, from: &Self, store: &FileStore, file: Uuid) -> io::Result<()> {
        let has_facts = store.facts(file).is_ok_and(|facts| facts.is_some());
        self.take_some(from, file, if has_facts { &[PARTS] } else { &EXTENSIONS }, false)?;
        // The node moves it to the S3 store again.
        if has_facts && self.path(file, PARTS).exists() { store.taken_back(file) } else { Ok(()) }
    }

    fn take_some(&self, from: &Self, file: Uuid, extensions: &[&str], shares: bool) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(self.batch_dir(batch_of(file)))?;
        for extension in extensions.iter().copied() {
            let [from, to] = [from, self].map(|dir| dir.path(file, extension));
            // A copy onto a leftover link would empty its original.
            if to.exists() {
                fs::remove_file(&to)?;
            }
            // Not every file system has links, and none has any number of them.
            if from.exists() && (!shares || extension == NAMES || fs::hard_link(&from, &to).is_err()) {
                copy_synced(&from, &to)?;
            }
        }
        Ok(())
    }

    pub(super) fn sync(&self) -> io::Result<()> {
        let dirs =
            (0..=u8::MAX).map(|batch| self.batch_dir(batch)).chain(self.0.ancestors().take(2).map(Path::to_owned));
        dirs.filter(|dir| dir.is_dir()).try_for_each(|dir| File::open(dir)?.sync_all())
    }
}
