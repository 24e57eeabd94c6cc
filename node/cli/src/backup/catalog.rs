//! Finds the backups in a directory, and puts them in order. The clock has no say in that order.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use storage::backup::{Backup, BackupError, BackupKey, BackupManifest, MANIFEST};
use time::{Duration, OffsetDateTime};

use super::layout::{DAMAGED, MESSAGES, MISSING, PEOPLE, SETTINGS, WHOLE_MANIFEST, is_unfinished, time_of};
use super::manifest::{ManifestContents, ManifestHead, WholeManifest};

/// Clocks that differ by less are not reported.
const CLOCK_TOLERANCE: Duration = Duration::hours(1);

/// A directory whose messages have a readable manifest.
#[derive(Debug, Clone)]
pub(crate) struct FoundBackup {
    /// The directory with all parts, or that of the messages if there are no others.
    pub(crate) dir: PathBuf,
    pub(crate) messages: PathBuf,
    pub(crate) manifest: BackupManifest,
    head: Option<ManifestHead>,
}

/// A directory that looks like a backup.
#[derive(Debug, thiserror::Error)]
#[error("{} cannot be read as a backup: {error}", dir.display())]
pub(crate) struct UnreadableBackup {
    pub(crate) dir: PathBuf,
    pub(crate) error: BackupError,
}

impl FoundBackup {
    /// Returns `None` if `path` does not look like a backup.
    fn at(path: &Path) -> Option<Result<Self, UnreadableBackup>> {
        let (dir, messages) = if path.join(MANIFEST).exists() {
            let whole = path.parent().filter(|_| path.ends_with(MESSAGES));
            (
                whole.map_or(path, |whole| if whole.as_os_str().is_empty() { Path::new(".") } else { whole }),
                path.to_owned(),
            )
        } else if path.join(MESSAGES).is_dir() || (path.is_dir() && is_of_run(path)) {
            (path, path.join(MESSAGES))
        } else {
            return None;
        };
        let dir = dir.to_owned();
        Some(match Backup::describe(&messages) {
            Ok(manifest) => {
                let head = WholeManifest::load(&dir, manifest.backup, None).ok().flatten().map(|whole| whole.head);
                Ok(Self { dir, messages, manifest, head })
            }
            Err(error) => Err(UnreadableBackup { dir, error }),
        })
    }

    /// True if `backup run` has made it, so that it must have all parts.
    pub(crate) fn is_whole(&self) -> bool {
        self.dir != self.messages && is_of_run(&self.dir)
    }

    /// The path of a part beside the messages, if it is there.
    pub(super) fn part(&self, name: &str) -> Option<PathBuf> {
        Some(self.dir.join(name)).filter(|part| self.dir != self.messages && part.exists())
    }

    /// Returns `None` if its manifest is missing or damaged. That of another key is only compared with its checksum.
    pub(super) fn contents(&self, key: &BackupKey) -> Option<ManifestContents> {
        let key = Some(key).filter(|key| key.check() == self.manifest.key_check);
        WholeManifest::load(&self.dir, self.manifest.backup, key).ok()??.contents().ok()
    }

    /// True if it lacked nothing when it was made, and no check has found damage since.
    pub(super) fn is_complete(&self) -> bool {
        let was_complete = self.head.as_ref().map_or(self.part(WHOLE_MANIFEST).is_none(), |head| head.is_complete);
        was_complete && self.part(MISSING).is_none() && self.part(DAMAGED).is_none()
    }

    pub(super) fn number(&self) -> Option<u64> {
        self.head.as_ref().map(|head| head.number)
    }

    /// The number of entries that the cluster's logs had.
    pub(super) fn position(&self) -> u64 {
        self.manifest.cuts.iter().fold(0, |sum, cut| sum.saturating_add(cut.index))
    }

    /// The time at which it was begun, in Unix milliseconds.
    pub(super) fn begun_ms(&self) -> u64 {
        let (seconds, nanoseconds) = self.manifest.backup.get_timestamp().map_or((0, 0), |time| time.to_unix());
        seconds * 1_000 + u64::from(nanoseconds / 1_000_000)
    }

    /// The time on the clock that made it.
    pub(super) fn made(&self) -> OffsetDateTime {
        let seconds = self.manifest.backup.get_timestamp().and_then(|time| i64::try_from(time.to_unix().0).ok());
        let of_id = OffsetDateTime::from_unix_timestamp(seconds.unwrap_or(0));
        time_of(&self.dir).or(of_id.ok()).unwrap_or(OffsetDateTime::UNIX_EPOCH)
    }
}

/// True if two backups have links to the same file.
pub(crate) fn is_shared(one: &Path, other: &Path, file: &Path) -> bool {
    let inode = |backup: &Path| backup.join(file).metadata().ok().map(|found| (found.dev(), found.ino()));
    inode(one).is_some_and(|found| Some(found) == inode(other))
}

fn is_in_future(time: OffsetDateTime) -> bool {
    time > OffsetDateTime::now_utc() + CLOCK_TOLERANCE
}

