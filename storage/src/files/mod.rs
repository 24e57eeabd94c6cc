//! Files of messages on this node's disk, in `files` of the data directory. They are not in sled, which is made for
//! small values.
//!
//! ```text
//! files/3f/3f0c…e1.parts   the sealed parts of a file, each with a checksum
//! files/3f/3f0c…e1.about   its metadata with the first messages that refer to it, sealed with the cluster's key
//! files/3f/3f0c…e1.names   all further messages, if there are many
//! files/3f/3f0c…e1.sums    the checksums of its parts, once these are in the bucket
//! ```
//!
//! Parts are sealed with the file's key, which is in the messages that refer to the file and nowhere else
//! ([`FileSealer`]). Damaged parts are detected without it. ADR 97 has the reasons.

mod about;
mod copying;
mod index;
mod loading;
mod names;
mod sealer;
mod usage;

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use chat::limits::FILE_PART_BYTES;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use about::{FileFacts, NamedBy};
pub use copying::WholeFile;
pub use index::{FileEntry, StoredFiles, UsedSpace, batch_of};
pub use names::NamesPage;
pub use sealer::{FileSealer, SealedPart};
pub use usage::counted_bytes;

use crate::secret::ClusterKey;
use about::FactsSealer;
use index::FileIndex;
use names::NamesCache;
use sealer::{CHECKSUM_BYTES, PART_OVERHEAD};

/// The size of a full part on the disk.
pub const SEALED_PART_BYTES: u64 = (FILE_PART_BYTES + PART_OVERHEAD) as u64;

/// The number of locks. Changes of two files that share one wait for each other.
const LOCKS: usize = 64;

/// The files of a node. Calls wait for the disk: for the blocking pool. Clones are the same store.
#[derive(Clone)]
pub struct FileStore(Arc<FilesInner>);

struct FilesInner {
    dir: PathBuf,
    facts: FactsSealer,
    locks: [Mutex<()>; LOCKS],
    index: FileIndex,
    names: Mutex<NamesCache>,
}

/// The purpose for which a part is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PartFor {
    /// Appends a part, or completes the last one.
    Growth,
    /// Makes it the last part, and removes all parts behind it.
    Cut,
    /// Replaces a damaged part of the same length.
    Repair,
}

/// The result of writing a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PartWritten {
    /// The part is written. The file has this many unsealed bytes now.
    Until(u64),
    /// The part does not fit behind the existing ones. The file has this many unsealed bytes.
    Elsewhere(u64),
    /// The file does not exist.
    Gone,
}

impl FileStore {
    /// Opens the files in a node's data directory.
    pub fn open(data_dir: &Path, key: &ClusterKey) -> io::Result<Self> {
        Self::at(&data_dir.join("files"), key)
    }

    /// Opens the files in this directory, which no node may have open.
    pub fn at(dir: &Path, key: &ClusterKey) -> io::Result<Self> {
        let dir = dir.to_owned();
        make_dir(&dir)?;
        let locks = std::array::from_fn(|_| Mutex::default());
        let facts = FactsSealer::new(key);
        let index = FileIndex::default();
        let names = Mutex::default();
        Ok(Self(Arc::new(FilesInner { dir, facts, locks, index, names })))
    }

    fn path(&self, file: Uuid, extension: &str) -> PathBuf {
        path_in(&self.0.dir, file, extension)
    }

