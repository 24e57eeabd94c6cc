//! `campanile backup drill`.

use std::path::Path;

use serde_json::json;
use storage::backup::BackupManifest;

use super::args::DrillArgs;
use super::check::{BackupChoice, catalog, newest};
use super::failures::{backup_failure, interrupted, run_blocking};
use super::key::load_key;
use super::lacks;
use super::report::{made, summary, warn_of_limits};
use super::restore::{listen_for_signals, restore_failure};
use crate::backup::{CheckedBackup, DrillError, DrillOptions, FoundBackup, OpenedFiles, Proof, drill};
use crate::shared::output::{eprint, print, print_json};
use crate::{Code, CommandFailure, Exit};

/// Maximum number of differences in the output.
const LISTED_DIFFERENCES: usize = 20;

pub(super) async fn run(args: DrillArgs) -> Result<(), CommandFailure> {
    let key = load_key(&args.key)?;
    let catalog = catalog(&args.backups)?;
    if !args.json {
        eprint(format_args!("{}: verifying the backup", newest(&catalog)?.dir.display()));
    }
    let choice = BackupChoice { key: Some(key), people: args.people.clone(), files: args.files.clone() };
    let chosen = run_blocking(move || choice.check(&catalog)).await?;
    if args.files.is_none() && args.people.is_none() {
        chosen.checked.note_damage();
    }
    chosen.require_restorable(false)?;
    let lack = chosen.lack_failure();
    if !args.json {
        warn_of_limits(&chosen.checked);
    }
    let CheckedBackup { found, opened, verified, vault, files_dir, .. } = chosen.checked;
    let FoundBackup { messages: path, manifest, .. } = found;
    let (backup, vault) = opened.zip(vault).expect("a backup that can be restored is open");
    let options = DrillOptions {
        vault,
        nodes: args.nodes,
        conversations: args.conversations,
        files: files_dir.map(|dir| dir.0).filter(|dir| dir.exists()),
        scratch: args.scratch.clone().unwrap_or_else(std::env::temp_dir),
    };
    let mut interrupt = listen_for_signals()?;
    let on_step = |step: &str| {
        if !args.json {
            eprint(step);
        }
    };
    let proof = drill(backup, verified.gaps.clone(), options, &mut interrupt, on_step).await;
    let proof = proof.map_err(|error| failure(&error))?;
    if args.json {
        let mut backup_json = summary(&manifest, &path);
        backup_json["missing"] = lacks::as_json(&verified.gaps);
        print_json(&json!({
            "backup": backup_json, "nodes": args.nodes, "conversations": proof.conversations, "messages": proof.messages,
            "without_text": proof.without_text, "differences": proof.differences, "files": proof.files.as_ref().map(files_json),
            "waiting": proof.waiting,
            "seconds": {
                "restored": proof.restored_in.as_secs_f64(), "started": proof.started_in.as_secs_f64(),
                "read": proof.read_in.as_secs_f64(),
            },
        }));
    }
    if !proof.differences.is_empty() {
        return Err(difference_failure(&proof, &path));
    }
    if !args.json {
        print(report(&proof, &manifest, &path, args.nodes));
        print(format_args!("{} scheduled messages and reminders are pending, and can be decrypted", proof.waiting));
        print(describe_files(proof.files.as_ref(), verified.with_files + proof.waiting_with_files));
    }
    lack.map_or(Ok(()), Err)
}

fn files_json(files: &OpenedFiles) -> serde_json::Value {
    json!({ "opened": files.opened, "in_store": files.in_store, "missing": files.missing, "damaged": files.damaged.len() })
}

/// Describes which files were opened, and which were not.
fn describe_files(files: Option<&OpenedFiles>, with_files: u64) -> String {
    if with_files == 0 {
        return "no message has a file".to_owned();
    }
    let Some(OpenedFiles { opened, in_store: stored, missing, .. }) = files else {
        let messages = lacks::message_count(with_files);
        return format!("the files of {messages} were not checked: specify their copy with --files DIR");
    };
    let stored =
        if *stored > 0 { format!("; {stored} are in the S3 store, which was not read") } else { String::new() };
    let missing = match missing {
        0 => String::new(),
        count => format!(
            "; {count} are not in the copy: it is older than their messages, or the messages were deleted since"
        ),
    };
    format!("{opened} files of these messages can be decrypted{stored}{missing}")
}

fn report(proof: &Proof, manifest: &BackupManifest, path: &Path, nodes: u16) -> String {
    format!(
        "{} of {} can be restored: it was restored to {nodes} node(s) and read\n\
         {} shards of every node had the recorded digest\n\
         {} conversations with {} messages and edits are unchanged; {} of those have no text, because they were recalled or \
         their author's keys were destroyed\n\
         restored in {:.1} s, started in {:.1} s, read in {:.1} s; the restored cluster is removed",
        path.display(),
        made(manifest),
        proof.shards,
        proof.conversations,
        proof.messages,
        proof.without_text,
        proof.restored_in.as_secs_f64(),
        proof.started_in.as_secs_f64(),
        proof.read_in.as_secs_f64(),
    )
}

fn difference_failure(proof: &Proof, path: &Path) -> CommandFailure {
    let message =
        format!("{} was restored, but has {} difference(s) from the backup", path.display(), proof.differences.len());
    let failure = CommandFailure::new(Code::BackupDrill, Exit::Failed, message);
    let failure = proof.differences.iter().take(LISTED_DIFFERENCES).fold(failure, CommandFailure::detail);
    if proof.differences.iter().all(|difference| difference.contains("audit log")) {
        return failure
            .next("campanile audit verify shows whether the nodes have this damage. Repair it, and make a new backup");
    }
    failure.next("is this the newest copy of user keys (--people)? If so, try another backup, and create a new one")
}

fn failure(error: &DrillError) -> CommandFailure {
    match error {
        DrillError::Restore(error) => restore_failure(error),
        DrillError::Backup(error) => backup_failure(error),
        DrillError::Interrupted => interrupted(),
        DrillError::Environment { name } => CommandFailure::new(Code::Argument, Exit::Usage, error.to_string())
            .next(format!("env -u {name} campanile backup drill ...")),
        DrillError::Files { .. } => CommandFailure::new(Code::File, Exit::Configuration, error.to_string())
            .because(error)
            .next("campanile backup files makes one"),
        DrillError::Scratch(_) => CommandFailure::new(Code::Backup, Exit::Failed, error.to_string())
            .because(error)
            .next("name another directory with --scratch"),
        _ => CommandFailure::new(Code::BackupDrill, Exit::Failed, error.to_string())
            .because(error)
            .detail("nothing is left behind"),
    }
}
