//! Creates a new cluster from a backup, with any number of nodes. Each node gets every shard as it was cut. The cluster
//! has a new id, certificate authority, node keys and admin token, but the old cluster key and the old public keys of
//! apps.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use chat::app::AppCommand;
use chat::command::{ClusterCommand, Command, EntryBatch};
use chat::ids::{AppId, KeyId, NodeId, ShardId, UserId};
use chat::level::{NEWEST, SERVED};
use chat::limits::APPS;
use chat::state::memory::MemoryState;
use chat::state::outside::{self, OutsideKind, OutsideLink};
use chat::state::query;
use chat::state::record::{ClusterSettings, NodeState};
use chat::webhook::WebhookCommand;
use cluster::{LostEvents, RestoredShard, RestoredView};
use storage::audit::copies::LogSource;
use storage::backup::{Backup, Staging};
use storage::vault::{Vault, VaultContents};
use storage::{Engine, SnapshotChunk, StorageError, Texts, WordSealer};
use uuid::Uuid;

use node_base::config::NodeConfig;
use node_control::init::{self, AppOrigin, ClusterLayout, Created, InitError, InitOptions, Origin};
use node_control::push_credentials::switched_off;
use node_control::reconcile::{RepairTarget, RepeatedErasures, ShardRepairs, is_erased, repeat_erasures};
use node_control::saved_settings::SavedSettings;

use super::audit_logs::restore_logs;
use super::install::{Gaps, InstallTarget};
use super::locks;
use super::restore_error::BackupRestoreError;
use super::settings::{RestoredSettings, restore_settings};
use super::stored_files::FileDirectory;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Options of a restore.
#[derive(Clone)]
pub(crate) struct RestoreOptions {
    /// User keys, which are not in a backup.
    pub(crate) vault: VaultContents,
    /// Options of the new cluster. Its number of shards must be that of the backup.
    pub(crate) init: InitOptions,
    /// Creates new signing keys for apps, because the old ones are lost or known to others.
    pub(crate) new_app_keys: bool,
    /// The settings of the old nodes, if the backup has them.
    pub(crate) settings: Option<Arc<SavedSettings>>,
    /// Files of messages, and their directory. The first node gets them, and passes them on.
    pub(crate) files: Option<(FileDirectory, BTreeSet<Uuid>)>,
    /// The old cluster does not run any more, so the new one may reach the same people and systems.
    pub(crate) old_is_gone: bool,
    /// The new cluster admits only staff until it is opened.
    pub(crate) is_closed: bool,
    /// The directories of audit logs that are newer than the backup's.
    pub(crate) later_logs: BTreeMap<LogSource, PathBuf>,
}

/// Result of a restore.
#[derive(Debug)]
pub(crate) struct RestoredCluster {
    pub(crate) created: Created,
    pub(crate) stream_epoch: u32,
    /// All shards of the backup were cut at the same instant.
    pub(crate) one_moment: bool,
    /// Corrected entries of conversation lists. They were on their way between shards when the shards were cut.
    pub(crate) repaired_list_entries: usize,
    /// Messages that the backup lacks. Each is replaced by an event without a body.
    pub(crate) missing_messages: usize,
    /// Further events, whose place in the log was in a damaged chunk.
    pub(crate) lost_events: BTreeMap<ShardId, Vec<LostEvents>>,
    /// Number of destroyed keys in the backup's ledger. They are removed even if the copy of user keys still has them.
    pub(crate) destroyed_keys: u64,
    /// Number of users who were erased after the backup, as the copy of user keys showed.
    pub(crate) repeated_erasures: usize,
    /// Number of users who withdrew consent after the backup.
    pub(crate) repeated_withdrawals: usize,
    /// Users who are to be erased once deletion is allowed.
    pub(crate) waiting_erasures: Vec<(AppId, UserId)>,
    /// The reason why deletion is not paused.
    pub(crate) why_no_locks: Option<String>,
    /// Apps whose signing keys are not in the new cluster's directory.
    pub(crate) apps_without_key: Vec<String>,
    /// Disabled links to people and systems outside.
    pub(crate) disabled_links: Vec<OutsideLink>,
    /// `None` if the backup has no settings.
    pub(crate) settings: Option<RestoredSettings>,
}

