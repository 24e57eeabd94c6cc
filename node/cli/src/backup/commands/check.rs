//! The common steps of `verify`, `restore`, `drill` and `node repair`: they choose a backup, check it, and say what is wrong with it.

use std::path::{Path, PathBuf};

use chat::ids::ShardId;
use node_base::quoting::shell_quoted;
use serde_json::{Value, json};
use storage::backup::BackupKey;

use super::failures::backup_failure;
use super::lacks;
use crate::backup::{BackupDamage, Catalog, CheckOptions, CheckedBackup, FoundBackup, check, is_shared};
use crate::shared::output::eprint;
use crate::{Code, CommandFailure, Exit};

/// Maximum number of damaged files in a message.
const LISTED_DAMAGES: usize = 20;

/// The files that the operator has named beside the backup.
pub(crate) struct BackupChoice {
    pub(crate) key: Option<BackupKey>,
    pub(crate) people: Option<PathBuf>,
    pub(crate) files: Option<PathBuf>,
}

/// The newest backup after its check.
pub(crate) struct ChosenBackup {
    pub(crate) checked: CheckedBackup,
    /// The other backups of its cluster in the directory, newest first.
    pub(crate) earlier: Vec<PathBuf>,
}

pub(crate) fn catalog(path: &Path) -> Result<Catalog, CommandFailure> {
    Catalog::of(path).map_err(|error| backup_failure(&error))
}

pub(super) fn newest(catalog: &Catalog) -> Result<&FoundBackup, CommandFailure> {
    catalog.newest().map_err(|unreadable| {
        let failure = CommandFailure { message: unreadable.to_string(), ..backup_failure(&unreadable.error) };
        match catalog.newest_of_each_cluster().first() {
            Some(earlier) => failure.next(format!("use an earlier backup: {}", shell_quoted(earlier.dir.display()))),
            None => failure,
        }
    })
}

impl BackupChoice {
    /// Reads the whole backup, and prints warnings. Blocks.
    pub(crate) fn check(self, catalog: &Catalog) -> Result<ChosenBackup, CommandFailure> {
        let found = newest(catalog)?.clone();
        let cluster = &found.manifest.cluster;
        let earlier = catalog.of_cluster(cluster).skip(1).map(|backup| backup.dir.clone()).collect();
        if let Some(dir) = &self.files {
            std::fs::read_dir(dir).map_err(|error| {
                CommandFailure::new(
                    Code::File,
                    Exit::Configuration,
                    format!("there is no copy of files in {}", dir.display()),
                )
                .because(&error)
                .next("campanile backup files makes one")
            })?;
        }
        // With a wrong backup key, the check says so.
        let key = self.key.as_ref().filter(|key| key.check() == found.manifest.key_check);
        let load = |(file, key): (PathBuf, &BackupKey)| match key.load_vault(&file, cluster) {
            Ok(keys) => Ok((keys, file)),
            Err(error) => Err(unusable_keys(&file).because(&error)),
        };
        let people = self.people.zip(key).map(load).transpose()?;
        let options = CheckOptions { key: self.key, people, files: self.files };
        let checked = check(found, options).map_err(|error| backup_failure(&error))?;
        catalog
            .warnings()
            .iter()
            .chain(&checked.warnings)
            .for_each(|warning| eprint(format_args!("warning: {warning}")));
        Ok(ChosenBackup { checked, earlier })
    }
}

/// Lists what a restore would lack.
pub(super) fn lost_lines(checked: &CheckedBackup) -> Vec<String> {
    let lacks_history = |shard: &ShardId| checked.opened.as_ref().is_some_and(|backup| backup.lacks_history(*shard));
    let history = (0..=checked.found.manifest.shards).map(ShardId).filter(lacks_history).map(|shard| {
        format!("shard {shard}: edits, recalls, reactions, votes and threads may be undone, and a restore lists lost messages")
    });
    history.chain(lacks::lost_lines(&checked.verified.gaps, &checked.missing_files)).collect()
}

