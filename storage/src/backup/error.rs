//! Errors of making and reading backups.

use std::io;
use std::path::{Path, PathBuf};

use chat::ids::ShardId;

use crate::error::SealError;

/// Errors of making and reading backups.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{} already exists and is not empty", dir.display())]
    Exists { dir: PathBuf },
    #[error("{} is being created by another process", dir.display())]
    Busy { dir: PathBuf },
    #[error("{what} {}", path.display())]
    Io { what: &'static str, path: PathBuf, source: io::Error },
    #[error("{} is not a backup: it has no manifest.toml", dir.display())]
    NotABackup { dir: PathBuf },
    #[error("{} is not a backup, and contains none", dir.display())]
    None { dir: PathBuf },
    #[error("the manifest has format {found}, this version reads formats up to {known}")]
    Format { found: u32, known: u32 },
    #[error("the manifest is damaged: {what}")]
    Manifest { what: String },
    #[error("this is not the key that the backup was made with")]
    WrongKey,
    /// A file of the backup differs from what was written.
    #[error(transparent)]
    Damaged(#[from] FileDamage),
    /// The data from the node is inconsistent.
    #[error("shard {shard}: {what}")]
    Content { shard: ShardId, what: String },
    #[error("cannot decrypt the data from the node")]
    Sealed(#[from] SealError),
}

pub(super) fn io_error(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> BackupError {
    move |source| BackupError::Io { what, path: path.into(), source }
}

/// The damage of one file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{file}: {what}")]
pub struct FileDamage {
    /// Relative to the backup's directory.
    pub file: String,
    pub what: String,
}