/// Creates the cluster. The directory is complete on return, and absent after an error. `on_node_done` is called after
/// each node.
pub(crate) fn restore(
    backup: &Backup,
    gaps: &Gaps,
    options: &RestoreOptions,
    interrupted: &AtomicBool,
    on_node_done: impl Fn(NodeId, u16),
) -> Result<RestoredCluster, BackupRestoreError> {
    let found = backup.manifest().shards;
    if options.init.shards != found {
        return Err(BackupRestoreError::Shards { found, asked: options.init.shards });
    }
    let meta = metadata(backup)?;
    let settings = query::cluster_settings(&meta).unwrap_or_else(|never| match never {});
    let settings = settings.ok_or(BackupRestoreError::NoSettings)?;
    let why_no_locks = locks::why_no_locks(&meta);
    let (vault, destroyed_keys) = destroy_erased_keys(&meta, options.vault.clone())?;
    let origin = Origin { cluster_key: backup.cluster_key()?, vault, apps: apps(&meta, options.new_app_keys)? };
    let staging = Staging::begin(&options.init.dir)?;
    let created = init::create_from(staging.dir(), &options.init, &origin)?;
    let mut work = RestoreWork {
        backup,
        gaps,
        layout: &created.layout,
        members: (1..=NodeId::from(options.init.nodes)).collect(),
        interrupted,
        texts: Texts::new(Vault::for_reading(origin.vault.clone())),
        lost_events: BTreeMap::new(),
    };
    let (app_changes, disabled_links) = app_changes(&meta, &origin, options.old_is_gone);
    let first = [raise_level(&meta), locks::first_commands(options.is_closed)?].concat();
    let mut waiting_erasures = Vec::new();
    let follow_up = work.restore_first_node(|views| {
        waiting_erasures = locks::waiting_erasures(views, &origin.vault)?;
        let commands = RestoreCommands { upgrades: shard_upgrades(&meta, views)?, first, app_changes };
        let is_erased = |app: &AppId, user: &UserId| is_erased(&origin.vault, app, user);
        let repairs =
            ShardRepairs::find(views, is_erased, RepairTarget::Restore { one_moment: backup.manifest().one_moment })?;
        follow_up(repairs, &settings, &created, commands, repeat_erasures(views, &origin.vault, is_erased)?)
    })?;
    on_node_done(1, options.init.nodes);
    for node in 2..=NodeId::from(options.init.nodes) {
        work.restore_node(node, &follow_up.batches)?;
        on_node_done(node, options.init.nodes);
    }
    let configs: Vec<_> = (1..=NodeId::from(options.init.nodes)).map(|node| created.layout.config(node)).collect();
    let audits: Result<Vec<_>, _> = configs.iter().map(|it| NodeConfig::load(it).map(|it| it.audit_dir())).collect();
    restore_logs(backup, &options.later_logs, &meta, &audits?)?;
    if let Some((from, files)) = &options.files {
        let to = FileDirectory(NodeConfig::load(&configs[0])?.node.data_dir.join("files"));
        for file in files {
            if interrupted.load(Ordering::Relaxed) {
                return Err(BackupRestoreError::Interrupted);
            }
            to.take(from, *file, false).map_err(BackupRestoreError::Files)?;
        }
        to.sync().map_err(BackupRestoreError::Files)?;
    }
    let settings = options.settings.as_ref().map(|saved| restore_settings(saved, &configs, options.old_is_gone));
    let settings = settings.transpose().map_err(BackupRestoreError::Settings)?;
    staging.commit()?;
    let RestoreWork { lost_events, .. } = work;
    let created = Created { layout: ClusterLayout::new(&options.init.dir), ..created };
    let apps_without_key = origin.apps.into_iter().filter(|app| app.private.is_none()).map(|app| app.app).collect();
    let missing_messages = gaps.values().map(Vec::len).sum();
    let FollowUp { stream_epoch, repaired_list_entries, repeated_erasures, repeated_withdrawals, .. } = follow_up;
    Ok(RestoredCluster {
        created,
        stream_epoch,
        one_moment: backup.manifest().one_moment,
        repaired_list_entries,
        missing_messages,
        lost_events,
        destroyed_keys,
        repeated_erasures,
        repeated_withdrawals,
        waiting_erasures,
        why_no_locks,
        apps_without_key,
        disabled_links,
        settings,
    })
}

