//! Access to sled: reads from any thread, writes from the storage thread alone.
//!
//! **Invariant:** every value in sled is sealed, with its key space and full key as associated data, or is an empty
//! [`placeholder`].

mod live;
mod placeholder;
mod segment_files;
mod space;
#[cfg(not(feature = "simulation"))]
mod synced;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU8, Ordering};

use chat::ids::ShardId;
use serde::de::DeserializeOwned;
use zeroize::Zeroizing;

use crate::cipher::{SealContext, ValueSealer};
use crate::error::{DamageListeners, FaultPoint, PlannedFaults, StorageError, WriterError};
use crate::key;
use crate::limits::{SEGMENT_BYTES, SLED_FLUSH_MS};
use crate::medium::{File, sled};
use crate::record;
pub(crate) use live::LiveShards;
use live::{LiveBytes, estimate};
use placeholder::is_placeholder;
pub(crate) use placeholder::is_record;
use segment_files::SegmentFiles;
pub(crate) use segment_files::{NewSegmentFile, read_at};
pub use space::{Compaction, DatabaseSpace};

/// Records of a shard's log that are read to estimate its size.
const SAMPLES: u64 = 16;

const KEY_HASH_CONTEXT: &str = "campanile 2026 storage keys of state records v1";

/// An insert, with its value sealed, or a removal.
#[derive(Debug)]
pub(crate) struct Write {
    pub(crate) key: Vec<u8>,
    pub(crate) value: Option<Vec<u8>>,
}

impl Write {
    pub(crate) fn remove(key: Vec<u8>) -> Self {
        Self { key, value: None }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, Vec::len)
    }
}

/// A record's key and its decrypted value.
pub(crate) type RecordPair = (Vec<u8>, Vec<u8>);

/// The result of checking one record.
pub(crate) struct CheckedRecord {
    pub(crate) key: Vec<u8>,
    pub(crate) bytes: u64,
    pub(crate) opened: Result<(), StorageError>,
}
/// A record as it is stored: key and sealed value.
pub(crate) type RawRecord = (sled::IVec, sled::IVec);

pub(crate) struct RecordDatabase {
    db: sled::Db,
    /// sled's data file, opened a second time: `fdatasync` on it is what makes sled's `flush` durable. The kernel
    /// reports a write-back error to each handle, whatever sled's own thread does with its handle.
    file: File,
    path: PathBuf,
    pub(crate) sealer: ValueSealer,
    /// For [`RecordDatabase::hash_key`].
    key_hash_key: Zeroizing<[u8; 32]>,
    /// Bytes in use: the last stored counts and every change since.
    live: LiveBytes,
    /// The dead share right after the last compaction, in percent.
    fresh_dead_percent: AtomicU8,
    pub(crate) faults: PlannedFaults,
    pub(crate) segment_files: SegmentFiles,
    pub(crate) damage: DamageListeners,
}

impl RecordDatabase {
    /// Opens or creates the database in `dir`.
    pub(crate) fn open(dir: &Path, cache_bytes: u64, sealer: ValueSealer) -> Result<Self, WriterError> {
        #[cfg(not(feature = "simulation"))]
        synced::prepare(dir).map_err(WriterError::file("opening", dir))?;
        let db = sled::Config::new()
            .path(dir)
            .cache_capacity(cache_bytes)
            .segment_size(SEGMENT_BYTES)
            .flush_every_ms(Some(SLED_FLUSH_MS))
            .open()
            .map_err(WriterError::sled("opening", dir))?;
        let path = dir.join("db");
        let file = File::open(&path).map_err(WriterError::file("opening", &path))?;
        // The directory entry of a new data file must survive a power cut.
        File::open(dir).and_then(|dir| dir.sync_all()).map_err(WriterError::file("syncing", dir))?;
        let disk = Self {
            db,
            file,
            path,
            key_hash_key: Zeroizing::new(sealer.derive_key(KEY_HASH_CONTEXT)),
            sealer,
            live: LiveBytes::default(),
            fresh_dead_percent: AtomicU8::new(0),
            faults: PlannedFaults::default(),
            segment_files: SegmentFiles::beside(dir),
            damage: DamageListeners::default(),
        };
        disk.live.set(&disk.load_live()?);
        // If this record is damaged, a scrub reports it. Without it there may be one compaction too many.
        if let Ok(Some(fresh)) = disk.load(&key::named(key::ENGINE, key::meta::FRESH)) {
            disk.fresh_dead_percent.store(fresh, Ordering::Relaxed);
        }
        Ok(disk)
    }

