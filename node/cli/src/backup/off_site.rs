//! Hands a new backup to the operator's program, which copies it off site (ADR 182). There are two slots, and the
//! program gets the same one until it succeeds, so the other one is always whole.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::process::{Child, Command};
use tokio::time::timeout;

/// No backup can be made during a copy, so one that hangs must end before the next night.
pub(crate) const COPY_TIMEOUT: Duration = Duration::from_secs(12 * 3_600);
/// The exit code with which a program refuses the slot of its last finished copy. Only the program can know that slot
/// once the disk with the backups is lost.
const WANTS_OTHER_SLOT: i32 = 200;

#[derive(Debug, thiserror::Error)]
pub(crate) enum OffSiteError {
    #[error("cannot start {}", program.display())]
    Start { program: PathBuf, source: io::Error },
    #[error("{} has failed ({status})", program.display())]
    Failed { program: PathBuf, status: ExitStatus },
    #[error("{} was stopped after {} hours", program.display(), within.as_secs() / 3_600)]
    TimedOut { program: PathBuf, within: Duration },
    #[error("cannot use {}", path.display())]
    Slot { path: PathBuf, source: io::Error },
}

/// Ends the program with all that it has started, which would otherwise go on writing without the lock.
struct CopyProcess(Child);

impl Drop for CopyProcess {
    fn drop(&mut self) {
        // A program that has ended has no id.
        if let Some(group) = self.0.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

/// Runs `PROGRAM BACKUP SLOT CLUSTER`, and returns the slot. The caller holds the lock of `dir`, which has the backups.
/// The program is killed if it takes longer than `within`, or if the future is dropped.
pub(crate) async fn copy_off_site(
    program: &Path,
    dir: &Path,
    cluster: &str,
    backup: &Path,
    within: Duration,
) -> Result<&'static str, OffSiteError> {
    let path = dir.join(format!("{cluster}.slot"));
    let unusable = |source| OffSiteError::Slot { path: path.clone(), source };
    let [mut slot, other] = match fs::read(&path) {
        Ok(whole) if whole.starts_with(b"a") => ["b", "a"],
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(unusable(error)),
        _ => ["a", "b"],
    };
    let mut status = run_program(program, backup, slot, cluster, within).await?;
    if status.code() == Some(WANTS_OTHER_SLOT) {
        slot = other;
        status = run_program(program, backup, slot, cluster, within).await?;
    }
    if !status.success() {
        return Err(OffSiteError::Failed { program: program.to_owned(), status });
    }
    storage::place::replace(&path, format!("{slot}\n").as_bytes()).map_err(unusable)?;
    Ok(slot)
}

async fn run_program(
    program: &Path,
    backup: &Path,
    slot: &str,
    cluster: &str,
    within: Duration,
) -> Result<ExitStatus, OffSiteError> {
    let not_started = |source| OffSiteError::Start { program: program.to_owned(), source };
    let mut command = Command::new(program);
    command.arg(std::path::absolute(backup).map_err(not_started)?).args([slot, cluster]);
    // The standard output is for this command's own result.
    let child = command.stdin(Stdio::null()).stdout(io::stderr()).process_group(0).spawn().map_err(not_started)?;
    let mut process = CopyProcess(child);
    let ended = timeout(within, process.0.wait()).await;
    ended.map_err(|_| OffSiteError::TimedOut { program: program.to_owned(), within })?.map_err(not_started)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The shell is the program, and the script stands in the place of the backup.
    async fn copy_with(script: &str, dir: &Path, within: Duration) -> Result<&'static str, OffSiteError> {
        let file = dir.join("script");
        fs::write(&file, script).unwrap();
        copy_off_site(Path::new("/bin/sh"), dir, "cluster", &file, within).await
    }

    #[tokio::test]
    async fn a_program_that_refuses_a_slot_gets_the_other_one() {
        let dir = tempfile::tempdir().unwrap();
        let slot = copy_with("[ \"$1\" = b ] || exit 200", dir.path(), COPY_TIMEOUT).await;
        assert_eq!(slot.unwrap(), "b");
        let refused = copy_with("exit 200", dir.path(), COPY_TIMEOUT).await;
        assert!(matches!(refused, Err(OffSiteError::Failed { .. })), "{refused:?}");
        assert_eq!(copy_with("", dir.path(), COPY_TIMEOUT).await.unwrap(), "a");
    }

    #[tokio::test]
    async fn a_copy_that_hangs_fails_and_keeps_its_slot() {
        let dir = tempfile::tempdir().unwrap();
        let hung = copy_with("kill -STOP $$", dir.path(), Duration::from_millis(10)).await;
        assert!(matches!(hung, Err(OffSiteError::TimedOut { .. })), "{hung:?}");
        assert_eq!(copy_with("", dir.path(), COPY_TIMEOUT).await.unwrap(), "a");
    }
}
