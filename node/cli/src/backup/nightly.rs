//! Makes a backup with everything that a restore needs, and removes old ones. One directory has them all, see [`layout`].
//!
//! [`layout`]: super::layout

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use node_base::clock::unix_ms;
use node_base::config::{NodeConfig, NodeKeys};
use node_control::client::AdminClient;
use node_control::saved_settings::SavedSettings;
use storage::backup::{Backup, BackupKey, BackupManifest, BackupReuse, FileChecksum, Staging};
use storage::vault::VaultContents;
use time::OffsetDateTime;
use tokio::time::sleep;

use super::catalog::{Catalog, FoundBackup, is_shared};
use super::create::{CreateOptions, CreateProgress, CreatedBackup, create};
use super::error::{NightlyError, disk};
use super::files::{MirrorError, MirrorOptions, Mirrored, mirror};
use super::keep::KeepRule;
use super::layout::{self, DAMAGED, FILES, MESSAGES, MISSING, PEOPLE, SETTINGS};
use super::manifest::{FORMAT, ManifestContents, ManifestHead, WholeManifest};
use super::nightly_files::{EarlierFiles, FileInventory};
use super::rescue::Survivors;
use super::restore::current_keys;
use super::restore_error::BackupRestoreError;
use super::rotation::{Rotation, is_intact, remove_if_there, rotate, unfinished_dir};
use super::stored_files::FileDirectory;
use super::{Gaps, reserve, user_keys};

/// The time after which a backup of its own is made, unless an earlier one is still kept. A week of nights reaches it,
/// also if their timer is not exact.
const SHARING_TIME: time::Duration = time::Duration::hours(6 * 24 + 12);

#[derive(Clone, Copy)]
pub(crate) enum NightlySource<'a> {
    Running(&'a AdminClient),
    Stopped(&'a Survivors),
}

/// The source and the target of a backup.
#[derive(Clone, Copy)]
pub(crate) struct NightlyOptions<'a> {
    pub(crate) source: NightlySource<'a>,
    pub(crate) config_file: &'a Path,
    pub(crate) config: &'a NodeConfig,
    pub(crate) keys: &'a NodeKeys,
    pub(crate) key: &'a BackupKey,
    /// The directory with the backups. The caller holds its lock.
    pub(crate) dir: &'a Path,
    /// Without a rule, no backup is removed.
    pub(crate) keep: Option<KeepRule>,
    /// Also copy files whose content is in the S3 store.
    pub(crate) with_bucket: bool,
    /// Copy everything from the nodes.
    pub(crate) full: bool,
    /// Files that are nowhere any more do not make this backup or later ones incomplete.
    pub(crate) accept_loss: bool,
}

/// The new backup.
pub(crate) struct NightlyBackup {
    pub(crate) dir: PathBuf,
    pub(crate) manifest: BackupManifest,
    pub(crate) messages: u64,
    pub(crate) gaps: Gaps,
    /// The reason why it has no audit logs.
    pub(crate) missing_logs: Option<String>,
    pub(crate) damaged_logs: Vec<String>,
    pub(crate) mirrored: Mirrored,
    pub(crate) files: FileInventory,
}

impl NightlyBackup {
    pub(crate) fn has_all_messages(&self) -> bool {
        self.gaps.is_empty() && self.missing_logs.is_none()
    }

    pub(crate) fn has_all_files(&self) -> bool {
        !self.mirrored.incomplete && self.mirrored.bucket_error.is_none() && self.files.missing.is_empty()
    }
}

