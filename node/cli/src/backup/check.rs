//! Checks all parts of a backup. This is all of `verify`, and the first half of `restore` and `drill`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use chat::ids::NodeId;
use node_control::saved_settings::SavedSettings;
use storage::backup::{Backup, BackupError, BackupKey, FileDamage, VerifiedBackup};
use storage::vault::VaultContents;
use uuid::Uuid;

use super::catalog::FoundBackup;
use super::layout::{DAMAGED, FILES, PEOPLE, SETTINGS, WHOLE_MANIFEST};
use super::manifest::{ManifestContents, WholeManifest};
use super::needed::NeededFiles;
use super::restore::current_keys;
use super::restore_error::BackupRestoreError;
use super::stored_files::{FileDirectory, PathDamage, compare};
use super::user_keys;

/// No sealed copy of user keys is shorter.
const USER_KEYS_MIN_BYTES: u64 = 128;

/// The keys and files that the operator has beside the backup.
#[derive(Default)]
pub(crate) struct CheckOptions {
    pub(crate) key: Option<BackupKey>,
    /// User keys and their file, instead of those in the backup.
    pub(crate) people: Option<(VaultContents, PathBuf)>,
    /// A copy of the files, instead of that in the backup.
    pub(crate) files: Option<PathBuf>,
}

/// A file that is not as it was written.
#[derive(Debug, thiserror::Error)]
#[error("{}: {what}", path.display())]
pub(crate) struct BackupDamage {
    pub(crate) path: PathBuf,
    pub(crate) what: String,
    /// No restore can do without it. Without the backup key, this is not known of the messages.
    pub(crate) is_fatal: bool,
}

/// A backup after its check, with all that a restore takes from it.
pub(crate) struct CheckedBackup {
    pub(crate) found: FoundBackup,
    pub(crate) damages: Vec<BackupDamage>,
    /// The messages, without damaged parts. `None` without the backup key.
    pub(crate) opened: Option<Backup>,
    pub(crate) verified: VerifiedBackup,
    pub(crate) vault: Option<VaultContents>,
    pub(crate) settings: Option<Arc<SavedSettings>>,
    pub(crate) files_dir: Option<FileDirectory>,
    pub(crate) intact_files: BTreeSet<Uuid>,
    /// Files that messages have and a restore would lack, each with a description of its message.
    pub(crate) missing_files: BTreeMap<Uuid, String>,
    /// Those of them whose loss was accepted when the backup was made.
    pub(crate) accepted_files: BTreeSet<Uuid>,
    /// The reason why it was made without audit logs.
    pub(crate) missing_logs: Option<String>,
    /// The stopped nodes from whose disks it was made, if it is a rescue.
    pub(crate) rescued_from: Vec<NodeId>,
    /// Files of which it has only the names, because their content was in the S3 store.
    pub(crate) in_bucket: usize,
    /// Its manifest lists all parts.
    pub(crate) is_listed: bool,
    /// Faults that cost nothing.
    pub(crate) warnings: Vec<String>,
}

/// Reads the whole backup. Blocks. Damage is part of the result, unless it is in the manifest of the messages.
pub(crate) fn check(found: FoundBackup, options: CheckOptions) -> Result<CheckedBackup, BackupError> {
    let CheckOptions { key, people, files } = options;
    let key = key.as_ref();
    let mut checked = CheckedBackup {
        // A wrong key is reported before damage.
        opened: key.map(|key| Backup::open(&found.messages, key)).transpose()?,
        files_dir: files
            .clone()
            .or_else(|| found.is_whole().then(|| found.dir.join(FILES)))
            .or_else(|| found.part(FILES))
            .map(FileDirectory),
        found,
        damages: Vec::new(),
        verified: VerifiedBackup::default(),
        vault: None,
        settings: None,
        intact_files: BTreeSet::new(),
        missing_files: BTreeMap::new(),
        accepted_files: BTreeSet::new(),
        missing_logs: None,
        rescued_from: Vec::new(),
        in_bucket: 0,
        is_listed: false,
        warnings: Vec::new(),
    };
    let contents = checked.read_manifest(key)?;
    checked.check_chunks()?;
    checked.check_user_keys(key, people)?;
    checked.check_settings(key, contents.as_ref());
    let needed = checked.read_messages()?;
    checked.check_files(contents.as_ref(), files.is_some(), needed.as_ref())?;
    if let Some((dir, backup)) = checked.files_dir.as_ref().zip(checked.opened.as_ref()) {
        checked.in_bucket = dir.count_in_bucket(&backup.cluster_key()?, &checked.intact_files);
    }
    Ok(checked)
}

