//! Stopped nodes as the source of a backup (ADR 181). Their own directories are only read: the databases are opened in
//! copies, where each shard's log is applied to its end.
//!
//! - `survivor`: one node's copy. `histories`: the check that the nodes agree. `logs`: the audit logs.

mod histories;
mod logs;
mod survivor;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use chat::ids::{NodeId, ShardId};
use chat::state::query;
use cluster::StoppedShard;
use node_base::config::{NodeConfig, NodeKeys, SecretError};
use serde::Serialize;
use storage::backup::{Backup, BackupError, BackupKey, BackupReuse, IncrementalWriter, LayerReceiver};
use storage::files::FileStore;
use storage::vault::VaultContents;
use storage::{LogPosition, OpenError, StorageError};

use self::histories::SurvivingHistory;
use self::survivor::Survivor;
use super::catalog::{Catalog, FoundBackup};
use super::create::{CreatedBackup, about};
use super::install::InstallTarget;
use super::restore_error::BackupRestoreError;
use super::scratch::ScratchDirectory;
use super::stored_files::FileDirectory;

#[derive(Debug, thiserror::Error)]
pub(crate) enum RescueError {
    #[error("node {node} is running")]
    Running { node: NodeId },
    #[error("the configurations belong to two clusters, {0} and {1}")]
    TwoClusters(String, String),
    #[error("these nodes have {} histories, which cannot be merged", .0.len())]
    Histories(Vec<SurvivingHistory>),
    #[error("cannot take a shard from the backup {}", backup.display())]
    Fill { backup: PathBuf, source: Box<BackupRestoreError> },
    #[error("cannot copy {}", path.display())]
    Copy { path: PathBuf, source: io::Error },
    #[error("cannot open a copy of the data of node {node}")]
    Open { node: NodeId, source: OpenError },
    #[error("cannot read a shard")]
    Read(#[from] StorageError),
    #[error("none of these nodes has shard {shard}")]
    NoReplica { shard: ShardId, holders: Vec<NodeId> },
    #[error("the backup {} has newer data for shard {shard} than these nodes", backup.display())]
    Behind { shard: ShardId, backup: PathBuf },
    #[error("the backup {} has a different history of shard {shard} than these nodes", backup.display())]
    OtherHistory { shard: ShardId, backup: PathBuf },
    #[error("the backup {} was made with another backup key", backup.display())]
    OtherKey { backup: PathBuf },
    #[error(transparent)]
    Backup(#[from] BackupError),
}

/// The replica that a backup takes.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct RescuedShard {
    pub(crate) shard: ShardId,
    pub(crate) node: NodeId,
    /// The time of its last command. Later ones are lost.
    pub(crate) last_ms: Option<u64>,
    /// No survivor has the shard, so it is as old as this backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) backup: Option<PathBuf>,
    /// The node's place among the survivors.
    #[serde(skip)]
    place: usize,
}

/// At least one node. None of them can start while this exists.
pub(crate) struct Survivors {
    nodes: Vec<Survivor>,
    pub(crate) shards: Vec<RescuedShard>,
    /// Dropped after the databases in it.
    _scratch: ScratchDirectory,
}

impl Survivors {
    /// Copies the nodes' data into `scratch`, and brings the best replica of each shard to its end. Fails if the newest
    /// backup in `backups` has more of a shard. With `fills`, that backup supplies the shards that no node has. Blocks.
    pub(crate) fn open(
        nodes: Vec<(NodeConfig, NodeKeys)>,
        scratch: &Path,
        backups: &Path,
        key: &BackupKey,
        fills: bool,
    ) -> Result<Self, RescueError> {
        let cluster = nodes[0].0.cluster.clone();
        if let Some((other, _)) = nodes.iter().find(|(config, _)| config.cluster.id != cluster.id) {
            return Err(RescueError::TwoClusters(cluster.id, other.cluster.id.clone()));
        }
        let catalog = Catalog::within(backups)?;
        let newest = catalog.of_cluster(&cluster.id).next();
        // Its user keys may know of erasures that the nodes have missed.
        if let Some(newest) = newest.filter(|newest| newest.manifest.key_check != key.check()) {
            return Err(RescueError::OtherKey { backup: newest.dir.clone() });
        }
        let scratch = ScratchDirectory::begin(scratch)?;
        let open = |(place, (config, keys))| Survivor::open(config, keys, scratch.dir().join(format!("{place}")));
        let nodes = nodes.into_iter().enumerate().map(open).collect::<Result<_, _>>()?;
        let mut survivors = Self { nodes, shards: Vec::new(), _scratch: scratch };
        let histories = histories::find(&survivors.nodes, cluster.shards)?;
        if histories.len() > 1 {
            return Err(RescueError::Histories(histories));
        }
        for shard in (0..=cluster.shards).map(ShardId) {
            // A replica that is behind the backup may have another history, so it is never replaced.
            let (place, replica, backup) = match (survivors.complete_replica(shard, newest), newest.filter(|_| fills)) {
                (Err(RescueError::NoReplica { .. }), Some(newest)) => {
                    (0, survivors.fill(shard, newest, key)?, Some(newest.dir.clone()))
                }
                (best, _) => best.map(|(place, replica)| (place, replica, None))?,
            };
            let node = survivors.nodes[place].config.node.id;
            survivors.shards.push(RescuedShard { shard, node, last_ms: replica.last_time_ms(shard), backup, place });
        }
        Ok(survivors)
    }

