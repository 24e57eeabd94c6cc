//! `campanile node start`.

use std::io::Read;
use std::path::Path;
use std::time::Duration;

use super::{disk, logging, panics};
use crate::shared::files::load_config_with_warnings;
use crate::shared::ownership::{DENIED, denied};
use crate::{Code, CommandFailure, Exit, Server};
use node_base::config::{ConfigProblem, NodeConfig};
use node_base::log_output;
use node_base::quoting::shell_quoted;

/// Maximum time for the node to stop after its standard input has ended.
const PARENT_GONE_GRACE: Duration = Duration::from_secs(10);

pub(crate) fn run(path: &Path, exit_with_stdin: bool, server: Server) -> Result<(), CommandFailure> {
    let (mut config, warnings) = load_config_with_warnings(path)?;
    config.file = Some(path.to_owned());
    let problems = config.check_files();
    if !problems.is_empty() {
        let message = format!("{} has problems with the files that it names", path.display());
        let failure = CommandFailure::new(Code::ConfiguredFiles, Exit::Configuration, message);
        if problems.iter().any(|problem| problem.message.contains(DENIED)) {
            return Err(denied(problems.iter().map(|it| &it.message).fold(failure, CommandFailure::detail), &config));
        }
        return Err(problems
            .iter()
            .flat_map(|problem| [Some(&problem.message), problem.help.as_ref()])
            .flatten()
            .fold(failure, CommandFailure::detail)
            .next(format!("campanile config check {}", shell_quoted(path.display()))));
    }
    logging::start(&config.log)?;
    warnings.iter().for_each(ConfigProblem::log);
    if exit_with_stdin {
        std::thread::Builder::new().name("stdin-watch".to_owned()).spawn(end_with_stdin).map_err(|error| {
            CommandFailure::new(Code::Node, Exit::Failed, "cannot watch standard input").because(&error)
        })?;
    }
    let node = config.node.id;
    let dir = config.node.data_dir.clone();
    let restart_command = format!("campanile node start --config {}", shell_quoted(path.display()));
    let data_dir = dir.clone();
    let is_alone = config.members().len() == 1;
    let start_command = restart_command.clone();
    let settings = std::sync::Arc::new(config.clone());
    let settings_at_failure = settings.clone();
    let disk_failed = Box::new(move |error: &storage::StorageError| {
        if error.to_string().contains(DENIED) {
            let failure = CommandFailure::new(Code::File, Exit::Configuration, format!("node {node}: {error}"));
            crate::shared::output::eprint(denied(failure, &settings_at_failure));
            std::process::exit(i32::from(Exit::Configuration as u8));
        }
        disk::exit_on_failure(error, node, &data_dir, &start_command)
    });
    panics::end_process_on_panic(dir.clone());
    (server.run)(config, disk_failed).inspect(|()| log_output::flush()).map_err(|error| {
        if error.chain().any(|cause| matches!(cause.downcast_ref(), Some(storage::OpenError::InUse { .. }))) {
            return runs_already(node, &dir, path);
        }
        if error.chain().any(|cause| cause.to_string().contains(DENIED)) {
            return denied_start(node, &error, &settings);
        }
        let (exit, code, next) = match disk::fault_of(&error) {
            Some(fault) => {
                let (exit, next) = disk::advice(fault, &dir, &restart_command);
                (exit, Code::Disk, next)
            }
            None if is_unfit(&error) => {
                let next = "check that this node's own data directory is mounted; if it is damaged: docs/operate/verify-data.md";
                (Exit::Unfit, Code::Node, next.to_owned())
            }
            None => {
                let next = "see the log lines above; campanile config check FILE checks the files";
                (Exit::Failed, Code::Node, next.to_owned())
            }
        };
        let causes = error.chain().skip(1).map(ToString::to_string);
        let next = if has_damaged_logs(&error) {
            format!(
                "put intact files back (docs/operate/verify-audit-logs.md), or begin new logs: campanile node repair --config {}",
                shell_quoted(path.display())
            )
        } else if is_alone && error.chain().any(|cause| matches!(cause.downcast_ref(), Some(storage::OpenError::Corrupt { .. }))) {
            format!("after a bad read, {restart_command}; otherwise restore a backup (docs/operate/verify-data.md)")
        } else if is_damaged(&error) && is_alone {
            format!(
                "after a bad read, {restart_command}; otherwise try campanile node repair --config {}, or restore a backup \
                 (docs/operate/verify-data.md)",
                shell_quoted(path.display())
            )
        } else if is_damaged(&error) {
            format!(
                "after a bad read, {restart_command}; otherwise it has lost data that it acknowledged, replace it: campanile node \
                 remove {node} --config FILE of another node, then campanile cluster join-token and node join \
                 (docs/operate/verify-data.md)"
            )
        } else if is_removed(&error) {
            "campanile cluster join-token (on another node) and campanile node join make this machine a new node; the \
             directory of the old one is of no further use, except for data/audit, and unless its history had diverged"
                .to_owned()
        } else if is_outgrown(&error) {
            format!("install the release that the other nodes run (campanile --version), then {restart_command}")
        } else if is_duplicate(&error) {
            format!(
                "this directory is a copy: to move the node here, stop the other process, then {restart_command}. To add a \
                 node, use campanile node join; to try something, restore a backup (docs/operate/nodes.md)"
            )
        } else {
            next
        };
        causes.fold(CommandFailure::new(code, exit, format!("node {node}: {error}")), CommandFailure::detail).next(next)
    })
}

