//! A node's data directory: `identity.toml`, `lock`, the database in `db`, segments in `history`, and the
//! write-ahead log in `wal.0` and `wal.1`.

mod compact;
pub(crate) mod identity;
mod recover;
mod scrub;

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use chat::ids::ShardId;
use chat::limits::SHARDS_MAX;
use parking_lot::Mutex;

use crate::cipher::ValueSealer;
use crate::disk::{Compaction, DatabaseSpace, RecordDatabase, RecordPair};
use crate::durations::DurationCounts;
use crate::error::{CompactError, OpenError, StorageError, WriterError};
use crate::format::DirectoryFormat;
use crate::key::{self, ENGINE, meta};
use crate::record::{self, IdentityRecord};
use crate::secret::NodeKey;
use crate::shard::{LogShared, LogStore, StateShared, StateStore};
use crate::spool::Spools;
use crate::wal::{Wal, WalError};
use crate::writer::{EngineShared, FailureHook, WriterThread, WriterWork};
pub use compact::Compacted;
use compact::DATABASE;
pub use identity::DirectoryIdentity;
use identity::io_error;
use recover::RecoverError;
pub use scrub::{ScrubCursor, ScrubbedPiece};

const CREATING: &str = "db.creating";
const LOCK: &str = "lock";
/// The lock file is empty once the engine is closed. Its length is only a hint, so it is not synced.
const LOCK_BYTES_WHILE_OPEN: u64 = 1;
/// Longest wait for the lock of the directory, and the interval between two attempts.
const LOCK_WAIT: Duration = Duration::from_secs(1);
const LOCK_RETRY: Duration = Duration::from_millis(10);
const SEAL_CONTEXT: &str = "campanile 2026 storage record seal v1";

#[derive(Debug, Clone)]
pub struct EngineOptions {
    pub dir: PathBuf,
    pub node_key: NodeKey,
    pub identity: DirectoryIdentity,
    /// Bytes of sled's page cache. Resident memory is about 2.3 times that.
    pub cache_bytes: u64,
}

/// Statistics since the engine was opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, serde::Serialize)]
pub struct EngineStats {
    /// Group commits: one fdatasync each.
    pub commits: u64,
    /// Log records made durable.
    pub records: u64,
    pub bytes_on_disk: u64,
    /// The database without the write-ahead log and the segments.
    pub space: DatabaseSpace,
    /// Requests that are waiting for the storage thread.
    pub queue_depth: usize,
    /// Durations of the writes to the write-ahead log, with their fdatasync.
    pub syncs: DurationCounts,
    /// The duration so far of the write that is in progress.
    pub syncing: Duration,
}

/// The storage of one node. Clones are the same engine. Dropping the last one closes it.
#[derive(Clone)]
pub struct Engine(Arc<RunningEngine>);

struct RunningEngine {
    dir: PathBuf,
    shared: Arc<EngineShared>,
    shards: Mutex<Shards>,
    /// The engine's own records, decrypted.
    engine_records: Mutex<Vec<RecordPair>>,
    thread: Mutex<Option<WriterThread>>,
    spools: Spools,
}

#[derive(Default)]
struct Shards {
    logs: BTreeMap<ShardId, Arc<LogShared>>,
    states: BTreeMap<ShardId, Arc<StateShared>>,
}

impl Engine {
    /// Creates a new data directory with this identity.
    pub fn create(options: &EngineOptions) -> Result<(), OpenError> {
        let dir = &options.dir;
        fs::create_dir_all(dir).map_err(io_error("creating", dir))?;
        let _lock = lock(dir)?;
        if identity::exists(dir) {
            return Err(OpenError::Exists { dir: dir.clone() });
        }
        if dir.join(DATABASE).exists() {
            return Err(OpenError::Unfinished { dir: dir.clone() });
        }
        let creating = dir.join(CREATING);
        if creating.exists() {
            fs::remove_dir_all(&creating).map_err(io_error("removing", &creating))?;
        }
        create_database(&creating, options).map_err(write_failed)?;
        Wal::create(dir).map_err(wal_failed)?;
        fs::rename(&creating, dir.join(DATABASE)).map_err(io_error("naming", &creating))?;
        identity::write(dir, &options.identity, &options.node_key)?;
        match dir.parent() {
            Some(parent) if !parent.as_os_str().is_empty() => identity::sync_dir(parent),
            _ => Ok(()),
        }
    }

