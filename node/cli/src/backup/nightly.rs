//! Makes a backup with everything that a restore needs, and removes old ones. One directory has them all, see [`whole`].
//!
//! [`whole`]: super::whole

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use node_base::config::{ConfigError, NodeConfig, NodeKeys, SecretError};
use node_control::client::AdminClient;
use node_control::saved_settings::SavedSettings;
use storage::backup::{Backup, BackupError, BackupKey, BackupManifest, BackupReuse, MESSAGES, Staging};
use time::OffsetDateTime;
use tokio::time::sleep;

use super::files::{MirrorError, Mirrored, mirror};
use super::keep::KeepRule;
use super::whole::{NewParts, UNFINISHED, WholeBackup};
use super::{CreateError, CreateProgress, CreatedBackup, Gaps, create};

/// Held while a backup is made.
const LOCK: &str = "lock";

#[derive(Debug, thiserror::Error)]
pub(crate) enum NightlyError {
    #[error("there is no directory {}", dir.display())]
    NoDirectory { dir: PathBuf },
    #[error("another backup is being made in {}", dir.display())]
    Busy { dir: PathBuf },
    #[error("cannot write {}", path.display())]
    Disk { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Create(#[from] CreateError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error("cannot copy the files of messages")]
    Files(#[from] MirrorError),
    #[error("cannot read the user keys")]
    Keys(#[from] SecretError),
    #[error(transparent)]
    Settings(#[from] ConfigError),
}

/// What is backed up, and where to.
pub(crate) struct NightlyOptions<'a> {
    pub(crate) admin: &'a AdminClient,
    pub(crate) config_file: &'a Path,
    pub(crate) config: &'a NodeConfig,
    pub(crate) keys: &'a NodeKeys,
    pub(crate) key: &'a BackupKey,
    /// The directory with the backups. It must exist: it may be on a disk that is not there.
    pub(crate) dir: &'a Path,
    pub(crate) keep: KeepRule,
    /// Also copy files whose content is in the S3 store.
    pub(crate) with_bucket: bool,
    /// Copy everything from the nodes.
    pub(crate) full: bool,
}

/// The new backup.
pub(crate) struct NightlyBackup {
    pub(crate) dir: PathBuf,
    pub(crate) manifest: BackupManifest,
    pub(crate) messages: u64,
    pub(crate) gaps: Gaps,
    pub(crate) files: Mirrored,
    /// Backups that are there now, this one included.
    pub(crate) kept: usize,
    pub(crate) removed: Vec<PathBuf>,
    /// Why older backups, or their user keys, are still there. The new backup is complete all the same.
    pub(crate) removal_error: Option<NightlyError>,
}

fn disk(path: &Path) -> impl FnOnce(io::Error) -> NightlyError {
    move |source| NightlyError::Disk { path: path.to_owned(), source }
}

/// Makes the backup. It is complete on return, and absent after an error or if the future is dropped. Older backups are
/// only removed once the new one was checked. The next run goes on with what an unfinished one has copied.
pub(crate) async fn back_up(
    options: &NightlyOptions<'_>,
    progress: impl FnMut(CreateProgress<'_>),
) -> Result<NightlyBackup, NightlyError> {
    let NightlyOptions { admin, config, keys, key, dir, .. } = *options;
    let cluster = &config.cluster.id;
    let _lock = lock(dir)?;
    remove_unfinished(dir)?;
    let earlier = WholeBackup::all(dir, cluster).map_err(disk(dir))?;
    let mut made = OffsetDateTime::now_utc();
    // Names have seconds.
    while WholeBackup::new_dir(dir, made).exists() {
        sleep(Duration::from_millis(100)).await;
        made = OffsetDateTime::now_utc();
    }
    let new_dir = WholeBackup::new_dir(dir, made);
    let staging = Staging::resumable(&new_dir, dir.join(format!("{cluster}.{UNFINISHED}")), options.full)?;
    let parts = NewParts::within(staging.dir());
    for stale in [&parts.people, &parts.settings, &parts.missing] {
        remove_if_there(stale)?;
    }
    let CreatedBackup { manifest, gaps, messages, .. } =
        Box::pin(copy_messages(options, earlier.first(), &parts.messages, progress)).await?;
    let messages = messages.map_or_else(|| read_back(&parts.messages, key), Ok)?;
    if let Some(newest) = earlier.first().filter(|_| !options.full && !parts.files.exists()) {
        // Half of the links must not be taken for a copy.
        let links = Staging::begin(&parts.files)?;
        link_files(&newest.files(), links.dir()).map_err(disk(&parts.files))?;
        links.commit()?;
    }
    let files = mirror(admin, &keys.cluster, &parts.files, options.with_bucket).await?;
    let settings = SavedSettings::read(options.config_file)?;
    key.save_settings(&parts.settings, manifest.backup, &settings.to_bytes()).map_err(disk(&parts.settings))?;
    // Copied last: keys that were destroyed meanwhile are not in it.
    let people = config.vault_contents(keys)?;
    key.save_vault(&parts.people, cluster, &people).map_err(disk(&parts.people))?;
    if !gaps.is_empty() {
        fs::write(&parts.missing, missing_text(&gaps)).map_err(disk(&parts.missing))?;
    }
    staging.commit()?;
    let new = WholeBackup { made, dir: new_dir, key_check: manifest.key_check.clone() };
    let mut removed = Vec::new();
    let removal_error = remove_old(&new, &earlier, options.keep, &mut removed).err();
    let kept = earlier.len() + 1 - removed.len();
    Ok(NightlyBackup { dir: new.dir, manifest, messages, gaps, files, kept, removed, removal_error })
}

/// Copies the messages to `target`. If an interrupted run has completed them there, they are the best base.
async fn copy_messages(
    options: &NightlyOptions<'_>,
    newest: Option<&WholeBackup>,
    target: &Path,
    progress: impl FnMut(CreateProgress<'_>),
) -> Result<CreatedBackup, NightlyError> {
    let NightlyOptions { admin, config, keys, key, .. } = *options;
    let interrupted = target.with_extension("base");
    if target.exists() {
        remove_if_there(&interrupted)?;
        fs::rename(target, &interrupted).map_err(disk(target))?;
    }
    let newest = newest.map(|newest| newest.dir.join(MESSAGES));
    let reuse = match &newest {
        _ if options.full => BackupReuse::Nothing,
        _ if interrupted.exists() => BackupReuse::Base(&interrupted),
        Some(newest) => BackupReuse::Base(newest),
        None => BackupReuse::Unfinished,
    };
    let created = create(admin, &config.cluster.id, &keys.cluster, key, target, reuse, progress).await?;
    remove_if_there(&interrupted)?;
    Ok(created)
}

/// Reads a whole backup, and returns the number of its messages.
fn read_back(dir: &Path, key: &BackupKey) -> Result<u64, BackupError> {
    let verified = Backup::open(dir, key)?.verify()?;
    verified.damages.first().map_or(Ok(verified.messages), |damage| Err(BackupError::Damaged(damage.clone())))
}

fn remove_if_there(path: &Path) -> Result<(), NightlyError> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(disk(path)(error)),
        _ => Ok(()),
    }
}

/// Keeps other processes from making a backup in the same directory.
fn lock(dir: &Path) -> Result<File, NightlyError> {
    if !dir.is_dir() {
        return Err(NightlyError::NoDirectory { dir: dir.to_owned() });
    }
    let path = dir.join(LOCK);
    let file = File::create(&path).map_err(disk(&path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(NightlyError::Busy { dir: dir.to_owned() }),
        Err(TryLockError::Error(error)) => Err(disk(&path)(error)),
    }
}

/// Removes what killed processes have left.
fn remove_unfinished(dir: &Path) -> Result<(), NightlyError> {
    for entry in fs::read_dir(dir).map_err(disk(dir))? {
        let path = entry.map_err(disk(dir))?.path();
        let is_backup = path.file_stem().is_some_and(WholeBackup::is_name);
        if is_backup && path.extension().is_some_and(|end| end == UNFINISHED) {
            fs::remove_dir_all(&path).map_err(disk(&path))?;
        }
    }
    Ok(())
}

/// Begins a copy of files with those of an earlier one. Parts and metadata are never changed in place, so both copies share
/// them. Lists of messages are.
fn link_files(from: &Path, to: &Path) -> io::Result<()> {
    let batches = match fs::read_dir(from) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        batches => batches?,
    };
    fs::create_dir_all(to)?;
    for batch in batches {
        let batch = batch?;
        let target = to.join(batch.file_name());
        fs::create_dir_all(&target)?;
        for file in fs::read_dir(batch.path())? {
            let (from, to) = file.map(|file| (file.path(), target.join(file.file_name())))?;
            let is_shared = from.extension().is_some_and(|end| end == "parts" || end == "about");
            // Not every file system has links, and none has any number of them.
            if !is_shared || fs::hard_link(&from, &to).is_err() {
                fs::copy(&from, &to)?;
                File::open(&to)?.sync_all()?;
            }
        }
        File::open(&target)?.sync_all()?;
    }
    Ok(())
}

fn missing_text(gaps: &Gaps) -> String {
    let lines = gaps.iter().flat_map(|(shard, gaps)| {
        gaps.iter().map(move |gap| format!("shard {shard}, app {}, {}: seq {}\n", gap.app, gap.conversation, gap.seq))
    });
    lines.collect()
}

/// Removes backups by the rule, and older user keys of those that stay. If messages are missing in the new backup, the
/// newest complete one stays, too. `removed` gets those that are gone, also if an error follows.
fn remove_old(
    new: &WholeBackup,
    earlier: &[WholeBackup],
    keep: KeepRule,
    removed: &mut Vec<PathBuf>,
) -> Result<(), NightlyError> {
    let all: Vec<&WholeBackup> = [new].into_iter().chain(earlier).collect();
    let made: Vec<OffsetDateTime> = all.iter().map(|backup| backup.made).collect();
    let last_complete = all.iter().copied().find(|backup| backup.is_complete());
    let by_rule = all.iter().copied().zip(keep.kept(&made));
    let staying = by_rule.filter(|(backup, is_kept)| *is_kept || last_complete == Some(*backup));
    let staying: Vec<&WholeBackup> = staying.map(|(backup, _)| backup).collect();
    keep_newest_user_keys(&all, &staying)?;
    for backup in earlier.iter().filter(|backup| !staying.contains(backup)) {
        // Renamed first: half of a backup must not be taken for one.
        let unfinished = backup.dir.with_extension(UNFINISHED);
        fs::rename(&backup.dir, &unfinished).map_err(disk(&backup.dir))?;
        fs::remove_dir_all(&unfinished).map_err(disk(&unfinished))?;
        removed.push(backup.dir.clone());
    }
    Ok(())
}

/// Leaves one copy of user keys for each backup key: its newest one, in its newest backup that stays. A backup key opens
/// only its own copies, and no backup can be restored without one. Both lists are newest first.
fn keep_newest_user_keys(all: &[&WholeBackup], staying: &[&WholeBackup]) -> Result<(), NightlyError> {
    let mut backup_keys = BTreeSet::new();
    for backup in staying {
        let people = backup.people();
        if !backup_keys.insert(&backup.key_check) {
            match fs::remove_file(&people) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(disk(&people)(error)),
                _ => continue,
            }
        }
        let of_same_key = all.iter().filter(|other| other.key_check == backup.key_check);
        let newest = of_same_key.map(|other| other.people()).find(|people| people.exists());
        if let Some(newest) = newest.filter(|newest| *newest != people) {
            fs::rename(newest, &people).map_err(disk(&people))?;
            File::open(&backup.dir).and_then(|dir| dir.sync_all()).map_err(disk(&backup.dir))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE_DAYS: KeepRule = KeepRule { days: 3, weeks: 0, months: 0 };

    /// A backup whose user keys say when they were copied.
    fn backup(dir: &Path, hour: i64, key_check: &str) -> WholeBackup {
        let made = OffsetDateTime::from_unix_timestamp(hour * 3_600).unwrap();
        let backup = WholeBackup { made, dir: WholeBackup::new_dir(dir, made), key_check: key_check.to_owned() };
        fs::create_dir(&backup.dir).unwrap();
        fs::write(backup.people(), format!("hour {hour}")).unwrap();
        backup
    }

    #[test]
    fn an_old_backup_key_keeps_its_newest_user_keys_as_long_as_it_has_a_backup() {
        let temp = tempfile::tempdir().unwrap();
        let mut there: Vec<WholeBackup> = Vec::new();
        let mut run = |hour, key_check| -> Vec<String> {
            let new = backup(temp.path(), hour, key_check);
            remove_old(&new, &there, THREE_DAYS, &mut Vec::new()).unwrap();
            there.insert(0, new);
            there.retain(|backup| backup.dir.exists());
            there.iter().map(|backup| fs::read_to_string(backup.people()).unwrap_or_default()).collect()
        };
        run(0, "old");
        run(24, "old");
        assert_eq!(run(48, "old"), ["hour 48", "", ""]);
        // The second backup of a day replaces the one that has the old key's copy.
        assert_eq!(run(49, "new"), ["hour 49", "hour 48", ""]);
        assert_eq!(run(72, "new"), ["hour 72", "", "hour 48"]);
        assert_eq!(run(96, "new"), ["hour 96", "", ""]);
    }

    #[test]
    fn a_removal_that_fails_keeps_the_new_backup_and_says_what_is_gone() {
        let temp = tempfile::tempdir().unwrap();
        let earlier = [backup(temp.path(), 2, "key"), backup(temp.path(), 1, "key")];
        // A directory cannot be renamed to a file.
        fs::write(earlier[1].dir.with_extension(UNFINISHED), "").unwrap();
        let new = backup(temp.path(), 3, "key");
        let mut removed = Vec::new();
        assert!(remove_old(&new, &earlier, THREE_DAYS, &mut removed).is_err());
        assert_eq!(removed, [earlier[0].dir.clone()]);
        assert!(new.people().exists());
    }
}
