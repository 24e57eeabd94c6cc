//! Backups of a cluster, and clusters made from them. [`storage::backup`] defines the format. [`create()`] copies the
//! shards of running nodes, [`restore()`] creates the directory of a new cluster like `campanile cluster init`, and
//! [`drill()`] tests that a backup can be restored. [`back_up()`] makes a backup with files, keys and settings every night.

mod audit_logs;
mod create;
mod cut;
mod drill;
mod files;
mod keep;
mod nightly;
mod restore;
mod settings;
mod whole;

pub(crate) use create::{CreateError, CreateProgress, CreatedBackup, create};
pub(crate) use drill::{DrillError, DrillOptions, Interrupt, OpenedFiles, Proof, drill};
pub(crate) use files::{MirrorError, Mirrored, mirror, restore_files};
pub(crate) use keep::KeepRule;
pub(crate) use nightly::{NightlyBackup, NightlyError, NightlyOptions, back_up};
pub(crate) use restore::{BackupRestoreError, Gaps, RestoreOptions, RestoredCluster, restore};
pub(crate) use settings::{OUTSIDE, RestoredSettings, move_config};
pub(crate) use whole::{BackupParts, newest_of_each_cluster};
