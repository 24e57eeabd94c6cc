//! `campanile backup`.

pub(crate) mod args;
pub(crate) mod check;
mod drill;
mod failures;
pub(crate) mod key;
pub(crate) mod lacks;
mod left;
pub(crate) mod note;
pub(crate) mod report;
mod rescue;
mod restore;
pub(crate) mod run;
mod undone;
mod verify;

use std::time::Instant;

use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use node_control::backups::BackupPart;
use node_control::client::{AdminClient, AdminError};
use node_control::init::ClusterLayout;
use serde_json::json;
use storage::backup::BackupReuse;

use super::{CreateOptions, CreateProgress, CreatedBackup, MirrorError, MirrorOptions, Mirrored};
use crate::shared::admin::{NodesArgs, admin_failure, client_from_config, targets};
use crate::shared::files::{load_config, load_keys};
use crate::shared::output::{bytes, eprint, print, print_json, print_result};
use crate::{Code, CommandFailure, Exit, backup};
use args::{BackupCommand, CreateArgs, FilesArgs, KeyCommand};
use failures::{create_failure, interrupted_backup, run_blocking};
use key::{load_key, new_key};
use note::note_backup;
use report::{cuts, sizes, summary, warn_of_moments};

pub(crate) async fn run(command: BackupCommand) -> Result<(), CommandFailure> {
    match command {
        BackupCommand::Run(args) => run::run(args).await,
        BackupCommand::Rescue(args) => rescue::run(args).await,
        BackupCommand::Prune(args) => run::prune(&args),
        BackupCommand::Create(args) => create(args).await,
        BackupCommand::Files(args) => files(args).await,
        BackupCommand::Verify(args) => run_blocking(move || verify::run(&args)).await,
        BackupCommand::Restore(args) => restore::run(args).await,
        BackupCommand::Drill(args) => drill::run(args).await,
        BackupCommand::Key(KeyCommand::New { file }) => new_key(&file),
    }
}

async fn create(args: CreateArgs) -> Result<(), CommandFailure> {
    let key = load_key(&args.key)?;
    let (config, admin) = reachable_source(&args).await?;
    let keys = load_keys(&config)?;
    let begun = Instant::now();
    let quiet = args.json;
    let progress = |progress: CreateProgress<'_>| match progress {
        CreateProgress::Copied { shard, shards } if !quiet => eprint(format_args!("shard {shard} of {shards}")),
        CreateProgress::Retry { error } if !quiet => eprint(format_args!("{error}; retrying")),
        _ => {}
    };
    let newest = |path| Ok::<_, CommandFailure>(check::newest(&check::catalog(path)?)?.messages.clone());
    let base = args.base.as_deref().map(newest).transpose()?;
    let reuse = match &base {
        Some(base) => BackupReuse::Base(base),
        None if args.full => BackupReuse::Nothing,
        None => BackupReuse::Unfinished,
    };
    let wanted = CreateOptions { target: &args.to, reuse, needs_logs: true };
    let creating = Box::pin(backup::create(&admin, &config.cluster.id, &keys.cluster, &key, wanted, progress));
    let created = tokio::select! {
        created = creating => created,
        _ = tokio::signal::ctrl_c() => return Err(interrupted_backup()),
    };
    let CreatedBackup { manifest, gaps, with_files, damaged_logs, .. } =
        created.map_err(|error| create_failure(&error))?;
    lacks::warn_of_damaged_logs(&damaged_logs);
    if gaps.is_empty() {
        note_backup(&admin, [BackupPart::Messages]).await;
    }
    if args.json {
        let mut output = summary(&manifest, &args.to);
        output["missing"] = lacks::as_json(&gaps);
        output["messages_with_files"] = json!(with_files);
        output["damaged_audit_logs"] = json!(damaged_logs);
        print_json(&output);
    } else {
        warn_of_moments(&manifest);
        if base.is_some() && manifest.reused_bytes() == 0 {
            eprint("nothing of --base was reused: it must have the same cluster and backup key");
        }
        print(cuts(&manifest));
        print(format_args!(
            "\nbackup {} of cluster {} is in {}: {} in {:.1} s\n{}\
             next: campanile backup verify {} --key {}, then move it off this machine; keep the key elsewhere",
            manifest.backup,
            manifest.cluster,
            args.to.display(),
            sizes(&manifest),
            begun.elapsed().as_secs_f64(),
            files_hint(&args, with_files),
            shell_quoted(args.to.display()),
            shell_quoted(args.key.display())
        ));
    }
    lacks::failure_of_new(&gaps).map_or(Ok(()), Err)
}

