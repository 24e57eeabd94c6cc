//! `campanile backup run`.

use std::error::Error;
use std::io::{self, IsTerminal};
use std::path::Path;

use serde_json::json;

use super::backup_args::RunArgs;
use super::backup_commands::{
    backup_failure, create_failure, interrupted_backup, load_key, sizes, summary, warn_of_moments,
};
use super::backup_note::note_backup;
use super::backup_restore::listen_for_signals;
use super::cluster_status::{admin_failure, client_from_config};
use super::output::{eprint, print, print_json};
use super::{Code, CommandFailure, Exit, backup_lacks, load_config, load_keys};
use crate::backup::{CreateProgress, KeepRule, MirrorError, NightlyBackup, NightlyError, NightlyOptions, back_up};
use node_base::quoting::shell_quoted;
use node_control::backups::BackupPart;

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
        admin: &admin,
        config_file: &args.config,
        config: &config,
        keys: &keys,
        key: &key,
        dir: &args.to,
        keep: KeepRule { days: args.keep, weeks: args.keep_weekly, months: args.keep_monthly },
        with_bucket: !args.without_bucket,
        full: args.full,
    };
    let mut interrupt = listen_for_signals()?;
    let made = tokio::select! {
        made = Box::pin(back_up(&options, progress)) => made.map_err(|error| failure(&error, &args))?,
        () = interrupt.signalled() => return Err(interrupted_backup()),
    };
    let is_complete = made.gaps.is_empty();
    let parts = [(BackupPart::Messages, is_complete), (BackupPart::Files, !made.files.incomplete)];
    let parts = parts.into_iter().filter(|(_, is_complete)| *is_complete).map(|(part, _)| part);
    note_backup(&admin, parts.chain([BackupPart::Keys, BackupPart::Settings])).await;
    report(&made, &args);
    if let Some(missing) = backup_lacks::failure_of_new(&made.gaps) {
        return Err(missing);
    }
    if let Some(error) = &made.removal_error {
        return Err(removal_failure(error, &made.dir));
    }
    if made.files.incomplete {
        let message = "the backup was made, but not all nodes were reached, so it may lack files";
        return Err(CommandFailure::new(Code::BackupLacks, Exit::Failed, message)
            .next("start all nodes: the next backup has the files, too"));
    }
    Ok(())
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
fn report(made: &NightlyBackup, args: &RunArgs) {
    if args.json {
        let mut output = summary(&made.manifest, &made.dir);
        output["messages"] = json!(made.messages);
        output["missing"] = backup_lacks::as_json(&made.gaps);
        output["files"] =
            json!({ "files": made.files.files, "copied": made.files.copied, "complete": !made.files.incomplete });
        output["kept"] = json!(made.kept);
        output["removed"] = json!(made.removed);
        return print_json(&output);
    }
    warn_of_moments(&made.manifest);
    let has_terminal = io::stdout().is_terminal();
    if !has_terminal && std::env::var_os("JOURNAL_STREAM").is_none() {
        return;
    }
    print(format_args!(
        "{}: {} messages ({}), {} files ({} new), user keys and settings; {} backups kept, {} removed",
        made.dir.display(),
        made.messages,
        sizes(&made.manifest),
        made.files.files,
        made.files.copied,
        made.kept,
        made.removed.len(),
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

fn failure(error: &NightlyError, args: &RunArgs) -> CommandFailure {
    let message = error.to_string();
    let to = shell_quoted(args.to.display());
    let failure = match error {
        NightlyError::NoDirectory { .. } => {
            return CommandFailure::new(Code::File, Exit::Configuration, message)
                .next(format!("connect its disk, or make the directory: mkdir -m 700 {to}"));
        }
        NightlyError::Busy { .. } => {
            return CommandFailure::new(Code::Backup, Exit::Unreachable, message)
                .next("try again when that one is complete");
        }
        NightlyError::Create(error) => create_failure(error),
        NightlyError::Files(MirrorError::Admin(error)) => admin_failure(error),
        NightlyError::Backup(error) => backup_failure(error),
        NightlyError::Keys(error) => CommandFailure::of_file(error),
        NightlyError::Settings(error) => CommandFailure::of_file(error),
        NightlyError::Disk { .. } | NightlyError::Files(_) => {
            CommandFailure::new(Code::Backup, Exit::Failed, message).because(error)
        }
    };
    let failure = failure.detail("no backup was made, and none was removed");
    match is_disk_full(error) {
        true => failure.next(format!("make room in {to}, or keep fewer backups (--keep)")),
        false => failure,
    }
}

fn is_disk_full(error: &(dyn Error + 'static)) -> bool {
    let mut causes = std::iter::successors(Some(error), |&error| error.source());
    causes.any(|cause| {
        let kind = cause.downcast_ref::<io::Error>().map(io::Error::kind);
        matches!(kind, Some(io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removal_that_failed_does_not_deny_the_backup() {
        let error = NightlyError::Disk { path: "old".into(), source: io::ErrorKind::PermissionDenied.into() };
        let text = removal_failure(&error, Path::new("new")).to_string();
        assert!(text.contains("the backup new was made") && text.contains("cannot write old"), "{text}");
    }
}
