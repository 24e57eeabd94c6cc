//! Installs one shard of a backup, for a restore or a rescue.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use chat::ids::{NodeId, ShardId};
use cluster::RestoredShard;
use storage::backup::{Backup, BackupGap};
use storage::{Engine, StorageError, hex};

use super::restore_error::BackupRestoreError;

/// Messages that a backup lacks, by shard. [`Backup::verify`] finds them.
pub(crate) type Gaps = BTreeMap<ShardId, Vec<BackupGap>>;

/// The data directory of a node that is not running.
pub(super) struct InstallTarget<'a> {
    pub(super) engine: &'a Engine,
    pub(super) node: NodeId,
    pub(super) members: &'a BTreeSet<NodeId>,
}

impl InstallTarget<'_> {
    /// Installs a shard as it was cut, checks its digest and fills its gaps. Returns `None` if the backup lacks it.
    pub(super) fn install(
        &self,
        backup: &Backup,
        gaps: &Gaps,
        shard: ShardId,
        interrupted: &AtomicBool,
    ) -> Result<Option<RestoredShard>, BackupRestoreError> {
        let Some(mut reader) = backup.shard(shard) else { return Ok(None) };
        let position = reader.position();
        let mut broken = None;
        let next = || {
            if interrupted.load(Ordering::Relaxed) {
                broken = Some(BackupRestoreError::Interrupted);
                return Err(StorageError::Source { reason: "interrupted".to_owned() });
            }
            reader.next_chunk().map_err(|error| {
                let reason = error.to_string();
                broken = Some(error.into());
                StorageError::Source { reason }
            })
        };
        let installed = RestoredShard::install(self.engine, shard, position, self.members, next);
        if let Some(why) = broken {
            return Err(why);
        }
        let installed = installed?;
        let digest = hex(&installed.digest()?.digest);
        if digest != reader.digest() {
            let what = format!("its digest is {digest}");
            return Err(BackupRestoreError::Differs { node: self.node, shard, what });
        }
        if let Some(gaps) = gaps.get(&shard) {
            installed.fill(gaps)?;
        }
        Ok(Some(installed))
    }
}