/// Makes the backup. It is absent after an error or if the future is dropped. Older backups are only removed once the new
/// one was checked. The next run goes on with what an unfinished one has copied, unless that one has filled the disk.
pub(crate) async fn back_up(
    options: &NightlyOptions<'_>,
    progress: impl FnMut(CreateProgress<'_>),
) -> Result<(NightlyBackup, Rotation), NightlyError> {
    let NightlyOptions { config, key, dir, .. } = *options;
    let cluster = &config.cluster.id;
    let made = tokio::select! {
        biased;
        error = reserve::reached(dir, config) => Err(error),
        made = Box::pin(make(options, progress)) => made,
    };
    if made.as_ref().is_err_and(NightlyError::is_lack_of_space) {
        remove_if_there(&unfinished_dir(dir, cluster))?;
    }
    let (made, people) = made?;
    let catalog = Catalog::within(dir)?;
    // This comes first, because rotation can take long, and erased keys must not outlive an interruption there.
    let replaced = user_keys::replace_all(&catalog, cluster, key, &people);
    let rotate_by = |keep| rotate(&catalog, cluster, keep, |backup| backup.dir == made.dir || is_intact(backup));
    let mut rotation = options.keep.map(rotate_by).unwrap_or_default();
    rotation.error = rotation.error.or(replaced.err().map(|(path, source)| NightlyError::Disk { path, source }));
    Ok((made, rotation))
}

/// Returns the backup, and the user keys in it.
async fn make(
    options: &NightlyOptions<'_>,
    progress: impl FnMut(CreateProgress<'_>),
) -> Result<(NightlyBackup, VaultContents), NightlyError> {
    let NightlyOptions { config, keys, key, dir, .. } = *options;
    let cluster = &config.cluster.id;
    let catalog = Catalog::within(dir)?;
    let earlier = catalog.rotated(cluster);
    // A new directory begins above the numbers of an earlier one, because copies of both may meet off site.
    let last_number = catalog.of_cluster(cluster).filter_map(FoundBackup::number).max();
    let number = last_number.unwrap_or_else(|| unix_ms() / 1_000).saturating_add(1);
    let wants_own = all_share_files(&earlier) && reserve::has_room_for(&earlier[0].dir, config);
    // An interrupted run goes on, and leaves the backup of its own to the next one.
    let is_own = wants_own && !unfinished_dir(dir, cluster).exists();
    let options = &NightlyOptions { full: options.full || is_own || newest_has_known_damage(&earlier), ..*options };
    let target = new_dir(dir).await;
    let staging = Staging::resumable(&target, unfinished_dir(dir, cluster), options.full)?;
    let part = |name: &str| staging.dir().join(name);
    for stale in [PEOPLE, SETTINGS, MISSING] {
        remove_if_there(&part(stale))?;
    }
    let base = earlier.first().map(|newest| EarlierFiles::of(newest, key, &keys.cluster));
    let files_dir = FileDirectory(part(FILES));
    if let Some(base) = base.as_ref().filter(|_| !options.full && !files_dir.0.exists()) {
        base.share(&files_dir.0, number)?;
    }
    // Files are copied before and after the messages, so that one that is deleted meanwhile is there, too.
    let before = copy_files(options, &files_dir.0, true).await?;
    let created = Box::pin(copy_messages(options, earlier.first().copied(), &part(MESSAGES), progress)).await?;
    let after = match options.source {
        NightlySource::Running(_) => copy_files(options, &files_dir.0, false).await?,
        // Stopped nodes do not change.
        NightlySource::Stopped(_) => Mirrored::default(),
    };
    let CreatedBackup { manifest, gaps, messages, missing_logs, damaged_logs, .. } = created;
    let backup = Backup::open(&part(MESSAGES), key)?;
    let mut people = read_user_keys(options, &backup)?;
    let files = take_inventory(options, &backup, &people, &files_dir, base.as_ref(), &catalog)?;
    let mirrored = Mirrored { copied: before.copied + after.copied, ..after };
    let made = NightlyBackup { dir: target, manifest, messages, gaps, missing_logs, damaged_logs, mirrored, files };
    describe(options, &made, staging.dir(), number)?;
    // Copied last: keys that were destroyed meanwhile are not in it.
    people.merge(&config.vault_contents(keys)?);
    key.save_vault(&part(PEOPLE), cluster, &people).map_err(disk(&part(PEOPLE)))?;
    staging.commit()?;
    Ok((made, people))
}

async fn new_dir(dir: &Path) -> PathBuf {
    loop {
        let new = dir.join(layout::name(OffsetDateTime::now_utc()));
        if !new.exists() {
            return new;
        }
        // Names have seconds.
        sleep(Duration::from_millis(100)).await;
    }
}

/// True if the newest backup shares a file in which the check of any backup has found damage.
fn newest_has_known_damage(newest_first: &[&FoundBackup]) -> bool {
    newest_first.iter().any(|checked| {
        let damaged = fs::read_to_string(checked.dir.join(DAMAGED)).unwrap_or_default();
        let mut shared =
            damaged.lines().map(Path::new).filter(|file| [MESSAGES, FILES].iter().any(|part| file.starts_with(part)));
        shared.any(|file| is_shared(&checked.dir, &newest_first[0].dir, file))
    })
}

/// True if several backups are kept, and all have descended from the same one for a week. One bad block can be in all.
pub(super) fn all_share_files(newest_first: &[&FoundBackup]) -> bool {
    let origin = |backup: &FoundBackup| backup.number().map(|number| number.saturating_sub(backup.manifest.round()));
    let [newest, previous, ..] = newest_first else { return false };
    // The first backup of the line may be gone, so its age follows from the pace of the runs.
    let pace = (newest.made() - previous.made()).abs().min(time::Duration::DAY);
    pace * u16::try_from(newest.manifest.round() + 1).unwrap_or(u16::MAX) >= SHARING_TIME
        && newest_first.iter().all(|backup| origin(backup).is_none_or(|other| Some(other) == origin(newest)))
}

async fn copy_files(options: &NightlyOptions<'_>, to: &Path, removes: bool) -> Result<Mirrored, MirrorError> {
    let key = &options.keys.cluster;
    match options.source {
        NightlySource::Running(admin) => {
            mirror(admin, key, to, MirrorOptions { with_bucket: options.with_bucket, removes }).await
        }
        NightlySource::Stopped(survivors) => {
            survivors.copy_files(&FileDirectory(to.to_owned()))?;
            Ok(Mirrored::default())
        }
    }
}

/// Copies the messages to `target`. If an interrupted run has completed them there, they are the best base.
async fn copy_messages(
    options: &NightlyOptions<'_>,
    newest: Option<&FoundBackup>,
    target: &Path,
    progress: impl FnMut(CreateProgress<'_>),
) -> Result<CreatedBackup, NightlyError> {
    let NightlyOptions { source, config, keys, key, .. } = *options;
    let admin = match source {
        NightlySource::Running(admin) => admin,
        NightlySource::Stopped(survivors) => return Ok(survivors.copy_messages(key, target)?),
    };
    let interrupted = target.with_extension("base");
    if target.exists() {
        remove_if_there(&interrupted)?;
        fs::rename(target, &interrupted).map_err(disk(target))?;
    }
    let reuse = match newest {
        _ if options.full => BackupReuse::Nothing,
        _ if interrupted.exists() => BackupReuse::Base(&interrupted),
        Some(newest) => BackupReuse::Base(&newest.messages),
        None => BackupReuse::Unfinished,
    };
    let wanted = CreateOptions { target, reuse, needs_logs: false };
    let created = create(admin, &config.cluster.id, &keys.cluster, key, wanted, progress).await?;
    remove_if_there(&interrupted)?;
    Ok(created)
}

/// The keys beside the configuration may be those of a node that is stopped, or a copy.
fn read_user_keys(options: &NightlyOptions<'_>, backup: &Backup) -> Result<VaultContents, NightlyError> {
    let mut keys = match options.source {
        NightlySource::Running(_) => options.config.vault_contents(options.keys)?,
        NightlySource::Stopped(survivors) => survivors.user_keys()?,
    };
    user_keys::load_all(options.dir, &options.config.cluster.id, options.key)
        .iter()
        .for_each(|copies| _ = keys.merge(copies));
    current_keys(backup, keys).map_err(|error| match error {
        BackupRestoreError::Backup(error) => error.into(),
        error => NightlyError::OldKeys(error.into()),
    })
}

fn take_inventory(
    options: &NightlyOptions<'_>,
    backup: &Backup,
    people: &VaultContents,
    dir: &FileDirectory,
    base: Option<&EarlierFiles<'_>>,
    catalog: &Catalog,
) -> Result<FileInventory, NightlyError> {
    let NightlyOptions { keys, key, .. } = *options;
    let mut files = FileInventory::of(dir, &keys.cluster, base.filter(|_| !options.full)).map_err(disk(&dir.0))?;
    files.compare(backup, people, base)?;
    for earlier in catalog.of_cluster(&options.config.cluster.id) {
        if !files.missing.is_empty() {
            files.rescue(dir, &keys.cluster, &EarlierFiles::of(earlier, key, &keys.cluster)).map_err(disk(&dir.0))?;
        }
    }
    if let NightlySource::Stopped(_) = options.source {
        files.in_bucket = dir.count_in_bucket(&keys.cluster, files.files.keys());
    }
    if options.accept_loss {
        files.accept_loss();
    }
    Ok(files)
}

/// Writes the settings, the list of missing messages, and the manifest.
fn describe(options: &NightlyOptions<'_>, made: &NightlyBackup, dir: &Path, number: u64) -> Result<(), NightlyError> {
    let backup = made.manifest.backup;
    let settings = dir.join(SETTINGS);
    let saved = SavedSettings::read(options.config_file)?;
    options.key.save_settings(&settings, backup, &saved.to_bytes()).map_err(disk(&settings))?;
    if !made.gaps.is_empty() {
        fs::write(dir.join(MISSING), missing_text(&made.gaps)).map_err(disk(dir))?;
    }
    // Rotation keeps the newest complete backup, which the repair of an audit log needs too.
    let is_complete = made.has_all_messages() && made.has_all_files() && made.damaged_logs.is_empty();
    let head = ManifestHead { format: FORMAT, backup, number, is_complete };
    let FileInventory { files, uses, missing, accepted, .. } = &made.files;
    let contents = ManifestContents {
        settings: FileChecksum::of(&settings).map_err(disk(&settings))?,
        files: files.clone(),
        uses: uses.clone(),
        missing_files: missing.keys().chain(accepted).copied().collect(),
        accepted_files: accepted.clone(),
        missing_logs: made.missing_logs.clone(),
        rescued_from: match options.source {
            NightlySource::Running(_) => Vec::new(),
            NightlySource::Stopped(survivors) => survivors.ids(),
        },
    };
    WholeManifest::save(dir, &head, &contents, options.key).map_err(disk(dir))
}

fn missing_text(gaps: &Gaps) -> String {
    let lines = gaps.iter().flat_map(|(shard, gaps)| {
        gaps.iter().map(move |gap| format!("shard {shard}, app {}, {}: seq {}\n", gap.app, gap.conversation, gap.seq))
    });
    lines.collect()
}
