//! Gives a new backup the files that its messages have: from the backup before it, from the nodes, and from older backups
//! if the nodes have lost some.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use storage::ClusterKey;
use storage::backup::{Backup, BackupKey, FileChecksum, Staging};
use storage::files::FileStore;
use storage::vault::VaultContents;
use uuid::Uuid;

use super::catalog::FoundBackup;
use super::error::{NightlyError, disk};
use super::layout::FILES;
use super::manifest::{FileChecksums, FileUses, ManifestContents};
use super::needed::{NeededFiles, update_uses};
use super::stored_files::{FileDirectory, PARTS};

/// An earlier backup of the same cluster.
pub(super) struct EarlierFiles<'a> {
    backup: &'a FoundBackup,
    dir: FileDirectory,
    store: Option<FileStore>,
    pub(super) contents: Option<ManifestContents>,
}

impl<'a> EarlierFiles<'a> {
    pub(super) fn of(backup: &'a FoundBackup, key: &BackupKey, cluster_key: &ClusterKey) -> Self {
        let dir = FileDirectory(backup.dir.join(FILES));
        Self { backup, store: dir.store(cluster_key), dir, contents: backup.contents(key) }
    }

    fn checksums(&self, file: Uuid) -> Option<&FileChecksums> {
        self.contents.as_ref()?.files.get(&file)
    }

    fn has_intact(&self, file: Uuid, reads_parts: impl Fn(FileChecksum) -> bool) -> bool {
        match self.checksums(file) {
            Some(checksums) => self.dir.compare(file, checksums, reads_parts).is_ok(),
            None => self.store.as_ref().is_some_and(|store| self.dir.examine(store, file).is_ok()),
        }
    }

    /// Begins the files of backup `number` in `to` with these. Damaged ones are left to the nodes.
    pub(super) fn share(&self, to: &Path, number: u64) -> Result<(), NightlyError> {
        // Half of the links must not be taken for a copy.
        let staging = Staging::begin(to)?;
        let links = FileDirectory(staging.dir().to_owned());
        // The nodes have what cannot be listed here.
        for file in self.store.iter().flat_map(FileDirectory::ids).flatten() {
            if self.has_intact(file, |checksum| checksum.is_due(number)) {
                links.take(&self.dir, file, true).map_err(disk(to))?;
            }
        }
        links.sync().map_err(disk(to))?;
        Ok(staging.commit()?)
    }
}

/// The files of a new backup, compared with those that its messages have.
#[derive(Debug, Default)]
pub(crate) struct FileInventory {
    pub(super) files: BTreeMap<Uuid, FileChecksums>,
    pub(super) uses: FileUses,
    /// Files that no node has, and that came from an earlier backup. Each has a description of its message.
    pub(crate) rescued: BTreeMap<Uuid, String>,
    /// Files that are nowhere, and whose loss is not accepted.
    pub(crate) missing: BTreeMap<Uuid, String>,
    pub(super) accepted: BTreeSet<Uuid>,
    /// In a rescue, the number of files whose content is only in the S3 store.
    pub(crate) in_bucket: usize,
}

impl FileInventory {
    /// Lists the files in `dir`, and removes damaged ones.
    pub(super) fn of(dir: &FileDirectory, key: &ClusterKey, base: Option<&EarlierFiles<'_>>) -> io::Result<Self> {
        let store = FileStore::at(&dir.0, key)?;
        let mut inventory = Self::default();
        for file in FileDirectory::ids(&store)? {
            match dir.checksums(&store, file, base.and_then(|base| base.checksums(file)))? {
                Some(checksums) => drop(inventory.files.insert(file, checksums)),
                None => store.remove(file)?,
            }
        }
        Ok(inventory)
    }

    /// Finds the files that the messages have and the inventory lacks.
    pub(super) fn compare(
        &mut self,
        backup: &Backup,
        keys: &VaultContents,
        base: Option<&EarlierFiles<'_>>,
    ) -> Result<(), NightlyError> {
        let is_there = |file: &Uuid| self.files.contains_key(file);
        let accepted = |file: &Uuid| {
            base.and_then(|base| base.contents.as_ref()).is_some_and(|base| base.accepted_files.contains(file))
        };
        let earlier = base.and_then(|base| Some((&base.backup.manifest, base.contents.as_ref()?.uses.clone())));
        let updated = earlier.map(|earlier| update_uses(backup, keys, earlier, is_there)).transpose()?;
        // Only all messages together show that a file is missing.
        if let Some(uses) = updated.filter(|uses| uses.keys().all(|file| is_there(file) || accepted(file))) {
            self.uses = uses;
        } else {
            let needed = NeededFiles::of_all(backup, keys)?;
            self.missing = needed.missing(|file| is_there(file) || accepted(file));
            self.uses = needed.uses();
        }
        self.accepted = self.uses.keys().filter(|file| !is_there(file) && accepted(file)).copied().collect();
        Ok(())
    }

    /// Takes missing files from an earlier backup.
    pub(super) fn rescue(
        &mut self,
        dir: &FileDirectory,
        key: &ClusterKey,
        earlier: &EarlierFiles<'_>,
    ) -> io::Result<()> {
        let store = FileStore::at(&dir.0, key)?;
        for file in self.missing.keys().copied().filter(|file| earlier.has_intact(*file, |_| true)).collect::<Vec<_>>()
        {
            dir.take(&earlier.dir, file, true)?;
            if let Some(checksums) = dir.checksums(&store, file, None)? {
                self.files.insert(file, checksums);
                self.rescued.extend(self.missing.remove_entry(&file));
            }
        }
        dir.sync()
    }

    pub(super) fn accept_loss(&mut self) {
        self.accepted.extend(std::mem::take(&mut self.missing).into_keys());
    }

    pub(crate) fn has_parts(&self, file: &Uuid) -> bool {
        self.files.get(file).is_some_and(|checksums| checksums.contains_key(PARTS))
    }

    pub(crate) fn count(&self) -> usize {
        self.files.len()
    }

    pub(crate) fn accepted(&self) -> &BTreeSet<Uuid> {
        &self.accepted
    }
}