fn unusable_keys(file: &Path) -> CommandFailure {
    CommandFailure::new(Code::File, Exit::Configuration, format!("{} has no usable copy of user keys", file.display()))
        .next("campanile keys copy copies those of a node; without them the messages in a backup cannot be read")
}

impl ChosenBackup {
    /// Fails unless the backup can be restored: whole, or with `accepts_loss` without its damaged files.
    pub(crate) fn require_restorable(&self, accepts_loss: bool) -> Result<(), CommandFailure> {
        let checked = &self.checked;
        if checked.vault.is_none() {
            let message = "the backup has no user keys: specify their newest copy with --people FILE";
            let failure = CommandFailure::new(Code::Argument, Exit::Usage, message)
                .next("campanile keys copy makes one; without them the messages in a backup cannot be read");
            return Err(self.with_damages(failure));
        }
        self.damage_failure().filter(|_| !accepts_loss || checked.has_fatal_damage()).map_or(Ok(()), Err)
    }

    pub(crate) fn damage_failure(&self) -> Option<CommandFailure> {
        let checked = &self.checked;
        if checked.damages.is_empty() {
            return None;
        }
        let dir = checked.found.dir.display();
        let count = checked.damages.len();
        let message = format!("the backup {dir} is damaged: {count} of its files were changed or are missing");
        let mut failure = self.with_damages(CommandFailure::new(Code::BackupDamaged, Exit::Failed, message));
        failure.details.extend(lost_lines(checked));
        if !checked.found.is_whole() {
            failure = failure.detail("backups share unchanged files, so make the next one with --full");
        }
        let other = match self.earlier.iter().find(|earlier| !self.shares_damage(earlier)) {
            Some(earlier) => {
                format!("use another copy, or an earlier backup such as {}", shell_quoted(earlier.display()))
            }
            None => "use another copy, or another backup".to_owned(),
        };
        Some(failure.next(match (checked.has_fatal_damage(), &checked.opened) {
            (true, _) => format!("{other}: this one cannot be restored"),
            (false, Some(_)) => {
                format!("{other}. campanile backup restore --accept-loss restores the rest of this one")
            }
            (false, None) => format!("{other}. With --key, this command shows what can still be restored"),
        }))
    }

    /// True if another backup has a link to one of the damaged files.
    fn shares_damage(&self, other: &Path) -> bool {
        let dir = &self.checked.found.dir;
        let mut files = self.checked.damages.iter().filter_map(|damage| damage.path.strip_prefix(dir).ok());
        files.any(|file| is_shared(dir, other, file))
    }

    fn with_damages(&self, failure: CommandFailure) -> CommandFailure {
        let damages = &self.checked.damages;
        let failure = damages.iter().take(LISTED_DAMAGES).fold(failure, CommandFailure::detail);
        match damages.len().saturating_sub(LISTED_DAMAGES) {
            0 => failure,
            more => failure.detail(format_args!("and {more} more; campanile backup verify --json lists all")),
        }
    }

    /// Describes what was missing already when the backup was made.
    pub(crate) fn lack_failure(&self) -> Option<CommandFailure> {
        let checked = &self.checked;
        let mut files = checked.missing_files.clone();
        files.retain(|file, _| checked.found.is_whole() && !checked.accepted_files.contains(file));
        let of_files = || lacks::of_files(&files).map(|failure| failure.next("it can be restored without them"));
        lacks::failure(&checked.verified.gaps)
            .or_else(of_files)
            .or_else(|| lacks::of_logs(checked.missing_logs.as_deref()))
    }

    /// Paths of the messages' chunks are relative to their directory.
    pub(crate) fn damages_json(&self) -> Value {
        let as_json = |damage: &BackupDamage| {
            let file = damage.path.strip_prefix(&self.checked.found.messages).unwrap_or(&damage.path);
            json!({ "file": file.to_string_lossy(), "what": damage.what })
        };
        self.checked.damages.iter().map(as_json).collect()
    }
}