/// A restore with [`RestoreOptions::is_closed`] needs this check first.
pub(crate) fn require_closable(backup: &Backup) -> Result<(), BackupRestoreError> {
    locks::why_no_locks(&metadata(backup)?).map_or(Ok(()), |reason| Err(BackupRestoreError::NotClosable(reason)))
}

/// Returns the commands that bring the cluster to a level at which it serves. They come first, so that the restore itself
/// follows the rules of that level.
fn raise_level(meta: &MemoryState) -> Vec<Command> {
    let Ok(level) = query::level(meta);
    if level >= SERVED {
        return Vec::new();
    }
    // A level needs the consent of all nodes. This program replaces them.
    let Ok(nodes) = query::nodes(meta);
    let describe = |(node, _)| ClusterCommand::DescribeBuild { node, level: NEWEST, version: VERSION.to_owned() };
    let present = nodes.into_iter().filter(|(_, node)| node.state != NodeState::Removed);
    present.map(describe).chain([ClusterCommand::SetLevel { level: SERVED }]).map(Command::Cluster).collect()
}

/// Returns a command for each data shard that is behind the level of the new cluster.
fn shard_upgrades(meta: &MemoryState, views: &[RestoredView]) -> Result<Vec<(ShardId, Command)>, StorageError> {
    let Ok(level) = query::level(meta).map(|level| level.max(SERVED));
    let mut upgrades = Vec::new();
    for (shard, view) in (0..).map(ShardId).zip(views).skip(1) {
        if query::level(view)? < level {
            upgrades.push((shard, Command::Upgrade { level }));
        }
    }
    Ok(upgrades)
}

/// Returns the commands for the apps' keys and links to the outside, and the links that they leave disabled.
fn app_changes(meta: &MemoryState, origin: &Origin, old_is_gone: bool) -> (Vec<Command>, Vec<OutsideLink>) {
    let words = WordSealer::new(&origin.cluster_key);
    let Ok(links) = outside::switch_off(meta, |sealed| switched_off(&words, sealed));
    let mut changes = replace_keys(meta, &origin.apps);
    if old_is_gone {
        changes.extend(links.iter().filter_map(enable_webhook));
        return (changes, Vec::new());
    }
    for link in &links {
        changes.extend(link.commands.iter().map(|command| app_command(&link.app, command.clone())));
    }
    (changes, links)
}

/// [`ClusterCommand::Restored`] disables all webhooks. This enables one again.
fn enable_webhook(link: &OutsideLink) -> Option<Command> {
    let OutsideKind::Webhook(id) = &link.kind else { return None };
    let command = WebhookCommand::Switch { off: None };
    Some(app_command(&link.app, AppCommand::Webhook { id: id.clone(), command }))
}

fn app_command(app: &AppId, command: AppCommand) -> Command {
    Command::Cluster(ClusterCommand::App { app: app.clone(), command })
}

/// Reads the small state of the metadata shard, with settings and apps.
pub(super) fn metadata(backup: &Backup) -> Result<MemoryState, BackupRestoreError> {
    let mut meta = MemoryState::default();
    let Some(mut reader) = backup.shard(ShardId::META) else { return Ok(meta) };
    while let Some(chunk) = reader.next_chunk()? {
        if let SnapshotChunk::State(pairs) = chunk {
            meta.write(pairs.into_iter().map(|(key, value)| (key, Some(value))));
        }
    }
    Ok(meta)
}

/// Returns the user keys without those that were destroyed before the backup. Fails if they are too old for it.
pub(super) fn current_keys(backup: &Backup, vault: VaultContents) -> Result<VaultContents, BackupRestoreError> {
    Ok(destroy_erased_keys(&metadata(backup)?, vault)?.0)
}

