//! `campanile backup restore`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use chat::state::outside::{OutsideKind, OutsideLink};
use serde_json::{Value, json};
use storage::backup::{Backup, BackupError, BackupKey, BackupManifest, VerifiedBackup};
use storage::vault::VaultContents;

use super::backup_args::RestoreArgs;
use super::backup_commands::{backup_failure, cuts, damaged, examine, interrupted, load_key, run_blocking, summary};
use super::backup_left::{left_to_do, missing_files_notice, numbered};
use super::output::{eprint, print, print_json};
use super::set_aside::{self, EarlierNode};
use super::{Code, CommandFailure, Exit, backup_lacks, installed, load_config};
use crate::backup::{self, BackupParts, BackupRestoreError, Interrupt, RestoreOptions, RestoredCluster};
use node_base::quoting::shell_quoted;
use node_control::init::{ClusterLayout, InitError, InitOptions};
use node_control::saved_settings::SavedSettings;

pub(super) async fn run(args: RestoreArgs) -> Result<(), CommandFailure> {
    let key = load_key(&args.key)?;
    let parts = BackupParts::find(&args.backup).map_err(|error| backup_failure(&error))?;
    let named = args.backup.clone();
    let backup_key = key.clone();
    run_blocking(move || refuse_several_clusters(&named, &backup_key)).await?;
    let dir = parts.messages.clone();
    let backup_key = key.clone();
    // Nothing is written yet, so a signal may end the process at once.
    let (manifest, verified) = run_blocking(move || examine(&dir, Some(&backup_key))).await?;
    if !verified.damages.is_empty() {
        return Err(damaged(&verified.damages));
    }
    let mut source = RestoreSource::open(&args, parts, key, manifest, verified)?;
    let target = RestoreTarget::of(&args, source.manifest.shards)?;
    if args.dry_run {
        return target.describe(&source);
    }
    // Without --to, the restored node takes the place of the one that the package made.
    let earlier = match target.config.as_ref().filter(|_| args.to.is_none()) {
        Some(config) => EarlierNode::set_aside(config, args.replace).await?,
        None => None,
    };
    source.reports_progress = !args.json;
    let interrupt = listen_for_signals()?;
    let flag = interrupt.flag();
    let restoring = run_blocking(move || restore_blocking(&args, &source, &target, &flag)).await;
    match (&restoring, earlier) {
        (Err(_), Some(earlier)) => earlier.bring_back(),
        (Ok(as_json), Some(earlier)) if !as_json => print(format_args!("\n{}", earlier.report())),
        _ => {}
    }
    restoring.map(drop)
}

/// The newest backup of a directory may be of the wrong cluster: the timer of a new machine backs up its empty one.
fn refuse_several_clusters(dir: &Path, key: &BackupKey) -> Result<(), CommandFailure> {
    let newest = backup::newest_of_each_cluster(dir).map_err(|error| CommandFailure::unreadable(dir, &error))?;
    if newest.len() < 2 {
        return Ok(());
    }
    let describe = |(messages, manifest): &(PathBuf, BackupManifest)| {
        let content = match Backup::open(messages, key).and_then(|backup| backup.verify()) {
            Ok(verified) if verified.damages.is_empty() => backup_lacks::message_count(verified.messages),
            Ok(_) => "damaged".to_owned(),
            Err(error) => error.to_string(),
        };
        let named = messages.parent().filter(|whole| *whole != dir).unwrap_or(messages);
        format!("{}: cluster {}, made {}, {content}", named.display(), manifest.cluster, manifest.created)
    };
    let message = format!("{} has backups of {} clusters; these are the newest of each", dir.display(), newest.len());
    let failure = CommandFailure::new(Code::Argument, Exit::Usage, message);
    Err(newest.iter().map(describe).fold(failure, CommandFailure::detail).next("name the backup to restore"))
}

/// Handles signals from now on, so that an interruption leaves no files.
pub(super) fn listen_for_signals() -> Result<Interrupt, CommandFailure> {
    let failure = |error| CommandFailure::new(Code::Backup, Exit::Failed, "cannot handle signals").because(&error);
    Interrupt::listen().map_err(failure)
}

/// Reads the copy of user keys that belongs to the backup's cluster.
pub(super) fn load_vault(
    file: &Path,
    key: &BackupKey,
    manifest: &BackupManifest,
) -> Result<VaultContents, CommandFailure> {
    key.load_vault(file, &manifest.cluster).map_err(|error| {
        CommandFailure::new(
            Code::File,
            Exit::Configuration,
            format!("{} has no usable copy of user keys", file.display()),
        )
        .because(&error)
        .next("campanile keys copy copies those of a node; without them the messages in a backup cannot be read")
    })
}

/// A verified backup with everything that the restore needs.
struct RestoreSource {
    parts: BackupParts,
    key: BackupKey,
    manifest: BackupManifest,
    verified: VerifiedBackup,
    vault: VaultContents,
    settings: Option<Arc<SavedSettings>>,
    reports_progress: bool,
}