fn is_of_run(dir: &Path) -> bool {
    time_of(dir).is_some() || [WHOLE_MANIFEST, SETTINGS].iter().any(|part| dir.join(part).is_file())
}

/// The directories in `dir`, unfinished ones too.
pub(super) fn directories_in(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = fs::read_dir(dir)?.map(|entry| entry.map(|entry| entry.path())).collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| path.is_dir());
    paths.sort();
    Ok(paths)
}

/// The backups in a directory.
#[derive(Debug, Default)]
pub(crate) struct Catalog {
    /// Those of each cluster are in order, newest first.
    pub(crate) backups: Vec<FoundBackup>,
    pub(crate) unreadable: Vec<UnreadableBackup>,
}

impl Catalog {
    /// `path` is a backup, or a directory with backups.
    pub(crate) fn of(path: &Path) -> Result<Self, BackupError> {
        let catalog = match FoundBackup::at(path) {
            Some(found) => Self::from_found([found]),
            None => Self::within(path)?,
        };
        match catalog.backups.is_empty() && catalog.unreadable.is_empty() {
            true => Err(BackupError::None { dir: path.to_owned() }),
            false => Ok(catalog),
        }
    }

    pub(super) fn within(dir: &Path) -> Result<Self, BackupError> {
        let failed = |source| BackupError::Io { what: "cannot read", path: dir.to_owned(), source };
        let paths = directories_in(dir).map_err(failed)?;
        Ok(Self::from_found(paths.iter().filter(|path| !is_unfinished(path)).filter_map(|path| FoundBackup::at(path))))
    }

    fn from_found(found: impl IntoIterator<Item = Result<FoundBackup, UnreadableBackup>>) -> Self {
        let mut catalog = Self::default();
        for found in found {
            match found {
                Ok(backup) => catalog.backups.push(backup),
                Err(unreadable) => catalog.unreadable.push(unreadable),
            }
        }
        let place = |backup: &FoundBackup| (backup.manifest.cluster.clone(), backup.position(), backup.number());
        let places: Vec<_> = catalog.backups.iter().map(place).collect();
        catalog.backups.sort_by_cached_key(|backup| {
            // A backup without a number follows those that the cluster's logs had passed by then.
            let passed = places
                .iter()
                .filter(|(cluster, at, _)| *cluster == backup.manifest.cluster && *at <= backup.position());
            let number = backup.number().or_else(|| passed.filter_map(|(.., number)| *number).max());
            Reverse((number, backup.position(), backup.manifest.backup))
        });
        catalog
    }

    /// The backups of a cluster that rotation keeps or removes, newest first.
    pub(super) fn rotated(&self, cluster: &str) -> Vec<&FoundBackup> {
        self.of_cluster(cluster).filter(|backup| backup.is_whole() && time_of(&backup.dir).is_some()).collect()
    }

    pub(crate) fn of_cluster<'a>(&'a self, cluster: &str) -> impl Iterator<Item = &'a FoundBackup> {
        self.backups.iter().filter(move |backup| backup.manifest.cluster == cluster)
    }

    /// The newest backup of each cluster. Between clusters only the clock can decide.
    pub(crate) fn newest_of_each_cluster(&self) -> Vec<&FoundBackup> {
        let mut clusters = BTreeSet::new();
        let mut newest: Vec<_> =
            self.backups.iter().filter(|backup| clusters.insert(&backup.manifest.cluster)).collect();
        newest.sort_by_key(|backup| Reverse(backup.manifest.backup));
        newest
    }

    /// Fails if a backup that may be the newest cannot be read: an older one must not take its place unasked.
    pub(crate) fn newest(&self) -> Result<&FoundBackup, &UnreadableBackup> {
        let newest = self.newest_of_each_cluster().first().copied();
        // Only its name says how old such a backup is.
        let made = newest.map(FoundBackup::made).filter(|made| !is_in_future(*made));
        let may_be_newer = |other: &&UnreadableBackup| made.is_none_or(|made| time_of(&other.dir) > Some(made));
        match self.unreadable.iter().rev().find(may_be_newer) {
            Some(unreadable) => Err(unreadable),
            None => Ok(newest.expect("a catalog of a path is never empty")),
        }
    }

    /// Names the backups that cannot be read, and those with a wrong date.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let future = self.backups.iter().filter(|backup| is_in_future(backup.made()));
        let future =
            future.map(|backup| format!("{} is dated in the future: a clock is or was wrong", backup.dir.display()));
        self.unreadable.iter().map(ToString::to_string).chain(future).collect()
    }

    /// Names the backups of a cluster that rotation never removes.
    pub(super) fn strays(&self, cluster: &str) -> Vec<String> {
        let renamed =
            self.of_cluster(cluster).filter(|backup| backup.part(PEOPLE).is_some() && time_of(&backup.dir).is_none());
        renamed
            .map(|backup| format!("{} is not named after a time, so it is never removed", backup.dir.display()))
            .collect()
    }
}
