//! `campanile backup`.

use std::path::Path;
use std::time::Instant;

use serde_json::json;
use storage::backup::{BackupError, BackupKey, BackupManifest, BackupReuse};

use super::args::NodesArgs;
use super::backup_args::{BackupCommand, CreateArgs, FilesArgs, KeyCommand};
use super::backup_note::note_backup;
use super::cluster_status::{admin_failure, bytes, client_from_config, targets};
use super::output::{eprint, print, print_json, print_result, table};
use super::{
    Code, CommandFailure, Exit, backup_check, backup_drill, backup_lacks, backup_restore, backup_run, backup_verify,
    load_config, load_keys, read_secret,
};
use crate::backup::{
    self, CreateError, CreateOptions, CreateProgress, CreatedBackup, MirrorError, MirrorOptions, Mirrored,
};
use node_base::config::NodeConfig;
use node_base::quoting::shell_quoted;
use node_control::backups::BackupPart;
use node_control::client::{AdminClient, AdminError};
use node_control::init::ClusterLayout;

const RESUMES: &str = "from feature level 7 on, the next run goes on with what was copied, unless it has --full";

pub(super) async fn run(command: BackupCommand) -> Result<(), CommandFailure> {
    match command {
        BackupCommand::Run(args) => backup_run::run(args).await,
        BackupCommand::Prune(args) => backup_run::prune(&args),
        BackupCommand::Create(args) => create(args).await,
        BackupCommand::Files(args) => files(args).await,
        BackupCommand::Verify(args) => run_blocking(move || backup_verify::run(&args)).await,
        BackupCommand::Restore(args) => backup_restore::run(args).await,
        BackupCommand::Drill(args) => backup_drill::run(args).await,
        BackupCommand::Key(KeyCommand::New { file }) => new_key(&file),
    }
}

pub(super) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, CommandFailure> + Send + 'static,
) -> Result<T, CommandFailure> {
    let join_failure =
        |error: tokio::task::JoinError| CommandFailure::new(Code::Backup, Exit::Failed, error.to_string());
    tokio::task::spawn_blocking(work).await.map_err(join_failure)?
}

fn new_key(file: &Path) -> Result<(), CommandFailure> {
    BackupKey::generate().save(file).map_err(|error| CommandFailure::unwritable(file, &error))?;
    print(format_args!(
        "the backup key is in {}\nstore it in two places, apart from the backups: without it a backup cannot be read\n\
         next: campanile backup run --config FILE --key {} --to DIR",
        file.display(),
        shell_quoted(file.display())
    ));
    Ok(())
}

