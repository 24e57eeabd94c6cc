//! Backups of a cluster, and clusters made from them. [`storage::backup`] defines the format. [`create()`] copies the
//! shards of running nodes, [`restore()`] creates the directory of a new cluster like `campanile cluster init`, and
//! [`drill()`] tests that a backup can be restored. [`back_up()`] makes a backup with files, keys and settings every night,
//! and [`check()`] says what a restore would get from it. [`NodeRepair`] mends a stopped node from one, and
//! [`Survivors`] gives one from the disks of stopped nodes.

pub(crate) mod audit_logs;
mod catalog;
mod check;
pub(crate) mod commands;
mod create;
mod cut;
mod drill;
mod error;
mod files;
mod install;
mod keep;
mod later;
mod later_acts;
mod layout;
mod locks;
mod manifest;
mod needed;
mod nightly;
mod nightly_files;
mod off_site;
mod repair;
mod rescue;
mod reserve;
mod restore;
mod restore_error;
mod rotation;
mod scratch;
mod settings;
mod stored_files;
#[cfg(test)]
mod tests;
mod user_keys;
mod waiting;

pub(crate) use catalog::{Catalog, FoundBackup, is_shared};
pub(crate) use check::{BackupDamage, CheckOptions, CheckedBackup, check};
pub(crate) use create::{CreateError, CreateOptions, CreateProgress, CreatedBackup, create};
pub(crate) use drill::{DrillError, DrillOptions, Interrupt, OpenedFiles, Proof, drill};
pub(crate) use error::NightlyError;
pub(crate) use files::{MirrorError, MirrorOptions, Mirrored, mirror};
pub(crate) use install::Gaps;
pub(crate) use keep::KeepRule;
pub(crate) use later::{LaterHistory, LaterSearch};
pub(crate) use nightly::{NightlyBackup, NightlyOptions, NightlySource, back_up};
pub(crate) use off_site::{COPY_TIMEOUT, copy_off_site};
pub(crate) use repair::{NodeRepair, RepairError, RepairReport};
pub(crate) use rescue::{RescueError, Survivors};
pub(crate) use reserve::is_on_own_disk;
pub(crate) use restore::{RestoreOptions, RestoredCluster, require_closable, restore};
pub(crate) use restore_error::BackupRestoreError;
pub(crate) use rotation::{Rotation, lock, prune};
pub(crate) use settings::{RestoredSettings, move_config};
