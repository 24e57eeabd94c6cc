//! Explains why a command of `campanile backup` has failed.

use storage::backup::BackupError;

use crate::backup::CreateError;
use crate::shared::admin::admin_failure;
use crate::shared::output::eprint;
use crate::{Code, CommandFailure, Exit};

const RESUMES: &str = "the next run resumes from what was copied, unless you pass --full";

pub(super) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, CommandFailure> + Send + 'static,
) -> Result<T, CommandFailure> {
    let join_failure =
        |error: tokio::task::JoinError| CommandFailure::new(Code::Backup, Exit::Failed, error.to_string());
    tokio::task::spawn_blocking(work).await.map_err(join_failure)?
}

/// The exit code is that of the first failure, and the operator reads all.
pub(super) fn report_all(mut failures: impl Iterator<Item = CommandFailure>) -> Result<(), CommandFailure> {
    let Some(first) = failures.next() else { return Ok(()) };
    failures.for_each(eprint);
    Err(first)
}

pub(super) fn create_failure(error: &CreateError) -> CommandFailure {
    match error {
        CreateError::Admin(error) => admin_failure(error),
        CreateError::Backup(error) => backup_failure(error),
        CreateError::OtherCluster { .. } => CommandFailure::new(Code::Argument, Exit::Configuration, error.to_string()),
        CreateError::Failed { .. }
        | CreateError::AuditLogs(_)
        | CreateError::CutShort { .. }
        | CreateError::NoNodeReached { .. }
        | CreateError::Behind { .. }
        | CreateError::CutLost { .. }
        | CreateError::MissingTexts { .. } => CommandFailure::new(Code::Backup, Exit::Failed, error.to_string())
            .detail(RESUMES)
            .next("check that node's log, then try again, or name another node with --config"),
    }
}

pub(super) fn backup_failure(error: &BackupError) -> CommandFailure {
    let message = error.to_string();
    match error {
        BackupError::Exists { .. } | BackupError::Busy { .. } => {
            CommandFailure::new(Code::DirectoryExists, Exit::Failed, message).next("name another directory")
        }
        BackupError::WrongKey => CommandFailure::new(Code::BackupKey, Exit::Configuration, message),
        BackupError::None { .. } => CommandFailure::new(Code::File, Exit::Configuration, message)
            .next("name a backup, or a directory with backups: campanile backup create makes one"),
        BackupError::Damaged(_) => CommandFailure::new(Code::BackupDamaged, Exit::Failed, "the backup is damaged")
            .detail(message)
            .detail("backups share unchanged files, so make the next one with --full")
            .next("use another copy, or another backup"),
        BackupError::Manifest { .. } | BackupError::NotABackup { .. } => {
            CommandFailure::new(Code::BackupDamaged, Exit::Failed, message).next("use another copy, or another backup")
        }
        _ => CommandFailure::new(Code::Backup, Exit::Failed, message).because(error),
    }
}

pub(super) fn interrupted() -> CommandFailure {
    CommandFailure::new(Code::Backup, Exit::Failed, "interrupted").detail("nothing is left behind")
}

pub(super) fn interrupted_backup() -> CommandFailure {
    CommandFailure::new(Code::Backup, Exit::Failed, "interrupted").detail(RESUMES)
}
