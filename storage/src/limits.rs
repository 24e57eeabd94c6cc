//! Limits of the storage engine, each with its unit. Limits of the whole service are in [`chat::limits`].

use std::time::Duration;

use chat::limits::{ENTRY_BYTES, VALUE_BYTES};

/// Smaller limits let a short simulation rotate files, split buckets and write checkpoints many times.
const SIMULATED: bool = cfg!(feature = "simulation");

/// Bytes that sealing adds to a value: format, key id, nonce, tag.
pub(crate) const SEAL_BYTES: usize = 1 + 4 + 24 + 16;
/// Largest plain value that may be written to sled, in bytes.
pub(crate) const PLAIN_BYTES: usize = VALUE_BYTES - SEAL_BYTES;
/// Largest payload of a log record, in bytes.
pub(crate) const PAYLOAD_BYTES: usize = PLAIN_BYTES - 64;
/// Largest key of the state machine, in bytes.
pub const STATE_KEY_BYTES: usize = 1024;
/// Largest value of the state machine, in bytes. It fits one snapshot chunk together with its key.
pub const STATE_VALUE_BYTES: usize = 62 * 1024;
/// Bytes of the pairs in one stored snapshot chunk, unless a single pair is larger.
pub(crate) const CHUNK_BYTES: usize = 48 * 1024;
/// Snapshot chunks that may wait for the storage thread while a snapshot is built or installed.
pub(crate) const CHUNKS_IN_QUEUE: u32 = 16;
/// Log records that one step of garbage collection checks.
pub(crate) const COLLECT_RECORDS: usize = 512;
/// Bytes of log records in one streamed snapshot chunk, unless a single record is larger.
pub(crate) const RECORDS_CHUNK_BYTES: usize = 48 * 1024;

/// Largest sealed chunk in a spool, in bytes: a streamed chunk and some headroom.
pub(crate) const SPOOL_CHUNK_BYTES: usize = 512 * 1024;
/// Largest spool of a snapshot in transfer, in bytes on disk.
pub(crate) const SPOOL_BYTES: u64 = 64 * 1024 * 1024 * 1024;

/// Bytes of a backup's chunk before it is sealed, unless a single streamed chunk is larger.
pub(crate) const BACKUP_CHUNK_BYTES: usize = 4 * 1024 * 1024;
/// The same for a layer of a state. A reader holds a chunk of every layer at once.
pub(crate) const BACKUP_LAYER_CHUNK_BYTES: usize = 1024 * 1024;
/// Neighbouring chunks of a log below this size are joined by the next backup.
pub(crate) const BACKUP_SMALL_CHUNK_BYTES: u64 = 128 * 1024;
/// Successive backups among which every shared chunk is read once.
pub(crate) const BACKUP_REREAD_ROUNDS: u64 = 32;
/// Segments, and ranges of a log, in one request of a backup. The admin listener accepts 16 KiB.
pub(crate) const BACKUP_REQUEST_PARTS: usize = 256;
/// Log indexes in one frame of a backup's bitmap: whole words.
pub(crate) const BACKUP_FRAME_INDEXES: usize = 64 * 4_096;
/// Largest manifest of a backup, in bytes. Each chunk takes about a hundred.
pub(crate) const MANIFEST_BYTES: u64 = 256 * 1024 * 1024;
/// Messages of a backup that one pass searches for in its log, up to a hundred bytes each. Every further pass reads the
/// state again.
pub(crate) const BACKUP_SEARCH_MESSAGES: usize = 2 * 1024 * 1024;
/// Bytes of one sealed frame between a node and the program that makes a backup.
pub const BACKUP_FRAME_BYTES: usize = 512 * 1024;

/// Smallest database that is compacted automatically, in bytes. A node's setting overrides it. History passes through
/// sled, so a busy node always has some hundred MiB that are mostly dead, and a restart would not free them for long.
pub const COMPACT_MIN_BYTES: u64 = 1024 * 1024 * 1024;
/// Smallest gain for which a compaction starts automatically, in percent of the database.
pub(crate) const COMPACT_GAIN_PERCENT: u8 = 10;
/// Bytes between two progress messages of a compaction.
pub(crate) const COMPACT_PROGRESS_BYTES: u64 = 256 * 1024 * 1024;