impl RestoreSource {
    fn open(
        args: &RestoreArgs,
        parts: BackupParts,
        key: BackupKey,
        manifest: BackupManifest,
        verified: VerifiedBackup,
    ) -> Result<Self, CommandFailure> {
        let vault = load_vault(people_file(args.people.as_deref(), &parts)?, &key, &manifest)?;
        let files = args.files.clone().or_else(|| parts.files.clone());
        let load = |path: &PathBuf| {
            let settings = key.load_settings(path, manifest.backup).and_then(|bytes| SavedSettings::from_bytes(&bytes));
            settings.map(Arc::new).map_err(|error| CommandFailure::of_file(&error))
        };
        let settings = parts.settings.as_ref().map(load).transpose()?;
        let parts = BackupParts { files, ..parts };
        Ok(Self { parts, key, manifest, verified, vault, settings, reports_progress: false })
    }

    fn without_files(&self) -> u64 {
        if self.parts.files.is_none() { self.verified.with_files } else { 0 }
    }
}

/// The copy of user keys: the named one, or that in the backup.
pub(super) fn people_file<'a>(named: Option<&'a Path>, parts: &'a BackupParts) -> Result<&'a Path, CommandFailure> {
    named.or(parts.people.as_deref()).ok_or_else(|| {
        CommandFailure::new(
            Code::Argument,
            Exit::Usage,
            "the backup has no user keys: name their newest copy with --people FILE",
        )
        .next("campanile keys copy makes one; without them the messages in a backup cannot be read")
    })
}

/// Where the new cluster goes.
struct RestoreTarget {
    init: InitOptions,
    /// The configuration of a single node, if it is not in the node's directory.
    config: Option<PathBuf>,
}

impl RestoreTarget {
    fn of(args: &RestoreArgs, backup_shards: u16) -> Result<Self, CommandFailure> {
        let shards = args.shards.unwrap_or(backup_shards);
        if shards != backup_shards {
            return Err(restore_failure(&BackupRestoreError::Shards { found: backup_shards, asked: shards }));
        }
        let (dir, config) = match &args.to {
            Some(dir) => (dir.clone(), None),
            None => {
                let (config, node_dir) = installed::joining_paths().ok_or_else(|| {
                    let message =
                        "no package of Campanile is installed on this machine, so the cluster needs a directory";
                    CommandFailure::new(Code::Argument, Exit::Usage, message).next("--to DIR names one to create")
                })?;
                (set_aside::free_name(&node_dir.with_file_name("cluster"), "restored"), Some(config))
            }
        };
        let nodes = args.nodes.unwrap_or(if config.is_some() { 1 } else { 3 });
        if config.is_some() && nodes != 1 {
            let message = "the package runs one node: name a directory with --to for a cluster of more";
            return Err(CommandFailure::new(Code::Argument, Exit::Usage, message));
        }
        let init = InitOptions {
            dir,
            nodes,
            shards,
            port: args.port,
            hosts: args.host.clone(),
            client_tls: true,
            level: chat::level::NEWEST,
            copies: chat::limits::REPLICAS_DEFAULT,
            config: None,
        };
        Ok(Self { init, config })
    }

    /// For `--dry-run`.
    fn describe(&self, source: &RestoreSource) -> Result<(), CommandFailure> {
        let addresses = node_control::init::check(&self.init).map_err(|error| restore_failure(&error.into()))?;
        let dir = &self.init.dir;
        if std::fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(backup_failure(&BackupError::Exists { dir: dir.clone() }));
        }
        print(cuts(&source.manifest));
        print(format_args!(
            "\n{}; the restore would create {} node(s) with {} shards in {}, clients at {}{}\n\
             next: the same without --dry-run",
            match backup_lacks::missing_messages(&source.verified.gaps) {
                0 => "the backup is complete".to_owned(),
                missing => format!("the backup lacks {missing} messages, which would have no text"),
            },
            addresses.len(),
            self.init.shards,
            dir.display(),
            addresses.iter().map(|node| node.client.to_string()).collect::<Vec<_>>().join(", "),
            missing_files(source.without_files())
        ));
        Ok(())
    }
}

/// Restores the cluster and reports it. Returns whether the report is JSON.
fn restore_blocking(
    args: &RestoreArgs,
    source: &RestoreSource,
    target: &RestoreTarget,
    interrupted: &AtomicBool,
) -> Result<bool, CommandFailure> {
    let backup = Backup::open(&source.parts.messages, &source.key).map_err(|error| backup_failure(&error))?;
    let begun = Instant::now();
    let on_node_done = |node, nodes| {
        if source.reports_progress {
            eprint(format_args!("node {node} of {nodes}"));
        }
    };
    let options = RestoreOptions {
        init: target.init.clone(),
        vault: source.vault.clone(),
        new_app_keys: args.new_app_keys,
        settings: source.settings.clone(),
        old_is_gone: args.old_is_gone,
    };
    let restored = backup::restore(&backup, &source.verified.gaps, &options, interrupted, on_node_done)
        .map_err(|error| restore_failure(&error))?;
    let layout = &restored.created.layout;
    let files = source.parts.files.as_deref().map_or(Ok(0), |files| restore_files(files, layout))?;
    if let Some(config) = &target.config {
        backup::move_config(&layout.config(1), config).map_err(|error| CommandFailure::unwritable(config, &error))?;
        node_control::init::hand_over(config).map_err(|error| CommandFailure::of_file(&error))?;
    }
    node_control::init::hand_over(layout.dir()).map_err(|error| CommandFailure::of_file(&error))?;
    let left = left_to_do(&restored, args, source.without_files());
    if args.json {
        let mut output = restored_json(&restored, &source.manifest);
        output["files"] = json!(files);
        output["messages_without_files"] = json!(source.without_files());
        output["left_to_do"] = json!(left);
        print_json(&output);
    } else {
        let restart = target.config.as_deref().and_then(installed::restart_command);
        print(report(&restored, &source.manifest, begun, restart));
        print(format_args!("\nleft to do by hand:\n{}", numbered(&left)));
    }
    Ok(args.json)
}

