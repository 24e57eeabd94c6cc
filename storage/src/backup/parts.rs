//! The parts of an incremental backup, and their chunk files. A chunk is named after its checksum, and bound to its
//! place only by the sealed manifest, so that several backups can share it.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::error::{BackupError, FileDamage, io_error};
use super::key::ChunkSealer;
use super::shard_dir;
use crate::history::{Change, MergedChanges};
use crate::key::hex;
use crate::limits::BACKUP_REREAD_ROUNDS;
use crate::record::{self, LogRecord, SnapshotChunk};
use crate::shard::in_batches;

pub(super) const CHANGED: &str = "it was changed: its checksum is wrong";

/// What a backup copies or reuses as a whole: a layer of a state, a range of a log, or a file of an audit log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct SharedPart {
    pub(super) shard: u16,
    /// The node that gave it.
    pub(super) node: NodeId,
    /// Parts of a shard with equal ids have equal content. A part without an id is never reused.
    pub(super) id: String,
    /// The time at which the file of an audit log was last changed.
    pub(super) changed_ns: Option<u64>,
    /// A layer has its retention floors and index pages in chunks of their own, so that they can be read alone.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) floors: Vec<ChunkEntry>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) pages: Vec<ChunkEntry>,
    pub(super) chunks: Vec<ChunkEntry>,
    pub(super) log: Option<PartRange>,
}

/// The log records of a part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PartRange {
    pub(super) first: u64,
    pub(super) last: u64,
    pub(super) last_checksum: String,
}

impl SharedPart {
    pub(super) fn all_chunks(&self) -> impl Iterator<Item = &ChunkEntry> {
        self.floors.iter().chain(&self.pages).chain(&self.chunks)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.all_chunks().map(|chunk| chunk.len).sum()
    }
}

/// A chunk file in a manifest: BLAKE3 in hexadecimal, a space, bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct ChunkEntry {
    pub(super) hash: blake3::Hash,
    pub(super) len: u64,
}

impl ChunkEntry {
    pub(super) fn file(&self, shard: u16) -> String {
        format!("{}/{}.chunk", shard_dir(ShardId(shard)), hex(&self.hash.as_bytes()[..16]))
    }

    pub(super) fn is_due(&self, round: u64) -> bool {
        u64::from(self.hash.as_bytes()[0]) % BACKUP_REREAD_ROUNDS == round % BACKUP_REREAD_ROUNDS
    }

    /// Reads the sealed bytes, and compares them with the checksum.
    pub(super) fn read(&self, dir: &Path, shard: u16) -> Result<Vec<u8>, BackupError> {
        let file = self.file(shard);
        let sealed = read_chunk(dir, &file, self.len)?;
        if blake3::hash(&sealed) != self.hash {
            return Err(FileDamage { file, what: CHANGED.to_owned() }.into());
        }
        Ok(sealed)
    }
}

impl TryFrom<String> for ChunkEntry {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        parse_chunk(&text).map(|(hash, len)| Self { hash, len }).ok_or("invalid list of chunks")
    }
}

impl From<ChunkEntry> for String {
    fn from(chunk: ChunkEntry) -> Self {
        format!("{} {}", chunk.hash, chunk.len)
    }
}

/// The BLAKE3 and the length of a file that a backup has beside its chunks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FileChecksum(ChunkEntry);

impl FileChecksum {
    /// Reads the whole file.
    pub fn of(path: &Path) -> std::io::Result<Self> {
        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(File::open(path)?)?;
        Ok(Self(ChunkEntry { hash: hasher.finalize(), len: hasher.count() }))
    }

    pub fn bytes(&self) -> u64 {
        self.0.len
    }

    /// True if the backup with this number reads the file again, although it shares it with the one before.
    pub fn is_due(&self, number: u64) -> bool {
        self.0.is_due(number)
    }
}

/// Items that are read one chunk at a time.
pub(super) type ChunkedItems<'a, T> = Box<dyn Iterator<Item = Result<T, BackupError>> + Send + 'a>;

/// The chunk files in a backup's directory.
#[derive(Clone)]
pub(super) struct PartFiles {
    pub(super) dir: PathBuf,
    pub(super) sealer: ChunkSealer,
}

impl PartFiles {
    fn open<T: DeserializeOwned>(&self, shard: u16, chunk: &ChunkEntry) -> Result<Vec<T>, BackupError> {
        let damage = |what: String| BackupError::Damaged(FileDamage { file: chunk.file(shard), what });
        let plain = self.sealer.open(Uuid::nil(), ShardId(shard), 0, &chunk.read(&self.dir, shard)?);
        let plain = plain.map_err(|error| damage(error.to_string()))?;
        record::decode(&plain).map_err(|error| damage(error.to_string()))
    }