    /// Opens this node's data directory and starts the storage thread.
    pub fn open(options: EngineOptions) -> Result<Self, OpenError> {
        Self::open_compacted(options, Compaction::Never).map(|(engine, _)| engine)
    }

    /// Opens the data directory and compacts it first if `compaction` requires it. If the compaction fails, the
    /// database is unchanged and a warning is logged. Only [`Compaction::Now`] returns the error.
    pub fn open_compacted(
        options: EngineOptions,
        compaction: Compaction,
    ) -> Result<(Self, Option<Compacted>), OpenError> {
        OPENING.fetch_add(1, Ordering::Relaxed);
        let opened = Self::open_directory(&options, compaction);
        OPENING.fetch_sub(1, Ordering::Relaxed);
        opened
    }

    fn open_directory(options: &EngineOptions, compaction: Compaction) -> Result<(Self, Option<Compacted>), OpenError> {
        let dir = &options.dir;
        let format = identity::check(dir, &options.identity, &options.node_key)?;
        let lock = lock(dir)?;
        // After a crash users wait for this node, and the bytes in use are only an estimate.
        let has_crashed = lock.metadata().is_ok_and(|lock| lock.len() == LOCK_BYTES_WHILE_OPEN);
        let is_put_off = has_crashed && matches!(compaction, Compaction::WhenDead { .. });
        let compaction = if is_put_off { Compaction::Never } else { compaction };
        let database = dir.join(DATABASE);
        compact::finish_interrupted(dir).map_err(|error| compact_failed(&database, error))?;
        recover::remove_unfinished_files(&database).map_err(io_error("reading", &database))?;
        let sealer = sealer(&options.node_key);
        let open = |path: &Path| RecordDatabase::open(path, options.cache_bytes, sealer.clone());
        let disk = open(&database).map_err(write_failed)?;
        check_identity_record(&disk, &options.identity).map_err(|what| corrupt(&database, what))?;
        let wal = Wal::open(dir, &disk).map_err(wal_failed)?;
        recover::recover(&disk).map_err(|error| match error {
            RecoverError::Storage(error) => corrupt(&database, error.to_string()),
            RecoverError::Write(error) => write_failed(error),
        })?;
        let (disk, compacted) = compact_if_needed(dir, disk, compaction, open)?;
        let engine_records = load_engine_records(&disk).map_err(|error| corrupt(&database, error.to_string()))?;
        let spools = Spools::in_dir(dir).map_err(io_error("emptying the spools of", dir))?;
        lock.set_len(LOCK_BYTES_WHILE_OPEN).map_err(io_error("writing in", dir))?;
        let started = Self::start(dir, EngineShared::new(disk, lock, format), wal, engine_records, spools);
        started.map(|engine| (engine, compacted)).map_err(io_error("starting the storage thread of", dir))
    }

    fn start(
        dir: &Path,
        shared: EngineShared,
        wal: Wal,
        engine_records: Vec<RecordPair>,
        spools: Spools,
    ) -> std::io::Result<Self> {
        let shared = Arc::new(shared);
        let thread = WriterThread::start(shared.clone(), wal)?;
        let shards = Mutex::default();
        Ok(Self(Arc::new(RunningEngine {
            dir: dir.into(),
            shared,
            shards,
            engine_records: Mutex::new(engine_records),
            thread: Mutex::new(Some(thread)),
            spools,
        })))
    }

    /// Returns the log of `shard`, always the same one.
    pub fn log(&self, shard: ShardId) -> Result<LogStore, StorageError> {
        self.0.shards.lock().log(&self.0.shared, shard).map(LogStore)
    }

    /// Returns the state of `shard`, always the same one.
    pub fn state(&self, shard: ShardId) -> Result<StateStore, StorageError> {
        let mut shards = self.0.shards.lock();
        if let Some(state) = shards.states.get(&shard) {
            return Ok(StateStore(state.clone()));
        }
        let log = shards.log(&self.0.shared, shard)?;
        let state = Arc::new(StateShared::open(self.0.shared.clone(), log)?);
        shards.states.insert(shard, state.clone());
        state.encrypt_keys();
        Ok(StateStore(state))
    }

    /// Returns the directory of snapshots in transfer.
    pub fn spools(&self) -> Spools {
        self.0.spools.clone()
    }

    /// Returns the failure after which nothing is acknowledged any more, if there was one.
    pub fn failed(&self) -> Option<String> {
        self.0.shared.failure.error().map(|error| error.to_string())
    }