pub(super) fn load_key(file: &Path) -> Result<BackupKey, CommandFailure> {
    if !file.exists() {
        return Err(CommandFailure::new(
            Code::File,
            Exit::Configuration,
            format!("there is no backup key {}", file.display()),
        )
        .next(format!(
            "campanile backup key new {} makes one; store it apart from the backups",
            shell_quoted(file.display())
        )));
    }
    // Fails if other users of the machine can read the file.
    read_secret(file)?;
    BackupKey::load(file).map_err(|error| {
        CommandFailure::new(Code::File, Exit::Configuration, "this is not a backup key").because(&error)
    })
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
    let newest = |path| Ok::<_, CommandFailure>(backup_check::newest(&backup_check::catalog(path)?)?.messages.clone());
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
    let CreatedBackup { manifest, gaps, with_files, .. } = created.map_err(|error| create_failure(&error))?;
    if gaps.is_empty() {
        note_backup(&admin, [BackupPart::Messages]).await;
    }
    if args.json {
        let mut output = summary(&manifest, &args.to);
        output["missing"] = backup_lacks::as_json(&gaps);
        output["messages_with_files"] = json!(with_files);
        print_json(&output);
    } else {
        warn_of_moments(&manifest);
        if base.is_some() && manifest.reused_bytes() == 0 {
            eprint("nothing of --base was reused: it must be of the same cluster and backup key, at feature level 7");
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
    backup_lacks::failure_of_new(&gaps).map_or(Ok(()), Err)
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
        with_files.map_or_else(|| "messages".to_owned(), backup_lacks::message_count),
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
    let Mirrored { files, copied, bytes: size, removed, incomplete, unreadable } = done;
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

pub(super) fn create_failure(error: &CreateError) -> CommandFailure {
    match error {
        CreateError::Admin(error) => admin_failure(error),
        CreateError::Backup(error) => backup_failure(error),
        CreateError::OtherCluster { .. } => CommandFailure::new(Code::Argument, Exit::Configuration, error.to_string()),
        CreateError::Failed { .. }
        | CreateError::AuditLogs(_)
        | CreateError::CutShort { .. }
        | CreateError::NoNodeReached { .. }
        | CreateError::Behind { .. }
        | CreateError::CutLost { .. }
        | CreateError::MissingTexts { .. } => CommandFailure::new(Code::Backup, Exit::Failed, error.to_string())
            .detail(RESUMES)
            .next("check that node's log, then try again, or name another node with --config"),
    }
}

/// Says so if the shards of a backup were cut at different moments.
pub(super) fn warn_of_moments(manifest: &BackupManifest) {
    if !manifest.one_moment {
        eprint(format_args!(
            "warning: this backup is not of one moment, so it may lack scheduled messages and other work that was under way. \
             One moment needs feature level {} (campanile cluster upgrade), and nodes that answer within a second",
            chat::level::PROMISES
        ));
    }
}

pub(super) fn summary(manifest: &BackupManifest, dir: &Path) -> serde_json::Value {
    let cuts = manifest.cuts.iter().map(|cut| {
        json!({
            "shard": cut.shard, "index": cut.index, "term": cut.term, "digest": cut.digest, "records": cut.records,
            "log_records": cut.log_records, "bytes": cut.bytes,
        })
    });
    let cuts = cuts.collect::<Vec<_>>();
    json!({
        "backup": manifest.backup, "cluster": manifest.cluster, "created": manifest.created, "dir": dir,
        "bytes": manifest.bytes(), "shards": cuts, "one_moment": manifest.one_moment,
        "new_bytes": manifest.new_bytes(), "reused_bytes": manifest.reused_bytes(),
    })
}

pub(super) fn cuts(manifest: &BackupManifest) -> String {
    let mut rows =
        vec![["shard", "index", "term", "records", "log records", "MiB", "digest"].map(str::to_owned).to_vec()];
    for cut in &manifest.cuts {
        rows.push(vec![
            chat::ids::ShardId(cut.shard).to_string(),
            cut.index.to_string(),
            cut.term.to_string(),
            if cut.digest.is_empty() { "-".to_owned() } else { cut.records.to_string() },
            cut.log_records.to_string(),
            format!("{:.1}", mebibytes(cut.bytes)),
            cut.digest.get(..16).unwrap_or("-").to_owned(),
        ]);
    }
    table(&rows)
}

pub(super) fn sizes(manifest: &BackupManifest) -> String {
    format!("{:.1} MiB new, {:.1} MiB reused", mebibytes(manifest.new_bytes()), mebibytes(manifest.reused_bytes()))
}

pub(super) fn mebibytes(bytes: u64) -> f64 {
    bytes as f64 / 1_048_576.0
}

pub(super) fn backup_failure(error: &BackupError) -> CommandFailure {
    let message = error.to_string();
    match error {
        BackupError::Exists { .. } | BackupError::Busy { .. } => {
            CommandFailure::new(Code::DirectoryExists, Exit::Failed, message).next("name another directory")
        }
        BackupError::WrongKey => CommandFailure::new(Code::BackupKey, Exit::Configuration, message),
        BackupError::None { .. } => CommandFailure::new(Code::File, Exit::Configuration, message)
            .next("name a backup, or a directory with backups: campanile backup create makes one"),
        BackupError::Damaged(_) => CommandFailure::new(Code::BackupDamaged, Exit::Failed, "the backup is damaged")
            .detail(message)
            .detail("backups share unchanged files, so make the next one with --full")
            .next("use another copy, or another backup"),
        BackupError::Manifest { .. } | BackupError::NotABackup { .. } => {
            CommandFailure::new(Code::BackupDamaged, Exit::Failed, message).next("use another copy, or another backup")
        }
        _ => CommandFailure::new(Code::Backup, Exit::Failed, message).because(error),
    }
}

pub(super) fn interrupted() -> CommandFailure {
    CommandFailure::new(Code::Backup, Exit::Failed, "interrupted").detail("nothing is left behind")
}

pub(super) fn interrupted_backup() -> CommandFailure {
    CommandFailure::new(Code::Backup, Exit::Failed, "interrupted").detail(RESUMES)
}
