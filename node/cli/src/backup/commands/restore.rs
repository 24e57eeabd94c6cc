//! `campanile backup restore`.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use chat::state::outside::{OutsideKind, OutsideLink};
use serde_json::{Value, json};
use storage::backup::{Backup, BackupError, BackupKey, BackupManifest};
use storage::vault::VaultContents;

use super::args::RestoreArgs;
use super::check::{self, BackupChoice, catalog};
use super::failures::{backup_failure, interrupted, run_blocking};
use super::key::load_key;
use super::lacks;
use super::left::{left_to_do, missing_files_notice, numbered};
use super::report::{RESCUED, cuts, made, summary};
use super::undone;
use crate::backup::{
    self, BackupRestoreError, Catalog, CheckedBackup, FoundBackup, Interrupt, LaterHistory, LaterSearch,
    RestoreOptions, RestoredCluster,
};
use crate::shared::files::load_config;
use crate::shared::installed;
use crate::shared::output::{eprint, print, print_json};
use crate::shared::set_aside::{self, EarlierNode};
use crate::{Code, CommandFailure, Exit};
use node_base::quoting::shell_quoted;
use node_control::init::{InitError, InitOptions};
use node_control::losses::AcceptedLosses;

pub(super) async fn run(args: RestoreArgs) -> Result<(), CommandFailure> {
    let key = load_key(&args.key)?;
    let catalog = catalog(&args.backup)?;
    let named = args.backup.clone();
    let choice = BackupChoice { key: Some(key.clone()), people: args.people.clone(), files: args.files.clone() };
    let later_key = key.clone();
    // Nothing is written yet, so a signal may end the process at once.
    let chosen = run_blocking(move || {
        refuse_several_clusters(&named, &catalog, &key)?;
        choice.check(&catalog)
    });
    let mut source = chosen.await?;
    source.require_restorable(args.accept_loss)?;
    let target = RestoreTarget::of(&args, source.checked.found.manifest.shards)?;
    let named = args.later.clone();
    let (source, later) = run_blocking(move || {
        let CheckedBackup { found, opened, vault, .. } = &mut source.checked;
        let (backup, vault) = opened.as_ref().zip(vault.as_mut()).expect("a backup that can be restored is open");
        let later = LaterSearch { found, backup, key: &later_key, vault }.run(&named);
        Ok((source, later.map_err(|error| backup_failure(&error))?))
    })
    .await?;
    if args.closed {
        backup::require_closable(opened(&source.checked).0).map_err(|error| restore_failure(&error))?;
    }
    if args.dry_run {
        return target.describe(&source.checked, &later);
    }
    // Without --to, the restored node takes the place of the one that the package made.
    let earlier = match target.config.as_ref().filter(|_| args.to.is_none()) {
        Some(config) => EarlierNode::set_aside(config, args.replace).await?,
        None => None,
    };
    let interrupt = listen_for_signals()?;
    let flag = interrupt.flag();
    let restoring = run_blocking(move || restore_blocking(&args, &source.checked, &later, &target, &flag)).await;
    match (&restoring, earlier) {
        (Err(_), Some(earlier)) => earlier.bring_back(),
        (Ok(as_json), Some(earlier)) if !as_json => print(format_args!("\n{}", earlier.report())),
        _ => {}
    }
    restoring.map(drop)
}

fn opened(source: &CheckedBackup) -> (&Backup, &VaultContents) {
    source.opened.as_ref().zip(source.vault.as_ref()).expect("a backup that can be restored is open")
}