    fn lock_file(&self, file: Uuid) -> parking_lot::MutexGuard<'_, ()> {
        self.0.locks[usize::from(batch_of(file)) % LOCKS].lock()
    }

    /// Locks a file for a change or for reading the index, which is loaded if necessary.
    fn lock(&self, file: Uuid) -> io::Result<parking_lot::MutexGuard<'_, ()>> {
        let lock = self.lock_file(file);
        if !self.0.index.is_loaded(batch_of(file)) {
            self.load(batch_of(file))?;
        }
        Ok(lock)
    }

    /// Creates a file without parts. If it exists, only the new names are added to it.
    pub fn begin(&self, file: Uuid, facts: &FileFacts) -> io::Result<()> {
        let lock = self.lock(file)?;
        if self.0.index.get(file).is_some() {
            drop(lock);
            return self.add_names(file, &facts.named_by).map(drop);
        }
        make_dir(self.path(file, "parts").parent().unwrap_or(&self.0.dir))?;
        self.write_names(file, facts.clone(), &facts.named_by)?;
        self.0.index.add(file, self.entry(facts, self.digest(&facts.named_by)), facts);
        Ok(())
    }

    /// Returns the number of unsealed bytes so far, or none if there is no part.
    pub fn length(&self, file: Uuid) -> io::Result<Option<u64>> {
        Ok(if_exists(fs::metadata(self.path(file, "parts")))?.map(|found| unsealed(found.len())))
    }

    /// Writes the part that begins at byte `at`.
    pub fn put(&self, file: Uuid, at: u64, part: &SealedPart, purpose: PartFor) -> io::Result<PartWritten> {
        let _lock = self.lock(file)?;
        if self.0.index.get(file).is_none_or(|entry| entry.in_bucket) {
            return Ok(PartWritten::Gone);
        }
        let disk =
            private_options().write(true).read(true).create(true).truncate(false).open(self.path(file, "parts"))?;
        let stored = unsealed(disk.metadata()?.len());
        let part_bytes = FILE_PART_BYTES as u64;
        let end = at + part.unsealed() as u64;
        let fits = at.is_multiple_of(part_bytes)
            && match purpose {
                PartFor::Growth => at <= stored && stored <= end && stored - at <= part_bytes,
                PartFor::Cut => at <= stored,
                PartFor::Repair => end == stored || end == at + part_bytes && end < stored,
            };
        if !fits {
            return Ok(PartWritten::Elsewhere(stored));
        }
        let offset = at / part_bytes * SEALED_PART_BYTES;
        if purpose != PartFor::Repair {
            // Truncated first: a crash then leaves a short file, never one with a damaged end.
            disk.set_len(offset)?;
        }
        if part.unsealed() > 0 {
            disk.write_all_at(part.bytes(), offset)?;
        }
        let length = end.max(if purpose == PartFor::Repair { stored } else { 0 });
        self.0.index.usage().set_length(file, length);
        Ok(PartWritten::Until(length))
    }

    /// Returns a part, or none if it is missing or damaged.
    pub fn part(&self, file: Uuid, number: u64) -> io::Result<Option<SealedPart>> {
        let Some(disk) = if_exists(File::open(self.path(file, "parts")))? else { return Ok(None) };
        let offset = number * SEALED_PART_BYTES;
        let length = disk.metadata()?.len();
        let Some(left) = length.checked_sub(offset).filter(|left| *left > 0) else { return Ok(None) };
        let mut bytes = vec![0; left.min(SEALED_PART_BYTES) as usize];
        disk.read_exact_at(&mut bytes, offset)?;
        Ok(SealedPart::from_vec(bytes))
    }

    /// Makes the file durable and marks it as complete. Returns false if parts are missing.
    pub fn finish(&self, file: Uuid) -> io::Result<bool> {
        let _lock = self.lock(file)?;
        let Some(facts) = self.read_facts(file)? else { return Ok(false) };
        if facts.in_bucket {
            return self.update_facts(file, &FileFacts { is_whole: true, ..facts }).map(|()| true);
        }
        if !self.has_all_parts(file, &facts)? {
            return Ok(false);
        }
        self.update_facts(file, &FileFacts { is_whole: true, ..facts })?;
        Ok(true)
    }

    /// Returns true if all parts exist. They are durable then.
    fn has_all_parts(&self, file: Uuid, facts: &FileFacts) -> io::Result<bool> {
        if facts.size == 0 {
            return Ok(true);
        }
        let Some(parts) = if_exists(File::open(self.path(file, "parts")))? else { return Ok(false) };
        let is_whole = unsealed(parts.metadata()?.len()) == facts.size;
        if is_whole {
            parts.sync_all()?;
        }
        Ok(is_whole)
    }

    /// Returns the metadata with the first names of the file; [`Self::all_names`] returns all. None if the file does
    /// not exist.
    pub fn facts(&self, file: Uuid) -> io::Result<Option<FileFacts>> {
        let _lock = self.lock_file(file);
        self.read_facts(file)
    }

    /// Writes changed metadata. The names must not have changed.
    fn update_facts(&self, file: Uuid, facts: &FileFacts) -> io::Result<()> {
        self.write_facts(file, facts)?;
        let names = self.0.index.get(file).map_or(0, |entry| entry.names);
        self.0.index.set(file, self.entry(facts, names));
        Ok(())
    }

    fn entry(&self, facts: &FileFacts, names: u128) -> FileEntry {
        FileEntry { size: facts.size, is_whole: facts.is_whole, in_bucket: facts.in_bucket, names }
    }

    /// Returns the metadata as it is stored, for copying the file.
    pub fn sealed_facts(&self, file: Uuid, facts: &FileFacts) -> Vec<u8> {
        self.0.facts.seal(file, facts)
    }

    /// Opens the result of [`Self::sealed_facts`], from a cluster with the same key.
    pub fn opened_facts(&self, file: Uuid, sealed: &[u8]) -> io::Result<FileFacts> {
        self.0.facts.open(file, sealed)
    }

    /// Removes the parts of a file that is completely in the bucket. Its metadata stays here. Returns false if the file
    /// does not exist.
    pub fn offloaded(&self, file: Uuid) -> io::Result<bool> {
        let _lock = self.lock(file)?;
        let Some(facts) = self.read_facts(file)? else { return Ok(false) };
        if facts.is_whole && !facts.in_bucket {
            self.keep_checksums(file, facts.size)?;
        }
        self.update_facts(file, &FileFacts { is_whole: true, in_bucket: true, ..facts })?;
        if_exists(fs::remove_file(self.path(file, "parts")))?;
        Ok(true)
    }

    /// Keeps none if a part is damaged here.
    fn keep_checksums(&self, file: Uuid, size: u64) -> io::Result<()> {
        let mut sums = Vec::new();
        for number in 0..size.div_ceil(FILE_PART_BYTES as u64) {
            let Some(part) = self.part(file, number)? else { return Ok(()) };
            sums.extend_from_slice(&part.bytes()[..CHECKSUM_BYTES]);
        }
        sums.extend_from_slice(&sealer::checksum(&sums));
        private_options().write(true).create(true).truncate(true).open(self.path(file, "sums"))?.write_all(&sums)
    }

    /// True if this node knows that a part is not the one of this place. Its own checksum does not show that.
    pub fn is_misplaced(&self, file: Uuid, number: u64, part: &SealedPart) -> io::Result<bool> {
        let stored = if_exists(fs::read(self.path(file, "sums")))?.unwrap_or_default();
        let (sums, check) = stored.split_at(stored.len().saturating_sub(CHECKSUM_BYTES));
        if sealer::checksum(sums) != *check {
            return Ok(self.part(file, number)?.is_some_and(|own| own != *part));
        }
        Ok(sums.chunks(CHECKSUM_BYTES).nth(number as usize) != Some(&part.bytes()[..CHECKSUM_BYTES]))
    }

    /// Notes that the parts of a file are on this disk again, after the bucket has lost them.
    pub fn taken_back(&self, file: Uuid) -> io::Result<()> {
        let _lock = self.lock(file)?;
        let Some(facts) = self.read_facts(file)? else { return Ok(()) };
        self.update_facts(file, &FileFacts { in_bucket: false, ..facts }).map(drop)
    }

    /// Prevents new messages from using the file, if its names still have this digest. Returns false if they have
    /// changed.
    pub fn retire(&self, file: Uuid, names: u128) -> io::Result<bool> {
        let _lock = self.lock(file)?;
        let Some(facts) = self.read_facts(file)? else { return Ok(true) };
        if self.0.index.get(file).is_some_and(|entry| entry.names != names) {
            return Ok(false);
        }
        self.update_facts(file, &FileFacts { is_whole: false, ..facts })?;
        Ok(true)
    }

    /// Returns the path of the file with all sealed parts, for copying it.
    pub fn parts_path(&self, file: Uuid) -> PathBuf {
        self.path(file, "parts")
    }

    /// Removes the file if it exists.
    pub fn remove(&self, file: Uuid) -> io::Result<()> {
        self.remove_if(file, |_| true).map(drop)
    }

    /// Removes the file if `may_remove` returns true for its current entry. Later calls of [`Self::entries`] do not
    /// return it. Returns true if the file no longer exists.
    pub fn remove_if(&self, file: Uuid, may_remove: impl FnOnce(&FileEntry) -> bool) -> io::Result<bool> {
        let _lock = self.lock(file)?;
        let Some(entry) = self.0.index.get(file) else { return self.unlink(file).map(|()| true) };
        let facts = self.read_facts(file).ok().flatten();
        if self.0.index.remove_if(file, may_remove).is_none() {
            return Ok(false);
        }
        if let Err(error) = self.unlink(file) {
            self.0.index.set(file, entry);
            return Err(error);
        }
        self.0.names.lock().forget(file);
        if let Some(facts) = facts {
            self.0.index.usage().remove(file, &facts);
        }
        Ok(true)
    }

    /// Removes the metadata first: parts without metadata are removed when the node starts.
    fn unlink(&self, file: Uuid) -> io::Result<()> {
        for extension in ["about", "names", "parts", "sums"] {
            if_exists(fs::remove_file(self.path(file, extension)))?;
        }
        Ok(())
    }

    /// Returns the files in one of the 256 directories, so that the ids of all files are never in memory at once.
    pub fn batch(&self, batch: u8) -> io::Result<Vec<Uuid>> {
        let Some(entries) = if_exists(fs::read_dir(self.0.dir.join(format!("{batch:02x}"))))? else {
            return Ok(Vec::new());
        };
        let mut files = Vec::new();
        for entry in entries {
            let name = entry?.file_name();
            let id = name.to_str().and_then(|name| Uuid::try_parse(name.strip_suffix(".about")?).ok());
            files.extend(id);
        }
        files.sort_unstable();
        Ok(files)
    }

    fn read_facts(&self, file: Uuid) -> io::Result<Option<FileFacts>> {
        match if_exists(fs::read(self.path(file, "about")))? {
            Some(sealed) => self.0.facts.open(file, &sealed).map(Some),
            None => Ok(None),
        }
    }

    fn write_facts(&self, file: Uuid, facts: &FileFacts) -> io::Result<()> {
        self.replace(file, "about", &self.0.facts.seal(file, facts))
    }

    /// Replaces the file atomically.
    fn replace(&self, file: Uuid, extension: &str, bytes: &[u8]) -> io::Result<()> {
        let path = self.path(file, extension);
        let new = self.path(file, "new");
        let mut writer = private_options().write(true).create(true).truncate(true).open(&new)?;
        writer.write_all(bytes)?;
        writer.sync_all()?;
        fs::rename(&new, &path)?;
        self.sync_dir(&path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        File::open(path.parent().unwrap_or(&self.0.dir))?.sync_all()
    }
}

