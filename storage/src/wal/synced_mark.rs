//! Detects a database that went back in time. sled takes damage in its log for a torn end, and opens without a word
//! with what came before it.

use serde::{Deserialize, Serialize};

use crate::disk::RecordDatabase;
use crate::error::WriterError;
use crate::key::{self, ENGINE, meta};
use crate::record;

/// A record that is synced before a frame says that the epochs before its own are no longer needed.
#[derive(Serialize, Deserialize)]
pub(super) struct SyncedMark {
    /// The first epoch of its process. An earlier release that has run since has left the mark as it was.
    pub(super) opened: u64,
    /// The database has all writes of the epochs before this one.
    pub(super) before: u64,
}

impl SyncedMark {
    pub(super) fn write(&self, disk: &RecordDatabase) -> Result<(), WriterError> {
        disk.write(vec![disk.seal(key::named(ENGINE, meta::SYNCED), &record::encode(self))])
    }

    /// True if the database is known to lack writes of an epoch before `oldest`.
    pub(super) fn is_before(disk: &RecordDatabase, oldest: u64) -> bool {
        let mark = disk.load::<Self>(&key::named(ENGINE, meta::SYNCED)).ok().flatten();
        mark.is_some_and(|mark| {
            disk.wal_epoch().is_ok_and(|opened| opened == Some(mark.opened)) && mark.before < oldest
        })
    }
}