/// The newest backup of a directory may be of the wrong cluster: the timer of a new machine backs up its empty one.
fn refuse_several_clusters(dir: &Path, catalog: &Catalog, key: &BackupKey) -> Result<(), CommandFailure> {
    let newest = catalog.newest_of_each_cluster();
    if newest.len() < 2 {
        return Ok(());
    }
    let describe = |FoundBackup { dir, messages, manifest, .. }: &FoundBackup| {
        let content = match Backup::open(messages, key).and_then(|backup| backup.verify()) {
            Ok(verified) if verified.damages.is_empty() => lacks::message_count(verified.messages),
            Ok(_) => "damaged".to_owned(),
            Err(error) => error.to_string(),
        };
        format!("{}: cluster {}, made {}, {content}", dir.display(), manifest.cluster, made(manifest))
    };
    let message = format!("{} has backups of {} clusters; these are the newest of each", dir.display(), newest.len());
    let failure = CommandFailure::new(Code::Argument, Exit::Usage, message);
    Err(newest.into_iter().map(describe).fold(failure, CommandFailure::detail).next("name the backup to restore"))
}

/// Handles signals from now on, so that an interruption leaves no files.
pub(super) fn listen_for_signals() -> Result<Interrupt, CommandFailure> {
    let failure = |error| CommandFailure::new(Code::Backup, Exit::Failed, "cannot handle signals").because(&error);
    Interrupt::listen().map_err(failure)
}

/// The number of messages with a file, if the operator has named no copy of files.
fn without_files(source: &CheckedBackup) -> u64 {
    if source.files_dir.is_none() { source.verified.with_files } else { 0 }
}

/// Describes what the restored cluster lacks of the old one at the time of the backup.
fn losses(source: &CheckedBackup) -> Option<String> {
    let damages = source.damages.iter().map(|damage| format!("left out {damage}"));
    let logs = source.missing_logs.iter().map(|reason| format!("no audit logs: {reason}"));
    let rescued = (!source.rescued_from.is_empty()).then(|| RESCUED.to_owned());
    let lines: Vec<_> = damages.chain(check::lost_lines(source)).chain(logs).chain(rescued).collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

fn origin(source: &CheckedBackup) -> String {
    format!("the backup {} of {}", source.found.dir.display(), made(&source.found.manifest))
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
            let message = "the package runs one node: for more nodes, specify a directory with --to";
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
    fn describe(&self, source: &CheckedBackup, later: &LaterHistory) -> Result<(), CommandFailure> {
        let addresses = node_control::init::check(&self.init).map_err(|error| restore_failure(&error.into()))?;
        let dir = &self.init.dir;
        if std::fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(backup_failure(&BackupError::Exists { dir: dir.clone() }));
        }
        print(format_args!("{}\n\n{}", cuts(&source.found.manifest), undone::report(later)));
        print(format_args!(
            "\n{}\nthe restore would create {} node(s) with {} shards in {}, clients at {}{}\n\
             next: the same without --dry-run",
            match losses(source) {
                None => format!("{} is complete", origin(source)),
                Some(losses) => format!("{} is not complete:\n{losses}", origin(source)),
            },
            addresses.len(),
            self.init.shards,
            dir.display(),
            addresses.iter().map(|node| node.client.to_string()).collect::<Vec<_>>().join(", "),
            missing_files(without_files(source))
        ));
        Ok(())
    }
}