/// Size of sled's segments. A page of more than a quarter of a segment would go to a file that is never fsynced.
pub(crate) const SEGMENT_BYTES: usize = 8 * 1024 * 1024;
/// Interval of sled's own flusher, in milliseconds. It is never off, because it also collects free segments.
pub(crate) const SLED_FLUSH_MS: u64 = 500;
/// Time that sled's threads have to release the file of a closed database, in milliseconds. They need a few.
pub(crate) const SLED_CLOSE_MS: u64 = 10_000;

/// Placeholders behind the newest log record: as many keys as a page of sled can have.
pub(crate) const PLACEHOLDERS_AHEAD: u64 = 16;
/// Smallest log record that gets placeholders, in bytes. Each record that is written once takes some bytes of sled's
/// page table, in memory, which small records are not worth.
pub(crate) const PLACEHOLDER_MIN_RECORD_BYTES: usize = if SIMULATED { 192 } else { 2 * 1024 };

/// Bytes of records at which a log segment is full, and the most indexes that it covers.
pub(crate) const LOG_SEGMENT_BYTES: usize = if SIMULATED { 2 * 1024 } else { 4 * 1024 * 1024 };
pub(crate) const LOG_SEGMENT_SPAN: u64 = 32 * 1024;
/// Writes of a shard's history after which it moves into a state segment, and the most records that move at once.
pub(crate) const STATE_SEGMENT_RECORDS: usize = if SIMULATED { 8 } else { 8 * 1024 };
pub(crate) const STATE_SEGMENT_MAX_RECORDS: usize = 8 * STATE_SEGMENT_RECORDS;
/// Bytes at which a block of a state segment is full, and the blocks of a section.
pub(crate) const SEGMENT_BLOCK_BYTES: usize = if SIMULATED { 128 } else { 4 * 1024 };
pub(crate) const SEGMENT_SECTION_BLOCKS: usize = if SIMULATED { 3 } else { 64 };
/// State segments of about the same size that are merged into one.
pub(crate) const SEGMENTS_MERGED: usize = 4;
/// Longest time until a change of old history is in a state segment, and from then until that is merged with all older
/// ones, in milliseconds. Until then their files still have the records that it has replaced or removed.
pub(crate) const SEGMENT_SEAL_MS: u64 = 24 * 60 * 60 * 1_000;
pub(crate) const SEGMENT_MERGE_MS: u64 = 6 * SEGMENT_SEAL_MS;
/// Pause after a failed merge, in milliseconds.
pub(crate) const SEGMENT_MERGE_RETRY_MS: u64 = 10 * 60 * 1_000;
/// Bytes of a segment that are written and synced at once.
pub(crate) const SEGMENT_WRITE_BYTES: usize = 2 * 1024 * 1024;
/// Keys that one request removes from sled. Commits wait meanwhile.
pub(crate) const REMOVE_KEYS: usize = if SIMULATED { 8 } else { 256 };

