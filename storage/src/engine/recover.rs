//! Repairs and checks that run when a database is opened, before it serves anything.

use std::ops::Range;
use std::path::Path;

use chat::ids::ShardId;
use serde::de::DeserializeOwned;

use crate::disk::{RecordDatabase, corrupt};
use crate::error::{StorageError, WriterError};
use crate::key::{self, ENGINE, KeySpace, STATE_SPACES, meta};
use crate::record::{InstallInProgress, LogPosition, LogRecord, StateMarker};
use crate::shard::{remove_range, staged_records};

#[derive(Debug, thiserror::Error)]
pub(crate) enum RecoverError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Write(#[from] WriterError),
}

/// Removes unfinished snapshot files of sled: a process that was killed while sled opened leaves one, and sled then
/// refuses to open.
pub(crate) fn remove_unfinished_files(dir: &Path) -> std::io::Result<()> {
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        let name = entry.file_name();
        let name = name.to_string_lossy();
        if name.starts_with("snap.") && name.ends_with(".generating") {
            std::fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

/// Removes leftovers of every shard and compares its state marker with the log.
pub(crate) fn recover(disk: &RecordDatabase) -> Result<(), RecoverError> {
    let mut shard = ShardId(0);
    let mut changed = false;
    while let Some(first) = disk.first_key(key::shard_start(shard)..key::shard_start(ENGINE))? {
        shard = key::shard_of(&first).unwrap_or(ENGINE);
        changed |= recover_shard(disk, shard)?;
        shard = ShardId(shard.0.saturating_add(1));
    }
    if changed {
        disk.commit()?;
    }
    Ok(())
}

fn recover_shard(disk: &RecordDatabase, shard: ShardId) -> Result<bool, RecoverError> {
    let marker: StateMarker = disk.load(&key::named(shard, meta::APPLIED))?.unwrap_or_default();
    // Raft learns the committed position again.
    let mut changed = remove_if_damaged::<Option<LogPosition>>(disk, shard, meta::COMMITTED)?;
    changed |= remove_if_damaged::<LogPosition>(disk, shard, meta::VOTE_FLOOR)?;
    for space in STATE_SPACES {
        changed |= remove_other_generations(disk, shard, space, Some(marker.generation))?;
    }
    changed |= remove_other_generations(disk, shard, KeySpace::Snapshot, None)?;

    let installing_key = key::named(shard, meta::INSTALLING);
    if let Some(installing) = disk.load::<InstallInProgress>(&installing_key)? {
        remove(disk, staged_records(shard, installing.last))?;
        disk.write(vec![crate::disk::Write::remove(installing_key)])?;
        changed = true;
    }
    let leaving = key::named(shard, meta::LEAVING);
    if disk.load::<()>(&leaving)?.is_some() {
        remove(disk, key::log_range(shard, 0..u64::MAX))?;
        remove(disk, key::log_segments_from(shard, 0))?;
        disk.sweep_segments(shard)?;
        disk.write(vec![crate::disk::Write::remove(leaving)])?;
        changed = true;
    }
    check_marker(disk, shard, &marker)?;
    Ok(changed)
}

/// Removes a damaged record that the shard does not need. It cannot do without its vote, its applied and its purged
/// position.
fn remove_if_damaged<T: DeserializeOwned>(
    disk: &RecordDatabase,
    shard: ShardId,
    name: &str,
) -> Result<bool, RecoverError> {
    let key = key::named(shard, name);
    match disk.load::<T>(&key) {
        Ok(_) => Ok(false),
        Err(error) if error.damage().is_some() => {
            tracing::error!(event = "record_damaged", %error, "damaged record removed: the shard does not need it");
            disk.write(vec![crate::disk::Write::remove(key)])?;
            Ok(true)
        }
        Err(error) => Err(error.into()),
    }
}

fn remove(disk: &RecordDatabase, range: Range<Vec<u8>>) -> Result<(), RecoverError> {
    remove_range(disk, range, |writes| disk.write(writes).map_err(RecoverError::from))
}

/// Removes generations of unfinished installations, replaced states and copies.
fn remove_other_generations(
    disk: &RecordDatabase,
    shard: ShardId,
    space: KeySpace,
    keep: Option<u32>,
) -> Result<bool, RecoverError> {
    let mut changed = false;
    let mut rest = key::space_range(shard, space);
    while let Some(first) = disk.first_key(rest.clone())? {
        let Some(generation) = key::generation_of(&first) else {
            return Err(corrupt(&first, "the key has no generation".to_owned()).into());
        };
        if Some(generation) != keep {
            remove(disk, key::generation_range(shard, space, generation))?;
            changed = true;
        }
        rest.start = key::after_generation(shard, space, generation);
    }
    Ok(changed)
}

/// Fails if the state is ahead of its log: it could contain entries that the cluster never committed.
fn check_marker(disk: &RecordDatabase, shard: ShardId, marker: &StateMarker) -> Result<(), StorageError> {
    let Some(applied) = marker.applied.position else { return Ok(()) };
    let purged: Option<LogPosition> = disk.load(&key::named(shard, meta::PURGED))?;
    if purged.is_some_and(|purged| purged.index >= applied.index) {
        return Ok(());
    }
    let key = key::log(shard, applied.index);
    let found = match disk.load::<LogRecord>(&key) {
        // The damaged record is identified by its index, and other members have it.
        Err(error) if error.damage().is_some() => return Ok(()),
        found => found?,
    };
    match found {
        Some(record) if record.position == applied => Ok(()),
        Some(_) => Err(corrupt(&key, "it differs from the record that was applied to the state".to_owned())),
        None => Err(corrupt(&key, "it is missing, but was already applied to the state".to_owned())),
    }
}