/// Copies the files of messages to the first node, which passes them on. Returns their number.
fn restore_files(files: &Path, layout: &ClusterLayout) -> Result<u64, CommandFailure> {
    let config = load_config(&layout.config(1))?;
    backup::restore_files(files, &config.node.data_dir).map_err(|error| {
        let what = format!("the cluster was created, but without the files of {}", files.display());
        CommandFailure::new(Code::Backup, Exit::Failed, what).because(&error)
    })
}

fn missing_files(messages: u64) -> String {
    match messages {
        0 => String::new(),
        count => format!("\n{}", missing_files_notice(count)),
    }
}

fn outside_json(link: &OutsideLink) -> Value {
    match &link.kind {
        OutsideKind::Webhook(id) => json!({ "app": link.app, "kind": "webhook", "id": id }),
        OutsideKind::Push => json!({ "app": link.app, "kind": "push" }),
        OutsideKind::Filter(id) => json!({ "app": link.app, "kind": "filter", "id": id }),
    }
}

fn restored_json(restored: &RestoredCluster, manifest: &BackupManifest) -> Value {
    json!({
        "cluster": restored.created.cluster, "dir": restored.created.layout.dir(), "epoch": restored.stream_epoch,
        "nodes": restored.created.addresses.len(), "lists_put_right": restored.repaired_list_entries, "keys_destroyed": restored.destroyed_keys,
        "messages_missing": restored.missing_messages, "apps_without_signing_key": restored.apps_without_key,
        "backup": summary(manifest, restored.created.layout.dir()),
        "switched_off": restored.disabled_links.iter().map(outside_json).collect::<Vec<_>>(),
    })
}

fn report(restored: &RestoredCluster, manifest: &BackupManifest, started: Instant, restart: Option<String>) -> String {
    let layout = &restored.created.layout;
    let start = |node| format!("campanile node start --config {}", shell_quoted(layout.config(node).display()));
    let starts: Vec<_> = match restart {
        Some(command) => vec![format!("  {command}")],
        None => (1..=restored.created.addresses.len() as u64).map(|node| format!("  {}", start(node))).collect(),
    };
    let apps = match restored.apps_without_key.as_slice() {
        [] => "the apps have new signing keys, in apps/".to_owned(),
        apps => format!("app {} signs with the key that its servers have", apps.join(", ")),
    };
    let filled = match restored.missing_messages {
        0 => String::new(),
        filled => format!("\n{filled} messages are not in the backup: each is replaced by an event without text"),
    };
    format!(
        "{}\n\ncluster {} with {} node(s) is in {}: every shard of every node matches the backup ({:.1} s)\n\
         its epoch is {}: clients of the old cluster read everything again. {} list entries were corrected; {apps}\n\
         the destroyed keys of {} users and apps stay destroyed{filled}\n\n\
         next:\n{}\nthen:\n  campanile cluster verify --dir {}",
        cuts(manifest),
        restored.created.cluster,
        restored.created.addresses.len(),
        layout.dir().display(),
        started.elapsed().as_secs_f64(),
        restored.stream_epoch,
        restored.repaired_list_entries,
        restored.destroyed_keys,
        starts.join("\n"),
        shell_quoted(layout.dir().display()),
    )
}

pub(super) fn restore_failure(error: &BackupRestoreError) -> CommandFailure {
    let message = error.to_string();
    match error {
        BackupRestoreError::Backup(error) => backup_failure(error),
        BackupRestoreError::Shards { .. } => CommandFailure::new(Code::Argument, Exit::Usage, message)
            .detail("a hash assigns users and conversations to shards for good")
            .next("omit --shards"),
        BackupRestoreError::Init(InitError::Exists { .. }) => {
            CommandFailure::new(Code::DirectoryExists, Exit::Failed, message)
        }
        BackupRestoreError::Init(
            InitError::Nodes { .. }
            | InitError::Hosts { .. }
            | InitError::Port { .. }
            | InitError::Unreachable { .. }
            | InitError::Plaintext,
        ) => CommandFailure::new(Code::Argument, Exit::Usage, message).next("campanile backup restore --help"),
        BackupRestoreError::Interrupted => interrupted(),
        _ => CommandFailure::new(Code::Backup, Exit::Failed, message).because(error).detail("nothing is left behind"),
    }
}