    /// Brings the best replica to its end. Fails if the `newest` backup has more, or another history.
    fn complete_replica(
        &self,
        shard: ShardId,
        newest: Option<&FoundBackup>,
    ) -> Result<(usize, StoppedShard), RescueError> {
        let (place, replica) = self.best_replica(shard)?;
        if let Some(newest) = newest
            && let Some(cut) = newest.manifest.cuts.get(usize::from(shard.0))
        {
            let cut = LogPosition { term: cut.term, node: cut.leader, index: cut.index };
            let backup = newest.dir.clone();
            if Some(cut) > replica.end() {
                return Err(RescueError::Behind { shard, backup });
            }
            if replica.excludes(cut)? {
                return Err(RescueError::OtherHistory { shard, backup });
            }
        }
        replica.apply_log(shard)?;
        Ok((place, replica))
    }

    /// The one that Raft would elect: it has all committed entries that any of the others has.
    fn best_replica(&self, shard: ShardId) -> Result<(usize, StoppedShard), RescueError> {
        let replicas = self.nodes.iter().map(|node| StoppedShard::open(&node.engine, shard));
        let replicas = replicas.collect::<Result<Vec<_>, _>>()?.into_iter().enumerate();
        // A founder that was deployed again has the first entry of each shard, and nothing else.
        let has_entries = |replica: &StoppedShard| replica.end().is_some_and(|end| end.index > 0);
        let best = replicas.filter(|(_, replica)| has_entries(replica)).max_by_key(|(_, replica)| replica.end());
        best.ok_or_else(|| RescueError::NoReplica { shard, holders: self.holders(shard).unwrap_or_default() })
    }

    /// Installs the backup's shard in the copy of the first node.
    fn fill(&self, shard: ShardId, found: &FoundBackup, key: &BackupKey) -> Result<StoppedShard, RescueError> {
        let Survivor { engine, config, .. } = &self.nodes[0];
        let backup = Backup::open(&found.messages, key)?;
        let target = InstallTarget { engine, node: config.node.id, members: &[config.node.id].into() };
        let installed = target.install(&backup, &backup.verify()?.gaps, shard, &AtomicBool::new(false));
        let installed =
            installed.map_err(|error| RescueError::Fill { backup: found.dir.clone(), source: error.into() })?;
        installed.ok_or(RescueError::NoReplica { shard, holders: Vec::new() })?;
        Ok(StoppedShard::open(engine, shard)?)
    }

