//! The copies of the user keys in a directory of backups. Every backup has one, so that none needs another. Every run
//! replaces them all, so that a destroyed key does not come back.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use storage::backup::BackupKey;
use storage::vault::VaultContents;

use super::catalog::{Catalog, FoundBackup, directories_in};
use super::layout::PEOPLE;

/// The copies in a backup and in the directories beside it, whatever their state: an interrupted transfer may have
/// brought only the keys.
fn copies_near(backup: &FoundBackup) -> Vec<PathBuf> {
    let own = backup.dir.canonicalize().ok().filter(|_| backup.dir != backup.messages);
    let beside = own.as_deref().and_then(Path::parent).and_then(|parent| directories_in(parent).ok());
    let others = beside.into_iter().flatten().filter(|dir| Some(dir) != own.as_ref()).map(|dir| dir.join(PEOPLE));
    backup.part(PEOPLE).into_iter().chain(others.filter(|copy| copy.exists())).collect()
}

/// Returns the keys for a backup, and the first copy that had them. A key that any copy has destroyed stays destroyed.
pub(super) fn load(backup: &FoundBackup, key: &BackupKey) -> Option<(VaultContents, PathBuf)> {
    merged(copies_near(backup), &backup.manifest.cluster, key)
}

/// Returns what the copies in a directory of backups know together.
pub(super) fn load_all(dir: &Path, cluster: &str, key: &BackupKey) -> Option<VaultContents> {
    let copies = directories_in(dir).into_iter().flatten().map(|backup| backup.join(PEOPLE));
    merged(copies.collect(), cluster, key).map(|(keys, _)| keys)
}

fn merged(copies: Vec<PathBuf>, cluster: &str, key: &BackupKey) -> Option<(VaultContents, PathBuf)> {
    let open = |copy: PathBuf| Some((key.load_vault(&copy, cluster).ok()?, copy));
    copies.into_iter().filter_map(open).reduce(|mut merged, (other, _)| {
        merged.0.merge(&other);
        merged
    })
}

/// Returns a copy that may be the right one, as far as that shows without the backup key.
pub(super) fn find(backup: &FoundBackup) -> Option<PathBuf> {
    backup.part(PEOPLE).or_else(|| {
        let beside = Catalog::within(backup.dir.canonicalize().ok()?.parent()?).ok()?;
        newest_copy(&beside, backup)
    })
}

fn newest_copy(catalog: &Catalog, backup: &FoundBackup) -> Option<PathBuf> {
    let mut of_cluster = catalog.of_cluster(&backup.manifest.cluster);
    of_cluster.find_map(|other| other.part(PEOPLE).filter(|_| other.manifest.key_check == backup.manifest.key_check))
}

/// Writes `keys` into every backup of the cluster and the backup key, also into renamed and damaged ones. Returns the
/// first failure, after it has tried all.
pub(super) fn replace_all(
    catalog: &Catalog,
    cluster: &str,
    key: &BackupKey,
    keys: &VaultContents,
) -> Result<(), (PathBuf, io::Error)> {
    let known =
        catalog.of_cluster(cluster).filter(|backup| backup.is_whole() && backup.manifest.key_check == key.check());
    let damaged = catalog.unreadable.iter().map(|backup| backup.dir.join(PEOPLE));
    let damaged = damaged.filter(|copy| key.load_vault(copy, cluster).is_ok());
    let replace = |copy: PathBuf| key.save_vault(&copy, cluster, keys).map_err(|error| (copy, error));
    known.map(|backup| backup.dir.join(PEOPLE)).chain(damaged).map(replace).collect::<Vec<_>>().into_iter().collect()
}

/// Gives a backup of an earlier release the newest copy that its backup key opens, unless it has one.
pub(super) fn share(catalog: &Catalog, backup: &FoundBackup) -> io::Result<()> {
    let Some(newest) = newest_copy(catalog, backup).filter(|_| backup.part(PEOPLE).is_none()) else { return Ok(()) };
    let own = backup.dir.join(PEOPLE);
    // A link needs no room on a full disk.
    fs::hard_link(&newest, &own).or_else(|_| super::files::copy_synced(&newest, &own))?;
    File::open(&backup.dir)?.sync_all()
}