/// Removes the keys that the backup's ledger lists as destroyed, and returns how many were of users and apps. Erased
/// data stays unreadable with any copy of the keys.
fn destroy_erased_keys(
    meta: &MemoryState,
    mut vault: VaultContents,
) -> Result<(VaultContents, u64), BackupRestoreError> {
    let ledger = query::ledger_head(meta).unwrap_or_else(|never| match never {});
    let found = vault.newest();
    let needed = ledger.generation;
    if found < needed {
        return Err(BackupRestoreError::OldKeys { found, needed });
    }
    let destroyed = query::ledger(meta, 0, usize::MAX).unwrap_or_else(|never| match never {});
    destroyed.subjects().into_iter().for_each(|subject| _ = vault.destroy(subject));
    Ok((vault, destroyed.erased.len() as u64))
}

fn apps(meta: &MemoryState, new_keys: bool) -> Result<Vec<AppOrigin>, InitError> {
    let known = query::apps(meta, APPS).unwrap_or_else(|never| match never {});
    let origin = |(app, known): (AppId, chat::state::record::App)| {
        if new_keys {
            return Some(AppOrigin::new(app.as_str()));
        }
        // An app without a key needs no configuration, because the metadata shard has it.
        let public = known.token_keys.into_iter().next()?.pem;
        Some(Ok(AppOrigin { app: app.to_string(), public, private: None }))
    };
    known.into_iter().filter_map(origin).collect()
}

/// If apps get new keys, the old keys of their users' tokens and of their backends are removed.
fn replace_keys(meta: &MemoryState, apps: &[AppOrigin]) -> Vec<Command> {
    let mut commands = Vec::new();
    for origin in apps.iter().filter(|origin| origin.private.is_some()) {
        let Ok(app) = AppId::new(origin.app.as_str()) else { continue };
        let known = query::app(meta, &app).unwrap_or_else(|never| match never {});
        let token_keys = known.into_iter().flat_map(|known| known.token_keys);
        let api_keys = chat::state::apps::api_keys(meta, &app).unwrap_or_else(|never| match never {});
        let removed = token_keys.map(|key| AppCommand::RemoveTokenKey { id: key.id });
        let revoked = api_keys.into_iter().map(|(id, _)| AppCommand::RevokeApiKey { id });
        let id = KeyId::new("config").expect("it is a valid id");
        let added = AppCommand::AddTokenKey { id, pem: origin.public.clone() };
        commands.extend(removed.chain(revoked).chain([added]).map(|command| app_command(&app, command)));
    }
    commands
}

/// Log entries that follow the cuts, equal on every node.
struct FollowUp {
    batches: BTreeMap<ShardId, Vec<EntryBatch>>,
    stream_epoch: u32,
    repaired_list_entries: usize,
    repeated_erasures: usize,
    repeated_withdrawals: usize,
}

struct RestoreCommands {
    /// They come before all other commands of their shards.
    upgrades: Vec<(ShardId, Command)>,
    /// The commands of the metadata shard before and after [`ClusterCommand::Restored`].
    first: Vec<Command>,
    app_changes: Vec<Command>,
}

fn follow_up(
    repairs: ShardRepairs,
    settings: &ClusterSettings,
    created: &Created,
    RestoreCommands { upgrades, first, app_changes }: RestoreCommands,
    RepeatedErasures { erasures, withdrawals }: RepeatedErasures,
) -> Result<FollowUp, BackupRestoreError> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let time_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX).max(settings.founded_ms);
    let batch = |command| EntryBatch { time_ms, commands: vec![command] };
    let stream_epoch = new_epoch(settings.stream_epoch)?;
    let nodes = (1..).zip(&created.addresses).map(|(node, at)| (node, at.peer.to_string())).collect();
    let restored = ClusterCommand::Restored { cluster: created.cluster.clone(), stream_epoch, nodes };
    let of_meta = first.into_iter().chain([Command::Cluster(restored)]).chain(app_changes);
    let mut batches = BTreeMap::from([(ShardId::META, of_meta.map(batch).collect::<Vec<_>>())]);
    let repaired_list_entries = repairs.list_entries;
    let repeated_erasures = erasures.len();
    let repeated_withdrawals = withdrawals.len();
    for (home, command) in upgrades.into_iter().chain(repairs.commands).chain(erasures).chain(withdrawals) {
        batches.entry(home).or_default().push(batch(command));
    }
    Ok(FollowUp { batches, stream_epoch, repaired_list_entries, repeated_erasures, repeated_withdrawals })
}