    /// Loads the stored counts, or counts all records if there are none. Damaged counts are ignored.
    fn load_live(&self) -> Result<LiveShards, WriterError> {
        let all = self.load::<i64>(&live_key()).ok().flatten();
        let shards = self.load::<LiveShards>(&shards_key()).ok().flatten();
        match (all, shards) {
            (Some(all), Some(shards)) if shards.all == all => Ok(shards),
            (Some(all), _) => Ok(estimate(all, &self.sample_shards()?)),
            (None, _) => self.count_live(),
        }
    }

    fn count_live(&self) -> Result<LiveShards, WriterError> {
        let live = LiveBytes::default();
        for record in self.db.iter().filter(is_record) {
            let record = record.map_err(WriterError::sled("reading", &self.path))?;
            live.grow(&record.0, len(&record));
        }
        Ok(live.counts())
    }

    /// Estimates the bytes of each shard's log: the number of its indexes times the size of some of its records.
    fn sample_shards(&self) -> Result<Vec<(ShardId, u64)>, WriterError> {
        let mut samples = Vec::new();
        let mut next = key::shard_start(ShardId(0));
        while let Some(found) = self.stored(next..key::shard_start(key::ENGINE)).next() {
            let (found, _) = found.map_err(WriterError::sled("reading", &self.path))?;
            let Some(shard) = key::shard_of(&found) else { break };
            samples.push((shard, self.sample_shard(shard)?));
            next = key::shard_start(ShardId(shard.0 + 1));
        }
        Ok(samples)
    }

    fn sample_shard(&self, shard: ShardId) -> Result<u64, WriterError> {
        let reading = || WriterError::sled("reading", &self.path);
        let end = |record: Option<sled::Result<RawRecord>>| {
            record.transpose().map(|record| record.and_then(|(key, _)| key::log_index(&key)))
        };
        let mut all = self.stored(key::log_range(shard, 0..u64::MAX));
        let first = end(all.next()).map_err(reading())?;
        let last = end(all.next_back()).map_err(reading())?.or(first);
        let (Some(first), Some(last)) = (first, last) else { return Ok(0) };
        let mut bytes = 0;
        let records = last - first + 1;
        for at in 0..SAMPLES {
            let from = first + records * at / SAMPLES;
            let found = self.stored(key::log_range(shard, from..u64::MAX)).next().transpose().map_err(reading())?;
            bytes += found.map_or(0, |record| raw_bytes(&record));
        }
        Ok((bytes / SAMPLES).saturating_mul(records))
    }

    /// Returns the records in `range` as they are stored, in order.
    fn stored(&self, range: Range<Vec<u8>>) -> impl DoubleEndedIterator<Item = sled::Result<RawRecord>> + use<> {
        self.db.range(range).filter(is_record)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn seal(&self, key: Vec<u8>, plain: &[u8]) -> Write {
        let value = self.sealer.seal(&seal_context(&key), plain);
        Write { key, value: Some(value) }
    }

    /// Returns the keyed hash under which the record of a secret key is stored. It is the same in all generations of
    /// all shards.
    pub(crate) fn hash_key(&self, key: &[u8]) -> [u8; 16] {
        let hash = blake3::keyed_hash(&self.key_hash_key, key);
        *hash.as_bytes().first_chunk().expect("BLAKE3 has 32 bytes")
    }

    /// Returns the decrypted value at `key`.
    pub(crate) fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        let sealed = self.db.get(key).map_err(|error| self.read_error(key, &error))?;
        sealed.filter(|value| !is_placeholder(key, value)).map(|sealed| self.open_value(key, &sealed)).transpose()
    }

    /// Returns the decoded record at `key`.
    pub(crate) fn load<T: DeserializeOwned>(&self, key: &[u8]) -> Result<Option<T>, StorageError> {
        self.get(key)?.map(|plain| decode(key, &plain)).transpose()
    }