    /// The nodes on which the shard was placed, if the metadata shard is there.
    fn holders(&self, shard: ShardId) -> Option<Vec<NodeId>> {
        let meta = self.replica(self.shards.first()?).ok()?.view();
        let placements = query::placements(&meta, usize::MAX).ok()?;
        placements.into_iter().find_map(|(placed, nodes)| (placed == shard).then_some(nodes))
    }

    fn replica(&self, rescued: &RescuedShard) -> Result<StoppedShard, StorageError> {
        StoppedShard::open(&self.nodes[rescued.place].engine, rescued.shard)
    }

    pub(crate) fn ids(&self) -> Vec<NodeId> {
        self.nodes.iter().map(|node| node.config.node.id).collect()
    }

    /// The configuration and the keys of the first node.
    pub(crate) fn first(&self) -> (&NodeConfig, &NodeKeys) {
        (&self.nodes[0].config, &self.nodes[0].keys)
    }

    /// A key that any node has destroyed stays destroyed.
    pub(super) fn user_keys(&self) -> Result<VaultContents, SecretError> {
        let (config, keys) = self.first();
        let mut merged = config.vault_contents(keys)?;
        for node in &self.nodes[1..] {
            merged.merge(&node.config.vault_contents(&node.keys)?);
        }
        Ok(merged)
    }

    /// Writes the shards and the audit logs to `target`. It reuses nothing, because a shard's end may never be committed.
    pub(super) fn copy_messages(&self, key: &BackupKey, target: &Path) -> Result<CreatedBackup, RescueError> {
        let (config, keys) = self.first();
        let about = about(&config.cluster.id, config.node.id, config.cluster.shards);
        let mut writer = IncrementalWriter::begin(target, key, &keys.cluster, about, BackupReuse::Nothing)?;
        writer.begin_cut(false);
        for rescued in &self.shards {
            let spools = self.nodes[rescued.place].engine.spools();
            let mut copy = self.replica(rescued)?.state.pin_for_copy().copy_layers(&spools)?;
            let mut receiver = LayerReceiver::new(&mut writer, rescued.shard, rescued.node);
            while let Some(request) = receiver.next_request() {
                copy.answer(&request, |frame| receiver.add(frame).map_err(RescueError::from))?;
            }
            receiver.finish()?;
        }
        let (damaged_logs, missing_logs) = match logs::copy(&self.nodes, &mut writer) {
            Ok(faults) => (faults, None),
            Err(error) => (Vec::new(), Some(format!("{error:#}"))),
        };
        let checked = writer.check()?;
        Ok(CreatedBackup { damaged_logs, ..CreatedBackup::finish(writer, checked, missing_logs)? })
    }

    /// Adds the intact files of messages that `to` lacks.
    pub(super) fn copy_files(&self, to: &FileDirectory) -> io::Result<()> {
        let key = &self.first().1.cluster;
        let from = self.nodes.iter().map(|node| FileDirectory(node.config.node.data_dir.join("files")));
        let disks: Vec<_> = from.filter_map(|from| Some((from.store(key)?, from))).collect();
        for (store, from) in &disks {
            // A store lists its files once, so each node needs a new one.
            let copy = FileStore::at(&to.0, key)?;
            for file in FileDirectory::ids(store)? {
                if copy.facts(file)?.is_none() && from.examine(store, file).is_ok() {
                    to.take(from, file, false)?;
                }
            }
        }
        // Each node may know of other messages with a file, also one whose copy is damaged. Without any, a restored node
        // would delete the file.
        let copy = FileStore::at(&to.0, key)?;
        for (store, _) in &disks {
            for file in FileDirectory::ids(store)? {
                copy.add_names(file, &store.all_names(file).ok().flatten().unwrap_or_default())?;
            }
        }
        to.sync()
    }
}
