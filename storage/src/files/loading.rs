//! Loads the index from the disk when a node starts, and removes leftovers of a crash.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::PathBuf;

use chat::ids::{AppId, UserId};
use uuid::Uuid;

use super::{FileEntry, FileFacts, FileStore, StoredFiles, UsedSpace, if_exists};

/// The content of one of the 256 directories.
#[derive(Default)]
struct Directory {
    files: Vec<Uuid>,
    /// Files with a list of names.
    listed: BTreeSet<Uuid>,
    others: Vec<(Uuid, PathBuf)>,
}

impl FileStore {
    /// Returns the entries of one of the 256 directories behind `after`, in the order of their ids. Reads the disk only
    /// the first time.
    pub fn entries(&self, batch: u8, after: Option<Uuid>, limit: usize) -> io::Result<Vec<(Uuid, FileEntry)>> {
        loop {
            if let Some(entries) = self.0.index.page(batch, after, limit) {
                return Ok(entries);
            }
            let mut any = [0; 16];
            any[15] = batch;
            drop(self.lock(Uuid::from_bytes(any))?);
        }
    }

    /// Returns the entry of a file, or none if it does not exist.
    pub fn entry_of(&self, file: Uuid) -> io::Result<Option<FileEntry>> {
        let _lock = self.lock(file)?;
        Ok(self.0.index.get(file))
    }

    /// True if [`Self::entries`] does not read the disk.
    pub fn is_loaded(&self, batch: u8) -> bool {
        self.0.index.is_loaded(batch)
    }

    /// Returns the bytes that files of this owner and of the app use here. Counts only directories that have been read.
    pub fn used(&self, app: &AppId, owner: &UserId) -> UsedSpace {
        self.0.index.usage().used(app, owner)
    }

    /// Returns up to `limit` files of this owner that were created since `since_ms`, and that no message has referred
    /// to. Counts only directories that have been read.
    pub fn unnamed(&self, app: &AppId, owner: &UserId, since_ms: u64, limit: usize) -> Vec<Uuid> {
        self.0.index.usage().unnamed(app, owner, since_ms, limit)
    }

    /// Returns the number and the bytes of all files. Counts only directories that have been read.
    pub fn stored(&self) -> StoredFiles {
        self.0.index.usage().stored()
    }

    /// Reads a directory into the index. The caller holds its lock.
    pub(super) fn load(&self, batch: u8) -> io::Result<()> {
        let directory = self.list_directory(batch)?;
        let known: BTreeSet<Uuid> = directory.files.iter().copied().collect();
        for (_, path) in directory.others.iter().filter(|(file, _)| !known.contains(file)) {
            if_exists(fs::remove_file(path))?;
        }
        let mut loaded = Vec::with_capacity(directory.files.len());
        let mut incomplete = Vec::new();
        for file in directory.files {
            match self.read_facts(file) {
                Ok(Some(facts)) => {
                    let facts = self.check_parts(file, facts)?;
                    let names = match directory.listed.contains(&file) {
                        true => self.digest(&self.read_names(file)?.unwrap_or_default()),
                        false => self.digest(&facts.named_by),
                    };
                    if !facts.is_whole {
                        incomplete.push((file, self.length(file)?.unwrap_or(0)));
                    }
                    loaded.push((file, self.entry(&facts, names), facts));
                }
                Ok(None) => {}
                // Another node has the file, too, and it is fetched again.
                Err(error) => {
                    tracing::error!(event = "file_unreadable", %file, %error, "the metadata of a file is damaged")
                }
            }
        }
        self.0.index.load(batch, loaded);
        for (file, length) in incomplete {
            self.0.index.usage().set_length(file, length);
        }
        Ok(())
    }

    fn list_directory(&self, batch: u8) -> io::Result<Directory> {
        let mut directory = Directory::default();
        let Some(entries) = if_exists(fs::read_dir(self.0.dir.join(format!("{batch:02x}"))))? else {
            return Ok(directory);
        };
        for entry in entries {
            let entry = entry?;
            let name = entry.file_name();
            let Some((id, end)) = name.to_str().and_then(|name| name.split_once('.')) else { continue };
            let Ok(file) = Uuid::try_parse(id) else { continue };
            match end {
                "about" => directory.files.push(file),
                "names" | "parts" | "sums" | "new" => {
                    if end == "names" {
                        directory.listed.insert(file);
                    }
                    directory.others.push((file, entry.path()));
                }
                _ => {}
            }
        }
        Ok(directory)
    }

    /// Marks a file as complete if all its bytes exist, whatever its metadata says: an operator may have copied files
    /// of another node into the directory, or a part of them.
    fn check_parts(&self, file: Uuid, facts: FileFacts) -> io::Result<FileFacts> {
        if facts.in_bucket {
            return Ok(facts);
        }
        let length = self.length(file)?.unwrap_or(0);
        if facts.is_whole == (length == facts.size) {
            return Ok(facts);
        }
        if length > facts.size {
            fs::remove_file(self.path(file, "parts"))?;
        }
        let facts = FileFacts { is_whole: self.has_all_parts(file, &facts)?, ..facts };
        self.write_facts(file, &facts)?;
        Ok(facts)
    }
}