/// Restores the cluster and reports it. Returns whether the report is JSON.
fn restore_blocking(
    args: &RestoreArgs,
    source: &CheckedBackup,
    later: &LaterHistory,
    target: &RestoreTarget,
    interrupted: &AtomicBool,
) -> Result<bool, CommandFailure> {
    let (backup, vault) = opened(source);
    let manifest = &source.found.manifest;
    let begun = Instant::now();
    let on_node_done = |node, nodes| {
        if !args.json {
            eprint(format_args!("node {node} of {nodes}"));
        }
    };
    let options = RestoreOptions {
        init: target.init.clone(),
        vault: vault.clone(),
        files: source.files_dir.clone().map(|dir| (dir, source.intact_files.clone())),
        new_app_keys: args.new_app_keys,
        settings: source.settings.clone(),
        old_is_gone: args.old_is_gone,
        is_closed: args.closed,
        later_logs: later.kept_logs(&source.found),
    };
    let restored = backup::restore(backup, &source.verified.gaps, &options, interrupted, on_node_done)
        .map_err(|error| restore_failure(&error))?;
    let layout = &restored.created.layout;
    note_rescue(source, &layout.config(1))?;
    if let Some(config) = &target.config {
        backup::move_config(&layout.config(1), config).map_err(|error| CommandFailure::unwritable(config, &error))?;
        node_control::init::hand_over(config).map_err(|error| CommandFailure::of_file(&error))?;
    }
    node_control::init::hand_over(layout.dir()).map_err(|error| CommandFailure::of_file(&error))?;
    let events: String = lacks::event_lines(&restored.lost_events).map(|line| format!("\n{line}")).collect();
    let lost = losses(source)
        .map(|losses| format!("tell affected users what this backup lacked, or try another one:\n{losses}{events}"));
    let left: Vec<_> = lost.into_iter().chain(left_to_do(&restored, args, without_files(source))).collect();
    if args.json {
        let mut output = restored_json(&restored, manifest);
        output["from"] = json!(source.found.dir);
        output["files"] = json!(source.intact_files.len());
        output["missing_files"] = json!(source.missing_files);
        let mut missing = lacks::lost_events(&source.verified.gaps);
        restored.lost_events.iter().for_each(|(shard, lost)| missing.entry(*shard).or_default().extend(lost.clone()));
        output["missing"] = lacks::events_json(&missing);
        output["messages_without_files"] = json!(without_files(source));
        output["undone"] = undone::as_json(later);
        output["left_to_do"] = json!(left);
        print_json(&output);
    } else {
        let restart = target.config.as_deref().and_then(installed::restart_command);
        print(format_args!("restored {}\n", origin(source)));
        print(report(&restored, manifest, begun, restart));
        print(format_args!("\n{}", undone::report(later)));
        print(format_args!("\nleft to do by hand:\n{}", numbered(&left)));
    }
    Ok(args.json)
}

/// The node's first start moves the note into its audit log.
fn note_rescue(source: &CheckedBackup, config: &Path) -> Result<(), CommandFailure> {
    if source.rescued_from.is_empty() {
        return Ok(());
    }
    let nodes: Vec<String> = source.rescued_from.iter().map(ToString::to_string).collect();
    let line = format!("rescue backup={} nodes={}", source.found.manifest.backup, nodes.join(","));
    let data_dir = load_config(config)?.node.data_dir;
    AcceptedLosses::of(&data_dir).add(&line).map_err(|error| CommandFailure::unwritable(&data_dir, &error))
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
        "erasures_repeated": restored.repeated_erasures, "withdrawals_repeated": restored.repeated_withdrawals,
        "messages_missing": restored.missing_messages, "apps_without_signing_key": restored.apps_without_key,
        "erasures_waiting": restored.waiting_erasures.iter().map(|(app, user)| json!({ "app": app, "user": user })).collect::<Vec<_>>(),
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
         the destroyed keys of {} users and apps stay destroyed\n\
         repeated from after the backup: {} erasure(s), and the withdrawals of consent of {} user(s){filled}\n\n\
         next:\n{}\nthen:\n  campanile cluster verify --dir {}",
        cuts(manifest),
        restored.created.cluster,
        restored.created.addresses.len(),
        layout.dir().display(),
        started.elapsed().as_secs_f64(),
        restored.stream_epoch,
        restored.repaired_list_entries,
        restored.destroyed_keys,
        restored.repeated_erasures,
        restored.repeated_withdrawals,
        starts.join("\n"),
        shell_quoted(layout.dir().display()),
    )
}

pub(super) fn restore_failure(error: &BackupRestoreError) -> CommandFailure {
    let message = error.to_string();
    match error {
        BackupRestoreError::Backup(error) => backup_failure(error),
        BackupRestoreError::Shards { .. } => CommandFailure::new(Code::Argument, Exit::Usage, message)
            .detail("users and conversations are permanently assigned to shards by a hash")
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
        BackupRestoreError::NotClosable(_) => CommandFailure::new(Code::Argument, Exit::Usage, message)
            .next("omit --closed, and keep clients away by other means"),
        BackupRestoreError::Interrupted => interrupted(),
        _ => CommandFailure::new(Code::Backup, Exit::Failed, message).because(error).detail("nothing is left behind"),
    }
}