/// Reminds the operator to copy the files of messages, because a backup does not have them.
fn files_hint(args: &CreateArgs, with_files: Option<u64>) -> String {
    if with_files == Some(0) {
        return String::new();
    }
    let config = match (&args.config, &args.dir) {
        (None, Some(dir)) => ClusterLayout::new(dir).config(1),
        (config, _) => config.clone().unwrap_or_default(),
    };
    format!(
        "the files of {} are not in it, copy them, too: campanile backup files --config {} --to {}\n",
        with_files.map_or_else(|| "messages".to_owned(), lacks::message_count),
        shell_quoted(config.display()),
        shell_quoted(args.to.with_file_name("files").display())
    )
}

/// Returns a node that answers, and the configuration with the keys that decrypt its data.
async fn reachable_source(args: &CreateArgs) -> Result<(NodeConfig, AdminClient), CommandFailure> {
    let dir = args.dir.clone();
    let config = args.config.clone();
    let token_file = args.token_file.clone();
    let nodes = NodesArgs { dir, config, admin: None, ca: None, token_file };
    let config = match (&args.config, &args.dir) {
        (Some(config), _) => load_config(config)?,
        (None, Some(dir)) => load_config(&ClusterLayout::new(dir).config(1))?,
        (None, None) => return Err(CommandFailure::new(Code::Argument, Exit::Usage, "no node to ask")),
    };
    let mut last_error: Option<AdminError> = None;
    for (_, admin) in targets(&nodes)? {
        match admin.status().await {
            Ok(_) => return Ok((config, admin)),
            Err(error) => last_error = Some(error),
        }
    }
    Err(last_error
        .map_or_else(|| CommandFailure::new(Code::Argument, Exit::Usage, "no node to ask"), CommandFailure::from))
}

/// Updates a copy of the files of messages.
async fn files(args: FilesArgs) -> Result<(), CommandFailure> {
    let config = load_config(&args.config)?;
    let keys = load_keys(&config)?;
    let (_, admin) = client_from_config(&args.config, args.token_file.as_deref())?;
    let failure = |error| match error {
        MirrorError::Admin(error) => admin_failure(&error),
        error => CommandFailure::new(Code::Backup, Exit::Failed, error.to_string())
            .because(&error)
            .next("run the same command again: it continues where this one stopped"),
    };
    let options = MirrorOptions { with_bucket: !args.without_bucket, removes: true };
    let done = backup::mirror(&admin, &keys.cluster, &args.to, options).await.map_err(failure)?;
    let Mirrored { files, copied, bytes: size, removed, incomplete, unreadable, bucket_error, .. } = done;
    if let Some(reason) = bucket_error {
        return Err(failure(MirrorError::Bucket(reason)));
    }
    if let Some(file) = unreadable.first() {
        return Err(failure(MirrorError::CutShort(*file)));
    }
    if !incomplete {
        note_backup(&admin, [BackupPart::Files]).await;
    }
    let result =
        json!({ "files": files, "copied": copied, "bytes": size, "removed": removed, "complete": !incomplete });
    print_result(args.json, &result, || {
        let next = match incomplete {
            true => "not all nodes were reached, so files may be missing: run it again when all are running",
            false => "next: campanile backup create --help",
        };
        let to = args.to.display();
        format!("{to} has {files} files: {copied} new ones ({}), {removed} removed\n{next}", bytes(size))
    })
}