/// Requests that may wait for the storage thread, and their bytes. Callers wait while either limit is reached.
pub(crate) const QUEUE_JOBS: usize = 4_096;
pub(crate) const QUEUE_BYTES: usize = 32 * 1024 * 1024;
/// The write-ahead log changes to its other file once the active one has `WAL_BYTES`. At `WAL_MAX_BYTES` it waits until
/// the other one is free.
pub(crate) const WAL_BYTES: u64 = if SIMULATED { 16 * 1024 } else { 16 * 1024 * 1024 };
pub(crate) const WAL_MAX_BYTES: u64 = 128 * 1024 * 1024;
/// Bytes without a waiting caller at which a commit is made anyway.
pub(crate) const WAL_PENDING_BYTES: usize = 1024 * 1024;
/// Bytes of the frame buffer that are kept from one commit to the next.
pub(crate) const WAL_KEPT_BUFFER_BYTES: usize = 1024 * 1024;
/// Group commit. After a commit with this many log records or more, the next one waits for further requests: as long as
/// `GROUP_COMMIT_WAIT_COMMITS` commits like the last one take, at most [`GROUP_COMMIT_MAX_WAIT`]. Proposers batch
/// meanwhile, too: a shard has one entry in flight, and commands that arrive before it is durable go into the next
/// entry. An entry or a commit costs as much as dozens of messages, so on a busy machine with slow commits each carries
/// more. With fast commits the wait is short.
pub(crate) const GROUP_COMMIT_MIN_RECORDS: u64 = 6;
pub(crate) const GROUP_COMMIT_WAIT_COMMITS: u32 = 4;
pub(crate) const GROUP_COMMIT_MAX_WAIT: Duration = Duration::from_millis(8);
/// Requests at which the wait ends early.
pub(crate) const GROUP_COMMIT_JOBS: usize = 12;
/// Bytes of one shard's newest log records that are kept in memory.
pub(crate) const LOG_TAIL_BYTES: usize = 1024 * 1024;
/// Damaged records at the end of a log that are repaired from other members. More are reported as corruption.
pub(crate) const DAMAGED_TAIL_RECORDS: usize = 64;
/// Damaged records in one piece of a scrub. A repair accepts no more than a thousand at once.
pub(crate) const SCRUB_DAMAGED: usize = 256;
/// Bytes of state pairs that are returned at once, unless a single pair is larger.
pub const STATE_PIECE_BYTES: usize = 128 * 1024;
/// A bucket with more records than `BUCKET_RECORDS` is split. New buckets get `BUCKET_FILL` records. A bucket with
/// fewer than `BUCKET_MIN_RECORDS` is merged with the one before it. Reading one record in a range opens its whole
/// bucket, and the first key of every bucket is kept in memory.
pub(crate) const BUCKET_RECORDS: usize = if SIMULATED { 8 } else { 64 };
pub(crate) const BUCKET_FILL: usize = BUCKET_RECORDS * 3 / 4;
pub(crate) const BUCKET_MIN_RECORDS: usize = BUCKET_RECORDS / 4;
/// Writes to a bucket after which its records are counted.
pub(crate) const BUCKET_WRITES: u32 = BUCKET_RECORDS as u32 / 2;
/// Records whose keys are encrypted in one batch, and the pause between two batches in milliseconds.
pub(crate) const KEY_ENCRYPTION_BATCH: usize = 256;
pub(crate) const KEY_ENCRYPTION_PAUSE_MS: u64 = 20;
/// Interval of a busy state's checkpoints, in milliseconds.
pub(crate) const CHECKPOINT_MS: u64 = if SIMULATED { 300 } else { 3_000 };
/// A state skips its turn while a restart would repeat fewer entries and writes than this, for at most so many turns.
pub(crate) const CHECKPOINT_MIN_WORK: usize = if SIMULATED { 16 } else { 1_024 };
pub(crate) const CHECKPOINT_SKIPPED_TURNS: u32 = 9;
/// One in this many of the states that wait for a checkpoint is written between two commits, and one more.
pub(crate) const CHECKPOINT_ROUNDS: usize = 64;
/// Bytes of applied state that are checkpointed without waiting for [`CHECKPOINT_MS`].
pub(crate) const CHECKPOINT_BYTES: usize = 4 * 1024 * 1024;
/// Records of an import that are checkpointed without waiting.
pub(crate) const EARLY_CHECKPOINT_RECORDS: usize = 192;
/// Bytes of one shard's recently read or written state that are kept in memory.
pub(crate) const STATE_CACHE_BYTES: usize = 2 * 1024 * 1024;
/// Memory for a shard's last changes that are in sled already. A replica that has stopped at damage asks for them.
pub(crate) const KEPT_CHANGES_BYTES: usize = 256 * 1024;
/// Bytes of applied state without a checkpoint at which `apply` waits.
pub(crate) const MEMTABLE_BYTES: usize = 64 * 1024 * 1024;

