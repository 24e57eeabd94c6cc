//! `campanile backup run` and `campanile backup prune`.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal};
use std::path::Path;

use serde_json::json;

use super::args::{PruneArgs, RunArgs};
use super::failures::{backup_failure, create_failure, interrupted_backup, report_all};
use super::key::load_key;
use super::lacks;
use super::note::{note_backup, note_failed_copy};
use super::report::{WITHOUT_MAJORITY, sizes, summary, warn_of_moments};
use super::rescue::rescue_failure;
use super::restore::listen_for_signals;
use crate::backup::{
    self, CreateProgress, MirrorError, NightlyBackup, NightlyError, NightlyOptions, NightlySource, Rotation, back_up,
};
use crate::shared::admin::{admin_failure, client_from_config};
use crate::shared::files::{load_config, load_keys};
use crate::shared::output::{eprint, print, print_json, print_result};
use crate::{Code, CommandFailure, Exit};
use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use node_control::backups::BackupPart;
use node_control::client::AdminClient;

pub(super) async fn run(args: RunArgs) -> Result<(), CommandFailure> {
    let key = load_key(&args.key)?;
    let config = load_config(&args.config)?;
    let keys = load_keys(&config)?;
    let (_, admin) = client_from_config(&args.config, args.token_file.as_deref())?;
    let admin = match &args.admin {
        Some(address) => admin.for_node(&by_number(address).await)?,
        None => admin,
    };
    let shows_progress = io::stderr().is_terminal() && !args.json;
    let progress = |progress: CreateProgress<'_>| match progress {
        CreateProgress::Copied { shard, shards } if shows_progress => eprint(format_args!("shard {shard} of {shards}")),
        CreateProgress::Retry { error } if shows_progress => eprint(format_args!("{error}; retrying")),
        _ => {}
    };
    let options = NightlyOptions {
        source: NightlySource::Running(&admin),
        config_file: &args.config,
        config: &config,
        keys: &keys,
        key: &key,
        dir: &args.to,
        keep: Some(args.keep.rule()),
        with_bucket: !args.without_bucket,
        full: args.full,
        accept_loss: args.accept_loss,
    };
    let mut interrupt = listen_for_signals()?;
    let not_made = |error| failure(&error, &args.to).detail("no backup was made, and none was removed");
    let _lock = backup::lock(&args.to).map_err(not_made)?;
    let (made, rotation) = tokio::select! {
        made = Box::pin(back_up(&options, progress)) => match made {
            Ok(made) => made,
            Err(error) => return Err(with_way_out(not_made(error), &admin).await),
        },
        () = interrupt.signalled() => return Err(interrupted_backup()),
    };
    let parts = [(BackupPart::Messages, made.has_all_messages()), (BackupPart::Files, made.has_all_files())];
    let parts = parts.into_iter().filter(|(_, is_complete)| *is_complete).map(|(part, _)| part);
    note_backup(&admin, parts.chain([BackupPart::Keys, BackupPart::Settings])).await;
    lacks::warn_of_damaged_logs(&made.damaged_logs);
    warn_of_strays(&rotation);
    let copied = tokio::select! {
        copied = copy(&args, &config, &made.dir) => copied,
        () = interrupt.signalled() => Err(not_copied(&made.dir).detail("interrupted")),
    };
    match &copied {
        Ok(None) if backup::is_on_own_disk(&args.to, &config) => {}
        Ok(_) => note_backup(&admin, [BackupPart::Elsewhere]).await,
        Err(_) => note_failed_copy(&admin).await,
    }
    report(&made, &rotation, copied.as_ref().ok().copied().flatten(), &args);
    let removal = rotation.error.as_ref().map(|error| removal_failure(error, &made.dir));
    report_all(lacks(&made).into_iter().chain(removal).chain(copied.err()))
}

async fn with_way_out(failure: CommandFailure, admin: &AdminClient) -> CommandFailure {
    match admin.status().await {
        Ok(status) if status.cluster.lacks_majority() => failure.next(WITHOUT_MAJORITY),
        _ => failure,
    }
}

/// Returns the slot that has the backup now, if the operator has named a program.
async fn copy(args: &RunArgs, config: &NodeConfig, made: &Path) -> Result<Option<&'static str>, CommandFailure> {
    // An empty variable switches the copy off.
    let Some(program) = args.copy_with.as_ref().filter(|program| !program.is_empty()) else { return Ok(None) };
    let copied =
        backup::copy_off_site(Path::new(program), &args.to, &config.cluster.id, made, backup::COPY_TIMEOUT).await;
    copied.map(Some).map_err(|error| not_copied(made).because(&error))
}