fn denied_start(node: u64, error: &anyhow::Error, config: &NodeConfig) -> CommandFailure {
    let message = format!("node {node}: {error:#}");
    if error.chain().any(|cause| cause.to_string().starts_with("cannot listen")) {
        let next = "set AmbientCapabilities=CAP_NET_BIND_SERVICE in the systemd unit, or use a port from 1024 on";
        return CommandFailure::new(Code::Node, Exit::Failed, message).next(next);
    }
    denied(CommandFailure::new(Code::File, Exit::Configuration, message), config)
}

fn runs_already(node: u64, data_dir: &Path, config: &Path) -> CommandFailure {
    let dir = data_dir.display();
    CommandFailure::new(Code::Node, Exit::Failed, format!("node {node} is already running"))
        .detail(format_args!("another process uses {dir}: the node, or a command that compacts or repairs it"))
        .next(format!("campanile node health --config {}", shell_quoted(config.display())))
}

/// Returns true if each further start would fail for the same reason, until an operator has acted.
fn is_unfit(error: &anyhow::Error) -> bool {
    let is_others_data = |cause: &(dyn std::error::Error + 'static)| {
        use storage::OpenError::{Missing, OtherCluster, OtherNode, Unfinished, WrongKey};
        matches!(
            cause.downcast_ref(),
            Some(OtherCluster { .. } | OtherNode { .. } | WrongKey { .. } | Missing { .. } | Unfinished { .. })
        )
    };
    is_removed(error)
        || is_damaged(error)
        || has_damaged_logs(error)
        || is_outgrown(error)
        || is_duplicate(error)
        || error.chain().any(is_others_data)
}

/// Returns true if the cluster does not know this node any more.
fn is_removed(error: &anyhow::Error) -> bool {
    matches!(
        error.chain().find_map(|cause| cause.downcast_ref()),
        Some(cluster::StartError::Removed { .. } | cluster::StartError::NotAMember { .. })
    )
}

/// Returns true if the cause is damage that no other node can repair.
fn is_damaged(error: &anyhow::Error) -> bool {
    let is_storage_damaged = error.chain().any(|cause| {
        cause.downcast_ref::<storage::StorageError>().is_some_and(|error| error.damage().is_some())
            || matches!(cause.downcast_ref(), Some(storage::OpenError::Corrupt { .. }))
    });
    is_storage_damaged
        || matches!(error.chain().find_map(|cause| cause.downcast_ref()), Some(cluster::StartError::Damaged { .. }))
}

fn has_damaged_logs(error: &anyhow::Error) -> bool {
    error.chain().find_map(|cause| cause.downcast_ref()).is_some_and(security::journal::SecurityOpenError::is_damage)
}

/// Returns true if this release is too old for the cluster.
fn is_outgrown(error: &anyhow::Error) -> bool {
    matches!(error.chain().find_map(|cause| cause.downcast_ref()), Some(cluster::StartError::Outgrown { .. }))
}

/// Returns true if another process of this node runs, with a copy of its directory.
fn is_duplicate(error: &anyhow::Error) -> bool {
    matches!(error.chain().find_map(|cause| cause.downcast_ref()), Some(cluster::StartError::Duplicate { .. }))
}

/// Stops this process when standard input ends, by SIGTERM. Exits if that takes too long.
fn end_with_stdin() {
    let mut input = std::io::stdin().lock();
    let mut buffer = [0; 256];
    while input.read(&mut buffer).is_ok_and(|bytes| bytes > 0) {}
    tracing::info!(target: "campanile::cli::node_start", "standard input was closed: exiting");
    let own = rustix::process::getpid();
    if let Err(error) = rustix::process::kill_process(own, rustix::process::Signal::TERM) {
        tracing::warn!(target: "campanile::cli::node_start", %error, "cannot send SIGTERM to this process");
    }
    std::thread::sleep(PARENT_GONE_GRACE);
    log_output::flush();
    std::process::exit(i32::from(Exit::Failed as u8));
}