/// Returns the path of a file's parts, names or metadata in a directory of files.
pub fn path_in(dir: &Path, file: Uuid, extension: &str) -> PathBuf {
    // The last digits of random ids are evenly distributed; the first ones may be a time.
    dir.join(format!("{:02x}/{}.{extension}", batch_of(file), file.simple()))
}

/// Converts a size on the disk to the number of unsealed bytes.
fn unsealed(bytes: u64) -> u64 {
    let last = (bytes % SEALED_PART_BYTES).saturating_sub(PART_OVERHEAD as u64);
    bytes / SEALED_PART_BYTES * FILE_PART_BYTES as u64 + last
}

/// Returns the size on the disk of a file with this many unsealed bytes.
pub fn sealed_bytes(bytes: u64) -> u64 {
    let whole = bytes / FILE_PART_BYTES as u64;
    let last = bytes % FILE_PART_BYTES as u64;
    whole * SEALED_PART_BYTES + if last == 0 { 0 } else { last + PART_OVERHEAD as u64 }
}

fn private_options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o600);
    options
}

fn make_dir(path: &Path) -> io::Result<()> {
    match DirBuilder::new().mode(0o700).create(path) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

fn if_exists<T>(found: io::Result<T>) -> io::Result<Option<T>> {
    match found {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        found => found.map(Some),
    }
}

const _: () = assert!(CHECKSUM_BYTES < PART_OVERHEAD);

#[cfg(test)]
mod names_tests;
#[cfg(test)]
mod tests;
