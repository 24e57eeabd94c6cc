//! `campanile node repair`.

use node_base::clock::unix_ms;
use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use serde_json::json;
use storage::audit::{AuditOptions, Day};
use storage::vault::Vault;
use storage::{Engine, OpenError, Texts};

use super::args::RepairArgs;
use super::disk::RESTORE;
use super::panics;
use crate::backup::commands::check::{BackupChoice, catalog};
use crate::backup::commands::key::load_key;
use crate::backup::commands::lacks;
use crate::backup::{CheckedBackup, NodeRepair, RepairError, RepairReport};
use crate::shared::files::{load_config, load_keys};
use crate::shared::output::{eprint, print_result};
use crate::{Code, CommandFailure, Exit};

pub(crate) fn run(args: &RepairArgs) -> Result<(), CommandFailure> {
    let config = load_config(&args.config)?;
    let keys = load_keys(&config)?;
    let vault = Vault::for_reading(config.vault_contents(&keys).map_err(|error| CommandFailure::of_file(&error))?);
    panics::end_process_on_panic(config.node.data_dir.clone());
    let engine = Engine::open(config.storage_options(&keys)).map_err(|error| open_failure(&error))?;
    let repaired = backup_of(args, &config).and_then(|backup| {
        let repair = NodeRepair {
            engine: &engine,
            node: config.node.id,
            shards: config.cluster.shards,
            data_dir: &config.node.data_dir,
            cluster_key: &keys.cluster,
            texts: &Texts::new(vault.clone()),
            backup: backup.as_ref(),
            accepted_ms: args.accept_loss.then(unix_ms),
            announce: &|lost| lacks::event_lines(lost).for_each(|line| eprint(format!("giving up {line}"))),
        };
        let cluster = config.cluster.id.clone();
        let logs =
            AuditOptions { dir: config.audit_dir(), cluster, node: config.node.id, key: keys.node.clone(), vault };
        repair.run(logs).map_err(|error| repair_failure(&error))
    });
    engine.close();
    let report = repaired?;
    print_result(args.json, &as_json(&report, args.accept_loss), || describe(&report, args))?;
    verdict(&report, args)
}

fn backup_of(args: &RepairArgs, config: &NodeConfig) -> Result<Option<CheckedBackup>, CommandFailure> {
    let Some((dir, key)) = args.backup.as_ref().zip(args.key.as_ref()) else { return Ok(None) };
    let choice = BackupChoice { key: Some(load_key(key)?), people: None, files: None };
    let chosen = choice.check(&catalog(dir)?)?;
    let found = &chosen.checked.found;
    if found.manifest.cluster != config.cluster.id {
        let message =
            format!("{} is a backup of cluster {}, not of this one", found.dir.display(), found.manifest.cluster);
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, message).next("name a backup of this cluster"));
    }
    // Another backup may have what this one has lost, so nothing is given up for it.
    match chosen.damage_failure() {
        Some(failure) if !args.accept_loss || chosen.checked.has_fatal_damage() => {
            Err(failure.next("name another backup. With --accept-loss, the repair takes what is intact in this one"))
        }
        _ => Ok(Some(chosen.checked)),
    }
}

fn open_failure(error: &OpenError) -> CommandFailure {
    let failure = CommandFailure::new(Code::Node, Exit::Failed, "the data directory cannot be opened").because(error);
    failure.next(if matches!(error, OpenError::InUse { .. }) { "stop the node first" } else { RESTORE })
}

fn repair_failure(error: &RepairError) -> CommandFailure {
    CommandFailure::new(Code::Damaged, Exit::Failed, "the repair was not completed")
        .because(error)
        .next("check the disk and its free space, and run this command again")
}

fn loss_lines(report: &RepairReport) -> Vec<String> {
    let segments = report.lost_segments.iter().map(|(path, (since_ms, until_ms))| {
        format!(
            "a part of {}, stored from {} to {}: edits, reactions, votes, threads and deletions for oneself in it may be undone",
            path.display(),
            Day::of(*since_ms),
            Day::of(*until_ms)
        )
    });
    let records = (report.lost_records > 0).then(|| format!("{} log records", report.lost_records));
    let unapplied = (report.unapplied_records > 0).then(|| {
        format!(
            "{} of them have the last commands before the node stopped, which cannot be named",
            report.unapplied_records
        )
    });
    let files = (!report.lost_files.is_empty())
        .then(|| format!("{} files; campanile backup run names their messages", report.lost_files.len()));
    let logs = report.lost_logs.iter().map(|(why, dir)| {
        format!(
            "the audit logs so far, which stay in {} but are excluded from queries and backups: {why}",
            dir.display()
        )
    });
    let events = lacks::event_lines(&report.lost_events);
    segments.chain(records).chain(unapplied).chain(events).chain(files).chain(logs).collect()
}

fn describe(report: &RepairReport, args: &RepairArgs) -> String {
    let RepairReport { repaired_records, repaired_segments, repaired_files, .. } = report;
    let mut lines = vec![format!(
        "repaired {repaired_records} log records, {repaired_segments} segments and {repaired_files} files"
    )];
    lines.extend(
        report
            .left_to_peers
            .iter()
            .map(|shard| format!("shard {shard} is damaged: the node repairs it from the others. If they have the same damage, name a backup with --backup and --key")),
    );
    if report.has_loss() && args.accept_loss {
        lines.push("permanently lost; notify those affected:".to_owned());
        lines.extend(loss_lines(report).iter().map(|line| format!("  {line}")));
    }
    if verdict(report, args).is_ok() {
        lines.push(format!("next: campanile node start --config {}", shell_quoted(args.config.display())));
    }
    lines.join("\n")
}

fn as_json(report: &RepairReport, is_accepted: bool) -> serde_json::Value {
    let segments: Vec<_> = report.lost_segments.iter().map(|(path, _)| path).collect();
    json!({
        "repaired": { "records": report.repaired_records, "segments": report.repaired_segments, "files": report.repaired_files },
        "lost": {
            "records": report.lost_records, "segments": segments, "files": report.lost_files, "audit_logs": report.lost_logs.is_some(),
            "messages": lacks::events_json(&report.lost_events), "accepted": is_accepted && report.has_loss(),
        },
        "left_to_other_nodes": report.left_to_peers.iter().map(|shard| shard.0).collect::<Vec<_>>(),
        "beyond_repair": report.beyond_repair,
    })
}

fn verdict(report: &RepairReport, args: &RepairArgs) -> Result<(), CommandFailure> {
    let failure = |message, details: &[String]| {
        details.iter().fold(CommandFailure::new(Code::Damaged, Exit::Failed, message), CommandFailure::detail)
    };
    if !report.beyond_repair.is_empty() {
        return Err(failure("the database itself is damaged", &report.beyond_repair).next(RESTORE));
    }
    if !report.has_loss() || args.accept_loss {
        return Ok(());
    }
    Err(failure("this cannot be repaired, and was left as it is", &loss_lines(report)).next(match args.backup {
        Some(_) => "put missing files back, or name another backup. --accept-loss discards this, and keeps the rest",
        None => "put missing files back, or name a backup with --backup and --key. --accept-loss discards this, and keeps the rest",
    }))
}
