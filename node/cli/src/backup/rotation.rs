//! Removes the old backups of a directory, and what killed processes have left in it.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use super::catalog::{Catalog, FoundBackup, directories_in};
use super::check::{CheckOptions, check};
use super::error::{NightlyError, disk};
use super::keep::KeepRule;
use super::layout::{UNFINISHED, is_unfinished, time_of};
use super::scratch::ScratchDirectory;
use super::user_keys;

/// Held while backups are made or removed.
const LOCK: &str = "lock";

/// The result for the backups of a cluster.
#[derive(Debug, Default)]
pub(crate) struct Rotation {
    pub(crate) kept: usize,
    pub(crate) removed: Vec<PathBuf>,
    /// Directories that were left alone, and wrong dates.
    pub(crate) warnings: Vec<String>,
    /// Why older backups, or their user keys, are still there.
    pub(crate) error: Option<NightlyError>,
}

/// Keeps other processes from changing the directory, and removes the backups whose removal was interrupted.
pub(crate) fn lock(dir: &Path) -> Result<File, NightlyError> {
    if !dir.is_dir() {
        return Err(NightlyError::NoDirectory { dir: dir.to_owned() });
    }
    let path = dir.join(LOCK);
    let file = File::create(&path).map_err(disk(&path))?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => return Err(NightlyError::Busy { dir: dir.to_owned() }),
        Err(TryLockError::Error(error)) => return Err(disk(&path)(error)),
    }
    for path in directories_in(dir).map_err(disk(dir))? {
        if is_unfinished(&path) && time_of(&path.with_extension("")).is_some() {
            fs::remove_dir_all(&path).map_err(disk(&path))?;
        }
    }
    // This removes the directory of an interrupted rescue. A full disk must not stop the caller, which may make room.
    drop(ScratchDirectory::begin(dir));
    Ok(file)
}

/// The directory in which the next backup of a cluster is built.
pub(super) fn unfinished_dir(dir: &Path, cluster: &str) -> PathBuf {
    dir.join(format!("{cluster}.{UNFINISHED}"))
}

pub(super) fn remove_if_there(path: &Path) -> Result<(), NightlyError> {
    match if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(disk(path)(error)),
        _ => Ok(()),
    }
}

/// Removes old backups and an unfinished one, without making a new one.
pub(crate) fn prune(dir: &Path, cluster: &str, keep: KeepRule) -> Result<Rotation, NightlyError> {
    let _lock = lock(dir)?;
    remove_if_there(&unfinished_dir(dir, cluster))?;
    Ok(rotate(&Catalog::within(dir)?, cluster, keep, is_intact))
}

/// Reads a backup, as far as that is possible without its key.
pub(super) fn is_intact(backup: &FoundBackup) -> bool {
    check(backup.clone(), CheckOptions::default()).is_ok_and(|checked| checked.damages.is_empty())
}

/// Removes backups by the rule. The newest one that is complete and intact always stays, or else the newest intact one.
pub(super) fn rotate(
    catalog: &Catalog,
    cluster: &str,
    keep: KeepRule,
    is_intact: impl Fn(&FoundBackup) -> bool,
) -> Rotation {
    let all = catalog.rotated(cluster);
    let made: Vec<_> = all.iter().filter_map(|backup| time_of(&backup.dir)).collect();
    let mut stays = keep.kept(&made);
    let newest_intact =
        |is_complete| all.iter().position(|backup| backup.is_complete() == is_complete && is_intact(backup));
    if stays.contains(&false)
        && let Some(best) = newest_intact(true).or_else(|| newest_intact(false))
    {
        stays[best] = true;
    }
    let (staying, old): (Vec<_>, Vec<_>) = all.iter().zip(stays).partition(|(_, stays)| *stays);
    let mut removed = Vec::new();
    let shared =
        staying.iter().try_for_each(|(backup, _)| user_keys::share(catalog, backup).map_err(disk(&backup.dir)));
    let remove_noted =
        |(backup, _): &(&&FoundBackup, bool)| remove(&backup.dir).map(|()| removed.push(backup.dir.clone()));
    let error = shared.and_then(|()| old.iter().try_for_each(remove_noted)).err();
    let warnings = [catalog.warnings(), catalog.strays(cluster)].concat();
    Rotation { kept: all.len() - removed.len(), removed, warnings, error }
}

fn remove(dir: &Path) -> Result<(), NightlyError> {
    // Renamed first: half of a backup must not be taken for one.
    let unfinished = dir.with_extension(UNFINISHED);
    fs::rename(dir, &unfinished).map_err(disk(dir))?;
    fs::remove_dir_all(&unfinished).map_err(disk(&unfinished))
}
