//! Tests a backup: restores it into a scratch directory, starts the cluster on loopback addresses, and reads it as the
//! backend of an app does. The results are compared with the backup.
//!
//! - `said`: the messages in the backup. `reading`: the messages in the cluster.
//! - `files`: the files of messages, which are copied separately from backups.

mod files;
mod reading;
mod said;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use chat::ids::{NodeId, ShardId};
use storage::backup::{Backup, BackupError};
use storage::vault::{Vault, VaultContents};
use storage::{BodySealer, Texts};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinHandle;

use super::audit_logs::verify_restored_logs;
use super::scratch::ScratchDirectory;
use super::waiting::WaitingItems;
use super::{BackupRestoreError, Gaps, RestoreOptions, restore};
use files::FilesCopy;
pub(crate) use files::OpenedFiles;
use node_base::config::{ConfigError, SecretError};
use node_control::client::AdminError;
use node_control::init::InitOptions;
use node_control::local::{LocalCluster, LocalError};
use reading::DrillReader;
use said::ConversationSample;

/// A start may have to read the last checkpoint of every shard.
const READY: Duration = Duration::from_secs(600);

#[derive(Debug, thiserror::Error)]
pub(crate) enum DrillError {
    #[error("the environment variable {name} would change the settings of the drill's nodes")]
    Environment { name: String },
    #[error("cannot create a directory for the restored cluster")]
    Scratch(#[source] BackupError),
    #[error(transparent)]
    Restore(#[from] BackupRestoreError),
    #[error("cannot read the backup")]
    Backup(#[from] BackupError),
    #[error("a restored node failed")]
    Node(#[from] LocalError),
    #[error("a restored node does not answer")]
    Admin(#[from] AdminError),
    #[error("cannot use the user keys")]
    Keys(#[from] SecretError),
    #[error("cannot use the restored configuration")]
    Config(#[from] ConfigError),
    #[error("there is no copy of files in {}", path.display())]
    Files { path: PathBuf, source: std::io::Error },
    #[error("cannot find the path of this program")]
    Binary(#[source] std::io::Error),
    #[error("a task of the drill failed")]
    Ended(#[from] tokio::task::JoinError),
    #[error("interrupted")]
    Interrupted,
}

/// Options of a drill.
pub(crate) struct DrillOptions {
    /// User keys, which are not in a backup.
    pub(crate) vault: VaultContents,
    pub(crate) nodes: u16,
    /// Maximum number of conversations to read.
    pub(crate) conversations: usize,
    /// A copy of the files of messages.
    pub(crate) files: Option<PathBuf>,
    /// Directory in which the scratch directory is created.
    pub(crate) scratch: PathBuf,
}

/// Result of a drill.
#[derive(Debug, Default)]
pub(crate) struct Proof {
    /// Number of shards on every node, with the metadata shard. Each had the digest that the backup records.
    pub(crate) shards: usize,
    pub(crate) conversations: usize,
    /// Number of their messages and edits that were read.
    pub(crate) messages: usize,
    /// Number of those without text: they were recalled, have expired, or their author's keys were destroyed.
    pub(crate) without_text: usize,
    /// Number of scheduled messages and reminders that were decrypted.
    pub(crate) waiting: usize,
    /// Number of those with a file.
    pub(crate) waiting_with_files: u64,
    /// Files of the messages that were read, and of those that wait. `None` without a copy of files.
    pub(crate) files: Option<OpenedFiles>,
    /// Differences between the restored cluster and the backup.
    pub(crate) differences: Vec<String>,
    pub(crate) restored_in: Duration,
    pub(crate) started_in: Duration,
    pub(crate) read_in: Duration,
}

/// Notices SIGINT, SIGTERM and SIGHUP.
pub(crate) struct Interrupt {
    flag: Arc<AtomicBool>,
    signal_task: JoinHandle<()>,
}

impl Interrupt {
    /// From now on these signals do not end the process.
    pub(crate) fn listen() -> std::io::Result<Self> {
        let kinds = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
        let [mut interrupt, mut terminate, mut hangup] = [signal(kinds[0])?, signal(kinds[1])?, signal(kinds[2])?];
        let flag = Arc::new(AtomicBool::new(false));
        let task_flag = flag.clone();
        let signal_task = tokio::spawn(async move {
            tokio::select! {
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
                _ = hangup.recv() => {}
            }
            task_flag.store(true, Ordering::Relaxed);
        });
        Ok(Self { flag, signal_task })
    }

    /// For blocking code, which checks the flag itself.
    pub(crate) fn flag(&self) -> Arc<AtomicBool> {
        self.flag.clone()
    }

    pub(crate) async fn signalled(&mut self) {
        // The task ends only after a signal.
        drop((&mut self.signal_task).await);
    }
}

impl Drop for Interrupt {
    fn drop(&mut self) {
        self.signal_task.abort();
    }
}

/// Restores `backup`, starts it and reads it. No process and no file remains afterwards. `on_step` is called after each
/// step.
pub(crate) async fn drill(
    backup: Backup,
    gaps: Gaps,
    options: DrillOptions,
    interrupt: &mut Interrupt,
    on_step: impl Fn(&str),
) -> Result<Proof, DrillError> {
    let setting_name = |(name, _): (std::ffi::OsString, _)| name.into_string().ok().filter(|name| is_setting(name));
    if let Some(name) = std::env::vars_os().find_map(setting_name) {
        return Err(DrillError::Environment { name });
    }
    let files = files_copy(&backup, &options)?;
    let scratch = ScratchDirectory::begin(&options.scratch).map_err(DrillError::Scratch)?;
    let (dir, begun) = (scratch.dir().join("cluster"), Instant::now());
    let port = LocalCluster::free_port(options.nodes)?;
    let init = InitOptions::local(&dir, options.nodes, backup.manifest().shards, port);
    // All apps get new keys, so that the drill can read as their backends do.
    let vault = options.vault.clone();
    let wanted = RestoreOptions {
        vault,
        init,
        new_app_keys: true,
        settings: None,
        files: None,
        old_is_gone: false,
        is_closed: false,
        later_logs: Default::default(),
    };
    let flag = interrupt.flag();
    // Always awaited: it checks the flag itself, and writes into the directory that is removed.
    let restoring = tokio::task::spawn_blocking(move || {
        let restored = restore(&backup, &gaps, &wanted, &flag, |_, _| {});
        restored.map(|_| backup)
    });
    let backup = restoring.await??;
    let mut proof = Proof { shards: backup.manifest().cuts.len(), restored_in: begun.elapsed(), ..Proof::default() };
    on_step("restored, all shards match their digests");
    let backup = DrilledBackup { backup: Arc::new(backup), files: files.map(Arc::new) };
    let checking = Box::pin(check_restored(backup, &dir, &options, interrupt.flag(), &mut proof, on_step));
    tokio::select! {
        proven = checking => proven.map(|()| proof),
        () = interrupt.signalled() => Err(DrillError::Interrupted),
    }
}

struct DrilledBackup {
    backup: Arc<Backup>,
    files: Option<Arc<FilesCopy>>,
}

fn files_copy(backup: &Backup, options: &DrillOptions) -> Result<Option<FilesCopy>, DrillError> {
    let Some(dir) = &options.files else { return Ok(None) };
    let copy = FilesCopy::open(dir, &backup.cluster_key()?);
    copy.map(Some).map_err(|source| DrillError::Files { path: dir.clone(), source })
}

/// `CAMPANILE_SECTION__KEY` overrides every configuration.
fn is_setting(name: &str) -> bool {
    name.strip_prefix("CAMPANILE_").is_some_and(|key| key.contains("__"))
}

/// Starts the restored nodes and compares them with the backup. The nodes are killed when this ends or is dropped.
async fn check_restored(
    DrilledBackup { backup, files }: DrilledBackup,
    dir: &Path,
    options: &DrillOptions,
    interrupted: Arc<AtomicBool>,
    proof: &mut Proof,
    on_step: impl Fn(&str),
) -> Result<(), DrillError> {
    let mut cluster = LocalCluster::open(dir)?;
    // This comes before the start, because a running node removes expired days.
    let audit_dir = |node| cluster.config(node).map(|config| config.audit_dir());
    let audits = (1..=NodeId::from(options.nodes)).map(audit_dir).collect::<Result<Vec<_>, _>>()?;
    proof.differences.extend(tokio::task::spawn_blocking(move || verify_restored_logs(&audits)).await??);

    let begun = Instant::now();
    cluster.use_binary(std::env::current_exe().map_err(DrillError::Binary)?);
    cluster.use_for_drill();
    cluster.start_all()?;
    cluster.wait_all_ready(READY).await?;
    proof.started_in = begun.elapsed();
    on_step("started and ready for clients");

    let begun = Instant::now();
    let shards: Vec<ShardId> = (0..=backup.manifest().shards).map(ShardId).collect();
    // A single node has no other replica to compare with.
    for shard in shards.iter().filter(|_| options.nodes > 1) {
        let compared = cluster.admin(1)?.verify(*shard).await?;
        let differs = |node: NodeId| format!("shard {shard}: the replica on node {node} differs from the others");
        let is_silent = |node: NodeId| format!("shard {shard}: node {node} did not answer");
        proof.differences.extend(compared.divergent().into_iter().map(differs));
        proof.differences.extend(compared.silent().into_iter().map(is_silent));
    }
    let config = cluster.config(1)?;
    let vault = Vault::for_reading(config.vault_contents(&config.load_keys()?)?);
    let sealer = BodySealer::new(vault.clone());
    let reader = DrillReader::new(&cluster).await?;
    for (number, shard) in (0..).zip(shards) {
        // If a shard has too few conversations, the next ones get its share.
        let remaining = options.conversations - proof.conversations;
        let limit = remaining.div_ceil(proof.shards - number);
        let backup = backup.clone();
        let sealer = sealer.clone();
        let texts = Texts::new(vault.clone());
        let interrupted = interrupted.clone();
        let files = files.clone();
        let sample = move || {
            let sample = ConversationSample::of(&backup, shard, &sealer, limit, &interrupted)?;
            let mut waiting = WaitingItems::of(&backup, shard, &texts)?;
            let mut keys = sample.files();
            keys.append(&mut waiting.files);
            let opened = files.map(|copy| copy.read(&keys, &interrupted));
            Ok::<_, BackupError>((sample, waiting, opened))
        };
        let (sample, waiting, opened) = tokio::task::spawn_blocking(sample).await??;
        proof.waiting += waiting.opened;
        proof.waiting_with_files += waiting.with_files;
        proof.differences.extend(waiting.differences);
        if let Some(opened) = opened {
            proof.files.get_or_insert_default().add(opened);
        }
        reader.compare(sample, proof).await;
    }
    if let Some(files) = &proof.files {
        proof.differences.extend(files.differences());
    }
    proof.read_in = begun.elapsed();
    on_step("read");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::is_setting;

    #[test]
    fn what_would_change_the_nodes_settings_is_told_from_the_rest() {
        assert!(is_setting("CAMPANILE_NODE__DATA_DIR") && is_setting("CAMPANILE_CLIENT__LISTEN"));
        assert!(!is_setting("CAMPANILE_BIN") && !is_setting("PATH") && !is_setting("MY_CAMPANILE_A__B"));
    }
}
