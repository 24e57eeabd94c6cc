//! Damages stored records and states, and blocks the installation of copies, for tests of whole nodes. The program
//! never calls it, so the linker leaves it out.

use std::fs::File;
use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};

use bytes::Bytes;
use chat::ids::ShardId;

use crate::disk::is_record;
use crate::error::StorageError;
use crate::key;
use crate::limits::{SEGMENT_BYTES, SLED_FLUSH_MS};
use crate::shard::StateStore;

/// A stored record, with the same names as in an error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredRecord {
    pub shard: ShardId,
    pub space: &'static str,
    pub key: String,
    raw: Vec<u8>,
}

/// The database of a data directory, opened without keys.
pub struct Database(sled::Db);

/// True if the database below `dir` is closed. In a process that continues, sled's threads hold the file a little
/// longer than the engine that closed the database.
pub fn is_released(dir: &Path) -> bool {
    // sled locks this file. The lock that is taken here is released at once.
    File::open(dir.join("db").join("db")).is_ok_and(|file| file.try_lock().is_ok())
}

impl Database {
    /// Opens the database below `dir`, which is the directory in the setting `[node] data_dir`.
    ///
    /// # Errors
    ///
    /// The error of sled, as text.
    pub fn open(dir: &Path) -> Result<Self, String> {
        let config =
            sled::Config::new().path(dir.join("db")).segment_size(SEGMENT_BYTES).flush_every_ms(Some(SLED_FLUSH_MS));
        config.open().map(Self).map_err(text)
    }

    /// Returns all records in the order of their keys.
    pub fn records(&self) -> Result<Vec<StoredRecord>, String> {
        let record = |raw: sled::IVec| StoredRecord {
            shard: key::shard_of(&raw).unwrap_or(key::ENGINE),
            space: key::space_of(&raw).map_or("unknown", key::KeySpace::name),
            key: key::display(&raw),
            raw: raw.to_vec(),
        };
        self.0.iter().filter(is_record).map(|item| item.map(|(key, _)| record(key)).map_err(text)).collect()
    }

    /// Flips one bit in the middle of each sealed value.
    pub fn flip(&self, records: &[StoredRecord]) -> Result<(), String> {
        for record in records {
            let mut value = self.sealed(record)?.to_vec();
            let middle = value.len() / 2;
            value[middle] ^= 1;
            self.0.insert(&record.raw, value).map_err(text)?;
        }
        self.0.flush().map_err(text).map(drop)
    }

    /// Moves the sealed value of each record to the next one.
    pub fn shift(&self, records: &[StoredRecord]) -> Result<(), String> {
        let values = records.iter().map(|record| self.sealed(record)).collect::<Result<Vec<_>, _>>()?;
        for (value, record) in values.into_iter().zip(records.iter().cycle().skip(1)) {
            self.0.insert(&record.raw, value).map_err(text)?;
        }
        self.0.flush().map_err(text).map(drop)
    }

    fn sealed(&self, record: &StoredRecord) -> Result<sled::IVec, String> {
        self.0.get(&record.raw).map_err(text)?.ok_or_else(|| "no such record".to_owned())
    }
}

fn text(error: sled::Error) -> String {
    error.to_string()
}

impl StateStore {
    /// Changes the state without a log entry, so that it differs from those of the other replicas.
    pub fn diverge(&self, writes: Vec<(Bytes, Option<Bytes>)>) -> Result<(), StorageError> {
        self.apply(writes, self.applied())
    }
    /// Blocks the installation of copies until the result is dropped.
    pub fn hold_installations(&self) -> SyncSender<()> {
        let state = self.clone();
        let (hold, held) = sync_channel(1);
        let (begin, begun) = sync_channel(1);
        std::thread::spawn(move || {
            let _installing = state.0.installing.lock();
            // Sending fails only if the caller is gone. Receiving ends when the caller drops its end.
            let _ = begin.send(());
            let _ = held.recv();
        });
        let _ = begun.recv();
        hold
    }
}
