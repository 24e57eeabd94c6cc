//! Hands a new backup to the operator's program, which copies it off site (ADR 182). There are two slots, and the
//! program gets the same one until it succeeds, so the other one is always whole.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::process::{Child, Command};

#[derive(Debug, thiserror::Error)]
pub(crate) enum OffSiteError {
    #[error("cannot start {}", program.display())]
    Start { program: PathBuf, source: io::Error },
    #[error("{} has failed ({status})", program.display())]
    Failed { program: PathBuf, status: ExitStatus },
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
/// The program is killed if the future is dropped.
pub(crate) async fn copy_off_site(
    program: &Path,
    dir: &Path,
    cluster: &str,
    backup: &Path,
) -> Result<&'static str, OffSiteError> {
    let path = dir.join(format!("{cluster}.slot"));
    let unusable = |source| OffSiteError::Slot { path: path.clone(), source };
    let slot = match fs::read(&path) {
        Ok(whole) if whole.starts_with(b"a") => "b",
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(unusable(error)),
        _ => "a",
    };
    let not_started = |source| OffSiteError::Start { program: program.to_owned(), source };
    let mut command = Command::new(program);
    command.arg(std::path::absolute(backup).map_err(not_started)?).args([slot, cluster]);
    // The standard output is for this command's own result.
    let child = command.stdin(Stdio::null()).stdout(io::stderr()).process_group(0).spawn().map_err(not_started)?;
    let status = CopyProcess(child).0.wait().await.map_err(not_started)?;
    if !status.success() {
        return Err(OffSiteError::Failed { program: program.to_owned(), status });
    }
    storage::place::replace(&path, format!("{slot}\n").as_bytes()).map_err(unusable)?;
    Ok(slot)
}