fn not_copied(made: &Path) -> CommandFailure {
    let message = format!("the backup {} was made, but not copied off site", made.display());
    CommandFailure::new(Code::Backup, Exit::Failed, message)
        .next("fix the copy program, and run this command again. A copy that had finished earlier is intact")
}

/// Describes what a new backup lacks, and what the cluster has lost.
fn lacks(made: &NightlyBackup) -> Vec<CommandFailure> {
    let lack = |message: String| CommandFailure::new(Code::BackupLacks, Exit::Failed, message);
    let unreached = made.mirrored.incomplete.then(|| {
        lack("the backup was made, but not all nodes were reached, so it may lack files".to_owned())
            .next("start all nodes: the next backup has the files, too")
    });
    let missing = lacks::of_files(&made.files.missing).map(|failure| {
        let damaged = made.mirrored.unreadable.iter().filter(|file| made.files.missing.contains_key(file));
        let damaged = damaged.map(|file| format!("the nodes have file {}, but it is damaged on their disks or in the S3 store", file.simple()));
        damaged.fold(failure, CommandFailure::detail).next(
            "check that the nodes' data/files is mounted. If these files are permanently lost, run this command with --accept-loss",
        )
    });
    let unread = made.mirrored.bucket_error.as_ref().map(|reason| {
        lack(format!("the backup has only the names of some files, because {reason}"))
            .next("fix the S3 store or [bucket]: the next backup has the files, too")
    });
    let listed = made.mirrored.lost.iter().filter(|file| made.files.has_parts(file));
    let listed = listed.map(|file| (*file, "it is missing or damaged on the nodes or in the S3 store".to_owned()));
    let rescued = &listed.chain(made.files.rescued.clone()).collect::<BTreeMap<_, _>>();
    let lost = (!rescued.is_empty() && unreached.is_none()).then(|| {
        let message = format!("{} message files are missing on all nodes; the new backup has them from an earlier one", rescued.len());
        let from = shell_quoted(made.dir.display()).to_string();
        lacks::file_lines(rescued).into_iter().fold(lack(message), CommandFailure::detail).next(format!(
            "check that the nodes' data/files is mounted. If it is, run campanile cluster scrub, stop a node that lacks files, and \
             restore them: campanile node repair --config FILE --backup {from} --key FILE"
        ))
    });
    let logs = lacks::of_logs(made.missing_logs.as_deref());
    [lacks::failure_of_new(&made.gaps), unreached, unread, missing, lost, logs].into_iter().flatten().collect()
}

fn warn_of_strays(rotation: &Rotation) {
    rotation.warnings.iter().for_each(|warning| eprint(format_args!("warning: {warning}")));
}

pub(super) fn prune(args: &PruneArgs) -> Result<(), CommandFailure> {
    let cluster = load_config(&args.config)?.cluster.id;
    let rotation = backup::prune(&args.to, &cluster, args.keep.rule()).map_err(|error| failure(&error, &args.to))?;
    warn_of_strays(&rotation);
    let Rotation { kept, removed, error, .. } = &rotation;
    print_result(args.json, &json!({ "kept": kept, "removed": removed }), || {
        let names: String = removed.iter().map(|dir| format!("removed {}\n", dir.display())).collect();
        format!(
            "{names}{kept} backups of this cluster kept, {} removed\nnext: campanile backup run --help",
            removed.len()
        )
    })?;
    error.as_ref().map_or(Ok(()), |error| Err(failure(error, &args.to)))
}

/// Replaces a host name by its address: a node's certificate names the address of its machine or pod.
async fn by_number(url: &str) -> String {
    let Some((host, port)) =
        url.strip_prefix("https://").and_then(|address| address.trim_end_matches('/').rsplit_once(':'))
    else {
        return url.to_owned();
    };
    let Ok(port) = port.parse::<u16>() else { return url.to_owned() };
    let found = tokio::net::lookup_host((host, port)).await.ok().and_then(|mut found| found.next());
    found.map_or_else(|| url.to_owned(), |address| format!("https://{address}"))
}

