//! `campanile backup rescue`.

use std::path::Path;

use node_base::quoting::shell_quoted;
use serde_json::json;

use super::args::RescueArgs;
use super::failures::{backup_failure, report_all};
use super::key::load_key;
use super::lacks;
use super::report::{RESCUED, sizes, summary};
use super::run::failure;
use crate::backup::{self, NightlyBackup, NightlyOptions, NightlySource, RescueError, Survivors, back_up};
use crate::shared::files::{load_config, load_keys};
use crate::shared::output::{eprint, print_result, table};
use crate::shared::recovery;
use crate::shared::when::time;
use crate::{Code, CommandFailure, Exit};

pub(super) async fn run(args: RescueArgs) -> Result<(), CommandFailure> {
    let key = load_key(&args.key)?;
    let mut nodes = Vec::new();
    let mut data_dirs = Vec::new();
    for file in &args.config {
        let config = load_config(file)?;
        let keys = load_keys(&config)?;
        let data_dir = config.node.data_dir.canonicalize().unwrap_or_else(|_| config.node.data_dir.clone());
        // A node that is named twice would find its own lock.
        if !data_dirs.contains(&data_dir) {
            data_dirs.push(data_dir);
            nodes.push((config, keys));
        }
    }
    let _lock = backup::lock(&args.to).map_err(|error| failure(&error, &args.to))?;
    let scratch = args.scratch.as_ref().unwrap_or(&args.to);
    let survivors = Survivors::open(nodes, scratch, &args.to, &key, args.fill_from_backup)
        .map_err(|error| rescue_failure(&error))?;
    let (config, keys) = survivors.first();
    let options = NightlyOptions {
        source: NightlySource::Stopped(&survivors),
        config_file: &args.config[0],
        config,
        keys,
        key: &key,
        dir: &args.to,
        keep: None,
        with_bucket: false,
        full: true,
        accept_loss: false,
    };
    let (made, rotation) = Box::pin(back_up(&options, |_| {})).await.map_err(|error| failure(&error, &args.to))?;
    rotation
        .error
        .iter()
        .for_each(|error| eprint(format_args!("warning: an earlier backup keeps its user keys: {error}")));
    lacks::warn_of_damaged_logs(&made.damaged_logs);
    let mut output = summary(&made.manifest, &made.dir);
    output["messages"] = json!(made.messages);
    output["rescued"] = json!(survivors.shards);
    output["missing"] = lacks::as_json(&made.gaps);
    output["damaged_audit_logs"] = json!(made.damaged_logs);
    output["files"] = json!({ "files": made.files.count(), "missing": made.files.missing });
    print_result(args.json, &output, || describe(&made, &survivors, &args.key))?;
    let logs = lacks::of_logs(made.missing_logs.as_deref());
    let lacks = [lacks::failure(&made.gaps), lacks::of_files(&made.files.missing), logs].into_iter().flatten();
    report_all(lacks.map(|lack| lack.next("name more nodes with --config, or restore this backup as it is")))
}

fn describe(made: &NightlyBackup, survivors: &Survivors, key: &Path) -> String {
    let mut rows = vec![["shard", "from node", "last change"].map(str::to_owned).to_vec()];
    for shard in &survivors.shards {
        let source = shard.backup.as_ref().map_or(shard.node.to_string(), |dir| format!("none: {}", dir.display()));
        rows.push(vec![shard.shard.to_string(), source, shard.last_ms.map_or("-".to_owned(), time)]);
    }
    let dir = shell_quoted(made.dir.display());
    let in_bucket = match made.files.in_bucket {
        0 => String::new(),
        count => format!(" ({count} of them only in the S3 store)"),
    };
    format!(
        "{}\n\n{dir}: {} messages ({}), {} files{in_bucket}, user keys and settings\n{RESCUED}\n\
         next: campanile backup restore {dir} --key {} --old-is-gone --closed --to DIR",
        table(&rows),
        made.messages,
        sizes(&made.manifest),
        made.files.count(),
        shell_quoted(key.display()),
    )
}

pub(super) fn rescue_failure(error: &RescueError) -> CommandFailure {
    let failure = CommandFailure::new(Code::Backup, Exit::Failed, error.to_string()).because(error);
    match error {
        RescueError::Running { .. } => {
            failure.next("stop it first. A cluster with a majority needs campanile backup run")
        }
        RescueError::TwoClusters(..) => {
            CommandFailure::new(Code::Argument, Exit::Usage, error.to_string()).next("name only nodes of one cluster")
        }
        RescueError::Histories(histories) => {
            let described = histories.iter().fold(failure, |failure, history| {
                let last = history.last_ms.map_or("unknown".to_owned(), time);
                failure.detail(format_args!("{}: last change {last}", recovery::nodes(&history.nodes)))
            });
            described.next("name only the nodes of the history that you want to keep")
        }
        RescueError::Fill { .. } => failure.next("check that backup with campanile backup verify"),
        RescueError::Copy { .. } => {
            failure.next("check both disks. --scratch DIR names one with room for the nodes' data")
        }
        RescueError::Open { .. } | RescueError::Read(_) => {
            failure.next("leave out the damaged node, or restore the last backup")
        }
        RescueError::NoReplica { holders, .. } if holders.is_empty() => failure
            .next("name more nodes with --config, or take it from the last backup in --to with --fill-from-backup"),
        RescueError::NoReplica { holders, .. } => {
            let holders: Vec<String> = holders.iter().map(|node| format!("node {node}")).collect();
            failure
                .detail(format_args!("it was on {}", holders.join(", ")))
                .next("add one of them with --config, or take it from the last backup in --to with --fill-from-backup")
        }
        RescueError::Behind { .. } => failure.detail("they were cut off or stopped before that backup was made, or continued from older snapshots").next(
            "restore that backup, or name more nodes with --config. To keep their history, rescue into an empty directory",
        ),
        RescueError::OtherHistory { .. } => failure
            .detail("the nodes continued without the backup's last changes")
            .next("restore that backup. To keep the nodes' history instead, rescue into an empty directory"),
        RescueError::OtherKey { .. } => CommandFailure::new(Code::BackupKey, Exit::Configuration, error.to_string())
            .detail("without that key, users who were erased while these nodes were down would come back")
            .next("pass that key with --key. If it is lost, rescue into an empty directory, and repeat the erasures by hand"),
        RescueError::Backup(error) => backup_failure(error),
    }
}