/// Largest skeleton and largest sealed part of an audit record, in bytes.
pub const AUDIT_SKELETON_BYTES: usize = 16 * 1024;
pub const AUDIT_BLOB_BYTES: usize = 32 * 1024;
/// Largest signed note, in bytes. Each cosignature of a checkpoint takes some hundred.
pub const AUDIT_NOTE_BYTES: usize = 16 * 1024;
/// Largest manifest of an export, in bytes. Each file takes about a hundred.
pub(crate) const AUDIT_MANIFEST_BYTES: u64 = 64 * 1024 * 1024;
/// Hashes in a proof from another node: twice as many as a tree of 2^63 leaves needs. Keys that a witness accepts at
/// once: one a day for almost three years.
pub(crate) const AUDIT_PROOF_HASHES: usize = 128;
pub(crate) const AUDIT_PROPOSED_KEYS: usize = 1_024;
/// Signing keys of a log that are read: one a day and one for every start, for decades.
pub(crate) const AUDIT_NOTES: usize = 1_000_000;
/// Bytes of one commit of the audit logs.
pub(crate) const AUDIT_BATCH_BYTES: usize = 64 * 1024 * 1024;
/// Size at which the journal of the audit logs is reset, in bytes. Opening writes at most this much again.
pub(crate) const AUDIT_JOURNAL_BYTES: u64 = 8 * 1024 * 1024;
/// Interval of the checkpoints of a log without new records, in milliseconds. They show that the log is alive and that
/// its end was not cut off.
pub const AUDIT_SILENCE_MS: u64 = 60_000;
/// Lifetime of a signing key, in milliseconds.
pub const AUDIT_KEY_MS: u64 = 24 * 60 * 60 * 1_000;
/// A clock that is behind the newest record by less than this was not set back, in milliseconds.
pub(crate) const AUDIT_CLOCK_SLACK_MS: u64 = 1_000;
/// Bytes of a log's file that are sent to another node, or to a backup, at once.
pub(crate) const AUDIT_PIECE_BYTES: usize = BACKUP_FRAME_BYTES / 2;

/// Generations of user keys in a vault: one a month for five years.
pub(crate) const VAULT_GENERATIONS: usize = 64;
/// A slot in the file of a vault's pages, and part of its format. It consists of whole blocks of the disk, so a torn
/// write reaches no other slot.
pub(crate) const VAULT_PAGE_BYTES: usize = 16 * 1024;
/// Users whose derived keys are cached, some 300 bytes each.
pub(crate) const VAULT_CACHED_USERS: usize = 32 * 1024;

/// Free disk space below which a node warns, and below which it leads no shards, in bytes. Settings override both.
pub const DISK_WARN_BYTES: u64 = 2 * 1024 * 1024 * 1024;
pub const DISK_STOP_BYTES: u64 = 512 * 1024 * 1024;
/// Free disk space that opening a data directory needs, in bytes: sled's segments and one file of the write-ahead log.
pub const DISK_OPEN_BYTES: u64 = 32 * 1024 * 1024;

const _: () = {
    assert!(DISK_OPEN_BYTES >= 2 * SEGMENT_BYTES as u64 && DISK_OPEN_BYTES * 4 <= DISK_STOP_BYTES);
    assert!(DISK_STOP_BYTES < DISK_WARN_BYTES);
    assert!(ENTRY_BYTES < PAYLOAD_BYTES, "an entry with its position and seal must fit a value");
    assert!((AUDIT_SKELETON_BYTES + AUDIT_BLOB_BYTES) * 1_024 <= AUDIT_BATCH_BYTES, "a thousand records in a commit");
    assert!(STATE_KEY_BYTES + STATE_VALUE_BYTES + 64 < PLAIN_BYTES, "a pair must fit a snapshot chunk");
    assert!(CHUNK_BYTES < PLAIN_BYTES);
    assert!(SCRUB_DAMAGED < chat::limits::REPAIR_DAMAGES / 2);
    assert!(RECORDS_CHUNK_BYTES + VALUE_BYTES <= 256 * 1024, "a streamed chunk fits a frame between nodes");
    assert!(STATE_PIECE_BYTES + VALUE_BYTES <= 256 * 1024, "a piece of a state does too");
    assert!(VALUE_BYTES * 4 < SEGMENT_BYTES, "no value may leave sled's segments");
    assert!(CHECKPOINT_BYTES < MEMTABLE_BYTES && GROUP_COMMIT_JOBS < QUEUE_JOBS);
    assert!(WAL_BYTES + (QUEUE_BYTES as u64) < WAL_MAX_BYTES);
    assert!(VALUE_BYTES < QUEUE_BYTES && VALUE_BYTES < LOG_TAIL_BYTES);
};