    /// Returns the decrypted records with keys in `range`, in order.
    pub(crate) fn range(
        &self,
        range: Range<Vec<u8>>,
    ) -> impl DoubleEndedIterator<Item = Result<RecordPair, StorageError>> + use<'_> {
        self.raw_range(range).map(|item| {
            let (key, sealed) = item?;
            let plain = self.open_value(&key, &sealed)?;
            Ok((key.to_vec(), plain))
        })
    }

    /// Returns the records in `range` without decrypting them, in order.
    pub(crate) fn raw_range(
        &self,
        range: Range<Vec<u8>>,
    ) -> impl DoubleEndedIterator<Item = Result<RawRecord, StorageError>> + use<'_> {
        let first = range.start.clone();
        self.stored(range).map(move |item| item.map_err(|error| self.read_error(&first, &error)))
    }

    /// Checks if the values in `range` can be decrypted. Returns a result for each key, in order.
    pub(crate) fn check_records(
        &self,
        range: Range<Vec<u8>>,
    ) -> impl DoubleEndedIterator<Item = Result<CheckedRecord, StorageError>> + use<'_> {
        self.raw_range(range).map(|item| {
            let (key, sealed) = item?;
            let opened = self.open_value(&key, &sealed).map(drop);
            Ok(CheckedRecord { key: key.to_vec(), bytes: sealed.len() as u64, opened })
        })
    }

    /// Returns the first key in `range` without reading its value.
    pub(crate) fn first_key(&self, range: Range<Vec<u8>>) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(self.raw_range(range).next().transpose()?.map(|(key, _)| key.to_vec()))
    }

    /// Returns up to `limit` keys in `range` without reading their values. Those of placeholders are among them, so that
    /// they are removed with the records.
    pub(crate) fn keys(&self, range: Range<Vec<u8>>, limit: usize) -> Result<Vec<Vec<u8>>, StorageError> {
        let first = range.start.clone();
        self.db
            .range(range)
            .take(limit)
            .map(|item| item.map(|(key, _)| key.to_vec()).map_err(|error| self.read_error(&first, &error)))
            .collect()
    }

    /// Applies the writes in order. sled's log keeps the order, so a crash leaves a prefix of them.
    pub(crate) fn write(&self, writes: Vec<Write>) -> Result<(), WriterError> {
        self.check_fault(FaultPoint::Insert, "writing to")?;
        for Write { key, value } in writes {
            let len = value.as_ref().map(Vec::len);
            let before = match value {
                Some(value) => self.db.insert(&key, value),
                None => self.db.remove(&key),
            };
            let before = before.map_err(WriterError::sled("writing to", &self.path))?;
            self.live.grow(&key, growth(&key, before, len));
        }
        Ok(())
    }

    /// Applies all writes or none, even if there is a crash.
    pub(crate) fn write_atomically(&self, writes: Vec<Write>) -> Result<(), WriterError> {
        self.check_fault(FaultPoint::Insert, "writing to")?;
        let mut batch = sled::Batch::default();
        let mut grown = Vec::with_capacity(writes.len());
        for Write { key, value } in writes {
            // The batch needs this page anyway.
            let before = self.db.get(&key).map_err(WriterError::sled("reading", &self.path))?;
            let growth = growth(&key, before, value.as_ref().map(Vec::len));
            match value {
                Some(value) => batch.insert(&key[..], value),
                None => batch.remove(&key[..]),
            }
            grown.push((key, growth));
        }
        self.db.apply_batch(batch).map_err(WriterError::sled("writing to", &self.path))?;
        grown.iter().for_each(|(key, growth)| self.live.grow(key, *growth));
        Ok(())
    }

    /// Makes all writes so far durable. It is never repeated after an error, because the kernel forgets data that it
    /// could not write.
    pub(crate) fn commit(&self) -> Result<(), WriterError> {
        let live = self.live.counts();
        self.write(vec![
            self.seal(live_key(), &record::encode(&live.all)),
            self.seal(shards_key(), &record::encode(&live)),
        ])?;
        self.check_fault(FaultPoint::Flush, "flushing")?;
        self.db.flush().map_err(WriterError::sled("flushing", &self.path))?;
        self.check_fault(FaultPoint::Sync, "fdatasync of")?;
        self.file.sync_data().map_err(WriterError::file("fdatasync of", &self.path))
    }

    fn check_fault(&self, point: FaultPoint, what: &'static str) -> Result<(), WriterError> {
        self.faults.check(point).map_err(WriterError::file(what, &self.path))
    }

    /// Returns the epoch of the write-ahead log that had begun when this database was opened last.
    pub(crate) fn wal_epoch(&self) -> Result<Option<u64>, StorageError> {
        self.load(&key::named(key::ENGINE, key::meta::WAL))
    }

    /// Durable on return.
    pub(crate) fn save_wal_epoch(&self, epoch: u64) -> Result<(), WriterError> {
        self.write(vec![self.seal(key::named(key::ENGINE, key::meta::WAL), &record::encode(&epoch))])?;
        self.commit()
    }

    /// Returns the size of the files, and how much of it is in use.
    pub(crate) fn space(&self) -> DatabaseSpace {
        let live = u64::try_from(self.live.all()).unwrap_or(0);
        let fresh_dead_percent = self.fresh_dead_percent.load(Ordering::Relaxed);
        DatabaseSpace { disk_bytes: self.db.size_on_disk().unwrap_or(0), live_bytes: live, fresh_dead_percent }
    }

    /// Stores the dead share of this database, which was compacted just now. Durable on return.
    pub(crate) fn save_fresh_dead_percent(&self) -> Result<(), WriterError> {
        let space = self.space();
        // The segments of a small database have free space, which says nothing about its later state.
        let dead = if space.disk_bytes < 32 * SEGMENT_BYTES as u64 { 0 } else { space.dead_percent() };
        self.fresh_dead_percent.store(dead, Ordering::Relaxed);
        self.write(vec![self.seal(key::named(key::ENGINE, key::meta::FRESH), &record::encode(&dead))])?;
        self.commit()
    }

    /// Returns all records as they are stored, in order.
    pub(crate) fn raw_records(&self) -> impl Iterator<Item = Result<RawRecord, StorageError>> {
        self.db.iter().filter(is_record).map(|record| record.map_err(|error| self.read_error(&[], &error)))
    }

    /// Inserts a record of another database under the same key.
    pub(crate) fn write_raw(&self, record: &RawRecord) -> Result<(), WriterError> {
        self.db.insert(&record.0, &record.1).map(drop).map_err(WriterError::sled("writing to", &self.path))
    }

    /// Fails if the value of a record cannot be decrypted.
    pub(crate) fn check_raw(&self, record: &RawRecord) -> Result<(), StorageError> {
        self.open_value(&record.0, &record.1).map(drop)
    }

    /// Returns the bytes of the keys and values of a shard: an estimate after a crash, exact after a compaction.
    pub(crate) fn shard_bytes(&self, shard: ShardId) -> u64 {
        u64::try_from(self.live.of_shard(shard)).unwrap_or(0) + self.segment_files.shard_bytes(shard)
    }

    /// Replaces the counts by exact ones.
    pub(crate) fn set_live(&self, shards: BTreeMap<ShardId, u64>) {
        let signed = |bytes| i64::try_from(bytes).unwrap_or(i64::MAX);
        let all = signed(shards.values().sum());
        let shards = shards.into_iter().map(|(shard, bytes)| (shard, signed(bytes))).collect();
        self.live.set(&LiveShards { all, shards });
    }

    pub(crate) fn open_value(&self, key: &[u8], sealed: &[u8]) -> Result<Vec<u8>, StorageError> {
        self.sealer.open(&seal_context(key), sealed).map_err(|error| corrupt(key, error.to_string()))
    }

    fn read_error(&self, key: &[u8], error: &sled::Error) -> StorageError {
        self.damage.report(StorageError::Read {
            shard: key::shard_of(key).unwrap_or(key::ENGINE),
            space: key::space_of(key).map_or("unknown", key::KeySpace::name),
            path: self.path.clone(),
            why: error.to_string(),
        })
    }

    /// Raw bytes for tests that damage them.
    #[cfg(test)]
    pub(crate) fn raw(&self) -> &sled::Db {
        &self.db
    }
}