/// Only warns without a terminal, because cron mails every word. The system's journal gets one line.
fn report(made: &NightlyBackup, rotation: &Rotation, slot: Option<&str>, args: &RunArgs) {
    if args.json {
        let mut output = summary(&made.manifest, &made.dir);
        output["messages"] = json!(made.messages);
        output["missing"] = lacks::as_json(&made.gaps);
        output["damaged_audit_logs"] = json!(made.damaged_logs);
        output["files"] = json!({
            "files": made.files.count(), "copied": made.mirrored.copied, "complete": made.has_all_files(),
            "missing": made.files.missing, "only_in_backups": made.files.rescued, "accepted_as_lost": made.files.accepted(),
        });
        output["kept"] = json!(rotation.kept);
        output["removed"] = json!(rotation.removed);
        output["copied_to"] = json!(slot);
        return print_json(&output);
    }
    warn_of_moments(&made.manifest);
    let has_terminal = io::stdout().is_terminal();
    if !has_terminal && std::env::var_os("JOURNAL_STREAM").is_none() {
        return;
    }
    print(format_args!(
        "{}: {} messages ({}), {} files ({} new), user keys and settings; {} backups kept, {} removed{}",
        made.dir.display(),
        made.messages,
        sizes(&made.manifest),
        made.files.count(),
        made.mirrored.copied,
        rotation.kept,
        rotation.removed.len(),
        slot.map(|slot| format!("; copied to slot {slot}")).unwrap_or_default(),
    ));
    if has_terminal {
        let (to, key) = (shell_quoted(args.to.display()), shell_quoted(args.key.display()));
        print(format_args!(
            "next: campanile backup drill {to} --key {key} tests it; keep the key in two other places, too"
        ));
    }
}

fn removal_failure(error: &NightlyError, made: &Path) -> CommandFailure {
    let message = format!("the backup {} was made, but older ones could not be removed", made.display());
    CommandFailure::new(Code::Backup, Exit::Failed, message)
        .because(error)
        .next("make them removable: they may have the keys of erased users. The next backup tries again")
}

pub(super) fn failure(error: &NightlyError, dir: &Path) -> CommandFailure {
    let message = error.to_string();
    let to = shell_quoted(dir.display());
    let failure = match error {
        NightlyError::NoDirectory { .. } => {
            return CommandFailure::new(Code::File, Exit::Configuration, message)
                .next(format!("connect its disk, or make the directory: mkdir -m 700 {to}"));
        }
        NightlyError::Busy { .. } => {
            return CommandFailure::new(Code::Backup, Exit::Unreachable, message)
                .next("try again when that backup has finished");
        }
        NightlyError::OldKeys(_) => CommandFailure::new(Code::Backup, Exit::Failed, message)
            .because(error)
            .next("name the configuration of a running node with --config"),
        NightlyError::Create(error) => create_failure(error),
        NightlyError::Rescue(error) => rescue_failure(error),
        NightlyError::Files(MirrorError::Admin(error)) => admin_failure(error),
        NightlyError::Backup(error) => backup_failure(error),
        NightlyError::Keys(error) => CommandFailure::of_file(error),
        NightlyError::Settings(error) => CommandFailure::of_file(error),
        // Backups that root has made stay root's, so that a node cannot change them.
        NightlyError::Disk { path, source }
            if source.kind() == io::ErrorKind::PermissionDenied && path.starts_with(dir) =>
        {
            CommandFailure::new(Code::Backup, Exit::Failed, message).because(error).next(format!(
                "run this as the user who made the earlier backups (ls -l {to}), or give them to this user with chown -R"
            ))
        }
        NightlyError::Disk { .. } | NightlyError::Reserve { .. } | NightlyError::Files(_) => {
            CommandFailure::new(Code::Backup, Exit::Failed, message).because(error)
        }
    };
    match error.is_lack_of_space() {
        true => {
            failure.next(format!("use another disk, or make room in {to}: campanile backup prune removes old backups"))
        }
        false => failure,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backups_of_another_user_are_named_as_the_cause() {
        let error = NightlyError::Disk { path: "backups/lock".into(), source: io::ErrorKind::PermissionDenied.into() };
        assert!(failure(&error, Path::new("backups")).next.unwrap().contains("ls -l backups"));
    }

    #[test]
    fn a_removal_that_failed_does_not_deny_the_backup() {
        let error = NightlyError::Disk { path: "old".into(), source: io::ErrorKind::PermissionDenied.into() };
        let text = removal_failure(&error, Path::new("new")).to_string();
        assert!(text.contains("the backup new was made") && text.contains("cannot write old"), "{text}");
    }
}