    pub(super) fn items<'a, T>(&'a self, shard: u16, chunks: &'a [ChunkEntry]) -> ChunkedItems<'a, T>
    where
        T: DeserializeOwned + Send + 'a,
    {
        Box::new(chunks.iter().flat_map(move |chunk| {
            let (items, error) = match self.open::<T>(shard, chunk) {
                Ok(items) => (items, None),
                Err(error) => (Vec::new(), Some(error)),
            };
            items.into_iter().map(Ok).chain(error.map(Err))
        }))
    }

    /// Merges lists of chunks of layers, newest first, into pairs of the state.
    pub(super) fn merge<'a>(&'a self, shard: u16, lists: Vec<&'a [ChunkEntry]>) -> ChunkedItems<'a, (Bytes, Bytes)> {
        let lists = lists.into_iter().filter(|chunks| !chunks.is_empty());
        let layers: Vec<ChunkedItems<'a, Change>> = lists.map(|chunks| self.items(shard, chunks)).collect();
        Box::new(MergedChanges::new(layers).filter_map(|change| match change {
            Ok((key, value)) => value.map(|value| Ok((key, value))),
            Err(error) => Some(Err(error)),
        }))
    }

    /// Returns the whole state of a shard in key order.
    pub(super) fn state<'a>(&'a self, shard: u16, parts: &'a [SharedPart]) -> ChunkedItems<'a, (Bytes, Bytes)> {
        let layers = parts.iter().filter(|part| part.shard == shard && part.log.is_none());
        self.merge(shard, layers.flat_map(|part| [&part.floors[..], &part.pages[..], &part.chunks[..]]).collect())
    }

    /// Returns the state of a shard, and then its log.
    pub(super) fn shard<'a>(&'a self, shard: u16, parts: &'a [SharedPart]) -> ChunkedItems<'a, SnapshotChunk> {
        let ranges = parts.iter().filter(move |part| part.shard == shard && part.log.is_some());
        let records = ranges.flat_map(move |part| self.items::<LogRecord>(shard, &part.chunks));
        let records = in_batches(records, LogRecord::size_hint).map(|records| records.map(SnapshotChunk::Records));
        let state = in_batches(self.state(shard, parts), |(key, value): &(Bytes, Bytes)| key.len() + value.len());
        Box::new(state.map(|pairs| pairs.map(SnapshotChunk::State)).chain(records))
    }
}

/// Returns 128 bits of a checksum in hexadecimal.
pub(super) fn short_checksum(bytes: &[u8]) -> String {
    hex(&blake3::hash(bytes).as_bytes()[..16])
}

pub(super) fn parse_chunk(text: &str) -> Option<(blake3::Hash, u64)> {
    let (hash, len) = text.split_once(' ')?;
    Some((blake3::Hash::from_hex(hash).ok()?, len.parse().ok()?))
}

pub(super) fn write_new(path: &Path, bytes: &[u8]) -> Result<File, BackupError> {
    let open = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    open.and_then(|mut file| file.write_all(bytes).map(|()| file)).map_err(io_error("cannot write", path))
}

pub(super) fn write_synced(path: &Path, bytes: &[u8]) -> Result<(), BackupError> {
    write_new(path, bytes)?.sync_all().map_err(io_error("cannot write", path))
}

/// Reads a chunk file. Fails if its length has changed.
pub(super) fn read_chunk(dir: &Path, file: &str, len: u64) -> Result<Vec<u8>, BackupError> {
    let path = dir.join(file);
    let damage = |what: String| FileDamage { file: file.to_owned(), what };
    let found = match std::fs::metadata(&path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            return Err(damage("it is missing".to_owned()).into());
        }
        found => found.map_err(io_error("cannot read", &path))?,
    };
    if found.len() != len {
        return Err(damage(format!("it has {} bytes, {len} were written", found.len())).into());
    }
    std::fs::read(&path).map_err(io_error("cannot read", &path))
}

pub(super) fn parse_hex(text: &str) -> Option<Vec<u8>> {
    let digits: Option<Vec<u8>> = text.chars().map(|c| c.to_digit(16).map(|digit| digit as u8)).collect();
    let digits = digits.filter(|digits| digits.len().is_multiple_of(2))?;
    Some(digits.chunks(2).map(|pair| pair[0] << 4 | pair[1]).collect())
}