fn live_key() -> Vec<u8> {
    key::named(key::ENGINE, key::meta::LIVE)
}

fn shards_key() -> Vec<u8> {
    key::named(key::ENGINE, key::meta::SHARDS)
}

/// True if the record holds the counts of bytes in use.
pub(crate) fn is_live_record(key: &[u8]) -> bool {
    key == live_key() || key == shards_key()
}

pub(crate) fn raw_bytes(record: &RawRecord) -> u64 {
    len(record) as u64
}

fn len(record: &RawRecord) -> i64 {
    (record.0.len() + record.1.len()) as i64
}

/// Returns how much a record with this key grows when its value is replaced by one of `after` bytes.
fn growth(key: &[u8], before: Option<sled::IVec>, after: Option<usize>) -> i64 {
    let before = before.filter(|value| !is_placeholder(key, value)).map(|value| value.len());
    let bytes = |value: Option<usize>| value.map_or(0, |value| (key.len() + value) as i64);
    bytes(after) - bytes(before)
}

fn seal_context(key: &[u8]) -> SealContext<'_> {
    // All keys of `key` have a valid space; 0 is the number of no space.
    key::space_of(key).map_or_else(|| SealContext::bytes(key), |space| SealContext::record(space, key))
}

pub(crate) fn decode<T: DeserializeOwned>(key: &[u8], plain: &[u8]) -> Result<T, StorageError> {
    record::decode(plain).map_err(|error| corrupt(key, error.to_string()))
}

pub(crate) fn corrupt(key: &[u8], what: String) -> StorageError {
    StorageError::Corrupt {
        shard: key::shard_of(key).unwrap_or(key::ENGINE),
        space: key::space_of(key).map_or("unknown", key::KeySpace::name),
        key: key::display(key),
        what,
    }
}