impl CheckedBackup {
    pub(crate) fn has_fatal_damage(&self) -> bool {
        self.damages.iter().any(|damage| damage.is_fatal)
    }

    /// Leaves a note of the damage in the backup, so that the next one does not share it, and rotation keeps an intact
    /// one. A backup on a disk that is only read stays without.
    pub(crate) fn note_damage(&self) {
        let dir = &self.found.dir;
        let own = self.damages.iter().filter_map(|damage| damage.path.strip_prefix(dir).ok());
        let text: String = own.map(|file| format!("{}\n", file.display())).collect();
        if !self.found.is_whole() {
            return;
        }
        if !text.is_empty() {
            drop(fs::write(dir.join(DAMAGED), text));
        } else if self.opened.is_some() || self.is_listed {
            drop(fs::remove_file(dir.join(DAMAGED)));
        }
    }

    fn add(&mut self, (path, what): PathDamage, is_fatal: bool) {
        self.damages.push(BackupDamage { path, what, is_fatal });
    }

    fn add_of_messages(&mut self, damage: FileDamage, is_fatal: bool) {
        self.add((self.found.messages.join(damage.file), damage.what), is_fatal);
    }

    fn read_manifest(&mut self, key: Option<&BackupKey>) -> Result<Option<ManifestContents>, BackupError> {
        let whole = WholeManifest::load(&self.found.dir, self.found.manifest.backup, key);
        let contents = match whole.and_then(|whole| whole.map(|whole| whole.contents()).transpose()) {
            Ok(contents) => contents,
            Err(BackupError::Manifest { what }) => {
                self.add((self.found.dir.join(WHOLE_MANIFEST), what), false);
                None
            }
            Err(error) => return Err(error),
        };
        if let Some(contents) = &contents {
            self.is_listed = true;
            self.accepted_files.clone_from(&contents.accepted_files);
            self.missing_logs.clone_from(&contents.missing_logs);
            self.rescued_from.clone_from(&contents.rescued_from);
        }
        Ok(contents)
    }

    fn check_chunks(&mut self) -> Result<(), BackupError> {
        for damage in Backup::check_files(&self.found.messages)?.1 {
            let is_fatal = self.opened.as_mut().is_some_and(|backup| !backup.leave_out(&damage));
            self.add_of_messages(damage, is_fatal);
        }
        Ok(())
    }

    fn check_user_keys(
        &mut self,
        key: Option<&BackupKey>,
        named: Option<(VaultContents, PathBuf)>,
    ) -> Result<(), BackupError> {
        let own = self.found.dir.join(PEOPLE);
        let is_named = named.is_some();
        let (vault, copy) = match key {
            Some(key) => named.or_else(|| user_keys::load(&self.found, key)).unzip(),
            None => (None, user_keys::find(&self.found)),
        };
        let what = if own.exists() { "it cannot be decrypted" } else { "it is missing" };
        let Some(copy) = copy else {
            if self.found.is_whole() {
                self.add((own, format!("{what}, and no backup beside it has the user keys")), true);
            }
            return Ok(());
        };
        if key.is_none() && !copy.metadata().is_ok_and(|found| found.len() >= USER_KEYS_MIN_BYTES) {
            self.add((copy.clone(), "it is truncated".to_owned()), false);
        }
        if !is_named && copy != own {
            let own = own.display();
            let copy = copy.display();
            self.warnings.push(format!("{own}: {what}, so a restore uses {copy}. The next backup writes it again"));
        }
        if let Some((backup, vault)) = self.opened.as_ref().zip(vault.clone()).filter(|_| !self.has_fatal_damage()) {
            match current_keys(backup, vault) {
                Ok(_) => {}
                Err(BackupRestoreError::Backup(error)) => return Err(error),
                Err(error) => self.add((copy, error.to_string()), true),
            }
        }
        self.vault = vault;
        Ok(())
    }