    /// Sets a hook that is called once when a write, flush or fsync fails, or at once if one has failed. A node ends
    /// its process then.
    pub fn on_failure(&self, hook: FailureHook) {
        self.0.shared.failure.set_hook(hook);
    }

    pub fn stats(&self) -> EngineStats {
        let shared = &self.0.shared;
        let space = shared.disk.space();
        EngineStats {
            commits: shared.counters.commits(),
            records: shared.counters.records(),
            bytes_on_disk: space.disk_bytes + shared.counters.wal_bytes() + shared.disk.segment_files.bytes(),
            space,
            queue_depth: shared.queue.depth(),
            syncs: shared.counters.syncs(),
            syncing: shared.counters.syncing(),
        }
    }

    /// Returns the bytes that are stored of a shard: an estimate after a crash, exact after a compaction.
    pub fn shard_bytes(&self, shard: ShardId) -> u64 {
        self.0.shared.disk.shard_bytes(shard)
    }

    /// Processes all waiting requests, checkpoints all states durably and ends the storage thread. Stores that are
    /// still held return [`StorageError::Closed`] for writes. The directory is released once they are dropped, too.
    pub fn close(self) {
        self.0.close();
    }

    pub fn format(&self) -> DirectoryFormat {
        self.0.shared.format()
    }

    /// Changes to a newer format; an older one is ignored. Releases that do not know it refuse the directory from then
    /// on. Plain keys of state records are encrypted in batches, in the background.
    pub fn upgrade(&self, format: DirectoryFormat) -> Result<(), OpenError> {
        let shards = self.0.shards.lock();
        if format <= self.format() {
            return Ok(());
        }
        identity::set_format(&self.0.dir, format)?;
        self.0.shared.set_format(format);
        shards.states.values().for_each(|state| state.encrypt_keys());
        Ok(())
    }

    /// Writes the engine's own records again from memory. Durable on return.
    pub fn rewrite_engine_records(&self) -> Result<(), StorageError> {
        let shared = &self.0.shared;
        let records = self.0.engine_records.lock();
        let writes = records.iter().map(|(key, plain)| shared.disk.seal(key.clone(), plain)).collect();
        shared.submit_and_wait(WriterWork::Writes(writes))
    }

    /// The record in which the cluster layer remembers the nodes' data directories. It belongs to this directory alone:
    /// no copy of a shard and no backup contains it.
    pub fn peer_record(&self) -> Option<Vec<u8>> {
        let key = key::named(ENGINE, meta::PEERS);
        self.0.engine_records.lock().iter().find(|(known, _)| *known == key).map(|(_, plain)| plain.clone())
    }

    /// Durable on return.
    pub fn save_peer_record(&self, plain: &[u8]) -> Result<(), StorageError> {
        let shared = &self.0.shared;
        let key = key::named(ENGINE, meta::PEERS);
        // Locked during the write, so that a repair cannot put an older one back.
        let mut records = self.0.engine_records.lock();
        records.retain(|(known, _)| *known != key);
        records.push((key.clone(), plain.to_vec()));
        shared.submit_and_wait(WriterWork::Writes(vec![shared.disk.seal(key, plain)]))
    }

    pub(crate) fn shared(&self) -> &Arc<EngineShared> {
        &self.0.shared
    }
}

impl Shards {
    fn log(&mut self, shared: &Arc<EngineShared>, shard: ShardId) -> Result<Arc<LogShared>, StorageError> {
        if shard.0 > SHARDS_MAX {
            return Err(StorageError::OutOfOrder { shard, what: format!("the highest shard number is {SHARDS_MAX}") });
        }
        if let Some(log) = self.logs.get(&shard) {
            return Ok(log.clone());
        }
        let log = Arc::new(LogShared::open(shared.clone(), shard)?);
        self.logs.insert(shard, log.clone());
        Ok(log)
    }
}

impl RunningEngine {
    fn close(&self) {
        let Some(thread) = self.thread.lock().take() else { return };
        let committed = self.shards.lock().logs.values().filter_map(|log| log.take_committed_write()).collect();
        // A failed engine takes nothing more; its thread has ended.
        let _ = self.shared.write(committed);
        self.shared.queue.close();
        thread.join();
        drop(self.shared.lock.set_len(0));
    }
}

impl Drop for RunningEngine {
    fn drop(&mut self) {
        self.close();
    }
}

pub(crate) fn sealer(key: &NodeKey) -> ValueSealer {
    ValueSealer::new(&key.derive(SEAL_CONTEXT))
}

