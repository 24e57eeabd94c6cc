//! Why a nightly backup was not made, or an old one not removed.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

use node_base::config::{ConfigError, SecretError};
use storage::backup::BackupError;

use super::create::CreateError;
use super::files::MirrorError;
use super::rescue::RescueError;
use super::restore_error::BackupRestoreError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum NightlyError {
    #[error("there is no directory {}", dir.display())]
    NoDirectory { dir: PathBuf },
    #[error("another backup is being made in {}", dir.display())]
    Busy { dir: PathBuf },
    #[error("cannot write {}", path.display())]
    Disk { path: PathBuf, source: io::Error },
    #[error("{} is on the node's disk, and the backup would leave the node less than {} MiB", dir.display(), bytes >> 20)]
    Reserve { dir: PathBuf, bytes: u64 },
    #[error(transparent)]
    Create(#[from] CreateError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error(transparent)]
    Rescue(#[from] RescueError),
    #[error("cannot copy the files of messages")]
    Files(#[from] MirrorError),
    #[error("cannot read the user keys")]
    Keys(#[from] SecretError),
    #[error("the user keys beside this configuration are not the cluster's current ones")]
    OldKeys(#[source] Box<BackupRestoreError>),
    #[error(transparent)]
    Settings(#[from] ConfigError),
}

impl NightlyError {
    pub(crate) fn is_lack_of_space(&self) -> bool {
        let mut causes = std::iter::successors(Some(self as &(dyn Error + 'static)), |&error| error.source());
        let is_full = |cause: &(dyn Error + 'static)| {
            let kind = cause.downcast_ref::<io::Error>().map(io::Error::kind);
            matches!(kind, Some(io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded))
        };
        matches!(self, Self::Reserve { .. }) || causes.any(is_full)
    }
}

pub(super) fn disk(path: &Path) -> impl FnOnce(io::Error) -> NightlyError {
    move |source| NightlyError::Disk { path: path.to_owned(), source }
}
