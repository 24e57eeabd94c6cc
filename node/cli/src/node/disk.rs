//! Explains a disk that is full, read-only or broken when a node does not start or has to stop because of it.

use std::panic::PanicHookInfo;
use std::path::Path;

use storage::{DiskFault, OpenError, StorageError};

use crate::shared::output;
use crate::{Code, CommandFailure, Exit};
use node_base::quoting::shell_quoted;
use node_control::volume::NoDiskSpace;
use node_control::volume::{fullest_volume, read_only_volume};

pub(super) const RESTORE: &str =
    "replace the node, or restore a backup if it is the only one (docs/operate/verify-data.md)";

/// sled panics at some kinds of damage in its file. Each further start would end the same way, so this says so.
pub(super) fn explain_panic_of_database(panic: &PanicHookInfo<'_>, data_dir: &Path) -> Option<CommandFailure> {
    let place = panic.location().filter(|place| place.file().contains("/sled-") && storage::is_opening_database())?;
    let message = format!("{} is damaged", data_dir.join("db/db").display());
    let cause = format!("{place}: {}", panic.payload_as_str().unwrap_or("the database cannot be read"));
    Some(CommandFailure::new(Code::Damaged, Exit::Unfit, message).detail(cause).next(RESTORE))
}

/// Returns the disk's fault if it is the cause of a failed start.
pub(super) fn fault_of(error: &anyhow::Error) -> Option<DiskFault> {
    error.chain().find_map(|cause| {
        let opening = cause.downcast_ref::<OpenError>().and_then(OpenError::fault);
        opening.or_else(|| cause.is::<NoDiskSpace>().then_some(DiskFault::Full))
    })
}

/// The exit code, and what to do next. `start_command` starts the node. The database may be on another volume than the
/// rest of the data directory, so the one with the fault is named.
pub(super) fn advice(fault: DiskFault, data_dir: &Path, start_command: &str) -> (Exit, String) {
    let place = match fault {
        DiskFault::Full => fullest_volume(data_dir).ok().map(|fullest| fullest.dir),
        DiskFault::ReadOnly => read_only_volume(data_dir),
        DiskFault::Broken => None,
    };
    let dir = shell_quoted(place.as_deref().unwrap_or(data_dir).display());
    match fault {
        DiskFault::Full => {
            (Exit::DiskFull, format!("free space on the volume of {dir} (df -h {dir}), then: {start_command}"))
        }
        DiskFault::ReadOnly => (
            Exit::DiskFull,
            format!(
                "find the cause (dmesg), mount the volume of {dir} for writing (mount -o remount,rw), then: {start_command}"
            ),
        ),
        DiskFault::Broken => (
            Exit::Disk,
            format!("check the disk of {dir} (dmesg, smartctl) before you restart the node: {start_command}"),
        ),
    }
}

/// Ends the process after a failed write. The next start checks what was written.
pub(super) fn exit_on_failure(error: &StorageError, node: u64, dir: &Path, start_command: &str) -> ! {
    let fault = match error {
        StorageError::Failed { fault, .. } => *fault,
        _ => DiskFault::Broken,
    };
    tracing::error!(target: "campanile::cli::node_disk", event = "storage_failed", %error, ?fault, "cannot write to the disk: exiting");
    let (exit, next) = advice(fault, dir, start_command);
    output::eprint(CommandFailure::new(Code::Disk, exit, format!("node {node}: {error}")).next(next));
    std::process::exit(i32::from(exit as u8));
}