/// Returns an epoch that no client has seen, not even from an earlier restore of the same backup.
fn new_epoch(before: u32) -> Result<u32, getrandom::Error> {
    loop {
        let epoch = getrandom::u32()? >> 1;
        if epoch > 1 && epoch != before {
            return Ok(epoch);
        }
    }
}

struct RestoreWork<'a> {
    backup: &'a Backup,
    gaps: &'a Gaps,
    layout: &'a ClusterLayout,
    members: BTreeSet<NodeId>,
    interrupted: &'a AtomicBool,
    texts: Texts,
    lost_events: BTreeMap<ShardId, Vec<LostEvents>>,
}

impl RestoreWork<'_> {
    /// Fills node 1. `build` creates the entries that follow the cuts.
    fn restore_first_node(
        &mut self,
        build: impl FnOnce(&[RestoredView]) -> Result<FollowUp, BackupRestoreError>,
    ) -> Result<FollowUp, BackupRestoreError> {
        let (engine, shards) = self.install(1)?;
        let views = shards.iter().map(RestoredShard::view).collect::<Result<Vec<_>, _>>()?;
        let follow_up = build(&views)?;
        drop(views);
        self.finish_node(1, engine, shards, &follow_up.batches)?;
        Ok(follow_up)
    }

    fn restore_node(
        &mut self,
        node: NodeId,
        batches: &BTreeMap<ShardId, Vec<EntryBatch>>,
    ) -> Result<(), BackupRestoreError> {
        let (engine, shards) = self.install(node)?;
        self.finish_node(node, engine, shards, batches)
    }

    fn open(&self, node: NodeId) -> Result<Engine, BackupRestoreError> {
        let config = NodeConfig::load(&self.layout.config(node))?;
        let options = config.storage_options(&config.load_keys()?);
        Engine::open(options).map_err(|source| BackupRestoreError::Open { node, source })
    }

    /// Installs every shard as it was cut.
    fn install(&mut self, node: NodeId) -> Result<(Engine, Vec<RestoredShard>), BackupRestoreError> {
        let engine = self.open(node)?;
        let mut shards = Vec::new();
        for shard in (0..=self.backup.manifest().shards).map(ShardId) {
            let target = InstallTarget { engine: &engine, node, members: &self.members };
            let Some(installed) = target.install(self.backup, self.gaps, shard, self.interrupted)? else { continue };
            if self.backup.lacks_history(shard) {
                self.lost_events.insert(shard, installed.salvage(&self.texts)?);
            }
            shards.push(installed);
        }
        Ok((engine, shards))
    }

    /// Appends the entries that follow the cuts, closes the data directory, and checks that they were stored.
    fn finish_node(
        &self,
        node: NodeId,
        engine: Engine,
        shards: Vec<RestoredShard>,
        batches: &BTreeMap<ShardId, Vec<EntryBatch>>,
    ) -> Result<(), BackupRestoreError> {
        for (shard, restored) in (0..).map(ShardId).zip(&shards) {
            restored.follow(batches.get(&shard).map_or(&[], Vec::as_slice))?;
        }
        drop(shards);
        engine.close();
        let engine = self.open(node)?;
        for (shard, cut) in (0..).map(ShardId).zip(&self.backup.manifest().cuts) {
            let log = engine.log(shard)?;
            let last = cut.index + batches.get(&shard).map_or(0, Vec::len) as u64;
            let found = (log.bounds().last, log.committed()?);
            let index = |position: Option<storage::LogPosition>| position.map_or(0, |position| position.index);
            if index(found.0) != last || last > cut.index && index(found.1) != last {
                return Err(BackupRestoreError::Differs { node, shard, what: format!("its log ends at {found:?}") });
            }
        }
        engine.close();
        Ok(())
    }
}