/// Retries for a moment, because an earlier owner may still hold the lock: a process that is ending, or a child process
/// that is just being started and has all open files until it runs its own program.
fn lock(dir: &Path) -> Result<File, OpenError> {
    let path = dir.join(LOCK);
    let file = File::options().create(true).append(true).open(&path).map_err(io_error("opening", &path))?;
    let begun = Instant::now();
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::WouldBlock) if begun.elapsed() < LOCK_WAIT => std::thread::park_timeout(LOCK_RETRY),
            Err(TryLockError::WouldBlock) => return Err(OpenError::InUse { dir: dir.into() }),
            Err(TryLockError::Error(source)) => return Err(io_error("locking", &path)(source)),
        }
    }
}

static OPENING: AtomicUsize = AtomicUsize::new(0);

/// True while this process opens a data directory. A panic of sled in that time shows damage.
pub fn is_opening_database() -> bool {
    OPENING.load(Ordering::Relaxed) > 0
}

fn create_database(dir: &Path, options: &EngineOptions) -> Result<(), WriterError> {
    let disk = RecordDatabase::open(dir, options.cache_bytes, sealer(&options.node_key))?;
    let record = IdentityRecord { cluster: options.identity.cluster.clone(), node: options.identity.node };
    disk.write(vec![disk.seal(key::named(ENGINE, meta::IDENTITY), &record::encode(&record))])?;
    disk.commit()
}

fn load_engine_records(disk: &RecordDatabase) -> Result<Vec<RecordPair>, StorageError> {
    let records: Result<Vec<RecordPair>, _> = disk.range(key::space_range(ENGINE, key::KeySpace::Meta)).collect();
    // Written again from here, it would be an old one.
    Ok(records?.into_iter().filter(|(key, _)| *key != key::named(ENGINE, meta::SYNCED)).collect())
}

/// Compacts the database if `compaction` requires it.
fn compact_if_needed(
    dir: &Path,
    disk: RecordDatabase,
    compaction: Compaction,
    open: impl Fn(&Path) -> Result<RecordDatabase, WriterError>,
) -> Result<(RecordDatabase, Option<Compacted>), OpenError> {
    let database = dir.join(DATABASE);
    let begun = Instant::now();
    let before = disk.space();
    if !before.wants(compaction) {
        return Ok((disk, None));
    }
    tracing::info!(event = "compacting", bytes = before.disk_bytes, live_bytes = before.live_bytes, "compacting");
    let copied = match compact::copy(dir, &disk, &open) {
        Ok(copied) => copied,
        Err(error) if compaction == Compaction::Now => return Err(compact_failed(&database, error)),
        Err(error) => {
            tracing::warn!(event = "compaction_failed", %error, "compaction failed: the database is unchanged");
            return Ok((disk, None));
        }
    };
    drop(disk);
    let records = copied.records;
    copied.replace_database().map_err(|error| compact_failed(&database, error))?;
    let disk = open(&database).map_err(write_failed)?;
    disk.save_fresh_dead_percent().map_err(write_failed)?;
    let compacted = compact::summarize(before, disk.space(), records, begun);
    compact::log_compacted(&compacted);
    Ok((disk, Some(compacted)))
}

fn check_identity_record(disk: &RecordDatabase, expected: &DirectoryIdentity) -> Result<(), String> {
    let key = key::named(ENGINE, meta::IDENTITY);
    let found: Option<IdentityRecord> = disk.load(&key).map_err(|error| error.to_string())?;
    match found {
        None => Err("the database has no identity record".to_owned()),
        Some(found) if found.cluster == expected.cluster && found.node == expected.node => Ok(()),
        Some(found) => Err(format!("the database belongs to node {} of cluster {}", found.node, found.cluster)),
    }
}

fn corrupt(path: &Path, what: String) -> OpenError {
    OpenError::Corrupt { path: path.into(), what }
}

fn write_failed(error: WriterError) -> OpenError {
    match error {
        WriterError::File { what, path, source } => io_error(what, &path)(source),
        WriterError::Sled { path, source, .. } => corrupt(&path, source.to_string()),
    }
}

fn compact_failed(path: &Path, source: CompactError) -> OpenError {
    OpenError::Compact { path: path.into(), source: Box::new(source) }
}

fn wal_failed(error: WalError) -> OpenError {
    match error {
        WalError::Io(path, source) => io_error("opening", &path)(source),
        WalError::Corrupt { path, what } => corrupt(&path, what),
        WalError::Write(error) => write_failed(error),
    }
}
