//! `campanile backup drill`.

use std::path::Path;

use serde_json::json;
use storage::backup::{Backup, BackupManifest};

use super::backup_args::DrillArgs;
use super::backup_commands::{
    backup_failure, damaged, examine, interrupted, load_key, run_blocking, summary, warn_of_moments,
};
use super::backup_restore::{listen_for_signals, load_vault, people_file, restore_failure};
use super::output::{eprint, print, print_json};
use super::{Code, CommandFailure, Exit, backup_lacks};
use crate::backup::{BackupParts, DrillError, DrillOptions, OpenedFiles, Proof, drill};

/// Maximum number of differences in the output.
const LISTED_DIFFERENCES: usize = 20;

pub(super) async fn run(args: DrillArgs) -> Result<(), CommandFailure> {
    let key = load_key(&args.key)?;
    let parts = BackupParts::find(&args.backups).map_err(|error| backup_failure(&error))?;
    let path = parts.messages.clone();
    if !args.json {
        eprint(format_args!("{}: verifying the backup", path.display()));
    }
    let dir = path.clone();
    let backup_key = key.clone();
    let (manifest, verified) = run_blocking(move || examine(&dir, Some(&backup_key))).await?;
    if !verified.damages.is_empty() {
        return Err(damaged(&verified.damages));
    }
    let options = DrillOptions {
        vault: load_vault(people_file(args.people.as_deref(), &parts)?, &key, &manifest)?,
        nodes: args.nodes,
        conversations: args.conversations,
        files: args.files.clone().or(parts.files),
        scratch: args.scratch.clone().unwrap_or_else(std::env::temp_dir),
    };
    let backup = Backup::open(&path, &key).map_err(|error| backup_failure(&error))?;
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
        backup_json["missing"] = backup_lacks::as_json(&verified.gaps);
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
        print(format_args!("{} scheduled messages and reminders wait, and can be decrypted", proof.waiting));
        print(describe_files(proof.files.as_ref(), verified.with_files + proof.waiting_with_files));
        warn_of_moments(&manifest);
    }
    backup_lacks::failure(&verified.gaps).map_or(Ok(()), Err)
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
        let messages = backup_lacks::message_count(with_files);
        return format!("the files of {messages} were not checked: name their copy with --files DIR");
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
        manifest.created,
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
        format!("{} was restored, but {} things differ from the backup", path.display(), proof.differences.len());
    let failure = CommandFailure::new(Code::BackupDrill, Exit::Failed, message);
    let failure = proof.differences.iter().take(LISTED_DIFFERENCES).fold(failure, CommandFailure::detail);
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
