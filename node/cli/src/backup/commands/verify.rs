//! `campanile backup verify`.

use serde_json::json;

use super::args::BackupVerifyArgs;
use super::check::{BackupChoice, ChosenBackup, catalog};
use super::key::load_key;
use super::lacks;
use super::report::{cuts, made, summary, warn_of_limits};
use crate::CommandFailure;
use crate::backup::CheckedBackup;
use crate::shared::output::{print, print_json};

pub(super) fn run(args: &BackupVerifyArgs) -> Result<(), CommandFailure> {
    let key = args.key.as_deref().map(load_key).transpose()?;
    let choice = BackupChoice { key, people: None, files: None };
    let chosen = choice.check(&catalog(&args.backup)?)?;
    let checked = &chosen.checked;
    checked.note_damage();
    if args.json {
        print_json(&as_json(&chosen));
    }
    if let Some(failure) = chosen.damage_failure().or_else(|| chosen.lack_failure()) {
        return Err(failure);
    }
    if !args.json {
        warn_of_limits(checked);
        print(cuts(&checked.found.manifest));
        print(format_args!("\n{}", report(checked)));
        unchecked(&chosen).iter().for_each(|part| print(format_args!("not checked: {part}")));
    }
    Ok(())
}

fn as_json(chosen: &ChosenBackup) -> serde_json::Value {
    let checked = &chosen.checked;
    let mut output = summary(&checked.found.manifest, &checked.found.messages);
    output["opened"] = json!(checked.opened.is_some());
    output["damages"] = chosen.damages_json();
    output["files"] = json!(checked.intact_files.len());
    output["missing_files"] = json!(checked.missing_files);
    output["not_checked"] = json!(unchecked(chosen));
    if checked.opened.is_some() {
        output["messages"] = json!(checked.verified.messages);
        output["messages_with_files"] = json!(checked.verified.with_files);
        output["missing"] = lacks::as_json(&checked.verified.gaps);
    }
    output
}

fn report(checked: &CheckedBackup) -> String {
    let CheckedBackup { found, verified, intact_files, accepted_files, .. } = checked;
    let messages = lacks::message_count(verified.messages);
    let state = match (&checked.opened, found.is_whole()) {
        (Some(_), true) => {
            let files = intact_files.len() - checked.in_bucket;
            format!("is complete: {messages}, {files} files, user keys and settings can be restored")
        }
        (Some(_), false) => {
            format!("is complete: every chunk decrypts, all shards match the manifest, and it has {messages}")
        }
        (None, _) => "is unchanged: every listed file matches its checksum".to_owned(),
    };
    let accepted = match accepted_files.len() {
        0 => String::new(),
        count => format!("\nit lacks {count} files of messages, whose loss was accepted"),
    };
    format!(
        "backup {} of {} in {} {state}{accepted}",
        found.manifest.backup,
        made(&found.manifest),
        found.dir.display()
    )
}

fn unchecked(chosen: &ChosenBackup) -> Vec<String> {
    let checked = &chosen.checked;
    let mut parts = Vec::new();
    let has_key = checked.opened.is_some();
    if !checked.found.is_whole() {
        parts.push("the user keys, which a restore needs: campanile keys copy copies them".to_owned());
        if !has_key || checked.verified.with_files > 0 {
            parts.push(
                "the files of messages, which are not in this backup: campanile backup files copies them".to_owned(),
            );
        }
    }
    match (has_key, checked.found.is_whole(), checked.is_listed) {
        (true, ..) => {}
        (false, false, _) => parts.push("the content, which needs --key".to_owned()),
        (false, true, true) => parts.push("the content and the user keys, which need --key".to_owned()),
        (false, true, false) => parts
            .push("the content, the user keys, the settings and the files of messages, which need --key".to_owned()),
    }
    if checked.found.is_whole() && !checked.is_listed {
        parts.push(
            "whether it lacked anything when it was made: it is from an earlier release, or has lost its manifest"
                .to_owned(),
        );
    }
    if checked.in_bucket > 0 {
        parts.push(format!(
            "{} files whose content is only in the S3 store: one that was deleted there cannot be restored",
            checked.in_bucket
        ));
    }
    parts.push("the signatures in the audit logs: campanile backup drill checks them".to_owned());
    parts.extend(chosen.earlier.iter().map(|dir| format!("the earlier backup {}", dir.display())));
    parts
}