    fn check_settings(&mut self, key: Option<&BackupKey>, contents: Option<&ManifestContents>) {
        let path = self.found.dir.join(SETTINGS);
        let backup = self.found.manifest.backup;
        let read = || {
            contents.map_or(Ok(()), |contents| compare(&path, contents.settings, true))?;
            if !path.exists() {
                return Err((path.clone(), "it is missing".to_owned()));
            }
            let open =
                |key: &BackupKey| key.load_settings(&path, backup).and_then(|bytes| SavedSettings::from_bytes(&bytes));
            key.map(open).transpose().map_err(|error| (path.clone(), error.to_string()))
        };
        match self.found.is_whole().then(read) {
            Some(Ok(settings)) => self.settings = settings.map(Arc::new),
            Some(Err(damage)) => self.add(damage, false),
            None => {}
        }
    }

    /// Returns the files that the messages have, if the user keys are there.
    fn read_messages(&mut self) -> Result<Option<NeededFiles>, BackupError> {
        let Some(backup) = self.opened.as_ref().filter(|_| !self.has_fatal_damage()) else { return Ok(None) };
        let mut needed = self.vault.clone().map(NeededFiles::new);
        let mut verified =
            backup.verify_with(|shard, found| needed.iter_mut().for_each(|needed| needed.add(shard, found)))?;
        let damages = std::mem::take(&mut verified.damages);
        if let Some(needed) = needed.as_mut().filter(|_| damages.is_empty()) {
            needed.add_kept(backup)?;
        }
        self.verified = verified;
        damages.into_iter().for_each(|damage| self.add_of_messages(damage, true));
        Ok(needed)
    }

    /// `is_named` is true for a copy of files that the operator has named. It is of another time than the manifest.
    fn check_files(
        &mut self,
        contents: Option<&ManifestContents>,
        is_named: bool,
        needed: Option<&NeededFiles>,
    ) -> Result<(), BackupError> {
        let Some(dir) = self.files_dir.clone() else { return Ok(()) };
        let results: Vec<(Uuid, Result<(), PathDamage>)> = match (contents.filter(|_| !is_named), &self.opened) {
            (Some(contents), _) => {
                contents.files.iter().map(|(file, sums)| (*file, dir.compare(*file, sums, |_| true))).collect()
            }
            (None, Some(backup)) => {
                let store = dir.store(&backup.cluster_key()?);
                let unreadable = |source| BackupError::Io { what: "cannot read", path: dir.0.clone(), source };
                let ids = store.as_ref().map(FileDirectory::ids).transpose().map_err(unreadable)?.unwrap_or_default();
                store.iter().flat_map(|store| ids.iter().map(|file| (*file, dir.examine(store, *file)))).collect()
            }
            (None, None) => Vec::new(),
        };
        let mut damaged = BTreeSet::new();
        let is_own = self.found.is_whole() && !is_named;
        if is_own && contents.is_none() && self.opened.is_none() && !dir.0.exists() {
            self.add((dir.0.clone(), "it is missing".to_owned()), false);
        }
        let is_needed = needed.map(NeededFiles::uses);
        for (file, result) in results {
            match result {
                Ok(()) => drop(self.intact_files.insert(file)),
                // A copy that is kept apart may have half of a file that no message of this backup has.
                Err(_) if !is_own && is_needed.as_ref().is_some_and(|uses| !uses.contains_key(&file)) => {}
                Err(damage) => {
                    damaged.insert(file);
                    self.add(damage, false);
                }
            }
        }
        let known = contents.map(|contents| contents.missing_files.clone()).unwrap_or_default();
        self.missing_files = match needed {
            Some(needed) => needed.missing(|file| self.intact_files.contains(file)),
            None => known.iter().map(|file| (*file, "use --key to identify its message".to_owned())).collect(),
        };
        let vanished =
            self.missing_files.keys().filter(|file| is_own && !known.contains(file) && !damaged.contains(file));
        for path in vanished.map(|file| dir.path(*file, "about")).collect::<Vec<_>>() {
            self.add((path, "it is missing".to_owned()), false);
        }
        Ok(())
    }
}
